package fsm

import (
	"fmt"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// lookBack is a board with records of every kind that a wait can watch, and a loop that waits far behind.
type lookBack struct {
	*queueRig
	waiter string
	after  uint64
}

func newLookBack(t *testing.T, level uint32, feed int) *lookBack {
	r := &lookBack{queueRig: newQueueRig(t)}
	r.do(levelOf(level))
	r.must("board.set default changes=%d claims/* leased ; facts/** append ; plan shared ; notes/* shared", feed)
	r.must("set notes/a 1")
	r.must("set claims/a 1")
	r.must(`op phase_define {phases: {id: "research"}}`)
	r.must(`op post {desk: "ops" content: "hello" no_parent: true}`)
	r.waiter, r.after = r.open("w2", "waiter"), r.board().Rev()
	return r
}

func (r *lookBack) bury() {
	batch := make([]*boardpb.Command, state.MaxChangesSeen+100)
	for i := range batch {
		batch[i] = on("w1", "", 0, appendOf("facts/log", "1"))
	}
	r.fsm.Apply(r.entry(batch...))
}

func (r *lookBack) wait(watch ...string) *boardpb.Result {
	c := on("w2", r.waiter, 0, &boardpb.Command{Op: &boardpb.Command_FileWait{FileWait: &boardpb.FileWait{Watch: watch, AfterRev: r.after, WaitMs: 2000}}})
	c.IdempotencyKey = fmt.Sprint("wait-", r.index)
	return r.apply(c)
}

func TestAWaitFarBehindWaitsIfWhatItWatchesHasNotChanged(t *testing.T) {
	for _, feed := range []int{state.DefaultChanges, 100} {
		r := newLookBack(t, state.Level2, feed)
		r.apply(on("w2", r.waiter, 1, setOf("notes/own", "1", 0)))
		r.bury()
		if got := r.wait("kv:plan"); !got.File.GetMore() {
			t.Errorf("at level 2: %v, want that more has changed", got)
		}
		r.do(levelOf(state.Level3))
		for _, watch := range []string{"kv:plan", "kv:notes/a", "kv:notes/*", "lease:claims/*", "phase:research", "desk:ops"} {
			if got := r.wait(watch); got.Outcome != boardpb.Outcome_OUTCOME_PENDING {
				t.Errorf("%s with a feed of %d: %v, want it to wait", watch, feed, got)
			}
		}
	}
}

func TestAWaitFarBehindMissesNoChange(t *testing.T) {
	for _, change := range []struct {
		watch, ref string
		lines      []string
	}{
		{"kv:plan", "kv:plan@1", []string{"set plan 1"}},
		{"kv:notes/*", "kv:notes/a@2", []string{"delete notes/a if=1"}},
		{"kv:notes/a", "kv:notes/a@1", []string{"invalidate kv:notes/a@1 reason=wrong"}},
		{"kv:claims/a", "kv:claims/a@2", []string{"claim claims/a", "complete claims/a gen=1", "purge claims/* done"}},
		{"lease:claims/*", "lease:claims/a#1", []string{"claim claims/a"}},
		{"lease:claims/*", "lease:claims/a#1", []string{"claim claims/a", "complete claims/a gen=1", "purge claims/* done"}},
		{"phase:*", "phase:review", []string{`op phase_define {phases: {id: "review"}}`}},
		{"desk:ops", "msg:2", []string{`op post {desk: "ops" content: "done" no_parent: true}`}},
	} {
		for _, feed := range []int{state.DefaultChanges, 100} {
			r := newLookBack(t, state.Level3, feed)
			for _, line := range change.lines {
				r.must("%s", line)
			}
			r.bury()
			got, inFeed := r.wait(change.watch).File, feed == state.DefaultChanges
			if got.GetMore() == inFeed || inFeed && !slices.Equal(got.GetChanged(), []string{change.ref}) {
				t.Errorf("%s after %q with a feed of %d: %v; want %s, or that more has changed once the feed has lost it", change.watch, change.lines, feed, got, change.ref)
			}
		}
	}
}

func TestAWaitBeyondWhatIsSearchedSaysThatMoreHasChanged(t *testing.T) {
	r := newLookBack(t, state.Level3, state.DefaultChanges)
	var watch []string
	for i := range state.MaxWatched {
		watch = append(watch, "kv:"+r.must("set notes/n%d 1", i).Key)
	}
	r.bury()
	r.bury()
	if got := r.wait(watch...).File; !got.GetMore() || len(got.GetChanged()) > 0 {
		t.Errorf("%d patterns that changed: %v", len(watch), got)
	}
	if got := r.wait(watch[0], "kv:plan").File; got.GetMore() || len(got.GetChanged()) != 1 {
		t.Errorf("one pattern that changed: %v", got)
	}
}
