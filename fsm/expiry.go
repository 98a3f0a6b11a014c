package fsm

import "raftboard/fsm/board"

// expireByAge removes records that have reached the keep_ms of their namespace. It runs before each command, so that expiry keeps
// up with the writes. It leaves the second half of a log entry's work budget to the commands.
func (m *machine) expireByAge() {
	s, work := m.state, m.state.Budget()
	if s.BoardToSweep() == "" {
		return // nearly always
	}
	work.Within(work.Left()-work.Whole()/2, func() {
		for name := s.BoardToSweep(); name != "" && !work.Spent(); name = s.BoardToSweep() {
			x := s.BeginTxn(name, nil)
			board.ExpireByAge(x)
			m.expireOn(x, name, nil)
		}
	})
}
