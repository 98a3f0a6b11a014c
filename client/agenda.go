package client

import (
	"container/heap"
	"time"
)

// care is what the keeper knows of a loop; guarded by keeper.mu.
type care struct {
	taken bool      // it is to be renewed, until it ends
	due   time.Time // its next renewal
	place int       // in the agenda, or -1: a round has it
}

// agenda has the loops of a board with the one on top that is due first.
type agenda []*Loop

func (a agenda) Len() int           { return len(a) }
func (a agenda) Less(i, j int) bool { return a[i].care.due.Before(a[j].care.due) }
func (a agenda) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].care.place, a[j].care.place = i, j
}

// Push and Pop are called by the heap alone.
func (a *agenda) Push(l any) {
	l.(*Loop).care.place = len(*a)
	*a = append(*a, l.(*Loop))
}

func (a *agenda) Pop() any {
	last := len(*a) - 1
	l := (*a)[last]
	(*a)[last], *a = nil, (*a)[:last]
	l.care.place = -1
	return l
}

// next takes the loops for one keepalive, if any is due: with them come those that would be due
// within half of their interval, so that loops which began at different times soon go together.
func (a *agenda) next(now time.Time) (loops []*Loop) {
	for len(*a) > 0 && len(loops) < loopsPerCommand {
		l := (*a)[0]
		if early := l.care.due.Sub(now); early > 0 && (len(loops) == 0 || early > l.interval()/2) {
			break
		}
		heap.Pop(a)
		loops = append(loops, l)
	}
	return loops
}

// sooner moves a renewal forward, never back, and tells whether it moved.
func (a *agenda) sooner(l *Loop, due time.Time) bool {
	if !due.Before(l.care.due) {
		return false
	}
	l.care.due = due
	if l.care.place >= 0 {
		heap.Fix(a, l.care.place)
	}
	return true
}
