package insight

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	// itemsExamined keeps a read cheap, because dashboards and idle workers repeat it.
	itemsExamined = 2000
	waitsListed   = 10 // groups of failed items in one answer, which counts the items that it leaves out
)

// RetryWait is a group of items of a namespace that have failed for the same reason and wait in the same way.
// The message of the same name in transport/pb explains its fields.
type RetryWait struct {
	RidesOut                       bool
	Pattern, Failure               string
	Items, Pausing, NeedSecondSlot uint64
	NextInMs, EndsInMs             int64
	LastErrorKey, LastError        string

	prefix       string // the longest prefix that all its keys share
	lastErrorTMs int64
}

// RetryWaitsOf groups the failed items of a pattern that wait for another attempt, the largest group first. Such an item pauses under
// --retry-for, or waits during a ride-out, in which failing workers hold back last attempts until an outage ends.
// The pattern "" means all items. unlisted counts the items of further groups, and the items beyond itemsExamined.
func RetryWaitsOf(b *state.Board, pattern string) (waits []*RetryWait, unlisted uint64) {
	items, _ := board.ItemPattern(b, cmp.Or(pattern, "**"))
	found := waitFinder{b: b, rideOuts: newRideOuts(b), groups: map[waitID]*RetryWait{}}
	prefix, examined := items.Prefix(), 0
	b.RetryingKeys(prefix, func(key string) bool {
		switch {
		case !items.Match(key):
		case examined == itemsExamined:
			unlisted++
		default:
			examined++
			found.examine(b.Lease(key))
		}
		return strings.HasPrefix(key, prefix)
	})
	waits = slices.SortedFunc(maps.Values(found.groups), func(a, b *RetryWait) int {
		return cmp.Or(cmp.Compare(b.Items, a.Items), cmp.Compare(a.Failure, b.Failure), cmp.Compare(a.LastErrorKey, b.LastErrorKey))
	})
	listed := min(len(waits), waitsListed)
	for _, w := range waits[:listed] {
		w.Pattern = w.patternWithin(items)
	}
	for _, w := range waits[listed:] {
		unlisted += w.Items
	}
	return waits[:listed], unlisted
}

type waitID struct {
	space    *state.Space
	failure  string
	ridesOut bool
}

type waitFinder struct {
	b        *state.Board
	rideOuts *rideOuts
	groups   map[waitID]*RetryWait
}

// examine adds an item to its group if the item waits for a retry. An item that is being retried also counts while it
// runs or is ready, or its group would come and go every few seconds.
func (f *waitFinder) examine(l *boardpb.Lease) {
	rideOutMs := f.rideOuts.leftMs(l)
	if rideOutMs == 0 && !f.isBeingRetried(l) {
		return
	}
	id := waitID{f.b.Schema().Find(l.Key), groupOf(l), rideOutMs > 0}
	if id.failure == "" && !id.ridesOut { // no failure is left to show
		return
	}
	w := f.groups[id]
	if w == nil {
		w = &RetryWait{RidesOut: id.ridesOut, Failure: id.failure, prefix: l.Key}
		f.groups[id] = w
	}
	w.add(l)
	if w.RidesOut {
		w.EndsInMs = max(w.EndsInMs, rideOutMs)
	} else {
		w.addRetries(f.b, l)
	}
}

// isBeingRetried tells whether a failed item is under --retry-for, and either runs or has a worker that will take it.
func (f *waitFinder) isBeingRetried(l *boardpb.Lease) bool {
	isPostponed := l.Status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED && !leaseinfo.IsFailure(l.EndedBy)
	if l.Retries.GetFailures() == 0 || isPostponed {
		return false
	}
	return l.Status() == boardpb.ItemStatus_ITEM_STATUS_HELD || f.rideOuts.crew.Serves(l.Key)
}

func (w *RetryWait) add(l *boardpb.Lease) {
	w.Items++
	for !strings.HasPrefix(l.Key, w.prefix) {
		w.prefix = w.prefix[:len(w.prefix)-1]
	}
	last := cmp.Or(leaseinfo.FailureBeforeReleases(l), l.Previous[0])
	if w.Items == 1 || last.EndedTMs > w.lastErrorTMs {
		w.LastErrorKey, w.LastError, w.lastErrorTMs = l.Key, leaseinfo.ReasonOf(last), last.EndedTMs
	}
}

// addRetries adds the pause and the remaining retry time of an item that is under --retry-for. The group keeps the shortest of each.
func (w *RetryWait) addRetries(b *state.Board, l *boardpb.Lease) {
	endsInMs := max(0, l.Retries.RetryForMs-l.Retries.PausedMs)
	if l.Status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED {
		pauseMs := board.FreeIn(b, l)
		w.Pausing++
		w.NextInMs = min(cmp.Or(w.NextInMs, pauseMs), pauseMs)
		endsInMs += pauseMs
	}
	if l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY && l.Retries.NeedsSecondSlot {
		w.NeedSecondSlot++
	}
	if w.Items == 1 || endsInMs < w.EndsInMs {
		w.EndsInMs = endsInMs
	}
}

// patternWithin names the folder that the items share. It stays within the pattern of the read, which may be all that the reader's token allows.
func (w *RetryWait) patternWithin(read state.Pattern) string {
	if w.Items == 1 {
		return w.prefix
	}
	text := w.prefix[:strings.LastIndexByte(w.prefix, '/')+1] + "**"
	if folder, problem := state.ParsePattern(text); problem == "" && read.Covers(folder) {
		return text
	}
	return read.String()
}
