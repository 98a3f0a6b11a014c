package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"
	"time"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// FollowOptions are the options of FollowResults. The zero value follows until the context ends.
type FollowOptions struct {
	// UntilEmpty ends the sequence when [Board.WaitForQueue] would return.
	UntilEmpty bool
	// Outdated also yields the results that are outdated or invalidated. Their Standing says which.
	Outdated bool
	// Listed is called once the items that were done at the start have been yielded. It learns how
	// many matching items the board had removed by then. Without Listed, a warning about those goes to slog.
	Listed func(removed *wirepb.RemovedCount)
	// Counted gets each count of the queue: one at the start, and with UntilEmpty one whenever no result has come for a second.
	Counted func(*wirepb.QueueAnswer)
}

// FollowResults yields the done items of a pattern, and then every item as it is completed. Each
// completion comes once, also when the leader changes, so a done item that is retried comes again with its
// new result. If an item is removed or retried before its result could be read, it comes with InputGone
// and ResultGone set. Cancelled items do not come. An outdated result comes only once somebody accepts it.
//
// An error ends the sequence. It is ErrCompacted if the caller fell so far behind that the board no
// longer knows which items were completed.
func (b *Board) FollowResults(ctx context.Context, pattern string, opts FollowOptions) iter.Seq2[*wirepb.ItemResult, error] {
	return func(yield func(*wirepb.ItemResult, error) bool) {
		f := &follower{b: b, pattern: pattern, opts: opts, listed: map[completion]bool{}, leftOut: map[string]completion{},
			yield: func(item *wirepb.ItemResult) bool { return yield(item, nil) }}
		if err := f.run(ctx); err != nil && err != errStopFollowing {
			yield(nil, err)
		}
	}
}

var errStopFollowing = errors.New("the caller wants no more results")

// completion identifies one completion of a key.
type completion struct {
	key        string
	wallMs     int64
	generation uint64
}

func completionOf(item *wirepb.ItemResult) completion {
	return completion{item.Key, item.DoneWallMs, item.Generation}
}

// lookUp finds the completion that an event reports. It also tries generation 0, under which an old node's results are stored.
func lookUp[V any](in map[completion]V, e *boardpb.Event) (V, bool) {
	if v, found := in[completion{e.Key, e.WallMs, e.Generation}]; found {
		return v, true
	}
	v, found := in[completion{e.Key, e.WallMs, 0}]
	return v, found
}

// follower is one run of FollowResults. It lists the done items, and then reads the result of each completion that a watch reports.
type follower struct {
	b       *Board
	pattern string
	opts    FollowOptions
	yield   func(*wirepb.ItemResult) bool

	// listed has the completions that the first listing yielded, and listedRev is the revision of its last page. listed is dropped
	// once the events are past that revision.
	listed    map[completion]bool
	listedRev uint64
	nextRev   uint64 // the events below it have been handled

	// leftOut has the completions that were not yielded, because their results did not stand. They may yet be accepted.
	leftOut map[string]completion

	queue *wirepb.QueueAnswer // the latest count
}

// run opens the watch before it lists, so that no completion falls between the two.
func (f *follower) run(ctx context.Context) error {
	start, err := f.count(ctx)
	if err != nil {
		return err
	}
	f.nextRev = start.Rev + 1
	watch, err := f.b.Watch(ctx, f.watchOptions())
	if err != nil {
		return err
	}
	defer watch.Close()
	if err := f.list(ctx); err != nil {
		return err
	}
	if err := f.follow(ctx, watch, f.opts.UntilEmpty); err != nil {
		return err
	}
	// The queue is empty, but the node that serves the watch may lag behind the one that said so. A second watch, which ends at the
	// present, brings the remaining events.
	upToNow := f.watchOptions()
	upToNow.NoFollow = true
	rest, err := f.b.Watch(ctx, upToNow)
	if err != nil {
		return err
	}
	defer rest.Close()
	const untilEmpty = false
	if err := f.follow(ctx, rest, untilEmpty); err != nil {
		return err
	}
	return f.reportAccepted(ctx, slices.Collect(maps.Keys(f.leftOut)))
}

func (f *follower) count(ctx context.Context) (Read, error) {
	queue, at, err := f.b.QueueWithFeeders(ctx, f.pattern, f.queue.GetFeeders().GetPostedBefore(), ReadOptions{})
	if err != nil {
		return at, err
	}
	f.queue = queue
	_ = f.b.LendBudget(ctx, queue) // the next count tries again
	if f.opts.Counted != nil {
		f.opts.Counted(queue)
	}
	return at, nil
}

// watchOptions asks for the events that have not been handled yet: completions, and edits, which include the accepting of a result.
func (f *follower) watchOptions() WatchOptions {
	return WatchOptions{Patterns: []string{f.pattern}, Kinds: []boardpb.Kind{boardpb.Kind_KIND_COMPLETE, boardpb.Kind_KIND_EDIT}, FromRev: f.nextRev}
}

func (f *follower) list(ctx context.Context) error {
	for q := (&wirepb.ResultsQuery{Pattern: f.pattern, Limit: maxResultsPage, Outdated: f.opts.Outdated}); ; {
		page, read, err := f.b.ResultsPage(ctx, q, ReadOptions{})
		if err != nil {
			return err
		}
		for _, item := range page.GetItems() {
			f.listed[completionOf(item)] = true
			if !f.yield(item) {
				return errStopFollowing
			}
		}
		for _, item := range page.GetLeftOut() {
			f.listed[completionOf(item)] = true
			f.leftOut[item.Key] = completionOf(item)
		}
		q.After = page.GetNext()
		if q.After == "" {
			f.listedRev = read.Rev
			if f.opts.Listed != nil {
				f.opts.Listed(page.GetRemoved())
			} else {
				warnOfRemoved(q.Pattern, page.GetRemoved())
			}
			return nil
		}
	}
}

