package state

import (
	"raftboard/fsm/journal"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// This file shows readers the pieces of an item, and tells which items have changed.

// PieceHeads visits the heads of an item's steps, in the order of their names. Callers must not change them.
func (b *Board) PieceHeads(l *boardpb.Lease, each func(head *boardpb.StoredPiece)) {
	pieceTable.in(b.published).ascend(pieceID(l.Key, l.PostedPos, headKind, "", 0), b.at, func(_ string, v *boardpb.StoredPiece) bool {
		isHead := v.Kind == headKind && v.Key == l.Key && v.PostedPos == l.PostedPos
		if isHead {
			each(v)
		}
		return isHead
	})
}

// pieceHead returns the head of one step of an item, or nil.
func (b *Board) pieceHead(l *boardpb.Lease, step string) *boardpb.StoredPiece {
	head, _ := pieceTable.in(b.published).get(pieceID(l.Key, l.PostedPos, headKind, step, 0), b.at)
	return head
}

// NextPiece returns the first piece or gap of a head's step that still counts, and whose place is behind after.
func (b *Board) NextPiece(head *boardpb.StoredPiece, after uint64) (next Piece, found bool) {
	after = max(after, head.ResetPos)
	if after >= head.Pos {
		return next, false
	}
	data := head.Data
	pieceTable.in(b.published).ascend(pieceID(head.Key, head.PostedPos, blockKind, head.Step, after+1), b.at, func(_ string, v *boardpb.StoredPiece) bool {
		if isBlockOf(v, head) {
			data = v.Data
		}
		return false
	})
	eachPiece(data, func(p Piece) bool {
		next, found = p, p.Pos > after
		return !found
	})
	return next, found
}

// NewestPieces visits the last few kilobytes of the pieces of a step, in their order.
func (b *Board) NewestPieces(l *boardpb.Lease, step string, each func(Piece)) {
	head := b.pieceHead(l, step)
	if head == nil {
		return
	}
	visit := func(p Piece) bool { each(p); return true }
	pieceTable.in(b.published).descend(pieceID(l.Key, l.PostedPos, blockKind, step, head.Pos), b.at, func(_ string, v *boardpb.StoredPiece) bool {
		if isBlockOf(v, head) && v.Pos > head.ResetPos {
			eachPiece(v.Data, visit)
		}
		return false
	})
	eachPiece(head.Data, visit)
}

// Joined returns the place and the rev at which a job has last taken over an item, or zeros.
func (b *Board) Joined(l *boardpb.Lease) (pos, rev uint64) {
	v, _ := pieceTable.in(b.published).get(pieceID(l.Key, l.PostedPos, joinedKind, "", 0), b.at)
	return v.GetPos(), v.GetRev()
}

// NextPos is above the places of all items and pieces of the board.
func (b *Board) NextPos() uint64 { return b.head.nextQueuePos }

// OutputJournal is the place up to which this View shows the changes of pieces and progress. The ids in that journal are the keys
// of items. Its Of is nil before the first change.
func (b *Board) OutputJournal() journal.Position { return b.outputs }

// ParentSums visits the leaseinfo.ParentSum of each job that may count an item among its children. It also gives the job's key,
// unless that job is no child itself and only a search of all keys would find it.
func (b *Board) ParentSums(l *boardpb.Lease, each func(sum uint64, key string)) {
	if link := parentLinkOf(l); link.sum != 0 && b.HasChildItems() {
		key, _ := treesOf(b).family.index.Get(entryBySum(link.sum))
		each(link.sum, key)
	}
	if l.ChildOf == leaseinfo.Adopted {
		b.JobsThatAwaited(l.Key, func(job string) { each(leaseinfo.ParentSum(job), job) })
	}
}
