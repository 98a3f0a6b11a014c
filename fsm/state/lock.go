package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A lock on a path is a lease under the key that boardpb.LockKey makes. Its record is removed when the lock ends. So the lease
// table holds no ended locks, and the locks within one directory are next to each other in it.

// RootLock is the key of the lock that covers every path.
const RootLock = boardpb.LockPrefix + "."

// IsPathLock tells whether a key is that of a lock on a path.
func IsPathLock(key string) bool { return strings.HasPrefix(key, boardpb.LockPrefix) }

// IsLock tells whether a lease is the lock of a phase or of a path. Such a lease is no item, and is in no namespace.
func IsLock(key string) bool { return strings.HasPrefix(key, phasePrefix) || IsPathLock(key) }

// CheckLockKey says what is wrong with the key of a lock on a path, or "".
func CheckLockKey(key string) string {
	if path, is := boardpb.LockPath(key); !is || len(path) > MaxLockPathBytes || boardpb.LockKey(path) != key {
		return "is not the key of a lock on a path"
	}
	return ""
}

// LockBytes is what a lock counts for against the board's cap. Its key may be long, and several indexes repeat it.
func LockBytes(key string) uint64 { return leaseOverhead + lockKeyBytes(key) }

func lockKeyBytes(key string) uint64 {
	if !IsPathLock(key) {
		return 0
	}
	return 4 * uint64(len(key))
}

// LocksCovering lists the keys of the locks that would cover a key: those of its directories, and itself.
func LocksCovering(key string) []string {
	keys := []string{RootLock}
	for i := len(boardpb.LockPrefix); i < len(key)-1; i++ {
		if key[i] == '/' {
			keys = append(keys, key[:max(i, len(boardpb.LockPrefix)+1)]) // the directory "/" keeps its slash
		}
	}
	if key != RootLock {
		keys = append(keys, key)
	}
	return keys
}

// belowLock is what the keys below a key start with.
func belowLock(key string) string {
	if key == RootLock {
		return boardpb.LockPrefix
	}
	return strings.TrimSuffix(key, "/") + "/"
}

// LocksAbove calls each for the locks that cover a key, until it answers false. It tells whether it has visited them all.
func LocksAbove(records interface{ Lease(string) *boardpb.Lease }, key string, each func(*boardpb.Lease) bool) bool {
	for _, above := range LocksCovering(key) {
		if l := records.Lease(above); l != nil && !each(l) {
			return false
		}
	}
	return true
}

// LocksBelow is LocksAbove for the locks strictly below a key. Those that this Txn grants do not show.
func (x *Txn) LocksBelow(key string, each func(*boardpb.Lease) bool) (visitedAll bool) {
	prefix := belowLock(key)
	visitedAll = true
	leaseTable.on(x.b).index.Ascend(prefix, func(below string, _ *Record[storedLease]) bool {
		if !strings.HasPrefix(below, prefix) {
			return false
		}
		if l := x.Lease(below); l != nil && below != key {
			visitedAll = each(l)
		}
		return visitedAll
	})
	return visitedAll
}

// LocksBelow calls each for the locks strictly below key, starting at from. It reuses one Lease message for all calls.
func (b *Board) LocksBelow(key, from string, each func(*boardpb.Lease) bool) {
	prefix := belowLock(key)
	b.PeekLeasesAndLocks(max(prefix, from), func(below string, l *boardpb.Lease) bool {
		return strings.HasPrefix(below, prefix) && (below == key || each(l))
	})
}

// PathLocks calls each for the locks on paths, starting at the key from. It reuses one Lease message for all calls.
func (b *Board) PathLocks(from string, each func(*boardpb.Lease) bool) {
	b.PeekLeasesAndLocks(max(boardpb.LockPrefix, from), func(key string, l *boardpb.Lease) bool { return IsPathLock(key) && each(l) })
}

// DropLock removes the record of a lock that this Txn has ended.
func (x *Txn) DropLock(key string) {
	x.head.liveBytes -= LockBytes(key)
	leaseTable.put(x, key, nil, true)
}

// LockGeneration is the generation of the locks that this commit grants. It must rise from one lock to the next on overlapping
// paths. Those have no common record that could hold a counter, so the generation is derived from the rev.
func (x *Txn) LockGeneration() uint64 { return x.liftedGeneration() + x.Rev() }

// followLock adds a lock to the index by owner, loop (the owner's session) and item, or with sign -1 takes it out.
func (b *board) followLock(l *boardpb.Lease, sign int) {
	if rest := l.Loop + "\x00" + l.LockFor + "\x00" + l.Key; sign > 0 {
		b.locks.add(l.Owner, rest)
	} else {
		b.locks.remove(l.Owner, rest)
	}
}

// lockKeyIn returns the lock's key, which is the last part of what followLock has stored under the owner.
func lockKeyIn(rest string) string { return rest[strings.LastIndexByte(rest, 0)+1:] }

// LocksOf calls each for the locks of an owner. nameLoopItem is the owner's name, optionally followed by one of its loops, and
// then by an item of that loop. Each further part narrows the choice. Locks that this Txn grants do not show.
func (x *Txn) LocksOf(each func(*boardpb.Lease) bool, nameLoopItem ...string) {
	if x.b.locks.pairs.Len() == 0 {
		return
	}
	eachPair(&x.b.locks.pairs, strings.Join(nameLoopItem, "\x00")+"\x00", func(_, rest string) bool {
		l := x.Lease(lockKeyIn(rest))
		return l == nil || each(l)
	})
}

// LockKeysOf lists the keys of a loop's locks on paths.
func (b *Board) LockKeysOf(loop *boardpb.Loop) (keys []string) {
	eachPair(treesOf(b).locks, loop.Principal+"\x00"+loop.Id+"\x00", func(_, rest string) bool {
		keys = append(keys, lockKeyIn(rest))
		return true
	})
	return keys
}

// LockKeys are the keys of the locks that a request names.
func LockKeys(paths []string) []string {
	keys := make([]string, len(paths))
	for i, path := range paths {
		keys[i] = boardpb.LockKey(path)
	}
	return keys
}

// isOfPathLock tells whether a record is a lock on a path, or a wait for one.
func isOfPathLock(r *boardpb.SnapshotRecord) bool {
	return IsPathLock(r.GetLease().GetKey()) || r.GetWait().GetLock() != nil
}
