package resultwait

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// lookEvery is how often the item is read even without an event. Such a read finds a parked prerequisite, and finds
// the result if the watch lags or its node has no room for another watch.
const lookEvery = 3 * time.Second

// Options are those of [For]. The zero value waits in silence until the context ends.
type Options struct {
	Since        uint64         // a revision at which the caller's item was under the key; 0 means the key's present item
	Limit        *time.Duration // ends the wait with the outcome timeout, whose Rev is the Since of the next wait
	InJob        bool           // the caller is a job, so its wait keeps a worker's slot from running other jobs
	Outdated     bool           // an outdated or invalidated result is returned, and is no error
	FailInOutage bool           // the caller would rather ask another node

	// Waiting is called once for each kind of reason why the item does not start, after a few seconds. The result's Field names the kind.
	Waiting func(*boardpb.Result)
}

// For returns an item once it is done and its result can be read. Any other end is a *client.Error or the context's error.
func For(ctx context.Context, b *client.Board, key string, opts Options) (*wirepb.ItemResult, error) {
	if strings.Contains(key, "*") {
		return nil, &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_KEY, Field: "key",
			Message: key + " is a pattern", Hint: "name one item, or ask for the results of the pattern"}}
	}
	w := &waiter{board: b, key: key, opts: opts, history: history{through: opts.Since}, said: map[string]bool{}, began: time.Now()}
	defer w.helpers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	item, err := w.run(ctx)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	return item, nil
}

type waiter struct {
	board *client.Board
	key   string
	opts  Options
	began time.Time

	history   history // the events of the key, which show whether it still has the caller's item
	helpers   sync.WaitGroup
	messages  chan client.Message  // of the watch; nil until it starts
	heard     bool                 // the watch has sent something
	hindrance chan *boardpb.Result // delivers the reason why the item has not ended; nil unless a helper is finding it
	said      map[string]bool      // the kinds of hindrance that Options.Waiting has been told
}

func (w *waiter) run(ctx context.Context) (*wirepb.ItemResult, error) {
	for {
		isLast := w.timeToNextLook() <= 0
		// A watch needs a revision to start from. If Since gives one, the watch starts here, beside the first read. Otherwise the
		// first read gives one, and the watch starts in the default case below.
		w.startWatch(ctx)
		item, err := w.look(ctx, isLast)
		switch {
		case err != nil && !w.outlasts(err):
			return nil, err
		case err != nil && isLast:
			return nil, w.giveUp(w.unreachable())
		case err != nil:
			w.say(ctx, w.unreachable())
		case w.history.removed != nil:
			return w.afterRemoval()
		case hasEnded(item):
			return item, w.failureOf(item)
		case isLast:
			return nil, w.giveUp(w.findHindrance(ctx, item))
		default:
			w.startWatch(ctx)
			w.startExplaining(ctx, item)
			w.startLending(ctx, item)
		}
		if err := w.pause(ctx); err != nil {
			return nil, err
		}
	}
}

func (w *waiter) timeToNextLook() time.Duration {
	if w.opts.Limit == nil {
		return lookEvery
	}
	return min(lookEvery, *w.opts.Limit-time.Since(w.began))
}

// outlasts tells whether the wait goes on after a call has failed.
func (w *waiter) outlasts(err error) bool {
	switch client.CodeOf(err) {
	case boardpb.Code_CODE_LIMIT_REQUESTS:
		return true
	case boardpb.Code_CODE_UNAVAILABLE, boardpb.Code_CODE_READ_TIMEOUT:
		hasReachedBoard := w.history.through > 0 // a wrong address must not look like an outage
		return hasReachedBoard && !w.opts.FailInOutage
	}
	return false
}

// look reads the item, which is nil if the key has none. The caller's item may have been removed, and another posted under its key.
// So if the item has ended or this is the last look, look also brings w.history up to date, which shows such a removal.
func (w *waiter) look(ctx context.Context, isLast bool) (item *wirepb.ItemResult, err error) {
	query := &wirepb.ResultsQuery{Pattern: w.key, Keys: []string{w.key}, Unfinished: true, Outdated: w.opts.Outdated}
	page, read, err := w.board.ResultsPage(ctx, query, client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	if w.opts.Since > read.Rev {
		return nil, w.refusal(boardpb.Code_CODE_BAD_REQUEST, "since",
			fmt.Sprintf("since is %d, but the board is at rev %d", w.opts.Since, read.Rev), hint.New("give the rev of the post, or leave it out"))
	}
	if len(page.Items) > 0 {
		item = page.Items[0]
	}
	w.history.noteRead(item, read.Rev)
	if hasEnded(item) {
		w.awaitProof(ctx, item, read.Rev)
	} else if !isLast {
		return item, nil
	}
	if w.history.explains(item, read.Rev) {
		w.history.through = max(w.history.through, read.Rev)
		return item, nil
	}
	return item, w.readEvents(ctx)
}

// pause returns when it is time to look again.
func (w *waiter) pause(ctx context.Context) error {
	for due := time.After(w.timeToNextLook()); ; {
		select {
		case m := <-w.messages:
			// After its first message, a watch moves to the client's shared stream, which delays events by a round trip. So the
			// item is read again at that moment.
			isFirst := !w.heard
			w.heard = true
			if ends := w.history.note(m); ends || isFirst {
				return nil
			}
		case found := <-w.hindrance:
			w.hindrance = nil
			if found.Field == fieldStuck {
				return w.giveUp(found)
			}
			w.say(ctx, found)
		case <-due:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// startExplaining reads in the background, so that a result never waits for an explanation.
func (w *waiter) startExplaining(ctx context.Context, item *wirepb.ItemResult) {
	mayBeStuck := item.Status == boardpb.ItemStatus_ITEM_STATUS_BLOCKED
	if w.hindrance == nil && (mayBeStuck || w.wantsNotes()) {
		found := make(chan *boardpb.Result, 1)
		w.hindrance = found
		w.helpers.Go(func() { found <- w.findHindrance(ctx, item) })
	}
}

// startLending keeps the budget of a waiting job from holding back the item that the job waits for.
func (w *waiter) startLending(ctx context.Context, item *wirepb.ItemResult) {
	if !w.opts.InJob || item.Status == boardpb.ItemStatus_ITEM_STATUS_HELD {
		return
	}
	w.helpers.Go(func() {
		if queue, _, err := w.board.Queue(ctx, w.key, client.ReadOptions{}); err == nil {
			_ = w.board.LendBudget(ctx, queue) // the next look tries again
		}
	})
}

func (w *waiter) wantsNotes() bool { return w.opts.Waiting != nil && time.Since(w.began) >= lookEvery }

func (w *waiter) say(ctx context.Context, hindrance *boardpb.Result) {
	isNews := hindrance.Field != fieldRunning && !w.said[hindrance.Field]
	if isNews && w.wantsNotes() && ctx.Err() == nil {
		w.said[hindrance.Field] = true
		w.opts.Waiting(hindrance)
	}
}

func (w *waiter) giveUp(hindrance *boardpb.Result) error {
	hindrance.Rev = w.history.through
	return &client.Error{Result: hindrance}
}
