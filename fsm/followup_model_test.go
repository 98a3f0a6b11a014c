package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The invariants of the queue that hold from feature level 4 on.
const (
	neverInternal      = "nothing answers internal"
	sameInSteps        = "an operation in steps gives the same statuses and grants as in one"
	removalIsNoSuccess = "a removal lets no item run whose prerequisite was not done"
	runsRepeat         = "a last step waits for a first match, unless retention has removed one that no purge would have"
)

// settle sends the ticks that a leader would send at once, and counts them.
func (r *queueRig) settle() (ticks int) {
	r.t.Helper()
	for ; r.fsm.View().Overdue(); ticks++ {
		if r.apply(tickCommand()); ticks == 10_000 {
			r.t.Fatal("the board does not settle")
		}
	}
	return ticks
}

// inSmallSteps makes a machine take 2 items a step, and about as many an entry.
func inSmallSteps(f *FSM) *FSM {
	work := machineOf(f).state.Budget()
	work.Limit, work.StepItems = 2*limits.ChangeWork-1, 2
	return f
}

// nextStepOf is what a client sends after an answer, or nil.
func nextStepOf(c *boardpb.Command, got *boardpb.Result) *boardpb.Command {
	next := proto.CloneOf(c)
	items := cmp.Or(next.GetCancelItems().GetItems(), next.GetRetryItems().GetItems(), next.GetEditItems().GetItems())
	switch {
	case got.WaitsForJob():
		return c
	case got.Outcome != boardpb.Outcome_OUTCOME_OK || got.Key == "":
		return nil
	case items != nil:
		items.From, items.UpToRev = got.Key, got.Version
	case c.GetPurge() != nil:
		next.GetPurge().After = got.Key
	default:
		return nil
	}
	next.IdempotencyKey = ""
	return next
}

// repeatInSteps sends the command that the walk has just finished to a copy of the state before it.
func (w *queueWalk) repeatInSteps(before *state.View, c *boardpb.Command, inOne *boardpb.Result) {
	// A claim that shares its command may be told to claim again, and a refusal leaves earlier steps standing.
	if c.GetComplete().GetNext() != nil || c.GetWorkBatch() != nil || inOne.Outcome != boardpb.Outcome_OUTCOME_OK || c.GetLoopOpen() != nil {
		return
	}
	var file bytes.Buffer
	r := &queueRig{rig: &rig{t: w.t, fsm: New(Options{}), index: before.Applied(), now: w.now}}
	if err := cmp.Or(writeView(&file, before), r.fsm.Restore(io.NopCloser(&file))); err != nil {
		w.t.Fatal(err)
	}
	inSmallSteps(r.fsm)
	if c = proto.CloneOf(c); w.index%2 == 0 && board.Says(c) { // then the caller takes each step
		c.Hooked = new(boardpb.Hooked)
	}
	var changed uint64
	for step := c; step != nil; {
		got := r.applyToBoth(step)
		changed += got.Tally.GetChanged() + got.Tally.GetDependents()
		if step = nextStepOf(step, got); step != nil {
			w.seen["further step"]++
			r.apply(tickCommand())
		} else if got.Outcome != inOne.Outcome && got.Code != boardpb.Code_CODE_LOOP_ENDED {
			w.violatesFrom(state.Level4, sameInSteps, "%v ended with %v", c, got)
		}
	}
	w.seen["further entry"] += r.settle()
	if got, want := statusesOf(r.board()), statusesOf(w.board()); !maps.Equal(got, want) || changed != inOne.Tally.GetChanged()+inOne.Tally.GetDependents() {
		w.violatesFrom(state.Level4, sameInSteps, "%v changed %d and left\n%v, and in one step %v and\n%v", c, changed, got, inOne.Tally, want)
	}
}

// statusesOf leaves out the ended items, of which retention keeps those with the highest revs. The count of grants
// shows one that a later step took back.
func statusesOf(b *state.Board) map[string]string {
	statuses := map[string]string{"grants": fmt.Sprint(b.Head().GetCounters().GetClaims())}
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		if word := l.Status().Word(); word == "held" {
			statuses[key] = l.Loop
		} else if l.Pending() || word == "parked" {
			statuses[key] = word
		}
		return true
	})
	return statuses
}

