package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
)

// This file has the operations with which a person manages landing: to show its state, to resume it after it has
// stopped, and to remove its traces from the board and the remote.
//
// Landing puts the commits of done items on a Git branch. The board stores the "tip", which is the commit that the branch has to
// contain, and a "baseline", which says where the branch stood when landing was started or resumed.

// State compares the board's tip with the branch.
type State struct {
	Tip, Head, Refs string
	HoldsTip        bool
	Stopped         *StoppedError
	// The done items whose commits the branch lacks, and the unfinished ones whose commits it has.
	OnlyOnBoard, OnlyOnBranch []string
	MarkedDone                []string

	tip      tip
	baseline baseline
	commits  map[string]string // the commit of each item in OnlyOnBranch
	dropped  []attemptID       // the attempts that landed the commits of OnlyOnBoard, unless their items are gone
	foreign  bool              // the remote has no start ref of this landing, so it may be the wrong repository
}

// Decisions are what a person has allowed Resume or Forget to do.
type Decisions struct {
	MarkDone, AcceptDropped, Force bool
}

// State reads the state of the landing. It changes neither the board nor the remote.
func (b *Branch) State(ctx context.Context) (State, error) {
	t, err := b.readTip(ctx)
	if err != nil {
		return State{}, err
	}
	s, err := b.stateAt(ctx, t)
	if err == nil && t.stored == nil && s.Stopped == nil {
		err = &exitcode.Error{Status: exitcode.NotFound, Msg: "nothing lands on " + b.Name + " from this board",
			Hint: "check the name and the board, or start a worker with --git and that branch"}
	}
	return s, explainRemote(err)
}

// stateAt compares the branch with the tip t. If landing has stopped, that is no error: State.Stopped then says why.
func (b *Branch) stateAt(ctx context.Context, t tip) (State, error) {
	var v view
	var err error
	if t.stored == nil { // the board has no tip
		v, err = b.fetchView(ctx)
	} else if v, err = b.look(ctx); err == nil && !v.holdsTip {
		err = b.tryMerge(ctx, v)
	}
	s := State{Tip: v.tip.Commit, Head: v.head, Refs: b.refs(), HoldsTip: v.holdsTip, tip: v.tip}
	if err != nil && !errors.As(err, &s.Stopped) {
		return s, err
	}
	if v.tip.stored != nil {
		s.baseline, err = b.readBaseline(ctx, v)
		if err == nil && s.Stopped != nil {
			s.foreign, err = b.isForeign(ctx, v.tip)
		}
		nothingToCompare := s.Stopped == nil && s.HoldsTip && !s.baseline.Dropped
		if err != nil || nothingToCompare {
			return s, err
		}
	}
	head := v.head
	if head == "" {
		head, _, err = b.firstCommit(ctx)
	}
	if err == nil && head != "" {
		err = b.compareItems(ctx, &s, head)
	}
	// A board without a tip has landed nothing. If the branch has commits of its items all the same, it was restored or forked.
	if t.stored == nil && len(s.OnlyOnBranch) > 0 {
		s.Stopped = b.stop(v, wasRestored)
	}
	if s.Stopped != nil && len(s.OnlyOnBranch) > 0 {
		s.Stopped.NextStep = "To mark as done what the branch already has, and go on, run this in a clone: " + b.ResumeHint + " --mark-done"
	}
	return s, err
}

// isForeign tells whether the remote lacks a start ref, which is pushed whenever landing is started or resumed. It also looks for one
// from before the board was restored or forked.
func (b *Branch) isForeign(ctx context.Context, t tip) (bool, error) {
	refs, err := b.clone.remoteRefs(ctx, b.refs()+startRefs)
	if err == nil && len(refs) == 0 {
		refs, err = b.clone.remoteRefs(ctx, refPrefix(t.Incarnation, b.Name)+startRefs)
	}
	return len(refs) == 0, err
}

func (b *Branch) refuseForeign() error {
	return &exitcode.Error{Status: exitcode.State, Msg: "the board lands " + b.Name + " in another repository than " + cmp.Or(b.clone.remote, "this one") +
		", or its refs were removed there, as by a --forget since the board's backup",
		Hint: "run it in a clone of the workers' remote; if this is the right one, or if that is gone, add --force"}
}

// settled is like State, but first pushes a valid tip that has not reached the branch yet.
func (b *Branch) settled(ctx context.Context) (State, error) {
	for {
		s, err := b.State(ctx)
		if err != nil || s.HoldsTip || s.Stopped != nil {
			return s, err
		}
		if _, err := b.catchUp(ctx); errors.As(err, &s.Stopped) {
			return s, nil
		} else if err != nil {
			return s, err
		}
	}
}

// ErrWouldLandTwice comes with a State whose OnlyOnBranch lists the items.
var ErrWouldLandTwice = errors.New("items that the branch already has would run and land again")

// Resume lets landing go on from the branch as it is, by making its head the tip. It returns the state before that.
func (b *Branch) Resume(ctx context.Context, may Decisions) (State, error) {
	for {
		s, err := b.settled(ctx)
		wouldLandTwice := s.Stopped != nil && len(s.OnlyOnBranch) > 0
		switch {
		case err != nil:
		case s.foreign && !s.HoldsTip && !may.Force: // a remote that has the tip is accepted, because the repository may have moved there
			err = b.refuseForeign()
		case wouldLandTwice && may.MarkDone:
			err = b.markAllDone(ctx, &s)
		case wouldLandTwice && !may.Force:
			err = ErrWouldLandTwice
		}
		if may.AcceptDropped {
			s.baseline = baseline{}
		}
		if err == nil {
			err = b.begin(ctx, s.tip, b.Board.Incarnation(), s.baseline)
		}
		if err == nil {
			b.warnOfNotes(ctx, b.noteDropped(ctx, s))
		}
		if !errors.Is(err, errTipMoved) {
			return s, explainRemote(err)
		}
	}
}

