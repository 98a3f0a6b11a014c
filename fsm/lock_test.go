package fsm

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: paths that overlap in every way, and some that only look as if they did.
var walkedPaths = []string{".", "a", "./a/", "a/b", "a//b", "a/b/c", "ab", "a b", "a.b", "a/c", "b", "b/%41", "b/A", "/", "/a", "/a/b", "../a", "é/x", "é"}

func pathsOverlap(p, q string) bool {
	covers := func(dir, file string) bool {
		return dir == "." || dir == file || strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/")
	}
	p, q = path.Clean(p), path.Clean(q)
	return covers(p, q) || covers(q, p)
}

// lockWalk sends random commands about locks, and judges the state with its own notion of overlap.
type lockWalk struct {
	*queueRig
	dice    *rand.Rand
	loops   []string
	seen    map[string]int
	highest uint64 // of the generations so far
}

func (w *lockWalk) paths(most int) (paths []string) {
	for range 1 + w.dice.IntN(most) {
		paths = append(paths, walkedPaths[w.dice.IntN(len(walkedPaths))])
	}
	return paths
}

func (w *lockWalk) locks(paths ...string) []*boardpb.PathLock {
	locks, _, _, refused := board.PathLocks(w.board(), board.LockFilter{Paths: paths})
	if refused != nil {
		w.t.Fatal(refused)
	}
	return locks
}

// mustWait tells whether a lock of another loop, or an earlier request, keeps a loop from some paths.
func (w *lockWalk) mustWait(loop string, paths []string, place uint64) (kept bool) {
	overlaps := func(p string) bool {
		return slices.ContainsFunc(paths, func(q string) bool { return pathsOverlap(p, q) })
	}
	holds := false
	for _, l := range w.locks() {
		holds, kept = holds || l.Loop == loop, kept || l.Loop != loop && overlaps(l.Path)
	}
	w.board().Waits(func(wait *boardpb.Wait) bool {
		kept = kept || !holds && wait.Number < place && wait.Loop != loop && slices.ContainsFunc(wait.Lock.GetPaths(), overlaps)
		return true
	})
	return kept
}

func (w *lockWalk) step() {
	i := w.dice.IntN(len(w.loops))
	w.loop = w.loops[i]
	item := fmt.Sprint("claims/", w.dice.IntN(3))
	generation := max(1, w.board().Lease(item).GetGeneration())
	switch n := w.dice.IntN(20); {
	case n < 8:
		w.lock(item, generation)
	case n < 11:
		op := &boardpb.UnlockPaths{Paths: w.paths(2), Force: n == 10}
		c := on("w1", w.loop, 0, &boardpb.Command{Op: &boardpb.Command_UnlockPaths{UnlockPaths: op}})
		c.Actor.Roles = everyRole().Roles
		w.apply(c)
	case n < 14:
		w.run("claim %s 20s", item)
	case n < 15:
		w.run(`op release {key: "%s" generation: %d}`, item, generation)
	case n < 16:
		w.run(`op force_release {key: "%s"}`, item)
	case n < 17:
		w.run(`op loop_close {}`)
		w.loops[i] = w.apply(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: state.MaxLoopTTLMs}}})).Loop
	default:
		w.now += w.dice.Int64N(6000)
		w.apply(system(&boardpb.Command{Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}}))
	}
}

func (w *lockWalk) lock(item string, generation uint64) {
	op := &boardpb.LockPaths{Paths: w.paths(3), WaitMs: w.dice.Int64N(2) * 9000, DurationMs: new(int64(15_000))}
	if w.board().Lease(item).GetLoop() == w.loop {
		op.ForClaim, op.DurationMs = &boardpb.LeaseRef{Key: item, Generation: generation}, nil
	}
	c := on("w1", w.loop, 0, &boardpb.Command{IdempotencyKey: fmt.Sprint(w.index), Op: &boardpb.Command_LockPaths{LockPaths: op}})
	kept := w.mustWait(w.loop, op.Paths, 1<<63)
	got := w.apply(c)
	w.seen[got.Outcome.String()+got.Field]++
	if granted := got.Outcome == boardpb.Outcome_OUTCOME_OK; granted == kept {
		w.t.Fatalf("%v was answered %v beside %v", op, got, w.locks())
	}
	if again := w.apply(c); again.Outcome != got.Outcome || again.Generation != got.Generation || len(again.Locks) != len(got.Locks) {
		w.t.Fatalf("%v was answered %v, and then %v", op, got, again)
	}
}

