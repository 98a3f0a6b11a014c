package state

import (
	"cmp"
	"maps"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// Requests for locks wait in line, as claims do. A commit notes which of these waits may now succeed, which is called stirring
// them. The state machine then tries each stirred wait in a commit of its own, so that a grant is always judged against committed
// locks.

// LockWait names a waiting request for locks.
type LockWait struct {
	Board  string
	Number uint64
}

// followLockWait adds a waiting request to the index of wanted locks, or removes it if the flag "there" is false.
func (s *State) followLockWait(b *board, w *boardpb.Wait, there bool) {
	for _, key := range LockKeys(w.Lock.Paths) {
		if there {
			b.wanted.locks.add(key, numberKey(w.Number))
		} else {
			b.wanted.locks.remove(key, numberKey(w.Number))
			s.stirLocks(b, key) // the requests behind this one in the line may now succeed
		}
	}
}

// lockWaitsAround calls each for the waits that want a key, or a key above or below it, until each answers false.
// A wait that wants several such keys is visited once for each of them.
func (b *board) lockWaitsAround(key string, each func(wanted string, number uint64) bool) {
	if b.wanted.locks.pairs.Len() == 0 {
		return
	}
	going := true
	visit := func(wanted, number string) bool {
		n, _ := splitRevKey(number)
		going = each(wanted, n)
		return going
	}
	for _, above := range LocksCovering(key) {
		eachPair(&b.wanted.locks.pairs, above+"\x00", visit)
		if !going {
			return
		}
	}
	// The keys below may include key itself, which the loop above has already visited.
	eachPair(&b.wanted.locks.pairs, belowLock(key), func(wanted, number string) bool { return wanted == key || visit(wanted, number) })
}

// LockWaitsAround calls each for the requests that want a key, or a key above or below it, until each answers false.
func (x *Txn) LockWaitsAround(key string, each func(wanted string, w *boardpb.Wait) bool) {
	x.b.lockWaitsAround(key, func(wanted string, number uint64) bool {
		w := x.Wait(number)
		return w == nil || each(wanted, w)
	})
}

// AnyLockAwaited tells whether any request for locks was waiting when this Txn began.
func (x *Txn) AnyLockAwaited() bool { return x.b.wanted.locks.pairs.Len() > 0 }

func (s *State) stirLocks(b *board, key string) {
	b.lockWaitsAround(key, func(_ string, number uint64) bool {
		s.stir(b, number)
		return true
	})
}

func (s *State) stir(b *board, number uint64) {
	if s.stirred == nil {
		s.stirred = map[LockWait]bool{}
	}
	s.stirred[LockWait{b.name, number}] = true
}

// lockChanged stirs the waits that may succeed after a committed change of a lock. l is nil if the lock has ended, and old is nil
// if it is new.
func (s *State) lockChanged(b *board, key string, old, l *boardpb.Lease) {
	if l == nil {
		s.stirLocks(b, key)
	} else if old == nil {
		// A loop (a client's session) that holds a lock need not stand in line, so its other requests may succeed now.
		for _, number := range b.wanted.loops[l.Loop] {
			s.stir(b, number)
		}
	}
}

// TakeStirredLockWaits returns the waits that commits may have let through, in the order of the line, and forgets them.
// Some of them may have ended, or may wait for something other than locks.
func (s *State) TakeStirredLockWaits() []LockWait {
	if s.stirred == nil {
		return nil
	}
	waits := slices.SortedFunc(maps.Keys(s.stirred), func(a, b LockWait) int {
		return cmp.Or(cmp.Compare(a.Board, b.Board), cmp.Compare(a.Number, b.Number))
	})
	s.stirred = nil
	return waits
}

// StirLockWait has a waiting request tried again after this commit.
func (x *Txn) StirLockWait(number uint64) { x.s.stir(x.b, number) }
