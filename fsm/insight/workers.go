package insight

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/attempts"
	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const workersDefault, workersMax = 100, 1000

// Workers is who works on the items of a pattern.
type Workers struct {
	Window
	Rows  []*Worker // by name
	Total uint64
}

// Worker is what one name does with the items. Done and Failed count only the attempts that ended within the window.
type Worker struct {
	Name                        string
	Held, Waiting, Done, Failed uint64
	PerSecond                   float64
	LastSeenWallMs              int64 // 0 if the worker itself did nothing in the window, as when its leases only expired
	LastError                   *WorkerError

	firstWallMs int64 // of its oldest event
}

// WorkerError is a failed attempt. The Preview is empty if the item is gone or no longer remembers the attempt.
type WorkerError struct {
	Key    string
	WallMs int64
	Preview

	generation uint64
}

type workersByName map[string]*Worker

func (all workersByName) get(name string) *Worker {
	if all[name] == nil {
		all[name] = &Worker{Name: name}
	}
	return all[name]
}

// WorkersOf lists the names that hold items of a pattern, wait for some, or worked on some within a window.
func WorkersOf(b *state.Board, pattern string, windowMs int64, limit uint32, nowMs int64) (Workers, *boardpb.Result) {
	items, r := selectItems(b, pattern)
	if r != nil {
		return Workers{}, r
	}
	window, r := newWindow(b, windowMs, nowMs)
	if r != nil {
		return Workers{}, r
	}
	all := workersByName{}
	b.ItemsWithStatus(held, items.prefix, items.matching(func(l *boardpb.Lease) {
		w := all.get(l.Owner)
		w.Held++
		w.seenInLoop(b, l.Loop)
	}))
	b.Waits(func(wait *boardpb.Wait) bool {
		if items.isAwaitedBy(wait) {
			w := all.get(cmp.Or(wait.ActingFor, wait.Principal))
			w.Waiting++
			w.seenInLoop(b, wait.Loop)
		}
		return true
	})
	// A worker that pauses after failures neither holds an item nor waits for one, so look for its loop (its session) too.
	b.Workers(func(l *boardpb.Loop) {
		if attempts.WorksOn(l, items.pattern) {
			all.get(l.Principal).seenInLoop(b, l.Id)
		}
	})
	window.walk(b, func(ev *boardpb.Event) bool {
		if ev.Surface == boardpb.Surface_SURFACE_LEASE && items.pattern.Match(ev.Key) {
			all.count(ev)
		}
		return true
	})
	// Keep the workers that were seen most recently, and then order those by name.
	rows := slices.SortedFunc(maps.Values(all), func(a, b *Worker) int {
		return cmp.Or(cmp.Compare(b.LastSeenWallMs, a.LastSeenWallMs), strings.Compare(a.Name, b.Name))
	})
	rows = rows[:min(len(rows), bounded(limit, workersDefault, workersMax))]
	slices.SortFunc(rows, func(a, b *Worker) int { return strings.Compare(a.Name, b.Name) })
	for _, w := range rows {
		w.PerSecond = perSecond(w.Done, window.NowMs-w.firstWallMs)
		if w.LastError != nil {
			w.LastError.findReason(b)
		}
	}
	return Workers{Window: window, Rows: rows, Total: uint64(len(all))}, nil
}

func (s selection) isAwaitedBy(w *boardpb.Wait) bool {
	if w.Next != nil {
		p, _ := state.ParsePattern(w.Next.Pattern) // the board checked the pattern when it took the claim
		return p.Overlaps(s.pattern)
	}
	return w.Claim != nil && slices.ContainsFunc(state.ClaimedKeys(w.Claim), s.pattern.Match)
}

// seenInLoop notes when a loop (a session of the worker) last sent a command or a keepalive. No event records that time.
func (w *Worker) seenInLoop(b *state.Board, id string) {
	if l := b.Loop(id); l != nil {
		w.LastSeenWallMs = max(w.LastSeenWallMs, board.LastCallWallMs(b, l))
	}
}

// count adds an event to the figures of its worker. The caller passes the events newest first.
func (all workersByName) count(ev *boardpb.Event) {
	var w *Worker
	switch ev.Kind {
	case boardpb.Kind_KIND_CLAIM, boardpb.Kind_KIND_RECLAIM:
		w = all.get(ev.Author)
	case boardpb.Kind_KIND_RELEASE:
		w = all.get(ev.Holder)
	case boardpb.Kind_KIND_COMPLETE:
		w = all.get(ev.Holder)
		w.Done++
	case boardpb.Kind_KIND_FAIL, boardpb.Kind_KIND_LEASE_EXPIRED:
		w = all.get(ev.Holder)
		w.Failed++
		if w.LastError == nil {
			w.LastError = &WorkerError{Key: ev.Key, WallMs: ev.WallMs, generation: ev.Generation}
		}
	default:
		return
	}
	w.firstWallMs = ev.WallMs
	if ev.Author == w.Name {
		w.LastSeenWallMs = max(w.LastSeenWallMs, ev.WallMs)
	}
}

// findReason fills in the Preview from the item's earlier attempts, because events do not carry the reason that a worker gave.
func (e *WorkerError) findReason(b *state.Board) {
	for _, attempt := range b.Lease(e.Key).GetPrevious() {
		if attempt.Generation == e.generation && attempt.EndedWallMs == e.WallMs {
			e.Preview = reasonPreview(leaseinfo.ReasonOf(attempt))
		}
	}
}
