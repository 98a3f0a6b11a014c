package land

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// State compares the board's tip with the branch.
type State struct {
	Tip, Head, Refs string
	HoldsTip        bool
	Stopped         *StoppedError
	// The items whose commits only the tip has, and the unfinished ones that only the branch has, as far as the clone can tell.
	OnlyOnBoard, OnlyOnBranch []string

	tip tip
}

// State changes neither the board nor the remote.
func (b *Branch) State(ctx context.Context) (s State, err error) {
	if s.tip, err = b.readTip(ctx); err != nil || s.tip.stored == nil {
		return s, cmp.Or[error](err, &exitcode.Error{Status: exitcode.NotFound, Msg: "nothing lands on " + b.Name + " from this board",
			Hint: "check the name and the board, or start a worker with --git and that branch"})
	}
	v, err := b.look(ctx)
	if err == nil && !v.holdsTip {
		_, err = b.merge(ctx, v) // to see whether it conflicts
	}
	s = State{Tip: v.tip.Commit, Head: v.head, Refs: b.refs(), HoldsTip: v.holdsTip, tip: v.tip}
	if err != nil && !errors.As(err, &s.Stopped) {
		return s, explainRemote(err)
	}
	if (s.Stopped != nil || !s.HoldsTip) && s.Tip != "" && s.Head != "" {
		return s, b.compareItems(ctx, &s)
	}
	return s, nil
}

func (b *Branch) compareItems(ctx context.Context, s *State) error {
	onBoard, onBranch := b.itemsIn(ctx, s.Head+".."+s.Tip), b.itemsIn(ctx, s.Tip+".."+s.Head)
	if b.clone.do(ctx, "diff-tree", "--quiet", s.Tip, s.Head, "--") != nil { // a squash keeps the files, and a rebase the trailers
		s.OnlyOnBoard = without(onBoard, onBranch)
	}
	for _, key := range without(onBranch, onBoard) {
		item, err := b.readItem(ctx, key)
		if err != nil && !isFinal(err) { // a person may write anything into a trailer
			return err
		}
		if l := item.GetLease(); l.GetPosted() && l.State != boardpb.LeaseState_LEASE_STATE_DONE && !l.Cancelled {
			s.OnlyOnBranch = append(s.OnlyOnBranch, key)
		}
	}
	return nil
}

func (b *Branch) itemsIn(ctx context.Context, commits string) []string {
	return strings.Fields(b.clone.value(ctx, "log", "--reverse", "--format=%(trailers:key="+itemTrailer+",valueonly)", commits, "--"))
}

// without also drops repeats.
func without(keys, others []string) (rest []string) {
	seen := map[string]bool{}
	for i, key := range slices.Concat(others, keys) {
		if !seen[key] && i >= len(others) {
			rest = append(rest, key)
		}
		seen[key] = true
	}
	return rest
}

// settled is State, after a tip that was only on its way has reached the branch.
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

// Resume makes the branch as it is the tip. It returns the state before that.
func (b *Branch) Resume(ctx context.Context) (State, error) {
	for {
		s, err := b.settled(ctx)
		if err == nil && s.Stopped != nil && len(s.OnlyOnBranch) > 0 {
			return s, ErrWouldLandTwice
		}
		if err == nil {
			err = b.begin(ctx, s.tip)
		}
		if !errors.Is(err, errTipMoved) {
			return s, explainRemote(err)
		}
	}
}

// Forget removes the tip and all refs but the branch. It returns the state before that.
func (b *Branch) Forget(ctx context.Context) (State, error) {
	s, err := b.settled(ctx)
	if err = cmp.Or(err, b.checkIdle(ctx)); err != nil {
		return s, err
	}
	refs, err := b.clone.remoteRefs(ctx, b.refs())
	if err != nil {
		return s, err
	}
	asked, err := b.readPointer(ctx, askedPointer)
	if err == nil {
		err = b.apply(ctx, b.move(tipPointer, s.tip.stored, nil), b.move(askedPointer, asked, nil))
	}
	if err != nil {
		return s, err
	}
	var deletions []string
	for name := range refs {
		deletions = append(deletions, ":"+b.refs()+name)
	}
	return s, errors.Join(b.clone.moveRefs(ctx, deletions...), b.clone.deleteRefs(ctx, b.refs()))
}

// checkIdle refuses while an item is being worked on for the branch.
func (b *Branch) checkIdle(ctx context.Context) error {
	q := &wirepb.LeasesQuery{Pattern: "**", States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_HELD}}
	for {
		page, _, err := b.Board.Leases(ctx, q, client.ReadOptions{})
		for _, row := range page.GetLeases() {
			if row.GetLanding().GetBranch() == b.Name {
				return &exitcode.Error{Status: exitcode.State, Msg: row.Lease.Owner + " still works on " + row.Lease.Key + " for " + b.Name,
					Hint: "stop the workers first"}
			}
		}
		if q.After = page.GetNext(); q.After == "" {
			return err
		}
	}
}
