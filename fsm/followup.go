package fsm

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/steer"
	"raftboard/fsm/trigger"
)

// A log entry has a work budget. Work that does not fit, such as unblocking the many dependents of one item, is stored as
// a follow-up and done in later entries. A board with follow-ups is "unsettled": some statuses of its items are out of
// date, so its claims wait. This file does that deferred work.

// One command or tick gives 1/settleShare of an entry's work budget to follow-ups. The rest is
// for the commands behind it, which may be of other boards.
const settleShare = 2

// steeringShare divides that part again while a board carries on with a cancel, retry or edit of many items ("steering").
// What remains is enough for about one commit. Such a command fills entry after entry for seconds, and each write to another
// board waits for one or two of those entries.
const steeringShare = 8

// settleAll works on the follow-ups of all unsettled boards in a tick. Each entry begins with a different board, so none
// starves. Afterwards it resumes the triggers that still have items to post.
func (m *machine) settleAll() {
	names, work := m.state.UnsettledBoards(), m.state.Budget()
	work.Within(work.Whole()/settleShare, func() {
		for i := range uint64(len(names)) {
			if i == 0 || !work.Spent() {
				m.settle(names[(m.state.Applied()+i)%uint64(len(names))], work.Whole()/settleShare/len(names))
			}
		}
	})
	work.Within(work.Whole()/settleShare, func() {
		for _, name := range m.state.OwingBoards() {
			m.resumeTriggers(name)
		}
	})
}

// resumeTriggers tries again to post the items that a full board had no room for.
func (m *machine) resumeTriggers(name string) {
	if s := m.state; !s.Unsettled(name) && !s.Paused(name) && !s.Budget().Spent() {
		x := s.BeginTxn(name, nil)
		trigger.Advance(x)
		m.commit(x, board.ServeChanged(x))
	}
}

// removeCrowdedOut frees room on the boards that are near a limit. Retention (keep_done) keeps a done item for longer if a
// later item will get its files, but only while there is room. removeCrowdedOut removes such items. If upload is not nil, it
// makes room for that upload too.
func (m *machine) removeCrowdedOut(upload *boardpb.UploadBegin) {
	for name, key := m.state.CrowdedOut(upload); key != "" && !m.state.Budget().Spent(); name, key = m.state.CrowdedOut(upload) {
		x := m.state.BeginTxn(name, nil)
		board.RemoveSpared(x, key)
		m.expireOn(x, name, nil)
	}
}

// settle spends about the given units of work on the follow-ups of a board. If any follow-up can go on, it makes at least
// one commit. Once no follow-up is left, it serves the claims that wait.
func (m *machine) settle(name string, units int) {
	s := m.state
	if s.Steering(name) != nil {
		units /= steeringShare
	}
	s.Budget().Within(units, func() {
		for first := true; s.Unsettled(name) && !s.AwaitsCaller(name); first = false {
			if !first && s.Budget().Spent() {
				break
			}
			x := s.BeginTxn(name, s.Steering(name))
			switch {
			case x.Command() != nil: // a cancel, retry or edit of many items is under way
				steer.CarryOn(x)
			case x.OnlyTriggersLeft():
				trigger.Advance(x)
			case x.ForgottenTree() != nil:
				steer.CancelForgotten(x, x.ForgottenTree())
			default:
				x.AdvanceFollowUps()
			}
			aftermath := steer.AftermathOf(x)
			commitServed(x)
			aftermath.Settle(s, name, commitServed)
		}
	})
	if !s.Unsettled(name) {
		m.serveAll(name)
	}
}

// serveAll tries to serve each waiting claim of a board that has settled, the oldest first.
func (m *machine) serveAll(name string) {
	var granted []string
	x := m.state.BeginTxn(name, nil)
	for w := x.NextWait(0); w != nil; w = x.NextWait(w.Number) {
		if w.Lock != nil {
			x.StirLockWait(w.Number) // the request for a lock is tried again after the commit
		} else if board.ServeWait(x, w) {
			granted = append(granted, x.ChangedLeases()...)
			commitServed(x)
			x = m.state.BeginTxn(name, nil)
		}
	}
	m.commit(x, granted)
}

// putOffManaging answers a command that forks a board, changes its settings or closes it while that board is unsettled. The
// answer says to send the command again later. Otherwise it returns nil. board.PutOff does the same for commands within a
// board.
func putOffManaging(s *state.State, c *boardpb.Command) *boardpb.Result {
	for _, name := range [...]string{c.GetBoardFork().GetFrom(), c.GetBoardSet().GetName(), c.GetBoardClose().GetName()} {
		if s.Unsettled(name) {
			return board.BusyWithItems(name)
		}
	}
	return nil
}
