package cli

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/spf13/pflag"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Each grant of a lease has a number, its generation, and the board refuses a write that names an old one. Users seldom
// type that number. This file finds it: in --gen, in the variables that work and run set, or by asking the board what
// the session of --loop holds.

// FillGenerations fills in the generations that cmd lacks, from the leases that the session of --loop holds. The board still checks
// them, so it refuses the command as usual if a lease ends in between.
func (rem *Remote) FillGenerations(ctx context.Context, cmd *boardpb.Command) error {
	if rem.g.Loop == "" {
		return nil
	}
	b, err := rem.Board(ctx)
	if err != nil {
		return err
	}
	// The session also knows the generations of its leases that have ended. A write does not get such a generation (heldOnly), because
	// without one it may post the item anew. A command about the lease itself does get it (endedToo), so that the board's answer can say
	// how the lease ended.
	const heldOnly, endedToo = false, true
	fill := func(key string, generation *uint64, ended bool) {
		if *generation != 0 || err != nil {
			return
		}
		own, held, failed := b.AttachLoop(rem.g.Loop).Generation(ctx, key)
		if held || ended {
			*generation = own
		}
		// Other refusals, such as for a key without leases, are for the command itself to report.
		if errors.Is(failed, client.ErrUnavailable) || errors.Is(failed, client.ErrReadTimeout) {
			err = Refused(failed)
		}
	}
	op := cmd.Op
	// Nothing is filled in if --gen was given. That holds for --gen 0 too, which says that the caller has no lease.
	if rem.g.given("gen") {
		op = nil
	}
	switch o := op.(type) {
	case *boardpb.Command_Heartbeat:
		fill(o.Heartbeat.Key, &o.Heartbeat.Generation, endedToo)
	case *boardpb.Command_Release:
		fill(o.Release.Key, &o.Release.Generation, endedToo)
	case *boardpb.Command_Complete:
		fill(o.Complete.Key, &o.Complete.Generation, endedToo)
	case *boardpb.Command_Fail:
		fill(o.Fail.Key, &o.Fail.Generation, endedToo)
	case *boardpb.Command_Set:
		fill(o.Set.Key, &o.Set.Generation, heldOnly)
	case *boardpb.Command_Append:
		fill(o.Append.Key, &o.Append.Generation, heldOnly)
	case *boardpb.Command_Delete:
		fill(o.Delete.Key, &o.Delete.Generation, heldOnly)
	case *boardpb.Command_PhaseRenew:
		fill(state.PhaseKey(o.PhaseRenew.Phase), &o.PhaseRenew.Generation, heldOnly)
	case *boardpb.Command_PhaseUnlock:
		fill(state.PhaseKey(o.PhaseUnlock.Phase), &o.PhaseUnlock.Generation, heldOnly)
	}
	if claim := forClaimOf(cmd); claim != nil {
		if !rem.g.given("for-claim-gen") {
			fill(claim.Key, &claim.Generation, endedToo)
		}
	} else if key := Getenv("RAFTBOARD_KEY"); key != "" && cmp.Or(cmd.GetSet().GetKey(), cmd.GetAppend().GetKey(), key) != key {
		// A job of run or work sets or appends to a key other than its item's. The write then counts as partial work on that item. If
		// the job has turned to another board or loop, no generation is found, and the write stays as it is.
		item := &boardpb.LeaseRef{Key: key}
		fill(key, &item.Generation, heldOnly)
		if item.Generation != 0 {
			attach(cmd, item)
		}
	}
	return err
}

// attach makes a set or an append partial work on an item. The writer did not ask for it, so
// Keep makes the written key outlive the item.
func attach(cmd *boardpb.Command, item *boardpb.LeaseRef) {
	if set := cmd.GetSet(); set != nil {
		set.ForClaim, set.Keep = item, true
	} else {
		cmd.GetAppend().ForClaim, cmd.GetAppend().Keep = item, true
	}
}

// forClaimOf is the claim that a write is partial work on, or nil.
func forClaimOf(cmd *boardpb.Command) *boardpb.LeaseRef {
	if set := cmd.GetSet(); set != nil {
		return set.ForClaim
	}
	return cmd.GetAppend().GetForClaim()
}

// LeaseFlags name the caller's lease of a key.
type LeaseFlags struct {
	flags      *pflag.FlagSet
	generation uint64
	claim      string
	claimGen   uint64
}

func (l *LeaseFlags) Declare(fs *pflag.FlagSet) {
	l.flags = fs
	fs.Uint64Var(&l.generation, "gen", 0, "the generation of your lease on KEY (default: the one that run, work or --loop holds)")
}

// DeclareClaim adds the flags of partial work.
func (l *LeaseFlags) DeclareClaim(fs *pflag.FlagSet) {
	l.Declare(fs)
	fs.StringVar(&l.claim, "for-claim", "", "record the write as partial work on this item, which you hold")
	fs.Uint64Var(&l.claimGen, "for-claim-gen", 0, "the generation of your lease on that item (default: as for --gen)")
}

// Of gives the generation for a key: --gen, or what run handed to its child.
func (l *LeaseFlags) Of(key string) uint64 { return l.flagOrInherited("gen", l.generation, key) }

// Given is --gen, or nil without it.
func (l *LeaseFlags) Given() *uint64 {
	if !l.flags.Changed("gen") {
		return nil
	}
	return &l.generation
}

func (l *LeaseFlags) flagOrInherited(flag string, value uint64, key string) uint64 {
	if l.flags.Changed(flag) || Getenv("RAFTBOARD_KEY") != key {
		return value
	}
	n, err := strconv.ParseUint(Getenv("RAFTBOARD_GENERATION"), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func (l *LeaseFlags) ForClaim() *boardpb.LeaseRef {
	if l.claim == "" {
		return nil
	}
	return &boardpb.LeaseRef{Key: l.claim, Generation: l.flagOrInherited("for-claim-gen", l.claimGen, l.claim)}
}
