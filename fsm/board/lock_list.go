package board

import (
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// LockFilter says which locks on paths are wanted.
type LockFilter struct {
	Paths                    []string // only the locks on, above or below these paths; if it is empty, all locks
	Holder                   string
	ExceptLoop, ExceptHolder string
	Limit                    uint32
	After                    string // the key of the last lock of the previous page
}

// maxLockQueryPaths lets a commit hook ask about many files at once.
const maxLockQueryPaths = 1024

// PathLocks returns a page of locks in the order of their keys. The first page also has the requests that wait.
func PathLocks(b *state.Board, f LockFilter) (locks, waiting []*boardpb.PathLock, next string, r *boardpb.Result) {
	if r = checkLockPaths(f.Paths, 0, maxLockQueryPaths); r != nil {
		return nil, nil, "", Explain(r)
	}
	if f.After != "" && !state.IsPathLock(f.After) {
		return nil, nil, "", checkAfter("it is none that an answer gave")
	}
	if len(f.Paths) == 0 {
		f.Paths = []string{"."}
	}
	around := newLockRegion(state.LockKeys(f.Paths))
	page := newPage(f.Limit, listDefault, listMax)
	last := ""
	for _, key := range f.keysAround(b, around) {
		if !page.fits(2 * len(key)) {
			next = last
			break
		}
		locks = append(locks, describeLock(b, b.Lease(key)))
		last = key
	}
	if f.After == "" {
		waiting = f.waiting(b, around)
	}
	return locks, waiting, next, nil
}

// keysAround returns the keys of the wanted locks in order. It may stop early, but not before it has a full page and one
// more.
func (f LockFilter) keysAround(b *state.Board, around lockRegion) []string {
	found := map[string]bool{}
	add := func(l *boardpb.Lease) bool {
		if l.Key > f.After && f.accepts(l.Owner, l.Loop) {
			found[strings.Clone(l.Key)] = true
		}
		return true
	}
	for key := range around.above {
		if l := b.Lease(key); l != nil {
			add(l)
		}
	}
	for key := range around.named { // add the locks below the named paths
		if around.isBelowAnother(key) { // the walk below that other path covers this one
			continue
		}
		before := len(found)
		b.LocksBelow(key, f.After, func(l *boardpb.Lease) bool { return add(l) && len(found)-before <= listMax })
	}
	return slices.Sorted(maps.Keys(found))
}

func (f LockFilter) accepts(holder, loop string) bool {
	isExcluded := holder == f.ExceptHolder || loop == f.ExceptLoop
	return !isExcluded && (f.Holder == "" || holder == f.Holder)
}

func (f LockFilter) waiting(b *state.Board, around lockRegion) (rows []*boardpb.PathLock) {
	b.Waits(func(w *boardpb.Wait) bool {
		if w.Lock == nil || !f.accepts(state.Waiter(w), w.Loop) {
			return true
		}
		for _, key := range distinctLockKeys(w.Lock.Paths) {
			if len(rows) < listDefault && (around.above[key] || around.isBelowAnother(key)) {
				rows = append(rows, describeLockWait(w, key))
			}
		}
		return len(rows) < listDefault
	})
	return rows
}

// lockRegion is the lock keys of the paths that a query names. above has those keys and the keys of all their parent
// directories.
type lockRegion struct{ named, above map[string]bool }

func newLockRegion(keys []string) lockRegion {
	r := lockRegion{map[string]bool{}, map[string]bool{}}
	for _, key := range keys {
		r.named[key] = true
		for _, above := range state.LocksCovering(key) {
			r.above[above] = true
		}
	}
	return r
}

// isBelowAnother tells whether key lies below one of the named paths, other than itself.
func (r lockRegion) isBelowAnother(key string) bool {
	return slices.ContainsFunc(state.LocksCovering(key), func(above string) bool { return above != key && r.named[above] })
}
