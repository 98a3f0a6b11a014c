package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// LastCallWallMs is the wall time of a loop's last command or keepalive.
func LastCallWallMs(now interface {
	T() int64
	Wall() int64
}, l *boardpb.Loop) int64 {
	return now.Wall() - (now.T() - max(l.LastTMs, l.RenewedTMs))
}

// markGone notes that a running member has no active loop left, after l has ended. Only a timeout is
// news for those who wait: single commands open and close loops all the time.
func markGone(x *state.Txn, l *boardpb.Loop, timedOut bool) {
	m := x.Member(l.Principal)
	if m.GetState() != boardpb.MemberState_MEMBER_STATE_RUNNING || m.GoneRev > 0 || !x.AtLevel(state.Level2) || x.AtWork(nil)(m.Name) {
		return
	}
	m = state.CloneMember(m)
	if m.Gone = true; timedOut {
		m.GoneRev, m.SeenWallMs = x.Rev(), max(m.SeenWallMs, LastCallWallMs(x, l))
	} else {
		m.SeenWallMs = x.Wall()
	}
	x.PutMember(m)
}

// markAllGone is markGone for a restore, which ends every loop and every wait.
func markAllGone(x *state.Txn) {
	x.Members(func(m *boardpb.Member) {
		if m.State == boardpb.MemberState_MEMBER_STATE_RUNNING && x.AtLevel(state.Level2) {
			m = state.CloneMember(m)
			m.Gone = true
			x.PutMember(m)
		}
	})
}

// markPresent undoes markGone when a loop of the member becomes active.
func markPresent(x *state.Txn, name string) {
	if m := x.Member(name); m.GetGone() {
		m = state.CloneMember(m)
		m.Gone, m.GoneRev = false, 0
		x.PutMember(m)
	}
}
