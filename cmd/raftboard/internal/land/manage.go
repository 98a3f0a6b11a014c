package land

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	wirepb "raftboard/transport/pb"
)

// State compares the board's tip with the branch.
type State struct {
	Tip, Head, Refs string
	HoldsTip        bool
	Stopped         *StoppedError
	// The items whose commits only the tip has, and those that only the branch has, as far as the clone can tell.
	OnlyOnBoard, OnlyOnBranch []string

	tip tip
}

// State changes neither the board nor the remote.
func (b *Branch) State(ctx context.Context) (s State, err error) {
	if s.tip, err = b.readTip(ctx); err != nil || s.tip.stored == nil {
		return s, cmp.Or[error](err, &exitcode.Error{Status: exitcode.NotFound, Msg: "nothing lands on " + b.Name + " from this board",
			Hint: "start a worker with --git and that branch"})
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
		onBoard, onBranch := b.itemsIn(ctx, s.Head+".."+s.Tip), b.itemsIn(ctx, s.Tip+".."+s.Head)
		s.OnlyOnBoard, s.OnlyOnBranch = without(onBoard, onBranch), without(onBranch, onBoard) // a rebase keeps the trailers
	}
	return s, nil
}

func (b *Branch) itemsIn(ctx context.Context, commits string) []string {
	keys := strings.Fields(b.clone.value(ctx, "log", "--format=%(trailers:key="+itemTrailer+",valueonly)", commits, "--"))
	slices.Sort(keys)
	return slices.Compact(keys)
}

func without(keys, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		_, found := slices.BinarySearch(sorted, key)
		return found
	})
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

// Resume makes the branch as it is the tip. It returns the state before that.
func (b *Branch) Resume(ctx context.Context) (State, error) {
	for {
		s, err := b.settled(ctx)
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
	if err != nil {
		return s, err
	}
	refs, err := b.clone.remoteRefs(ctx, b.refs())
	if err != nil {
		return s, err
	}
	asked, _, err := b.Board.Review(ctx, &wirepb.ReviewQuery{Pointer: askedPointer + b.Name}, client.ReadOptions{})
	if err == nil {
		err = b.apply(ctx, b.move(tipPointer, s.tip.stored, nil), b.move(askedPointer, asked.GetPointer().GetValue(), nil))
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
