package insight

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/question"
	"raftboard/fsm/state"
)

const (
	unservedListed  = 100
	runsListedApart = 5
	// betweenItemsMs is how long a program still counts as serving a queue after it has let go of an item.
	betweenItemsMs = 10_000
)

// Unserved is the ready items of one queue and one assignee that no worker takes.
type Unserved struct {
	Pattern  string // a worker with this pattern would take them all
	Assignee string // the name that this worker needs, or ""
	Items    uint64
	FirstKey string
}

// A taker is a name that claims the items of a pattern.
type taker struct {
	name    string
	pattern state.Pattern
}

// UnservedOf lists the largest groups of ready items that wait for a worker to be started, and counts the groups that it leaves
// out. It ignores the items for which a worker would not help: questions to people, and those that a rule stops for good.
// The pattern must be valid.
func UnservedOf(b *state.Board, pattern string, nowMs int64) (rows []*Unserved, unlisted uint64) {
	items, _ := selectItems(b, pattern)
	takers := items.takers(nowMs)
	needsWorker := func(l *boardpb.Lease) bool {
		isTaken := slices.ContainsFunc(takers, func(t taker) bool { return t.pattern.Match(l.Key) && leaseinfo.IsWorkFor(l, t.name) })
		// No worker takes a question, even one that is withdrawn. Any other item for a person has an assignee.
		isForPerson := l.Question || l.Assignee != "" && question.IsOpen(b, l)
		return !isTaken && !isForPerson && !b.IsStopped(l.Key)
	}
	for _, space := range b.Schema().Meets(items.pattern) {
		counts := b.Counts()[space.Number]
		// This spares the walk in the usual case, in which one worker takes the whole namespace.
		isServed := counts.Assigned == 0 && slices.ContainsFunc(takers, func(t taker) bool { return t.pattern.Covers(space.Pattern) })
		if counts.Ready > 0 && !isServed {
			rows = append(rows, items.unservedIn(space, needsWorker, takers)...)
		}
	}
	slices.SortFunc(rows, func(a, b *Unserved) int {
		return cmp.Or(cmp.Compare(b.Items, a.Items), strings.Compare(a.FirstKey, b.FirstKey))
	})
	listed := min(len(rows), unservedListed)
	return rows[:listed], uint64(len(rows) - listed)
}

// unservedIn groups the selected ready items of a namespace that pass a test, by their run and their assignee. Other runs may need
// another program, so a pattern is no wider than it has to be. Only many runs, none of which has a worker, count as one queue.
func (s selection) unservedIn(space *state.Space, needsWorker func(*boardpb.Lease) bool, takers []taker) []*Unserved {
	queue := s.pattern
	if s.pattern.Covers(space.Pattern) {
		queue = space.Pattern
	}
	byRun, byAssignee := unservedGroups{}, unservedGroups{}
	s.b.ItemsUnder(queue, func(status boardpb.ItemStatus) bool { return status == ready }, func(l *boardpb.Lease) bool {
		if space.Pattern.Match(l.Key) && needsWorker(l) {
			byRun.add(runOf(l.Key), l, queue)
			byAssignee.add("", l, queue)
		}
		return true
	})
	isPartlyServed := slices.ContainsFunc(takers, func(t taker) bool { return t.pattern.Overlaps(queue) })
	if len(byRun) > runsListedApart && !isPartlyServed {
		return slices.Collect(maps.Values(byAssignee))
	}
	return slices.Collect(maps.Values(byRun))
}

// unservedGroups has the rows by run and assignee. The run "" stands for the whole queue.
type unservedGroups map[[2]string]*Unserved

func (groups unservedGroups) add(run string, l *boardpb.Lease, queue state.Pattern) {
	row := groups[[2]string{run, l.Assignee}]
	if row == nil {
		row = &Unserved{Pattern: queue.String(), Assignee: strings.Clone(l.Assignee), FirstKey: strings.Clone(l.Key)}
		if narrow, why := state.ParsePattern(run + "**"); run != "" && why == "" && queue.Covers(narrow) {
			row.Pattern = narrow.String()
		}
		groups[[2]string{strings.Clone(run), row.Assignee}] = row
	}
	row.Items++
}

// runOf returns the first two segments of a key with the slash behind them, or "" if the key has no more than two.
func runOf(key string) string {
	_, rest, _ := strings.Cut(key, "/")
	_, rest, isNested := strings.Cut(rest, "/")
	if !isNested {
		return ""
	}
	return key[:len(key)-len(rest)]
}

// takers lists who claims the selected items. A worker has told its pattern, and so has a claim that waits. Any other program,
// such as an agent over HTTP or MCP, counts for the whole namespace in which it holds an item or has just had one.
func (s selection) takers(nowMs int64) []taker {
	patterns := map[[2]string]bool{} // of a name and a pattern, which many slots and events repeat
	s.b.Workers(func(l *boardpb.Loop) {
		if isLeaving := s.b.FailureStreak(l).GetHistory().GetDraining(); hasToldPattern(l) && !isLeaving {
			patterns[[2]string{l.Principal, l.Process.Pattern}] = true
		}
	})
	s.b.Waits(func(w *boardpb.Wait) bool {
		if w.Next != nil {
			patterns[[2]string{cmp.Or(w.ActingFor, w.Principal), w.Next.Pattern}] = true
		}
		return true
	})
	noteHolder := func(name, loop, key string) {
		if space := s.b.Schema().Find(key); space != nil && !hasToldPattern(s.b.Loop(loop)) {
			patterns[[2]string{name, space.Pattern.String()}] = true
		}
	}
	s.b.ItemsWithStatus(held, s.prefix, s.matching(func(l *boardpb.Lease) { noteHolder(l.Owner, l.Loop, l.Key) }))
	lately, _ := newWindow(s.b, betweenItemsMs, nowMs)
	lately.walk(s.b, func(ev *boardpb.Event) bool {
		endsAttempt := ev.Kind == boardpb.Kind_KIND_COMPLETE || ev.Kind == boardpb.Kind_KIND_FAIL || ev.Kind == boardpb.Kind_KIND_RELEASE
		if endsAttempt && ev.Holder != "" && s.pattern.Match(ev.Key) {
			noteHolder(ev.Holder, ev.Loop, ev.Key)
		}
		return true
	})
	var takers []taker
	for pair := range patterns {
		pattern, _ := state.ParsePattern(pair[1]) // the board checked it when it took the claim or opened the loop
		takers = append(takers, taker{pair[0], pattern})
	}
	return takers
}

func hasToldPattern(l *boardpb.Loop) bool {
	return l.GetProcess().GetWorkerId() != "" && l.Process.Pattern != ""
}
