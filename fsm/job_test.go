package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protodelim"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// jobRig applies each entry to a leader and to a follower, which must agree and do bounded work.
type jobRig struct {
	*rig
	follower *FSM
}

func (r *jobRig) send(cs ...*boardpb.Command) *boardpb.Result {
	r.t.Helper()
	for _, c := range cs {
		if c.Actor == nil {
			c.Actor = everyRole()
		}
	}
	entry := r.entry(cs...)
	var results []*boardpb.Result
	for _, f := range []*FSM{r.follower, r.fsm} {
		s := machineOf(f).state
		before := s.Work()
		results = f.Apply(entry).(*Applied).Results
		if work := s.Work() - before; work > state.WorkPerStep*5/4 {
			r.t.Fatalf("%T did %d units of work in one entry", cs[0].Op, work)
		}
	}
	if r.follower.View().Digest() != r.fsm.View().Digest() {
		r.t.Fatalf("the follower differs after %T", cs[0].Op)
	}
	return results[0]
}

func (r *jobRig) want(code boardpb.Code, c *boardpb.Command) *boardpb.Result {
	r.t.Helper()
	got := r.send(c)
	if got.Code != code {
		r.t.Fatalf("%T: %v, want %v", c.Op, got, code)
	}
	return got
}

// finish ticks as a leader does until the job is over. It calls between before each tick.
func (r *jobRig) finish(between func(step int)) {
	r.t.Helper()
	for step := 0; machineOf(r.fsm).state.Job() != nil; step++ {
		if between(step); step > 1000 || !r.fsm.View().Overdue() {
			r.t.Fatalf("the job is stuck at step %d", step)
		}
		r.send(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{FinishJob: r.fsm.View().PreparedJob()}}})
	}
}

func setPlan(board string, n int) *boardpb.Command {
	return &boardpb.Command{Board: board, Actor: everyRole(), Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: fmt.Sprint("plan/", n), Value: []byte("1"), Overwrite: true}}}
}

// largeBoard is at feature level 1. It has many keys with history, one long key, and leases of 30 s.
func largeBoard(t *testing.T, keys int) *rig {
	r := newRig(t)
	r.do(&boardpb.Command{Actor: everyRole(), Op: &boardpb.Command_BoardCreate{BoardCreate: &boardpb.BoardCreate{Name: "other"}}})
	var cs []*boardpb.Command
	loop := ""
	for i := range keys {
		if i%500 == 0 {
			loop = r.open("w", fmt.Sprint(i))
		}
		cs = append(cs, setPlan("default", i), setPlan("default", i),
			&boardpb.Command{Board: "default", Actor: worker("w"), Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/long", Value: []byte("1")}}},
			&boardpb.Command{Board: "default", Actor: worker("w"), Loop: loop, Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: fmt.Sprint("claims/", i), DurationMs: new(int64(30_000))}}})
	}
	for _, got := range r.fsm.Apply(r.entry(cs...)).(*Applied).Results {
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
	}
	return r
}

func newJobRig(t *testing.T, from *rig) *jobRig {
	r := &jobRig{&rig{t: t, fsm: from.restored(), index: from.index, now: from.now}, from.restored()}
	r.send(levelOf(state.Level2))
	return r
}

// upload sends the default board and further records as the parts of a restore, and returns the command that ends it.
func (r *rig) upload(more ...*boardpb.SnapshotRecord) *boardpb.Command {
	return r.uploadOf(r.fsm.View().Board("default"), more...)
}

func (r *rig) uploadOf(saved *state.Board, more ...*boardpb.SnapshotRecord) *boardpb.Command {
	var data bytes.Buffer
	write := func(record *boardpb.SnapshotRecord) error { _, err := protodelim.MarshalTo(&data, record); return err }
	err := saved.Export(write)
	for i := 0; i < len(more) && err == nil; i++ {
		err = write(more[i])
	}
	if err != nil {
		r.t.Fatal(err)
	}
	digest := saved.Digest()
	o := &boardpb.BoardRestore{Name: "default", Restore: "r", Rev: saved.Rev(), Digest: digest[:], Replaces: r.fsm.View().Board("default").Incarnation()}
	for part := range slices.Chunk(data.Bytes(), state.MaxPartBytes) {
		o.Parts++
		r.do(&boardpb.Command{Actor: everyRole(), Op: &boardpb.Command_RestorePart{RestorePart: &boardpb.RestorePart{Restore: "r", Part: o.Parts, Data: part}}})
	}
	return &boardpb.Command{Op: &boardpb.Command_BoardRestore{BoardRestore: o}}
}

func forkAs(name string, rev uint64) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_BoardFork{BoardFork: &boardpb.BoardFork{From: "default", Name: name, AtRev: rev}}}
}