func (b *Branch) markAllDone(ctx context.Context, s *State) error {
	loop, err := b.Board.OpenLoop(ctx, client.LoopOptions{Label: "landing"})
	if err != nil {
		return err
	}
	for i := 0; i < len(s.OnlyOnBranch) && err == nil; i++ {
		err = b.markDone(ctx, loop, s, s.OnlyOnBranch[i])
	}
	s.OnlyOnBranch = nil
	return cmp.Or(err, loop.Close(ctx))
}

// markDone completes an item without a result. It first completes the items that this one needs: they must have been
// done too, even if they left no commit.
func (b *Branch) markDone(ctx context.Context, loop *client.Loop, s *State, key string) error {
	item, err := b.readItem(ctx, key)
	if err != nil || item.Lease == nil || item.Lease.State == boardpb.LeaseState_LEASE_STATE_DONE {
		return err
	}
	for _, need := range item.Lease.Needs {
		if err := b.markDone(ctx, loop, s, need); err != nil {
			return err
		}
	}
	if item.Lease.State == boardpb.LeaseState_LEASE_STATE_PARKED || item.Lease.FreeTMs > 0 {
		statuses := []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_PARKED, boardpb.ItemStatus_ITEM_STATUS_DELAYED}
		// An error is ignored, because the claim below then fails and says what is in the way.
		_, _ = b.Board.Retry(ctx, client.Selection{Keys: []string{key}, Statuses: statuses}, client.RetryOptions{})
	}
	// The item waits for other items. Its commit has landed, so they must have ended once, but the board no longer knows how. They run
	// again, and this item stops waiting for them.
	if item.Lease.Awaiting {
		if _, err := b.Board.Edit(ctx, client.Selection{Keys: []string{key}}, client.Changes{After: &[]string{}, Reason: "its commit has landed"}); err != nil {
			return err
		}
	}
	note := landnote.Note{Branch: b.Name, Stage: landnote.Unchanged, Commit: s.commits[key]}
	if note.Commit != "" {
		err = b.describe(ctx, &note, note.Commit)
		note.Stage = landnote.Landed
		if err != nil {
			return err
		}
	}
	lease, res, err := loop.Claim(ctx, key, client.ClaimOptions{Wait: 2*longestPause + time.Second}) // a stopped worker holds an item for a while
	if res, err = client.SplitOutcome(res, err); lease == nil {
		return cmp.Or[error](err, &exitcode.Error{Status: exitcode.State, Msg: fmt.Sprintf("cannot claim %s to mark it as done: %s", key, res.GetMessage()),
			Hint: b.WhyHint(key) + " says what it waits for; end that or cancel the item, and run this again"})
	}
	s.MarkedDone = append(s.MarkedDone, key)
	end := attemptID{key, lease.Generation()}.review(boardpb.ReviewStep_REVIEW_STEP_END, note)
	return accepted(lease.CompleteAfter(ctx, []*boardpb.TxnOp{end}, client.Done{}, nil))
}

// Forget removes the tip and all refs but the branch. It returns the state before that.
func (b *Branch) Forget(ctx context.Context, may Decisions) (State, error) {
	s, err := b.settled(ctx)
	if err == nil && s.foreign && !may.Force {
		err = b.refuseForeign()
	}
	if err = cmp.Or(err, b.checkIdle(ctx)); err != nil {
		return s, err
	}
	refs, err := b.clone.remoteRefs(ctx, b.refs())
	// Moving a pointer to nil deletes it.
	ops := []*boardpb.TxnOp{b.move(tipPointer, s.tip.stored, nil)}
	for _, pointer := range []string{askedPointer, baselinePointer} {
		stored, readErr := b.readPointer(ctx, pointer)
		ops = append(ops, b.move(pointer, stored, nil))
		err = cmp.Or(err, readErr)
	}
	if err == nil {
		err = b.apply(ctx, ops...)
	}
	if err != nil {
		return s, err
	}
	var deletions []string
	gone := map[string]bool{}
	for name := range refs {
		deletions = append(deletions, ":"+b.refs()+name)
		gone[b.refs()+name] = true
	}
	local, err := b.clone.localRefs(ctx, b.refs())
	for name := range local {
		b.clone.forgetRefusal(b.refs() + name)
		gone[b.refs()+name] = true
	}
	err = errors.Join(err, b.clone.moveRefs(ctx, deletions...), b.clone.deleteRefs(ctx, b.refs()))
	if err == nil {
		b.warnOfNotes(ctx, b.noteGoneRefs(ctx, gone))
	}
	return s, err
}

// checkIdle refuses while an item is being worked on for the branch.
func (b *Branch) checkIdle(ctx context.Context) error {
	held, err := b.listItems(ctx, boardpb.LeaseState_LEASE_STATE_HELD)
	if len(held) > 0 {
		return &exitcode.Error{Status: exitcode.State, Msg: held[0].Lease.Owner + " still works on " + held[0].Lease.Key + " for " + b.Name,
			Hint: "stop the workers first"}
	}
	return err
}
