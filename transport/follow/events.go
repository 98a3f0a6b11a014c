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

func (r *Run) add(m *member) {
	if isUpToDate := r.addStates(m); isUpToDate && m.l == r.root {
		r.addWakening()
	}
	r.addProgress(m)
	r.b.PieceHeads(m.l, func(head *boardpb.StoredPiece) {
		if after := r.at.outputAfter(m, head.FirstPos); head.Pos > after {
			r.addPieces(m, head, after)
		}
	})
}

func isEnding(status boardpb.ItemStatus) bool {
	return status == boardpb.ItemStatus_ITEM_STATUS_DONE || status == boardpb.ItemStatus_ITEM_STATUS_PARKED ||
		status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED
}

// addStates adds each change of an item's status. An ending from which the item has come back is a state like any other. It
// tells whether the reader has them all already.
func (r *Run) addStates(m *member) (isUpToDate bool) {
	if r.at.hasState(m.placeOfState(m.l.Rev, isEnding(m.l.Status()))) {
		return true
	}
	isUpToDate = true
	var changes []*boardpb.Lease
	for _, l := range r.b.LeaseHistory(m.l.Key) {
		isOfItem := l.Posted && l.PostedPos == m.l.PostedPos
		if last := len(changes) - 1; isOfItem && (last < 0 || isChange(changes[last], l)) {
			changes = append(changes, l)
		}
	}
	for i, l := range changes {
		isEnd := i == len(changes)-1 && isEnding(l.Status())
		at := m.placeOfState(l.Rev, isEnd)
		isUpToDate = r.at.hasState(at)
		if isUpToDate || r.mayBeOvertaken(at) || isEnd && m.l == r.root {
			continue
		}
		r.next = append(r.next, &source{place: at, event: func() *wirepb.FollowEvent {
			if isEnd {
				return r.endOf(m.l)
			}
			return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_STATE, Key: l.Key, State: l.Status()}
		}})
	}
	return isUpToDate
}

// mayBeOvertaken tells whether more states may yet come before a place, behind the reader's back. A follow-up changes items without
// taking a rev.
func (r *Run) mayBeOvertaken(at place) bool { return r.b.Unsettled() && at.shown.rev == r.b.Rev() }

// addWakening tells that the wait or the delay of the followed item is over. Such a change overwrites the item's last state and
// takes no rev, so only the status in the cursor shows it. A cursor has no room for those of children, whose readers learn of it
// from the next state.
func (r *Run) addWakening() {
	if status := r.root.Status(); uint64(status) != r.at.status && !isEnding(status) {
		r.next = append(r.next, &source{place: outOfOrder, event: func() *wirepb.FollowEvent {
			return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_STATE, Key: r.root.Key, State: status}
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
func (r *Run) addProgress(m *member) {
	log := r.b.AttemptLog(m.l.Key, m.l.Generation)
	after := r.at.outputAfter(m, log.GetProgressPos())
	isLate := isEnding(m.l.Status()) && log.GetProgressRev() >= m.l.Rev
	if log.GetProgressPos() <= max(after, m.l.PostedPos) || isLate || !r.reader.MayReadLog(m.l, log) {
		return
	}
	r.next = append(r.next, &source{place: m.placeOf(moment{log.ProgressRev, log.ProgressPos}, log.ProgressPos), event: func() *wirepb.FollowEvent {
		return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_PROGRESS, Key: m.l.Key, Progress: log.Progress}
	}})
}

// addPieces adds the pieces and gaps of one step, and before them its last reset if the reader may have anything to drop.
func (r *Run) addPieces(m *member, head *boardpb.StoredPiece, after uint64) {
	// A reader gets the past of an item again if another job takes that item over, so even a step that was never reset may need one.
	if head.ResetPos > after && r.at.output.shown.pos > head.FirstPos {
		r.next = append(r.next, &source{place: m.placeOf(moment{head.ResetRev, head.ResetPos}, head.FirstPos), event: func() *wirepb.FollowEvent {
			return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_RESET, Key: head.Key, Step: head.Step}
		}})
	}
	s, p := new(source), state.Piece{Pos: after}
	s.advance = func() (found bool) {
		p, found = r.b.NextPiece(head, p.Pos)
		s.place = m.placeOf(moment{p.Rev, p.Pos}, head.FirstPos)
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

// ReasonOfRemoved is the reason of the gap that an item has for the events of the descendants that have left its run.
const ReasonOfRemoved = "a descendant was removed, or taken over by another job, before its pieces and its end were read"

// stepOfRemoved is the step of that gap. No job emits under it, so no reset takes the gap back.
const stepOfRemoved = "__children__"

// addRemoved adds that gap, unless the reader has passed those events. It cannot name the descendants, since they may be erased.
func (r *Run) addRemoved(m *member) {
	if m.l.Generation == 0 { // its job has never run
		return
	}
	var output moment
	var end place
	for _, removed := range r.b.RunCounts(m.l).GetRemoved() {
		if pattern, _ := state.ParsePattern(removed.Pattern); !r.b.Scope().Overlaps(pattern) {
			continue
		}
		if removed.OutputPos > output.pos {
			output = moment{removed.OutputRev, removed.OutputPos}
		}
		at := m.placeOfState(removed.EndRev, true)
		at.item = removed.EndPostedPos
		if removed.EndRev > 0 && end.before(at) {
			end = at
		}
	}
	gap := func() *wirepb.FollowEvent {
		return &wirepb.FollowEvent{Kind: wirepb.FollowEvent_KIND_GAP, Key: m.l.Key, Step: stepOfRemoved, Reason: ReasonOfRemoved}
	}
	if !r.at.hasState(end) && !r.mayBeOvertaken(end) {
		r.next = append(r.next, &source{place: end, event: gap})
	}
	if output.pos > r.at.outputAfter(m, output.pos) {
		r.next = append(r.next, &source{place: m.placeOf(output, output.pos), event: gap})
	}
}

func reasonOf(gap boardpb.Gap) string {
	switch gap {
	case boardpb.Gap_GAP_HOOK:
		return "a hook rejected these pieces"
	case boardpb.Gap_GAP_ERASED:
		return "these pieces were erased with the item's result"
	case boardpb.Gap_GAP_LOST:
		return "the worker could not tell which call of a step had emitted these pieces, or could not deliver them"
	case boardpb.Gap_GAP_KEPT:
		return "the step was stored from the value that its machine had kept of an earlier attempt"
	case boardpb.Gap_GAP_FORKED:
		return "the board was forked without these pieces"
	}
	return "the board had no room for these pieces"
}
