package query

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"raftboard/fsm/board"
	"raftboard/fsm/journal"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// Counting a queue may read all its items, and every idle worker and every wait for results asks for the counts again and again. So
// the readers of a pattern share the work. While the board's items do not change, they all get the last count. Otherwise those who
// ask at about the same time are answered from the newest of their Views, which is counted once. No answer is older than its request.

const (
	// After a count that several readers have shared, the next waits restPerCount times as long, but at most longestRest. A crowd
	// then takes a tenth of a core, unless one count is very long, and a lone reader never waits.
	restPerCount, longestRest = 9, 500 * time.Millisecond
	// queuesKept bounds the queues whose last count is kept.
	queuesKept = 1024
)

// A tally is the costly part of a QueueAnswer. It is the same for all readers, and nobody may change it.
type tally struct {
	progress  *board.Progress
	withdrawn board.Withdrawn
}

func tallyOf(b *state.Board, text string) (*tally, *boardpb.Result) {
	progress, refused := board.ProgressOf(b, text)
	if refused != nil {
		return nil, refused
	}
	pattern, _ := state.ParsePattern(text)
	return &tally{progress, board.WithdrawnOf(b, pattern)}, nil
}

// An itemsVersion changes whenever a tally of its board may change. It stays while workers only wait and renew their leases.
type itemsVersion struct {
	journal      *journal.Journal
	journalBytes int64  // grows with each change of an item, including those that get no rev
	rev          uint64 // also covers the settings and the queues' rules
	level        uint32
	// unsettledAt is the View's log index while a change of many items is under way, because its steps may show in none of the above.
	unsettledAt uint64
	// stalledLists counts the unfinished posts that have stalled. Time alone does that, and makes the items after them stuck.
	stalledLists int
}

func itemsVersionOf(view *state.View, name string) itemsVersion {
	b := view.Board(name)
	v := itemsVersion{journal: b.Journal().Of, journalBytes: b.Journal().Bytes, rev: b.Rev(), level: view.Cluster().Level}
	if b.Unsettled() {
		v.unsettledAt = view.Applied()
	}
	if len(b.Backlogs()) > 0 {
		everything, _ := state.ParsePattern("**")
		v.stalledLists = len(slices.DeleteFunc(b.OpenLists(everything), isRunning))
	}
	return v
}

// Tallies shares the counts of queues among the readers of one node. The zero value is ready for use.
type Tallies struct {
	afterCount func() // only tests set it

	mu     sync.Mutex
	queues map[queueName]*talliedQueue
}

// A queueName keeps the readers of an unsettled board apart, so that one who has waited for a change to end gets no View amid the next.
type queueName struct {
	board, pattern string
	isUnsettled    bool
}

type talliedQueue struct {
	turn chan struct{} // has an element while a count runs

	// Tallies.mu guards the rest.
	last      *tally
	version   itemsVersion // of last
	restUntil time.Time
	next      *countRound // the round that readers can still join, or nil
}

// A countRound is one count with the readers that wait for it. The first of them runs it.
type countRound struct {
	view    *state.View
	readers int
	done    chan struct{}
	sharedTally
}

// A sharedTally travels in the context of a read.
type sharedTally struct {
	tally *tally // nil if the count has failed; each reader then tries for itself, and so gets the error
	took  time.Duration
}

type sharedTallyKey struct{}

// Await prepares a read that counts a queue, and leaves any other as it is. The read must use the context and the View that Await
// returns. That View is no older than the given one. The wait takes at most two counts and longestRest.
func (t *Tallies) Await(ctx context.Context, view *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest) (context.Context, *state.View) {
	name, isShared := sharedQueue(view, actor, request)
	if !isShared {
		return ctx, view
	}
	t.mu.Lock()
	q := t.queue(name)
	if last := q.last; last != nil && q.version == itemsVersionOf(view, name.board) {
		t.mu.Unlock()
		return context.WithValue(ctx, sharedTallyKey{}, sharedTally{tally: last}), view
	}
	round, isFirst := q.join(view)
	t.mu.Unlock()
	if isFirst {
		t.run(name, q, round)
	}
	<-round.done
	inprocess.CountReadTime(ctx, time.Now().Add(-round.took))
	return context.WithValue(ctx, sharedTallyKey{}, round.sharedTally), round.view
}

// sharedQueue names the queue that a read counts, unless the read will be refused or is about a single item.
func sharedQueue(view *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest) (_ queueName, isShared bool) {
	text := request.GetQueue().GetPattern()
	if q := request.GetAdvice(); needsVerdict(q) {
		text = q.Pattern
	}
	if text == "" {
		return queueName{}, false
	}
	b := view.Board(request.Board)
	if b == nil || b.Implicit() || MayRead(view, actor, request) != nil {
		return queueName{}, false
	}
	pattern, refused := board.ItemPattern(b, text)
	return queueName{request.Board, text, b.Unsettled()}, refused == nil && !pattern.Literal()
}

// queue needs t.mu.
func (t *Tallies) queue(name queueName) *talliedQueue {
	if q := t.queues[name]; q != nil {
		return q
	}
	if t.queues == nil {
		t.queues = map[queueName]*talliedQueue{}
	}
	// Any queue may go. Its waiting readers still get their count, and the next reader only counts anew.
	maps.DeleteFunc(t.queues, func(queueName, *talliedQueue) bool { return len(t.queues) >= queuesKept })
	t.queues[name] = &talliedQueue{turn: make(chan struct{}, 1)}
	return t.queues[name]
}

// join needs Tallies.mu.
func (q *talliedQueue) join(view *state.View) (_ *countRound, isFirst bool) {
	if q.next == nil {
		q.next = &countRound{view: view, done: make(chan struct{})}
	}
	if view.Applied() > q.next.view.Applied() {
		q.next.view = view
	}
	q.next.readers++
	return q.next, q.next.readers == 1
}

// run waits for the round's turn, closes it to further readers, and counts.
func (t *Tallies) run(name queueName, q *talliedQueue, round *countRound) {
	defer close(round.done)
	q.turn <- struct{}{}
	defer func() { <-q.turn }()
	time.Sleep(time.Until(q.restUntil)) // only the holder of the turn writes restUntil, last and version

	t.mu.Lock()
	q.next = nil
	t.mu.Unlock()
	version := itemsVersionOf(round.view, name.board)
	if q.last != nil && q.version == version { // the readers came while that count ran
		round.tally = q.last
		return
	}
	began := time.Now()
	round.tally, _ = tallyOf(round.view.Board(name.board), name.pattern)
	if t.afterCount != nil {
		t.afterCount()
	}
	round.took = time.Since(began)

	t.mu.Lock()
	defer t.mu.Unlock()
	q.last, q.version = round.tally, version
	if round.readers > 1 {
		q.restUntil = time.Now().Add(min(restPerCount*round.took, longestRest))
	}
}

// tallyFor returns the tally that Await has prepared for this read, or else counts.
func tallyFor(ctx context.Context, b *state.Board, pattern string) (*tally, *boardpb.Result) {
	if shared, _ := ctx.Value(sharedTallyKey{}).(sharedTally); shared.tally != nil {
		return shared.tally, nil
	}
	return tallyOf(b, pattern)
}

// sharedCountTime is how long the count took for which this read has waited, or 0.
func sharedCountTime(ctx context.Context) time.Duration {
	shared, _ := ctx.Value(sharedTallyKey{}).(sharedTally)
	return shared.took
}
