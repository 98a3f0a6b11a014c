package fsm

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
	"raftboard/node/valuefile"
	"raftboard/node/valuefile/memfile"
)

// valuesRig has a file of values, and a board with 20 items, 20 findings, and a loop that holds claims/0 with a step.
type valuesRig struct {
	*rig
	file    *memfile.File
	store   *valuefile.Store
	loop    string
	stopped error
}

func emptyValuesRig(t *testing.T) *valuesRig {
	r := &valuesRig{file: new(memfile.File)}
	r.store = r.file.Store()
	r.rig = &rig{t: t, fsm: New(Options{Values: r.store, Fatal: func(err error) { r.stopped = err }})}
	return r
}

func newValuesRig(t *testing.T) *valuesRig {
	r := emptyValuesRig(t)
	r.must(`level {level: 6}`)
	r.loop = r.must(`loop_open {}`).Loop
	for i := range 20 {
		r.must(`set {key: "claims/%d" value: %q}`, i, longValue(i))
		r.must(`append {key: "findings/a" value: %q}`, longValue(100+i))
	}
	r.must(`claim {key: "claims/0"}`)
	r.must(`store_steps {key: "claims/0" generation: 1 steps {name: "draft" value: %q}}`, longValue(200))
	return r
}

func longValue(n int) string { return fmt.Sprintf(`"%d %s"`, n, strings.Repeat("x", 2000)) }

func (r *valuesRig) command(format string, args ...any) *boardpb.Command {
	c := new(boardpb.Command)
	if err := prototext.Unmarshal(fmt.Appendf(nil, `actor {principal: "system" roles: ROLE_OPERATOR} `+format, args...), c); err != nil {
		r.t.Fatal(err)
	}
	if c.GetLevel() == nil && c.GetBoardFork() == nil {
		c.Board, c.Loop, c.Actor.Principal = "default", r.loop, "ann"
	}
	return c
}

func (r *valuesRig) must(format string, args ...any) *boardpb.Result {
	r.t.Helper()
	got := r.do(r.command(format, args...))
	if got.Outcome != boardpb.Outcome_OUTCOME_OK {
		r.t.Fatalf("%s: %v", format, got)
	}
	return got
}

func (r *valuesRig) snapshot() io.ReadCloser {
	var file bytes.Buffer
	if err := writeView(&file, r.fsm.View()); err != nil {
		r.t.Fatal(err)
	}
	return io.NopCloser(&file)
}

func TestAFailedFileOfValuesStopsTheReplicaInsteadOfRefusingTheCommand(t *testing.T) {
	for command, damage := range map[string]func(*memfile.File){
		`claim {key: "claims/1"}`:                                                  (*memfile.File).FlipBits,
		`board_fork {from: "default" name: "copy"}`:                                (*memfile.File).FlipBits,
		`work_batch {steps {claim_next {pattern: "claims/*"}}}`:                    (*memfile.File).FlipBits,
		`complete {key: "claims/0" generation: 1 result: "1"}`:                     (*memfile.File).FillVolume,
		`edit_items {items {pattern: "claims/*"} value: "1"}`:                      (*memfile.File).FillVolume,
		`store_steps {key: "claims/0" generation: 1 steps {name: "b" value: "1"}}`: (*memfile.File).FillVolume,
	} {
		r := newValuesRig(t)
		before := r.fsm.View()
		damage(r.file)
		applied := r.fsm.Apply(r.entry(r.command("%s", command))).(*Applied)
		if !values.IsFailure(r.stopped) || len(applied.Results) > 0 || r.fsm.View() != before {
			t.Errorf("%s: the replica answered %v, and stopped with %v", command, applied.Results, r.stopped)
		}
	}
}