// lockPaths asks for a lock that ends with an item, or by itself.
func (w *queueWalk) lockPaths() {
	loop, op := w.anyLoop(), &boardpb.LockPaths{Paths: []string{pick(w, "src", "src/a", "doc")}, WaitMs: pick[int64](w, 0, 9000, 9000)}
	if l := w.board().Lease(w.keyThatIs("held")); l.Status().Word() == "held" && w.board().Loop(l.Loop) != nil {
		loop, op.ForClaim = l.Loop, &boardpb.LeaseRef{Key: l.Key, Generation: l.Generation}
	} else {
		op.DurationMs = new(int64(2000))
	}
	if w.sendUnder(loop, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: op}}).Outcome == boardpb.Outcome_OUTCOME_OK {
		w.seen["path lock"]++
	}
}

// repeatRun clears the board as a nightly job does, and posts the last step of the next run before its items.
func (w *queueWalk) repeatRun() {
	w.under(w.anyLoop(), `op cancel_items {items {pattern: "**"}}`)
	w.under(w.anyLoop(), `op purge {pattern: "**" state: LEASE_STATE_PARKED cancelled: true}`)
	w.under(w.anyLoop(), "purge ** done")
	report, first, second := w.newItem("claims/b2"), w.newItem("claims/a0"), w.newItem("claims/a1")
	report.After, second.Needs = []string{pick(w, "claims/a*", "**")}, []string{first.Key}
	for _, item := range []*boardpb.Item{report, first, second} {
		w.enqueue(&boardpb.Enqueue{Items: []*boardpb.Item{item}})
	}
	w.seen["repeated run"]++
}

// followEndings learns from the events which items are done, and which would be there without retention.
func (w *queueWalk) followEndings() {
	w.board().Events(w.endingsRev+1, 0, false, func(ev *boardpb.Event) bool {
		switch item := w.items[ev.Key]; {
		case item == nil:
		case ev.Kind == boardpb.Kind_KIND_COMPLETE, ev.Kind == boardpb.Kind_KIND_REOPEN:
			item.done = ev.Kind == boardpb.Kind_KIND_COMPLETE
		case ev.Kind == boardpb.Kind_KIND_DELETE:
			if item.lost = !item.done && w.board().AtLevel(w.level); ev.Author == "" {
				w.expired = append(w.expired, item)
			}
		}
		return true
	})
	w.endingsRev = w.board().Rev()
}

// notePurge forgets the expired items that a purge would have taken.
func (w *queueWalk) notePurge(o *boardpb.Purge) {
	w.expired = slices.DeleteFunc(w.expired, func(item *postedItem) bool {
		return patternMatches(o.Pattern, item.key) && (item.done && o.State == boardpb.LeaseState_LEASE_STATE_DONE || !item.done && o.Cancelled)
	})
}

// checkFirstMatch is for an item that has just been posted.
func (w *queueWalk) checkFirstMatch(item *postedItem) {
	state.Patterns(item.after, func(entry string, bit uint32) {
		expired := slices.ContainsFunc(w.expired, func(gone *postedItem) bool { return patternMatches(entry, gone.key) })
		if w.board().Lease(item.key).Unmatched&bit == 0 && len(w.covered(entry)) == 0 && !expired {
			w.violatesFrom(state.Level4, runsRepeat, "%s does not wait for %s", item.key, entry)
		}
	})
}

func (w *queueWalk) checkPrerequisites(item *postedItem, l *boardpb.Lease) {
	lost := slices.ContainsFunc(item.needs, func(need *postedItem) bool { return need.lost })
	if lost {
		w.seen["lost prerequisite"]++
	}
	if lost && l.Pending() || !lost && l.LostNeed > 0 {
		w.violatesFrom(state.Level4, removalIsNoSuccess, "%v has lost a prerequisite: %t", l, lost)
	}
}
