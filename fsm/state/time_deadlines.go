package state

import (
	"math"
)

// schedule orders the deadlines of all boards. Each board has a list of its own, so a board comes, goes
// and pauses without a walk over its deadlines.
type schedule struct {
	boards map[string]*deadlineList
	first  *deadlineTree // the earliest of each board that is not paused
	paused map[string]bool
	floor  int64 // no board that is not paused has an earlier deadline

	// Nearly every completion changes its board's earliest deadline, so schedule.first is updated lazily. changing describes
	// the one board whose changes schedule.first may lack. The method settle applies them when somebody reads schedule.first,
	// or when another board changes.
	changing struct {
		board string
		list  *deadlineList // nil: first is up to date
		was   Deadline      // the deadline that first has for this board
	}
}

func newSchedule() *schedule {
	return &schedule{boards: map[string]*deadlineList{}, first: newDeadlines(), paused: map[string]bool{}, floor: math.MaxInt64}
}

func (s *schedule) earliest(board string) (d Deadline) {
	if list := s.boards[board]; list != nil && !s.paused[board] {
		d, _ = list.Min()
	}
	return d
}

// follow updates s.first after a change to a board, given its earliest deadline before the change.
func (s *schedule) follow(board string, was Deadline) {
	if is := s.earliest(board); is != was {
		if is.Kind != 0 { // otherwise the board is paused or has no deadline
			s.first.Set(is)
		}
		s.first.Delete(was)
	}
	s.floor = math.MaxInt64
	if d, found := s.first.Min(); found {
		s.floor = d.T
	}
}

// settle brings s.first up to date.
func (s *schedule) settle() {
	if c := &s.changing; c.list != nil {
		c.list = nil
		s.follow(c.board, c.was)
	}
}

// change returns the list of a board, to be changed.
func (s *schedule) change(board string) *deadlineList {
	c := &s.changing
	if c.list == nil || c.board != board {
		s.settle()
		if s.boards[board] == nil {
			s.boards[board] = new(deadlineList)
		}
		c.board, c.list, c.was = board, s.boards[board], s.earliest(board)
	}
	return c.list
}

func (s *schedule) Set(d Deadline) {
	s.change(d.Board).Set(d)
	s.floor = min(s.floor, d.T)
}

func (s *schedule) Delete(d Deadline) { s.change(d.Board).Delete(d) }

// replace exchanges all deadlines of a board. The list may be nil.
func (s *schedule) replace(board string, list *deadlineList) {
	s.settle()
	was := s.earliest(board)
	s.boards[board] = list
	if list == nil {
		delete(s.boards, board)
	}
	s.follow(board, was)
}

func (s *schedule) pause(board string, paused bool) {
	s.settle()
	was := s.earliest(board)
	s.paused[board] = paused
	if !paused {
		delete(s.paused, board)
	}
	s.follow(board, was)
}

func (s *schedule) Min() (Deadline, bool) {
	s.settle()
	return s.first.Min()
}

func (s *schedule) Scan(each func(Deadline) bool) {
	first, _ := s.Min()
	s.Ascend(first, each)
}

// Ascend visits the deadlines of all boards that are not paused, in order and beginning at from, until each returns false. It
// merges the boards' lists. It allocates nothing if each returns false at the earliest deadline.
func (s *schedule) Ascend(from Deadline, each func(Deadline) bool) {
	s.settle()
	// heads holds the next deadline of each board. It is s.first itself until it has to change, and then a copy.
	for heads := s.first; ; {
		d, found := heads.Min()
		if !found {
			return
		}
		pivot := d
		if d.Before(from) {
			pivot = from // skip d
		} else if !each(d) {
			return
		}
		if heads == s.first {
			heads = heads.Copy()
		}
		// Replace d in heads by its board's next deadline that is not before from.
		s.boards[d.Board].Ascend(pivot, func(next Deadline) bool {
			if next != d {
				heads.Set(next)
			}
			return next == d
		})
		heads.Delete(d)
	}
}
