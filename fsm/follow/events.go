package follow

import (
	"cmp"

	"raftboard/fsm/board"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// This file derives the events of one item.

// A member is an item of a run.
type member struct {
	l      *boardpb.Lease
	joined moment // when it or an ancestor was taken over with a past; zero if all its events have come within the run
}

func (m member) placeOf(made moment) place {
	p := place{shown: made, made: made}
	if made.pos == 0 {
		p.item = m.l.PostedPos
	}
	if (place{shown: made}).before(place{shown: m.joined}) {
		p.shown = m.joined
	}
	return p
}

func (r *Run) add(m member) {
	r.members++
	r.addStates(m)
	after := r.at.outputAfter(m.joined.pos)
	r.addProgress(m, after)
	r.b.PieceHeads(m.l, func(head *boardpb.StoredPiece) {
		if head.Pos > after {
			r.addPieces(m, head, after)
		}
	})
}

func isEnding(status boardpb.ItemStatus) bool {
	return status == boardpb.ItemStatus_ITEM_STATUS_DONE || status == boardpb.ItemStatus_ITEM_STATUS_PARKED ||
		status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED
}

// addStates adds each change of an item's status. An ending from which the item has come back is a state like any other.
func (r *Run) addStates(m member) {
	if r.at.hasState(m.placeOf(moment{rev: m.l.Rev})) {
		return
	}
	var changes []*boardpb.Lease
	for _, l := range r.b.LeaseHistory(m.l.Key) {
		isOfItem := l.Posted && l.PostedPos == m.l.PostedPos
		if last := len(changes) - 1; isOfItem && (last < 0 || isChange(changes[last], l)) {
			changes = append(changes, l)
		}
	}
	for i, l := range changes {
		at, isEnd := m.placeOf(moment{rev: l.Rev}), i == len(changes)-1 && isEnding(l.Status())
		// A follow-up changes items without taking a rev. So more states may yet come at the newest rev, behind the reader's back.
		mayBeOvertaken := r.b.Unsettled() && at.shown.rev == r.b.Rev()
		if r.at.hasState(at) || mayBeOvertaken || isEnd && m.l == r.root {
			continue
		}
		r.next = append(r.next, &source{place: at, event: func() *wirepb.FollowEvent {
			if isEnd {
				return r.endOf(m.l)
			}
			return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_STATE, Key: l.Key, State: l.Status()}
		}})
	}
}

// isChange also counts a commit that ends one attempt and begins the next.
func isChange(old, l *boardpb.Lease) bool {
	return old.Status() != l.Status() || old.Generation != l.Generation
}

// endOf tells of an item as the query of results does: a result that no longer stands is not handed on.
func (r *Run) endOf(l *boardpb.Lease) *wirepb.FollowEvent {
	l = board.WithinScope(r.b, l)
	e := &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_END, Key: l.Key, State: l.Status()}
	switch {
	case e.State != boardpb.ItemStatus_ITEM_STATUS_DONE:
		e.Reason = board.FailureOf(l)
	case !board.HandsOn(r.b, l):
		e.State, e.Reason = boardpb.ItemStatus_ITEM_STATUS_PARKED, cmp.Or(marktext.Cause(l), marktext.Standing(l))
		if marktext.IsMoot(l) {
			e.State = boardpb.ItemStatus_ITEM_STATUS_CANCELLED
		}
	case l.ResultRef != "":
		result := r.b.EntryByRef(l.ResultRef)
		if e.ResultGone = result == nil || !r.reader.MayReadKey(result.Key); !e.ResultGone {
			e.Result = result.Value
		}
	}
	return e
}

// addProgress adds the newest progress of the newest attempt, unless that came after the item's end.
func (r *Run) addProgress(m member, after uint64) {
	log := r.b.AttemptLog(m.l.Key, m.l.Generation)
	isLate := isEnding(m.l.Status()) && log.GetProgressRev() >= m.l.Rev
	if log.GetProgressPos() <= max(after, m.l.PostedPos) || isLate || !r.reader.MayReadLog(m.l, log) {
		return
	}
	r.next = append(r.next, &source{place: m.placeOf(moment{log.ProgressRev, log.ProgressPos}), event: func() *wirepb.FollowEvent {
		return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_PROGRESS, Key: m.l.Key, Progress: log.Progress}
	}})
}

// addPieces adds the pieces and gaps of one step, and before them its last reset if the reader may have anything to drop.
func (r *Run) addPieces(m member, head *boardpb.StoredPiece, after uint64) {
	// A reader gets the past of an item again if another job takes that item over, so even a step that was never reset may need one.
	if head.ResetPos > after && r.at.shownPos > head.FirstPos {
		r.next = append(r.next, &source{place: m.placeOf(moment{head.ResetRev, head.ResetPos}), event: func() *wirepb.FollowEvent {
			return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_RESET, Key: head.Key, Step: head.Step}
		}})
	}
	s, p := new(source), state.Piece{Pos: after}
	s.advance = func() (found bool) {
		p, found = r.b.NextPiece(head, p.Pos)
		s.place = m.placeOf(moment{p.Rev, p.Pos})
		return found
	}
	s.event = func() *wirepb.FollowEvent {
		if p.Gap != boardpb.Gap_GAP_UNSPECIFIED {
			return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_GAP, Key: head.Key, Step: head.Step, Reason: reasonOf(p.Gap)}
		}
		return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_PIECE, Key: head.Key, Step: head.Step, Value: p.Value}
	}
	if s.advance() {
		r.next = append(r.next, s)
	}
}

func reasonOf(gap boardpb.Gap) string {
	switch gap {
	case boardpb.Gap_GAP_HOOK:
		return "a hook rejected these pieces"
	case boardpb.Gap_GAP_ERASED:
		return "these pieces were erased with the item's result"
	case boardpb.Gap_GAP_FORKED:
		return "the board was forked without these pieces"
	}
	return "the board had no room for these pieces"
}
