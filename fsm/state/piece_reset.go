package state

import (
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A reader must end with the pieces that led to the item's result. The pieces of a stored step count for as long as the step is
// stored, because later attempts skip it. All others count only for the attempt that has emitted them. When pieces stop counting,
// their head is reset: it takes a new place, at which readers are told, and all before that place is dropped.

const piecesLeft = boardpb.FollowUp_KIND_PIECES

// whileStored is the Generation of a head whose step is stored.
const whileStored = 0

func hasPieces(head *boardpb.StoredPiece) bool { return head.Pos > head.ResetPos }

// isSpent tells whether a head has pieces that count only for an earlier attempt at its item.
func isSpent(head *boardpb.StoredPiece, l *boardpb.Lease) bool {
	newest := l.Generation
	if !isHeld(l) && len(l.Previous) > 0 { // a forced release raises the generation without an attempt
		newest = l.Previous[0].Generation
	}
	return hasPieces(head) && head.Generation != whileStored && head.Generation < newest
}

// isStored tells whether an item has a step that no follow-up is about to drop.
func (x *Txn) isStored(key, name string) bool {
	if name == "" || isEmpty(x, jobStepTable) {
		return false
	}
	step, found := lookup(x, jobStepTable, jobStepID(key, name))
	return found && step.Generation > x.followUp(stepsLeft, key).GetMade().GetGeneration()
}

// currentHead is headOf for a held item. It first makes the reset that a follow-up may have yet to come to.
func (x *Txn) currentHead(l *boardpb.Lease, step string) *boardpb.StoredPiece {
	head := x.headOf(l, step)
	if head == nil {
		return nil
	}
	losesStep := head.Generation == whileStored && !x.isStored(l.Key, step)
	if losesStep || isSpent(head, l) {
		x.ResetPieces(l, step)
	}
	return x.headOf(l, step)
}

// ResetPieces makes the pieces that a step of an item has so far stop counting. The Txn must not have added any to them.
func (x *Txn) ResetPieces(l *boardpb.Lease, step string) {
	head := x.headOf(l, step)
	if head == nil || !hasPieces(head) {
		return
	}
	x.putPiece(x.resetHead(head, l))
	room := x.newAllowance()
	pieceTable.on(x.b).index.Ascend(pieceID(l.Key, l.PostedPos, blockKind, step, 0), func(id string, r *Record[*boardpb.StoredPiece]) bool {
		if !isBlockOf(r.newest(), head) || !room.take() {
			return false
		}
		x.storePiece(id, nil)
		return true
	})
	if room.isUsedUp {
		x.putFollowUp(&boardpb.FollowUp{Kind: piecesLeft, Key: l.Key})
	}
}

func isBlockOf(v, head *boardpb.StoredPiece) bool {
	return v.Kind == blockKind && v.Key == head.Key && v.PostedPos == head.PostedPos && v.Step == head.Step
}

// resetHead returns a head after its reset.
func (x *Txn) resetHead(head *boardpb.StoredPiece, l *boardpb.Lease) *boardpb.StoredPiece {
	pos := x.takeQueuePos()
	return &boardpb.StoredPiece{Key: head.Key, PostedPos: head.PostedPos, Kind: headKind, Step: head.Step, Pos: pos, Rev: x.Head(),
		FirstPos: head.FirstPos, ResetPos: pos, ResetRev: x.Head(), Generation: l.Generation}
}

// piecesFollowStep runs before the holder of an item stores or forgets a step.
func (x *Txn) piecesFollowStep(l *boardpb.Lease, step *boardpb.StepValue) {
	switch head := x.currentHead(l, step.Name); {
	case head == nil:
	case len(step.Value) == 0:
		x.ResetPieces(l, step.Name)
	case head.Generation != whileStored:
		head = clonePiece(head)
		head.Generation = whileStored
		x.putPiece(head)
	}
}

// piecesLoseStep runs when the board drops a step that was stored up to the attempt of a generation. The step's pieces count until
// another attempt begins, so those of a done item stay.
func (x *Txn) piecesLoseStep(key, step string, generation uint64) {
	if isEmpty(x, pieceTable) {
		return
	}
	l := x.Lease(key)
	head := x.headOf(l, step)
	if head == nil || head.Generation != whileStored {
		return
	}
	head = clonePiece(head)
	head.Generation = generation
	x.putPiece(head)
	if isSpent(head, l) && !mayOnlyFinish(l) { // a follow-up drops the step, and that attempt has begun
		x.ResetPieces(l, step)
	}
}

// mayOnlyFinish tells whether an attempt may do no more than store the result that an earlier one has left on its host. The pieces
// of that one must then stay. Such an attempt shows that it runs the job after all by emitting.
func mayOnlyFinish(l *boardpb.Lease) bool { return l.FinishedOn != "" }

// BeginEmit runs before the holder of an item adds to its output.
func (x *Txn) BeginEmit(l *boardpb.Lease) {
	if mayOnlyFinish(l) {
		x.sweepPieces(l.Key, l, "")
	}
}

// forgetSpentPieces runs when the record of an item changes from old to l, after forgetSpentSteps. Either may be nil.
func (x *Txn) forgetSpentPieces(old, l *boardpb.Lease) {
	if !old.GetPosted() || isEmpty(x, pieceTable) {
		return
	}
	beginsAttempt := isHeld(l) && l.Generation != old.Generation && !mayOnlyFinish(old)
	losesResult := l.GetLineage().GetResultErased() && !old.Lineage.GetResultErased()
	if !l.GetPosted() || beginsAttempt || losesResult {
		x.sweepPieces(old.Key, l, "")
	}
}

// sweepPieces resets and drops what no longer counts among the records of a key, from an id on. l is the key's item, and may be nil.
// If the log entry's budget of work runs out, it leaves a follow-up for the rest.
func (x *Txn) sweepPieces(key string, l *boardpb.Lease, from string) {
	room, next, prefix := x.newAllowance(), "", key+"\x00"
	pieceTable.on(x.b).index.Ascend(max(prefix, from), func(id string, _ *Record[*boardpb.StoredPiece]) bool {
		if !strings.HasPrefix(id, prefix) {
			return false
		}
		if !room.take() {
			next = id
			return false
		}
		x.s.budget.Spend(limits.ReadWork)
		if v, found := lookup(x, pieceTable, id); found {
			x.sweepPiece(id, v, l)
		}
		return true
	})
	x.keepFollowUp(&boardpb.FollowUp{Kind: piecesLeft, Key: key, From: next}, next != "")
}

func (x *Txn) sweepPiece(id string, v *boardpb.StoredPiece, l *boardpb.Lease) {
	switch {
	case !l.GetPosted() || l.PostedPos != v.PostedPos:
		x.storePiece(id, nil)
	case v.Kind == blockKind:
		if v.Pos < x.headOf(l, v.Step).GetResetPos() {
			x.storePiece(id, nil)
		}
	case v.Kind != headKind:
	// The pieces of a job often spell out its result, so they must not outlast that.
	case l.Lineage.GetResultErased() && hasPieces(v) && v.Gap != boardpb.Gap_GAP_ERASED:
		head := x.resetHead(v, l)
		head.Generation = v.Generation
		x.extend(head, boardpb.Gap_GAP_ERASED, nil)
		x.storePiece(id, head)
	case isSpent(v, l):
		x.storePiece(id, x.resetHead(v, l))
	}
}
