package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// GuestAtWork tells whether somebody who never registered as a member has an active loop that is not
// among those that wait. Only a role that may write can open a loop.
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
