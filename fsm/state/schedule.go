package state

import "github.com/tidwall/btree"

// schedule orders the deadlines of all boards. Each board has a tree of its own, so a board comes, goes
// and pauses without a walk over its deadlines.
type schedule struct {
	boards map[string]*btree.BTreeG[Deadline]
	first  *btree.BTreeG[Deadline] // the earliest of each board that is not paused
	paused map[string]bool
}

func newSchedule() *schedule {
	return &schedule{boards: map[string]*btree.BTreeG[Deadline]{}, first: newDeadlines(), paused: map[string]bool{}}
}

func (s *schedule) earliest(board string) (d Deadline) {
	if tree := s.boards[board]; tree != nil && !s.paused[board] {
		d, _ = tree.Min()
	}
	return d
}

// follow updates first after a change to a board, given its earliest deadline before the change.
func (s *schedule) follow(board string, was Deadline) {
	if is := s.earliest(board); is != was {
		if is.Kind != 0 {
			s.first.Set(is)
		}
		s.first.Delete(was)
	}
}

func (s *schedule) Set(d Deadline) {
	defer s.follow(d.Board, s.earliest(d.Board))
	if s.boards[d.Board] == nil {
		s.boards[d.Board] = newDeadlines()
	}
	s.boards[d.Board].Set(d)
}

func (s *schedule) Delete(d Deadline) {
	if tree := s.boards[d.Board]; tree != nil {
		defer s.follow(d.Board, s.earliest(d.Board))
		tree.Delete(d)
	}
}

// replace exchanges all deadlines of a board. The tree may be nil.
func (s *schedule) replace(board string, tree *btree.BTreeG[Deadline]) {
	defer s.follow(board, s.earliest(board))
	if s.boards[board] = tree; tree == nil {
		delete(s.boards, board)
	}
}

func (s *schedule) pause(board string, paused bool) {
	defer s.follow(board, s.earliest(board))
	if s.paused[board] = paused; !paused {
		delete(s.paused, board)
	}
}

func (s *schedule) Min() (Deadline, bool) { return s.first.Min() }

func (s *schedule) Scan(each func(Deadline) bool) {
	first, _ := s.Min()
	s.Ascend(first, each)
}

// Ascend merges the boards' trees. It allocates nothing if each stops at the earliest deadline.
func (s *schedule) Ascend(from Deadline, each func(Deadline) bool) {
	for heads := s.first; ; {
		d, found := heads.Min()
		pivot := d
		if d.before(from) {
			pivot = from
		}
		if !found || pivot == d && !each(d) {
			return
		}
		if heads == s.first {
			heads = heads.Copy()
		}
		s.boards[d.Board].Ascend(pivot, func(next Deadline) bool {
			if next != d {
				heads.Set(next)
			}
			return next == d
		})
		heads.Delete(d)
	}
}
