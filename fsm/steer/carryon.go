package steer

import (
	"encoding/hex"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A cancel, retry or edit of many items takes several commits, called steps. The board takes the further steps by itself,
// and grants no claim until the last one. A worker can then start nothing that a later step would
// have changed, even if the caller is slow or has gone. The caller still sends a command for each step, as released
// clients do, but those only fetch the counts that the board has stored (boardpb.Steered).
//
// In those counts, From is the key at which the board's next step begins, and Told is the key in the last answer to the caller.
// Ended says that the board takes no more steps. A long list of keys comes in several commands, called parts, and the board
// waits for the caller between them.
//
// Hooks may reject any step, so under hooks the board takes none by itself. It still grants nothing in between.

// selectionOf is nil for a command that is not on items.
func selectionOf(c *boardpb.Command) *boardpb.Selection {
	switch o := c.GetOp().(type) {
	case *boardpb.Command_CancelItems:
		return o.CancelItems.GetItems()
	case *boardpb.Command_RetryItems:
		return o.RetryItems.GetItems()
	case *boardpb.Command_EditItems:
		return o.EditItems.GetItems()
	}
	return nil
}

// commandID is the same for all steps of a command.
func commandID(x *state.Txn) string {
	c := proto.CloneOf(&boardpb.Command{Op: x.Command().Op})
	selectionOf(c).From, selectionOf(c).UpToRev, selectionOf(c).NextKey = "", 0, ""
	hash := x.HashOf(c)
	return board.Caller(x) + "!" + hex.EncodeToString(hash[:])
}

// countsFor returns the stored counts that the Txn's command is meant to fetch, or nil. The command must begin at their Told.
func countsFor(x *state.Txn) *boardpb.Steered {
	if from := selectionOf(x.Command()).GetFrom(); from != "" {
		id := commandID(x)
		// The longer id holds the counts of an earlier run of the same command (see begin).
		for _, counts := range []*boardpb.Steered{x.Steered(id + from), x.Steered(id)} {
			if counts.GetTold() == from {
				return counts
			}
		}
	}
	return nil
}

// Continues tells whether the Txn's command is a later step of a cancel, retry or edit that the board has begun.
func Continues(x *state.Txn) bool { return countsFor(x) != nil || isAwaitedPart(x) }

// EndAwaited ends the board's wait for a caller's next step, if the Txn's command is that step.
func EndAwaited(x *state.Txn) {
	if counts := countsFor(x); counts != nil && !counts.Ended && x.AwaitsCaller() {
		x.PutSteering(nil)
		x.DropSteered(counts.Id)
	} else if isAwaitedPart(x) {
		x.PutSteering(nil)
	}
}

// begin takes the first step of a command, or answers a later one of its caller.
func begin(x *state.Txn) *boardpb.Result {
	EndAwaited(x) // if more steps follow, PutSteering below stores the next one
	// If the board has counts for this step, the caller only fetches them, and the board counts from zero again.
	if counts := countsFor(x); counts != nil {
		if counts.Ended {
			x.DropSteered(counts.Id)
		} else {
			x.PutSteered(&boardpb.Steered{Id: counts.Id, Told: counts.From, From: counts.From})
		}
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: sum(counts.Tally, nil), Key: counts.From, Version: selectionOf(x.Command()).UpToRev}
	}
	x.Steer()
	r := takeStep(x)
	if r.Outcome == boardpb.Outcome_OUTCOME_OK && r.Key != "" { // items remain, from r.Key on
		x.PutSteering(nextStep(x.Command(), r))
		id := commandID(x)
		// The same command may have run before, and the caller of that run may still come for its counts. Keep them under a
		// longer id, which countsFor also tries.
		if earlier := proto.CloneOf(x.Steered(id)); earlier != nil && earlier.Told != r.Key {
			earlier.Id += earlier.Told
			x.PutSteered(earlier)
		}
		x.PutSteered(&boardpb.Steered{Id: id, Told: r.Key, From: r.Key})
	} else if r.Outcome == boardpb.Outcome_OUTCOME_OK {
		endPart(x)
	}
	return r
}

func nextStep(c *boardpb.Command, r *boardpb.Result) *boardpb.Command {
	next := proto.CloneOf(c)
	selectionOf(next).From, selectionOf(next).UpToRev = r.Key, r.Version
	return next
}

// CarryOn takes the step that the board has stored, which is the Txn's command. If the step is refused, the board undoes it and
// takes no more. The caller then sends that step itself, and so gets the refusal.
func CarryOn(x *state.Txn) {
	c := x.Command()
	// The board cannot take this step. Either it has waited in vain for the caller's next part of a list of keys, or the stored
	// command is invalid, which takes a forged file.
	if awaitedKey(c) != "" || selectionOf(c) == nil || board.Check(c) != nil {
		x.PutSteering(nil)
		return
	}
	// Under hooks only the caller may send a step, and it has not done so in time.
	if c.Hooked != nil {
		x.PutSteering(nil)
		x.DropSteered(commandID(x))
		return
	}
	x.Steer()
	r, id := stepOrNil(x), commandID(x)
	counts := &boardpb.Steered{Id: id, Told: x.Steered(id).GetTold(), From: selectionOf(c).From, Tally: x.Steered(id).GetTally(), Ended: true}
	if r.GetOutcome() == boardpb.Outcome_OUTCOME_OK {
		counts.From = r.Key
		counts.Tally = sum(counts.Tally, r.Tally)
		counts.Ended = r.Key == ""
	} else {
		x.Discard()
	}
	x.PutSteered(counts)
	switch {
	case !counts.Ended:
		x.PutSteering(nextStep(c, r))
	case counts.From == "": // all steps are taken
		endPart(x)
	default: // the step was refused
		x.PutSteering(nil)
	}
}

// stepOrNil is takeStep, but returns nil after a panic. That counts as a refusal, as it does when the state machine runs a step
// that a caller has sent.
func stepOrNil(x *state.Txn) *boardpb.Result {
	defer func() { _ = recover() }()
	return takeStep(x)
}

// sum adds two tallies, which may be nil.
func sum(a, b *boardpb.Tally) *boardpb.Tally {
	return &boardpb.Tally{Changed: a.GetChanged() + b.GetChanged(), Dependents: a.GetDependents() + b.GetDependents(), Held: a.GetHeld() + b.GetHeld(),
		Forbidden: a.GetForbidden() + b.GetForbidden(), Skipped: a.GetSkipped() + b.GetSkipped(), Done: a.GetDone() + b.GetDone(),
		Children: a.GetChildren() + b.GetChildren(), Withdrawn: a.GetWithdrawn() + b.GetWithdrawn(), Outdated: a.GetOutdated() + b.GetOutdated(),
		OutdatedKeys: firstKeys(slices.Concat(a.GetOutdatedKeys(), b.GetOutdatedKeys()))}
}