func changeSettings(change func(*boardpb.BoardSettings)) *boardpb.Command {
	settings := state.DefaultSettings()
	change(settings)
	return &boardpb.Command{Op: &boardpb.Command_BoardSet{BoardSet: &boardpb.BoardSet{Name: "default", Settings: settings}}}
}

func reverseNamespaces(s *boardpb.BoardSettings) { slices.Reverse(s.Namespaces) }

func boardFingerprint(f *FSM, name string) string {
	if b := f.View().Board(name); b != nil {
		return fmt.Sprint(b.Digest(), b.Counts())
	}
	return "absent"
}

func TestAPausedBoardPutsOffWritesAndKeepsItsLeases(t *testing.T) {
	r := newJobRig(t, largeBoard(t, 500))
	lease := r.fsm.View().Board("default").Lease("claims/0")
	renew := &boardpb.Command{Board: "default", Actor: worker("w"), Loop: lease.Loop, Seq: 1,
		Op: &boardpb.Command_Heartbeat{Heartbeat: &boardpb.Heartbeat{Key: lease.Key, Generation: lease.Generation}}}
	r.send(changeSettings(reverseNamespaces))
	r.now += 40_000
	r.finish(func(int) {
		if got := r.send(renew); !got.WaitsForJob() || got.RunsAsJob() {
			t.Fatal(got)
		}
	})
	r.want(0, renew)
	r.now += state.PauseGraceMs
	r.do(setPlan("other", 0))
	if l := r.fsm.View().Board("default").Lease("claims/1"); l.State != boardpb.LeaseState_LEASE_STATE_FREE {
		t.Errorf("expiry did not resume: %v", l)
	}
}

func TestCommandsThatWouldDisturbAJobWaitForIt(t *testing.T) {
	base := largeBoard(t, 500)
	base.now += 60_000 // expiry has a budget of its own, so get it over with
	for base.do(setPlan("other", 0)); base.fsm.View().Overdue(); {
		base.do(setPlan("other", 0))
	}
	restore := base.upload()
	r := newJobRig(t, base)
	restore.IdempotencyKey = r.send(restore).Key
	fork := forkAs("copy", 0)
	fork.IdempotencyKey = restore.IdempotencyKey
	r.want(boardpb.Code_CODE_REQUEST_ID_REUSED, fork)
	fork.IdempotencyKey = "fork"
	for _, c := range []*boardpb.Command{fork,
		{Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "default"}}},
		{Op: &boardpb.Command_RestorePart{RestorePart: &boardpb.RestorePart{Restore: "next", Part: 1, Data: []byte("x")}}},
	} {
		if got := r.send(c); !got.WaitsForJob() || got.RunsAsJob() {
			t.Errorf("%T: %v", c.Op, got)
		}
	}
	r.now += 2 * state.RestoreIdleMs // the parts must outlast the job
	r.finish(func(int) {})
	r.want(0, restore)
	if got := r.send(fork); !got.RunsAsJob() {
		t.Fatal(got)
	}

	r.fsm.Recover(Recovery{Index: r.index + 1, Term: 2, Self: &boardpb.Node{Id: "n"}})
	if machineOf(r.restored()).state.Job() != nil {
		t.Error("the job survived a recovery")
	}
}

func TestAnImportDoesNotReplaceABoardThatWasFirstUsedMeanwhile(t *testing.T) {
	base := largeBoard(t, 500)
	restore := base.upload()
	restore.IdempotencyKey, restore.GetBoardRestore().Replaces = "once", ""
	r := newJobRig(t, base)
	r.want(0, &boardpb.Command{Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "default"}}})
	r.send(restore)
	r.finish(func(step int) { r.want(0, setPlan("default", step)) })
	r.want(boardpb.Code_CODE_EXISTS, restore)
}

func TestAnImportRefusesRecordsOfAJobAndImpossibleLengths(t *testing.T) {
	r := largeBoard(t, 1)
	r.do(levelOf(state.Level2))
	restore := r.upload(&boardpb.SnapshotRecord{Board: "default", Record: &boardpb.SnapshotRecord_ForkSource{ForkSource: []byte{0x12, 0}}})
	restore.Actor = everyRole()
	for range 2 {
		if got := r.do(restore); got.Code != boardpb.Code_CODE_BAD_REQUEST {
			t.Error(got)
		}
		r.do(&boardpb.Command{Actor: everyRole(), Op: &boardpb.Command_RestorePart{RestorePart: &boardpb.RestorePart{
			Restore: "r", Part: 1, Data: []byte("\xff\xff\xff\xff\xff\xff\xff\xff\x3f")}}})
	}
}
