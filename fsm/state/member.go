package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

var memberTable = new(plainTable[*boardpb.Member]) // constant: by name

// Member is what is kept of a principal that works with the board's files, or nil.
func (x *Txn) Member(name string) *boardpb.Member {
	m, _ := lookup(x, memberTable, name)
	return m
}

// MemberFor is a copy of a member's record, to be changed and put; nil if there is no room for
// another. A guest, who was never registered, gives way when he has been silent for the window of
// the limits. An ended member gives way too.
func (x *Txn) MemberFor(name string) *boardpb.Member {
	if m := x.Member(name); m != nil {
		return CloneMember(m)
	}
	if !x.makeRoomForMember() {
		return nil
	}
	return &boardpb.Member{Name: name}
}

func (x *Txn) makeRoomForMember() bool {
	if onlyGuestsGiveWay(x) {
		return memberTable.on(x.b).len() < MaxMembers || x.dropGuest()
	}
	return stagedLen(x, memberTable) < MaxMembers || x.dropGuest() || x.dropEndedMember()
}

// dropEndedMember forgets the member that ended first. It spares the roster, because a member of the
// roster without a record would be listed as pending again.
func (x *Txn) dropEndedMember() bool {
	onRoster := map[string]bool{}
	for _, name := range x.Settings().GetFiles().GetMembers() {
		onRoster[name] = true
	}
	var first *boardpb.Member
	x.Members(func(m *boardpb.Member) {
		if m.State == boardpb.MemberState_MEMBER_STATE_ENDED && !onRoster[m.Name] && (first == nil || m.EndedRev < first.EndedRev) {
			first = m
		}
	})
	if first != nil {
		memberTable.put(x, first.Name, nil, true)
	}
	return first != nil
}

func (x *Txn) dropGuest() (dropped bool) {
	window := FileLimitsOf(x.Settings()).WindowMs
	memberTable.on(x.b).index.Scan(func(name string, r *Record[*boardpb.Member]) bool {
		if !ignoresStagedMembers(x) && memberTable.staged(x).lookup(name) != nil {
			return true // this Txn has dropped it or heard from it
		}
		m := r.newest()
		if dropped = m.State == boardpb.MemberState_MEMBER_STATE_UNSPECIFIED && x.T()-m.LastTMs >= window; dropped {
			memberTable.put(x, name, nil, true)
		}
		return !dropped
	})
	return dropped
}

// PutMember keeps a record, and when something of it changed last.
func (x *Txn) PutMember(m *boardpb.Member) {
	m.LastTMs = x.T()
	memberTable.put(x, m.Name, m, false)
}

// Members are the records of those who work with the board's files, by name.
func (b *Board) Members(each func(m *boardpb.Member) bool) {
	memberTable.in(b.published).ascend("", b.at, func(_ string, m *boardpb.Member) bool { return each(m) })
}

// Members are the records of those who work with the board's files, by name, as this Txn leaves
// them; new ones do not show.
func (x *Txn) Members(each func(m *boardpb.Member)) {
	memberTable.on(x.b).index.Scan(func(name string, _ *Record[*boardpb.Member]) bool {
		if m := x.Member(name); m != nil {
			each(m)
		}
		return true
	})
}

// AtWork answers who has a loop that lives and is not among those that wait, as this Txn leaves them. It
// looks at no more loops than wait or are changed.
func (x *Txn) AtWork(waits map[string]bool) func(principal string) bool {
	begins := map[string]bool{}
	for i := range loopTable.staged(x).list {
		if ch := &loopTable.staged(x).list[i]; ch.v.GetState() == boardpb.LoopState_LOOP_STATE_ACTIVE && !waits[ch.key] {
			begins[ch.v.Principal] = true
		}
	}
	return func(principal string) bool {
		busy, from := begins[principal], principal+"\x00"
		x.b.active.Ascend(from, func(at string) bool {
			id, its := strings.CutPrefix(at, from)
			busy = busy || its && !waits[id] && x.Loop(id).GetState() == boardpb.LoopState_LOOP_STATE_ACTIVE
			return its && !busy
		})
		return busy
	}
}

// TellEnded marks that a loop was told which members ended up to a rev.
func (x *Txn) TellEnded(loop string, upTo uint64) {
	old := x.FileSeen(loop)
	seenTable.put(x, loop, &boardpb.FileSeen{Loop: loop, Files: old.GetFiles(), Versions: old.GetVersions(), EndedRev: upTo, Cursors: old.GetCursors(),
		Parts: old.GetParts()}, false)
}

// SkipEndedMembers keeps a new loop from being told of the members that ended before it was opened.
func (x *Txn) SkipEndedMembers(loop string) {
	if !tellsOfEarlierEndings(x) && memberTable.on(x.b).len() > 0 {
		x.TellEnded(loop, x.Head())
	}
}

// CloneMember copies a record; its lists are shared.
func CloneMember(m *boardpb.Member) *boardpb.Member {
	return &boardpb.Member{Name: m.Name, WritesTMs: m.WritesTMs, RefusedTMs: m.RefusedTMs, Refused: m.Refused, State: m.State, Polls: m.Polls,
		Status: m.Status, StartedWallMs: m.StartedWallMs, EndedWallMs: m.EndedWallMs, LastTMs: m.LastTMs, NoticedRev: m.NoticedRev,
		Instructed: m.Instructed, DeafTurns: m.DeafTurns, TurnLoop: m.TurnLoop, TurnSeq: m.TurnSeq, EndedRev: m.EndedRev, Notices: m.Notices, Sent: m.Sent, Delivered: m.Delivered,
		Read: m.Read, Refusals: m.Refusals, Waits: m.Waits, WaitMs: m.WaitMs, IdleMs: m.IdleMs, Idle: m.Idle, IdleTMs: m.IdleTMs,
		Gone: m.Gone, GoneRev: m.GoneRev, SeenWallMs: m.SeenWallMs}
}

func (e *encoder) member(board string, v *boardpb.Member) Sum {
	e.start('b', board)
	e.str(v.Name)
	e.u64(uint64(len(v.WritesTMs)))
	for _, t := range v.WritesTMs {
		e.i64(t)
	}
	for _, t := range []int64{v.RefusedTMs, v.StartedWallMs, v.EndedWallMs, v.LastTMs, v.WaitMs, v.IdleMs, v.IdleTMs} {
		e.i64(t)
	}
	e.u64s([]uint64{uint64(v.Refused), uint64(v.State), v.NoticedRev, uint64(v.DeafTurns), v.TurnSeq, v.Notices, v.Sent, v.Delivered, v.Read, v.EndedRev, v.Waits})
	e.flag(v.Polls)
	e.flag(v.Instructed)
	e.flag(v.Idle)
	e.str(v.Status)
	e.str(v.TurnLoop)
	e.u64(uint64(len(v.Refusals)))
	for _, r := range v.Refusals {
		e.str(r.Reason)
		e.u64(r.Count)
	}
	if v.Gone {
		e.added(30, 1)
	}
	e.added(31, v.GoneRev)
	e.added(32, uint64(v.SeenWallMs))
	return e.sum()
}
