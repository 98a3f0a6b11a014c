package state

import (
	"encoding/json"

	boardpb "raftboard/fsm/pb"
)

// This file copies pieces to a fork, and checks those of a board that was brought from outside.

// pieces copies the output of the fork's items. It runs after the leases and the steps have been copied.
func (f *forking) pieces() {
	pieceTable.walk(f.then, func(v *boardpb.StoredPiece) bool {
		l := f.b.lease(v.Key)
		if !l.GetPosted() || l.PostedPos != v.PostedPos {
			return true
		}
		switch v.Kind {
		case headKind:
			v = f.headThen(v, l)
		case blockKind:
			if head := f.then.pieceHead(l, v.Step); head.Rev > f.then.Rev() || v.Pos < head.ResetPos {
				return true
			}
		}
		return v == nil || v.Rev > f.then.Rev() || f.carry("piece", v, pieceBytes(v))
	})
}

// headThen returns a head as the fork gets it, or nil. A step whose output has changed since the fork's rev gets a gap instead,
// because the board keeps no history of pieces.
func (f *forking) headThen(v *boardpb.StoredPiece, l *boardpb.Lease) *boardpb.StoredPiece {
	rev, head := f.then.Rev(), clonePiece(v)
	if _, isStored := jobStepTable.on(f.b).get(jobStepID(v.Key, v.Step)); isStored {
		head.Generation = whileStored
	} else if head.Generation == whileStored || head.Generation > l.Generation {
		head.Generation = l.Generation
	}
	beganLater := v.ResetRev > rev && v.ResetPos == v.FirstPos
	if beganLater || l.Generation == 0 {
		return nil
	}
	if v.Rev > rev {
		head.Data, head.ResetPos, head.ResetRev = nil, v.FirstPos, min(v.ResetRev, rev)
		appendPiece(head, Piece{Pos: v.Pos, Rev: rev, Gap: boardpb.Gap_GAP_FORKED})
	}
	return head
}

// pieces checks that the records of pieces are valid, and adds up their bytes.
func (s *soundness) pieces() {
	pieceTable.on(s.b).scan(func(_ string, r *Record[*boardpb.StoredPiece]) bool {
		v := r.newest()
		s.bytes += pieceBytes(v)
		l := s.b.lease(v.Key)
		_, dropping := followUpTable.on(s.b).get(followUpID(piecesLeft, v.Key))
		hasItem := dropping || l.GetPosted() && l.PostedPos == v.PostedPos
		hasKind := v.Kind == headKind || v.Kind == joinedKind
		if v.Kind == blockKind {
			_, hasHead := pieceTable.on(s.b).get(pieceID(v.Key, v.PostedPos, headKind, v.Step, 0))
			hasKind = hasHead || dropping
		}
		hasPlace := v.FirstPos <= v.ResetPos && v.ResetPos <= v.Pos && v.Pos < s.b.head.nextQueuePos && max(v.Rev, v.ResetRev) <= s.b.head.rev
		isSound := hasItem && hasKind && hasPlace && len(v.Step) <= boardpb.MaxStepNameBytes && hasSoundPieces(v)
		return s.must(isSound, "the output of %q is not valid", v.Key)
	})
}

// hasSoundPieces tells whether the pieces of a record rise to its own place, and hold JSON.
func hasSoundPieces(v *boardpb.StoredPiece) bool {
	var last Piece
	isThrough := eachPiece(v.Data, func(p Piece) bool {
		rises := p.Pos > last.Pos && p.Rev >= last.Rev
		last = p
		if p.Gap != boardpb.Gap_GAP_UNSPECIFIED {
			return rises && len(p.Value) == 0 && boardpb.Gap_name[int32(p.Gap)] != ""
		}
		return rises && len(p.Value) <= boardpb.MaxPieceBytes && json.Valid(p.Value)
	})
	if len(v.Data) == 0 {
		return v.Kind == joinedKind || v.Kind == headKind && !hasPieces(v)
	}
	return isThrough && last.Pos == v.Pos && last.Rev == v.Rev
}