func TestAFailedFileOfValuesWritesAndLoadsNoSnapshot(t *testing.T) {
	r, full := newValuesRig(t), emptyValuesRig(t)
	full.file.FillVolume()
	if err := full.fsm.Restore(r.snapshot()); !values.IsFailure(err) || full.fsm.Applied() > 0 {
		t.Errorf("loading on a full volume: %v", err)
	}
	r.file.FlipBits()
	if err := writeView(io.Discard, r.fsm.View()); !values.IsFailure(err) {
		t.Errorf("writing from a damaged file: %v", err)
	}
}

func TestAForkSharesTheValuesOfItsSourceAlsoAfterARestart(t *testing.T) {
	r, restarted := newValuesRig(t), emptyValuesRig(t)
	before := r.store.Used()
	r.must(`board_fork {from: "default" name: "copy"}`)
	if err := restarted.fsm.Restore(r.snapshot()); err != nil {
		t.Fatal(err)
	}
	if r.store.Used() != before || restarted.store.Used() != before {
		t.Errorf("%d bytes became %d, and %d after a restart", before, r.store.Used(), restarted.store.Used())
	}
	runtime.KeepAlive([]any{r, restarted})
}

func TestRemovedValuesKeepTheirSpaceOnlyWhileAViewShowsThem(t *testing.T) {
	r := newValuesRig(t)
	old, before := r.fsm.View(), r.store.Used()
	r.must(`complete {key: "claims/0" generation: 1}`)
	r.must(`cancel_items {items {pattern: "claims/*"}}`)
	r.must(`purge {pattern: "claims/*" state: LEASE_STATE_DONE}`)
	r.must(`purge {pattern: "claims/*" state: LEASE_STATE_PARKED cancelled: true}`)
	r.must(`delete {key: "findings/a"}`)
	collect := func() {
		runtime.GC()
		r.fsm.ForgetReplaced()
	}
	for range 3 {
		collect()
	}
	if r.store.Used() != before {
		t.Errorf("%d of %d bytes are left for the view", r.store.Used(), before)
	}
	runtime.KeepAlive(old)
	for tries := 0; r.store.Used() > 0; tries++ {
		if collect(); tries == 200 {
			t.Fatalf("%d of %d bytes are still used", r.store.Used(), before)
		}
	}
}

func TestCommandsOnManyKeysReadNoValues(t *testing.T) {
	r := newValuesRig(t)
	for _, command := range []string{
		`append {key: "findings/a" value: "1" unique: true cites: "claims/1"}`,
		`trigger_add {name: "t" on: "facts/*" post: "claims/t-"}`,
		`queue_set {pattern: "claims/*" max_running: 5}`,
		`enqueue {items {key: "claims/z/last" value: "1" after: "claims/*"}}`,
		`complete {key: "claims/0" generation: 1 result: "1"}`,
		`invalidate {ref: "claims/1@1" reason: "wrong"}`,
		`edit_items {items {pattern: "claims/*"} priority: 1 delay_ms: 5}`,
		`cancel_items {items {pattern: "claims/*"} dependents: true}`,
		`retry_items {items {pattern: "claims/1*" statuses: ITEM_STATUS_CANCELLED}}`,
		`purge {pattern: "claims/**" state: LEASE_STATE_PARKED cancelled: true}`,
		`delete {key: "findings/a"}`,
	} {
		before := r.file.Reads()
		r.must("%s", command)
		if reads := r.file.Reads() - before; reads > 1 { // an answer may hold one
			t.Errorf("%s read %d values", command, reads)
		}
	}
}

func TestATraceShowsNoMoreOfAVersionInARowThanAtItsStart(t *testing.T) {
	r := newValuesRig(t)
	r.must(`append {key: "findings/b" value: "1" cites: "findings/a@1"}`)
	start, _, _, _, _ := board.TraceOf(r.fsm.View().Board("default"), "findings/a@1", 0, 0)
	_, rows, _, _, refused := board.TraceOf(r.fsm.View().Board("default"), "findings/b", 0, 0)
	if len(rows) != 1 || !proto.Equal(rows[0].Entry, start) {
		t.Errorf("the rows are %v (%v), want only %v", rows, refused, start)
	}
}
