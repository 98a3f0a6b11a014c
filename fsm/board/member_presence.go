package board

import (
	"cmp"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A member is an agent that the board lists by name. It is marked as gone when one of its loops (sessions) ends and it has
// no active loop left. A silent loop that still holds leases has not ended yet. This file updates that flag when loops become
// active and when they end.

// LastCallWallMs is the wall time of a loop's last command or keepalive.
func LastCallWallMs(now interface {
	T() int64
	Wall() int64
}, l *boardpb.Loop) int64 {
	return now.Wall() - (now.T() - max(l.LastTMs, l.RenewedTMs))
}

// markGone is called after the loop l has ended. It marks the loop's member as gone if the member has no active loop left.
//
// lost says that the loop was not closed in order. Only a lost member gets a GoneRev, which notifies the agents that wait for
// news. An orderly close is no news, because single commands open and close loops all the time.
//
// The subagents of a lost member may still have loops. A loop that only waits does not keep the member present, and its
// wait ends.
func markGone(x *state.Txn, l *boardpb.Loop, lost bool) {
	m := x.Member(l.Principal)
	if m.GetState() != boardpb.MemberState_MEMBER_STATE_RUNNING || m.GoneRev > 0 || membersAreNeverGone(x) {
		return
	}
	var waits []*boardpb.Wait
	var idleLoops map[string]bool // the loops that only wait, and so do not count as being at work
	if lost {
		waits, idleLoops = orphanedWaits(x, m.Name)
	}
	if x.AtWork(idleLoops)(m.Name) {
		return
	}
	m = state.CloneMember(m)
	m.Gone = true
	if lost {
		m.GoneRev = x.Rev()
		m.SeenWallMs = max(m.SeenWallMs, LastCallWallMs(x, l))
	} else {
		m.SeenWallMs = x.Wall()
	}
	x.PutMember(m)
	for _, w := range waits {
		if w.Files == nil { // a wait for shared files is answered by files.Wake instead
			Conclude(x, w, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CANCELLED, Loop: w.Loop})
		}
	}
}

// orphanedWaits returns the waits of a member's orphaned loops (see Orphaned). blocked has the ids of those loops and of the
// active loops that they are nested in, which all just wait.
func orphanedWaits(x *state.Txn, member string) (waits []*boardpb.Wait, blocked map[string]bool) {
	blocked = map[string]bool{}
	const allLoops = ""
	for _, w := range x.WaitsOf(allLoops) {
		if cmp.Or(w.ActingFor, w.Principal) != member || !Orphaned(x, w.Loop) {
			continue
		}
		waits = append(waits, w)
		for l := x.Loop(w.Loop); l.GetState() == active && !blocked[l.Id]; l = x.Loop(l.Parent) {
			blocked[l.Id] = true
		}
	}
	return waits, blocked
}

// Orphaned tells whether a loop is nested in one that is no longer active.
func Orphaned(x *state.Txn, id string) bool {
	seen := map[string]bool{} // an imported board may hold a cycle
	for l := x.Loop(id); l.GetParent() != "" && !seen[l.Id]; {
		seen[l.Id] = true
		if l = x.Loop(l.Parent); l.GetState() != active {
			return true
		}
	}
	return false
}

// markAllGone is markGone for a restore, which ends every loop and every wait.
func markAllGone(x *state.Txn) {
	x.Members(func(m *boardpb.Member) {
		if m.State == boardpb.MemberState_MEMBER_STATE_RUNNING && !membersAreNeverGone(x) {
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