func (w *lockWalk) check(before []*boardpb.PathLock) {
	b, all, highest := w.board(), w.locks(), w.highest
	for i, l := range all {
		for _, other := range all[:i] {
			if l.Loop != other.Loop && pathsOverlap(l.Path, other.Path) {
				w.t.Fatalf("%v and %v overlap", l, other)
			}
		}
		if item := b.Lease(l.Item); l.Item != "" {
			if w.seen["for an item"]++; item.GetState() != boardpb.LeaseState_LEASE_STATE_HELD || item.Loop != l.Loop {
				w.t.Fatalf("%v outlives %v", l, item)
			}
		}
		isOld := func(old *boardpb.PathLock) bool { return old.Path == l.Path && old.Generation == l.Generation }
		if !slices.ContainsFunc(before, isOld) && l.Generation <= highest {
			w.t.Fatalf("%v is new, and generation %d has been granted", l, highest)
		}
		w.highest = max(w.highest, l.Generation)
	}
	b.Waits(func(wait *boardpb.Wait) bool {
		if !w.mustWait(wait.Loop, wait.Lock.Paths, wait.Number) {
			w.t.Fatalf("%v waits for nothing beside %v", wait, all)
		}
		return true
	})
	asked := w.paths(3)
	want := slices.DeleteFunc(slices.Clone(all), func(l *boardpb.PathLock) bool {
		return !slices.ContainsFunc(asked, func(p string) bool { return pathsOverlap(p, l.Path) })
	})
	if got := w.locks(asked...); fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Fatalf("around %q are %v, and the read gave %v", asked, want, got)
	}
}

func TestEndedLocksLeaveNothingOnTheBoard(t *testing.T) {
	r := newRoomyQueue(t)
	before := r.board().Head().LiveBytes
	for i := range 2000 {
		r.must(`op lock_paths {paths: "src/%d"}`, i)
		r.must(`op unlock_paths {paths: "src"}`)
	}
	records := 0
	r.board().LeasesAndLocks("", func(string, *boardpb.Lease) bool { records++; return true })
	if after := r.board().Head().LiveBytes; after != before || records > 0 {
		t.Errorf("the board grew from %d to %d bytes, and has %d leases", before, after, records)
	}
}

func TestLocksAreListedAndForcedInPages(t *testing.T) {
	r := newRoomyQueue(t)
	for loop := range 6 {
		op := &boardpb.LockPaths{}
		for i := range state.MaxLockPaths {
			op.Paths = append(op.Paths, fmt.Sprintf("dir%d/%d-%d", i%2, loop, i))
		}
		r.apply(on("w2", r.open("w2", fmt.Sprint(loop)), 0, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: op}}))
	}
	var listed []string
	for f := (board.LockFilter{Paths: []string{"dir1", "dir0", "dir0/1-2"}, Limit: 1000}); len(listed) == 0 || f.After != ""; {
		var page []*boardpb.PathLock
		page, _, f.After, _ = board.PathLocks(r.board(), f)
		for _, l := range page {
			listed = append(listed, l.Path)
		}
	}
	first, second := r.must(`op unlock_paths {paths: "." force: true}`), r.must(`op unlock_paths {paths: "." force: true}`)
	if len(slices.Compact(listed)) != 1536 || !slices.IsSorted(listed) || first.Tally.Changed != 1024 || first.Next != 1 || second.Tally.Changed != 512 || second.Next != 0 {
		t.Errorf("%d locks were listed, and the two unlocks answered %v and %v", len(listed), first.Tally, second.Tally)
	}
}

