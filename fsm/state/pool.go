package state

import boardpb "raftboard/fsm/pb"

// pool hands out empty messages for as long as a command runs, and uses them again. Few operations
// run so often that it matters: all others make their own.
type pool[T any] struct {
	room  []*T
	used  int // of them
	fresh []T // never handed out
}

const (
	poolKept = 2 * MaxEnqueue // what a command takes beyond is garbage as soon as it lets go
	poolSlab = 8              // messages in one allocation; few, since whoever keeps one keeps them all
)

func (p *pool[T]) next() *T {
	if p.used == poolKept {
		return new(T)
	}
	if p.used == len(p.room) {
		p.room = append(p.room, nil)
	}
	if p.room[p.used] == nil {
		if len(p.fresh) == 0 {
			p.fresh = make([]T, poolSlab)
		}
		p.room[p.used], p.fresh = &p.fresh[0], p.fresh[1:]
	}
	p.used++
	return p.room[p.used-1]
}

// release takes back what was handed out: nobody may look at it any more.
func (p *pool[T]) release() {
	for _, m := range p.room[:p.used] {
		*m = *new(T)
	}
	p.used = 0
}

// leave lets whoever has them keep what was handed out.
func (p *pool[T]) leave() {
	clear(p.room[:p.used])
	p.used = 0
}

// NewEvent is an event for Emit, NewResult the answer to the running command. Operations that run often
// take them from here, and keep neither: their memory is used again.
func (x *Txn) NewEvent() *boardpb.Event   { return x.s.emitted.next() }
func (x *Txn) NewResult() *boardpb.Result { return x.s.results.next() }

// ReuseResult takes back a result that is no part of the answer, if it is the last one that NewResult gave.
func (x *Txn) ReuseResult(r *boardpb.Result) {
	if p := &x.s.results; p.used > 0 && p.room[p.used-1] == r {
		*r = boardpb.Result{}
		p.used--
	}
}

type resultList [1]*boardpb.Result

// NewResultList is a list of one result, which lives as long as those of NewResult do.
func (x *Txn) NewResultList(r *boardpb.Result) []*boardpb.Result {
	list := x.s.resultLists.next()
	list[0] = r
	return list[:]
}

// ShortText makes a string that the state will encode, and not keep.
func (x *Txn) ShortText(b []byte) string { return x.s.texts.Of(b) }

// onlyAttempt is the Previous of a lease with one attempt, in one allocation.
type onlyAttempt struct {
	boardpb.Previous
	room [1]*boardpb.Previous
}

func (a *onlyAttempt) list() []*boardpb.Previous {
	a.room[0] = &a.Previous
	return a.room[:]
}

// AddPrevious puts an empty attempt in front of those of a lease, and returns it. No answer shows the attempts of
// a done item, so its only one comes from a pool: see keptLease.
func (x *Txn) AddPrevious(l *boardpb.Lease) *boardpb.Previous {
	if isDone(l) && len(l.Previous) == 0 {
		l.Previous = x.s.attempts.next().list()
	} else {
		l.Previous = append([]*boardpb.Previous{{}}, l.Previous[:min(len(l.Previous), MaxPrevious-1)]...)
	}
	return l.Previous[0]
}

// keptLease copies a staged lease so that it outlives the pools.
func keptLease(l *boardpb.Lease) *boardpb.Lease {
	if l = CloneLease(l); len(l.Previous) == 1 {
		l.Previous = []*boardpb.Previous{ClonePrevious(l.Previous[0])}
	}
	return l
}