// follow handles events until the watch ends, or with untilEmpty until nothing more can finish.
func (f *follower) follow(ctx context.Context, watch *Watch, untilEmpty bool) error {
	for {
		events, watchErr := f.nextEvents(ctx, watch) // there may be events even with an error
		if err := f.report(ctx, events); err != nil {
			return err
		}
		switch {
		case watchErr == io.EOF:
			return nil
		case watchErr != nil:
			return watchErr
		case untilEmpty && len(events) == 0:
			_, err := f.count(ctx)
			if err == nil && !MoreToCome(f.queue) {
				return nil
			}
			if err != nil && !f.pauseForOutage(ctx, err) {
				return err
			}
		}
	}
}

// nextEvents waits up to a second for an event, and adds those that have arrived with it. It never splits the events of one
// revision.
func (f *follower) nextEvents(ctx context.Context, watch *Watch) (events []*boardpb.Event, err error) {
	soon, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for {
		m, err := watch.Next(soon)
		if err != nil {
			if ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded) {
				err = nil
			}
			return events, err
		}
		f.nextRev = max(f.nextRev, m.Rev+1)
		if m.Kind == MessageEvent {
			events = append(events, m.Event)
		}
		// watch.rest has the remaining events of the current revision, and watch.out what has arrived after them.
		endsRevision := len(watch.rest) == 0
		enough := len(watch.out) == 0 || len(events) >= maxResultsPage // no more have arrived, or one read could not cover more
		if len(events) > 0 && endsRevision && enough {
			return events, nil
		}
	}
}

// report yields an item for each event that the first listing has not covered.
func (f *follower) report(ctx context.Context, events []*boardpb.Event) error {
	var edited []string
	events = slices.DeleteFunc(events, func(e *boardpb.Event) bool {
		if e.Rev > f.listedRev {
			f.listed = nil
		}
		if e.Kind == boardpb.Kind_KIND_EDIT {
			edited = append(edited, e.Key)
			return true
		}
		_, listed := lookUp(f.listed, e)
		return listed
	})
	for batch := range slices.Chunk(events, maxResultsPage) {
		var keys []string
		for _, e := range batch {
			keys = append(keys, e.Key)
		}
		items, err := f.read(ctx, keys)
		if err != nil {
			return err
		}
		for _, e := range batch {
			delete(f.leftOut, e.Key)
			item, found := lookUp(items, e)
			if !found {
				item = &wirepb.ItemResult{Key: e.Key, InputGone: true, ResultGone: true, Worker: e.Holder, DoneWallMs: e.WallMs,
					Generation: e.Generation, Status: boardpb.ItemStatus_ITEM_STATUS_DONE}
			}
			if item == nil {
				f.leftOut[e.Key] = completion{e.Key, e.WallMs, e.Generation}
			} else if !f.yield(item) {
				return errStopFollowing
			}
		}
	}
	return f.reportAccepted(ctx, edited)
}

// reportAccepted yields those of the keys whose results were left out, and stand now.
func (f *follower) reportAccepted(ctx context.Context, keys []string) error {
	keys = slices.DeleteFunc(keys, func(key string) bool { return f.leftOut[key] == completion{} })
	slices.Sort(keys)
	for batch := range slices.Chunk(keys, maxResultsPage) {
		items, err := f.read(ctx, batch)
		if err != nil {
			return err
		}
		for _, key := range batch {
			item := items[f.leftOut[key]]
			if item == nil {
				continue
			}
			delete(f.leftOut, key)
			if !f.yield(item) {
				return errStopFollowing
			}
		}
	}
	return nil
}

// pauseForOutage pauses if a read failed only because no leader answered, and tells whether to read again. The watch
// outlasts an outage, and the reads must too.
func (f *follower) pauseForOutage(ctx context.Context, err error) bool {
	return err != nil && !final(err) && f.b.c.rest(ctx, time.Second) == nil
}

// read returns the completions of those keys that are still done, with nil for a result that does not stand. It outlasts an outage.
func (f *follower) read(ctx context.Context, keys []string) (map[completion]*wirepb.ItemResult, error) {
	q := &wirepb.ResultsQuery{Pattern: f.pattern, Keys: slices.Compact(slices.Sorted(slices.Values(keys))), Outdated: f.opts.Outdated}
	items, err := f.readOnce(ctx, q)
	for f.pauseForOutage(ctx, err) {
		items, err = f.readOnce(ctx, q)
	}
	return items, err
}

func (f *follower) readOnce(ctx context.Context, q *wirepb.ResultsQuery) (map[completion]*wirepb.ItemResult, error) {
	items := map[completion]*wirepb.ItemResult{}
	for page, err := range f.b.ResultPages(ctx, q, ReadOptions{}) {
		if err != nil {
			return nil, err
		}
		for _, item := range page.GetItems() {
			items[completionOf(item)] = item
		}
		for _, item := range page.GetLeftOut() {
			items[completionOf(item)] = nil
		}
	}
	return items, nil
}
