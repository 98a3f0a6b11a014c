package state

import (
	"math"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A loop is a client's session on a board. This file indexes the loops by the name of their principal, so that readers
// find the latest ones of each name without a walk over all.

// SeenBeforeEndWallMs is the wall time of the last sign of life of an ended loop. Closing the loop counts as such a sign. For a
// loop that expired, the last sign is known only in board time, so the length of the silence is subtracted from the end.
func SeenBeforeEndWallMs(l *boardpb.Loop) int64 {
	if l.EndedWhy == "closed" {
		return l.EndedWallMs
	}
	return l.EndedWallMs - (l.EndedTMs - max(l.LastTMs, l.RenewedTMs))
}

// placeAmongLoops is the sort key of a loop among those of its name. Ended loops come first, by the time when they were last
// seen. Living loops come last.
func placeAmongLoops(l *boardpb.Loop) uint64 {
	if l.State != boardpb.LoopState_LOOP_STATE_ENDED {
		return math.MaxInt64
	}
	return uint64(max(0, SeenBeforeEndWallMs(l)))
}

// nameInIndex is a loop's principal without NULs, because a NUL ends a name in the index. Only an imported board can hold such a name.
func nameInIndex(l *boardpb.Loop) string { return strings.ReplaceAll(l.Principal, "\x00", "\x01") }

// followLoopName updates the index after a change of a loop. The commands and keepalives of a living loop leave it as it is.
func (b *board) followLoopName(old, l *boardpb.Loop) {
	if old != nil && l != nil && placeAmongLoops(old) == placeAmongLoops(l) {
		return
	}
	if old != nil {
		b.loopsByName.remove(nameInIndex(old), revKey(placeAmongLoops(old), old.Id))
	}
	if l != nil {
		b.loopsByName.add(nameInIndex(l), revKey(placeAmongLoops(l), l.Id))
	}
}

// LatestLoops calls each for the loops that have not ended, and for the ended loop of each name that was seen last.
// It looks at no other loops, because there may be thousands: each single command leaves an ended one.
func (b *Board) LatestLoops(each func(*boardpb.Loop)) {
	if treesOf(b).loopsByName == nil {
		return
	}
	// An entry of the index is a name, a NUL, the loop's place (placeAmongLoops) in placeBytes bytes, and the loop's id.
	placeBytes := len(revKey(0, ""))
	// The walk goes backwards, so within a name it meets the living loops first. After the first ended loop, it starts again
	// below that name.
	below := "\xff"
	for startAgain := true; startAgain; {
		startAgain = false
		treesOf(b).loopsByName.Descend(below, func(pair string) bool {
			nameEnd := strings.IndexByte(pair, 0) + 1
			l := b.Loop(pair[nameEnd+placeBytes:])
			each(l)
			below = pair[:nameEnd]
			startAgain = l.State == boardpb.LoopState_LOOP_STATE_ENDED
			return !startAgain
		})
	}
}

// GuestAtWork tells whether a guest has an active loop whose id is not in waits. A guest is somebody who never registered as
// a member. More writes may come from such a loop, because only a role that may write can open one.
func (x *Txn) GuestAtWork(waits map[string]bool) (found bool) {
	works := func(l *boardpb.Loop) bool {
		return l.GetState() == boardpb.LoopState_LOOP_STATE_ACTIVE && !waits[l.Id] &&
			x.Member(l.Principal).GetState() == boardpb.MemberState_MEMBER_STATE_UNSPECIFIED
	}
	for i := range loopTable.staged(x).list {
		if works(x.Loop(loopTable.staged(x).list[i].key)) {
			return true
		}
	}
	x.b.active.Scan(func(at string) bool {
		_, id, _ := strings.Cut(at, "\x00")
		found = works(x.Loop(id))
		return !found
	})
	return found
}