func TestAForkHasNoLocksAndARestoreEndsThem(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("claim claims/a 1h")
	r.must(`op lock_paths {paths: "for-item" for_claim {key: "claims/a" generation: 1}}`)
	last := r.must(`op lock_paths {paths: "plain"}`).Generation
	r.apply(on("w2", r.open("w2", "n"), 1, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: &boardpb.LockPaths{Paths: []string{"."}, WaitMs: 9000}}}))
	for _, c := range []*boardpb.Command{forkAs("copy", 0), r.upload()} {
		c.Actor = everyRole()
		if got := r.apply(c); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
	}
	for _, name := range []string{"copy", "default"} {
		if locks, waiting, _, _ := board.PathLocks(r.fsm.View().Board(name), board.LockFilter{}); len(locks)+len(waiting) > 0 {
			t.Errorf("board %s has %v and %v", name, locks, waiting)
		}
	}
	r.loop = r.open("w1", "after")
	if got := r.must(`op lock_paths {paths: "."}`); got.Generation <= last {
		t.Errorf("after the restore a lock has generation %d, and before it one had %d", got.Generation, last)
	}
}

func TestTheBoardForgetsTheOldestPositionsInTheNewsButNoneInAnInbox(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op post {to: "n0" no_parent: true content: "hello"}`)
	mark := func(i int, message uint64) {
		r.apply(on(fmt.Sprint("n", i), "", 0, &boardpb.Command{Op: &boardpb.Command_MarkRead{MarkRead: &boardpb.MarkRead{ThroughMessage: message, ThroughRev: 1 << 40}}}))
	}
	mark(0, 1)
	r.must(`op post {to: "n1" no_parent: true content: "hello"}`)
	var full uint64
	for i := 1; i < 2*state.MaxNewsPositions; i++ {
		if mark(i, 0); i == state.MaxNewsPositions {
			full = r.board().Head().LiveBytes
		}
	}
	if message, rev := r.board().ReadPositions("n0"); message != 1 || rev != 0 || r.board().Head().LiveBytes != full {
		t.Errorf("n0 has read to message %d and rev %d, and the board grew from %d to %d bytes", message, rev, full, r.board().Head().LiveBytes)
	}
}

func TestOnlyItsOwnerMovesALoopsPositionInTheNewsAndOnlyForward(t *testing.T) {
	r := newRoomyQueue(t)
	loop := r.open("w1", "listener")
	r.must(`op post {to: "w1" no_parent: true content: "hello"}`)
	mark := func(name string, rev uint64) {
		r.apply(on(name, "", 0, &boardpb.Command{Op: &boardpb.Command_MarkRead{MarkRead: &boardpb.MarkRead{ThroughRev: rev, Loop: loop}}}))
	}
	mark("w1", 2)
	mark("w1", 1)
	mark("w2", 3)
	if got := r.board().Loop(loop).GetNewsRev(); got != 2 {
		t.Errorf("the loop has read to rev %d", got)
	}
}

func TestOnlyARequestWithShortPathsMayWait(t *testing.T) {
	op := &boardpb.LockPaths{WaitMs: 1000}
	for i := range state.MaxLockWaitBytes / state.MaxLockPathBytes {
		op.Paths = append(op.Paths, fmt.Sprintf("%0*d", state.MaxLockPathBytes, i))
	}
	c := on("w1", "l-0000000000000001", 1, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: op}})
	atTheLimit := Check(c)
	op.Paths = append(op.Paths, "a")
	above := Check(c)
	op.WaitMs = 0
	if withoutWait := Check(c); atTheLimit != nil || above.GetField() != "paths" || withoutWait != nil {
		t.Errorf("at the limit: %v; above it: %v; without a wait: %v", atTheLimit, above, withoutWait)
	}
}

func TestAnInboxSkipsAMentionThatOnlyAForgedFileCanHold(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op post {to: "bob" no_parent: true content: "hello"}`)
	replay := state.NewReplay()
	err := r.board().Export(func(record *boardpb.SnapshotRecord) error {
		record = proto.CloneOf(record)
		for _, m := range record.GetPosted().GetSidecar().GetMentions() {
			m.Name = "b\x00b"
		}
		return replay.Take(record)
	})
	if err != nil {
		t.Fatal(err)
	}
	b, err := replay.Board("default")
	if err != nil {
		t.Fatal(err)
	}
	b.Inbox("b", 0, func(p *boardpb.Posted) bool {
		t.Errorf("the inbox has %v", p)
		return true
	})
}
