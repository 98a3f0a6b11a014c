package state

import (
	"encoding/binary"
	"encoding/hex"
	"strings"

	"raftboard/fsm/journal"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A piece is a part of the output that a job sends to its readers while it runs. Most pieces have a few bytes, so the board packs
// them: each step that has emitted has a "head" with its newest pieces, and "blocks" with the older ones. An emit thus changes one
// record and no index. This file stores them, and piece_reset.go decides which still count.

var pieceTable = new(plainTable[*boardpb.StoredPiece]) // constant: by item, kind, step and place

const (
	headKind   = boardpb.StoredPiece_KIND_HEAD
	blockKind  = boardpb.StoredPiece_KIND_BLOCK
	joinedKind = boardpb.StoredPiece_KIND_JOINED

	// These bytes cover a record and its indexes, so the memory budget has no separate price for it.
	pieceOverhead = 512
	// A head with so much data moves it into a block. Each emit copies and hashes the data of its head.
	pieceBlockBytes = 2048
	// Pieces leave 1/8 of a board's cap and of the memory budget free, so that they never keep out a post, a step or a result.
	shareLeftByPieces = 8
)

func pieceRecords() anyTable {
	return plain(pieceTable, "piece", idOfPiece, (*encoder).piece, descriptor{commit: (*Txn).commitPieces, fork: (*forking).pieces})
}

// pieceID orders the heads of an item before its blocks. It has its numbers as text, because a follow-up stores it as a string.
func pieceID(key string, postedPos uint64, kind boardpb.StoredPiece_Kind, step string, pos uint64) string {
	var number [8]byte
	id := append(make([]byte, 0, 160), key...)
	id = hex.AppendEncode(append(id, 0), binary.BigEndian.AppendUint64(number[:0], postedPos))
	id = append(append(id, '0'+byte(kind)), step...)
	if kind == blockKind {
		id = hex.AppendEncode(append(id, 0), binary.BigEndian.AppendUint64(number[:0], pos))
	}
	return string(id)
}

func idOfPiece(v *boardpb.StoredPiece) string {
	return pieceID(v.Key, v.PostedPos, v.Kind, v.Step, v.Pos)
}

func (e *encoder) piece(board string, v *boardpb.StoredPiece) Sum {
	e.start('4', board)
	e.str(v.Key)
	e.str(v.Step)
	e.bytes(v.Data)
	e.u64s([]uint64{v.PostedPos, uint64(v.Kind), v.Pos, v.Rev, v.FirstPos, v.ResetPos, v.ResetRev, v.Generation, uint64(v.Gap)})
	return e.sum()
}

// pieceBytes is what a record, which may be nil, counts for against the board's cap.
func pieceBytes(v *boardpb.StoredPiece) uint64 {
	if v == nil {
		return 0
	}
	return uint64(pieceOverhead + 2*(len(v.Key)+len(v.Step)) + len(v.Data))
}

// clonePiece makes a copy that shares the data, which nobody changes in place.
func clonePiece(v *boardpb.StoredPiece) *boardpb.StoredPiece {
	return &boardpb.StoredPiece{Key: v.Key, PostedPos: v.PostedPos, Kind: v.Kind, Step: v.Step, Data: v.Data, Pos: v.Pos, Rev: v.Rev,
		FirstPos: v.FirstPos, ResetPos: v.ResetPos, ResetRev: v.ResetRev, Generation: v.Generation, Gap: v.Gap}
}

// storePiece stages a record, or its removal if v is nil.
func (x *Txn) storePiece(id string, v *boardpb.StoredPiece) {
	x.s.budget.Spend(3 * limits.ReadWork)
	old, _ := lookup(x, pieceTable, id)
	x.head.liveBytes += pieceBytes(v) - pieceBytes(old)
	pieceTable.put(x, id, v, v == nil)
}

func (x *Txn) putPiece(v *boardpb.StoredPiece) { x.storePiece(idOfPiece(v), v) }

func (x *Txn) commitPieces(at uint64) {
	for _, ch := range pieceTable.staged(x).list {
		if ch.v != nil && ch.v.Kind != blockKind {
			x.b.noteOutput(ch.v.Key)
		}
	}
	commitPlain(x, at, pieceTable, (*encoder).piece)
}

// noteOutput tells the readers of an item that it has new pieces or progress. That journal is apart from the board's main one,
// whose growth makes nodes count their queues anew. Most boards never need it.
func (b *board) noteOutput(key string) {
	if b.outputs == nil {
		b.outputs = new(journal.Journal)
	}
	b.outputs.Note(journal.Output, key)
}

func (b *board) endOfOutputs() journal.Position {
	if b.outputs == nil {
		return journal.Position{}
	}
	return b.outputs.End()
}

// headOf returns the head of a step of an item, or nil. l may be nil.
func (x *Txn) headOf(l *boardpb.Lease, step string) (head *boardpb.StoredPiece) {
	if !isEmpty(x, pieceTable) && l.GetPosted() {
		head, _ = lookup(x, pieceTable, pieceID(l.Key, l.PostedPos, headKind, step, 0))
	}
	return head
}

// HasEmitted tells whether the board has a record of the output of a step.
func (x *Txn) HasEmitted(l *boardpb.Lease, step string) bool { return x.headOf(l, step) != nil }

// AddPieces appends values to the output of a step of a held item.
func (x *Txn) AddPieces(l *boardpb.Lease, step string, pieces []*boardpb.Piece) {
	head := x.headToExtend(l, step)
	for _, p := range pieces {
		switch {
		case !p.Lost:
			x.extend(head, boardpb.Gap_GAP_UNSPECIFIED, p.Value)
		case head.Gap == boardpb.Gap_GAP_UNSPECIFIED: // as in AddGap, so the holder may repeat it
			x.extend(head, boardpb.Gap_GAP_LOST, nil)
		}
	}
	x.putPiece(head)
}

// AddGap notes that pieces of a step of a held item are missing. Gaps in a row count as one, so that they cannot fill a board.
func (x *Txn) AddGap(l *boardpb.Lease, step string, cause boardpb.Gap) {
	head := x.headToExtend(l, step)
	if head.Gap == boardpb.Gap_GAP_UNSPECIFIED {
		x.extend(head, cause, nil)
	}
	x.putPiece(head)
}

// headToExtend returns a new head, or a copy of the present one, for the running attempt of l.
func (x *Txn) headToExtend(l *boardpb.Lease, step string) *boardpb.StoredPiece {
	head := x.currentHead(l, step)
	if head == nil {
		pos := x.takeQueuePos()
		head = &boardpb.StoredPiece{Key: strings.Clone(l.Key), PostedPos: l.PostedPos, Kind: headKind, Step: strings.Clone(step),
			Pos: pos, Rev: x.Head(), FirstPos: pos, ResetPos: pos, ResetRev: x.Head()}
	} else {
		head = clonePiece(head)
		head.Data = head.Data[:len(head.Data):len(head.Data)] // the next append copies it
	}
	head.Generation = l.Generation
	if x.isStored(l.Key, step) {
		head.Generation = whileStored
	}
	return head
}

// extend appends a piece or a gap to a head that no reader has seen yet.
func (x *Txn) extend(head *boardpb.StoredPiece, gap boardpb.Gap, value []byte) {
	x.s.budget.Spend(limits.KeyWork)
	if len(head.Data) >= pieceBlockBytes {
		x.putPiece(&boardpb.StoredPiece{Key: head.Key, PostedPos: head.PostedPos, Kind: blockKind, Step: head.Step, Data: head.Data,
			Pos: head.Pos, Rev: head.Rev})
		head.Data = nil
	}
	appendPiece(head, Piece{Pos: x.takeQueuePos(), Rev: x.Head(), Gap: gap, Value: value})
}

// RoomLeftByPieces is how many bytes must still fit after pieces have been added.
func (x *Txn) RoomLeftByPieces() uint64 {
	return min(x.b.maxBytes(), BudgetOf(x.s.cluster).Bytes) / shareLeftByPieces
}

// PlaceProgress gives the new progress in a log its place among the pieces.
func (x *Txn) PlaceProgress(log *boardpb.AttemptLog) {
	if !progressHasNoPlace(x) {
		log.ProgressPos, log.ProgressRev = x.takeQueuePos(), x.Head()
	}
}

// noteJoining runs before an item gets a parent. If the item is not new, the readers of that parent may have passed the
// places of its events. The record makes them go back for those.
func (x *Txn) noteJoining(parent, child *boardpb.Lease) {
	before := x.LeaseBefore(child.Key)
	hasPast := before.GetPosted() && before.PostedPos == child.PostedPos
	if hasPast && !IsParent(parent, child) {
		x.putPiece(&boardpb.StoredPiece{Key: strings.Clone(child.Key), PostedPos: child.PostedPos, Kind: joinedKind,
			Pos: x.takeQueuePos(), Rev: x.Head()})
	}
}
