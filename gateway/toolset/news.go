package toolset

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// News is what an agent should hear of without asking: lost leases, unread messages, invalidated
// sources, results that were sent back, and changes of the plan. This file adds one line of news to
// the answer of each tool, and ends a wait early when news comes.

// newsCallTimeout is the longest that one request for news or a notice may delay an answer. News that the request
// misses comes with the next answer.
const newsCallTimeout = 3 * time.Second

// timeoutPerCall returns a context that ends after newsCallTimeout. Calling restart starts that time again, so each request
// gets the full time. A limit on all requests together would cut off a cluster that is only far away.
func timeoutPerCall(ctx context.Context) (_ context.Context, restart, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(newsCallTimeout, cancel)
	return ctx, func() { timer.Reset(newsCallTimeout) }, func() { timer.Stop(); cancel() }
}

// WithNews runs a model's call of a tool, and ends the answer with the line of news. If the call
// waits, fresh news ends the wait. Every interface that hands answers to a model wraps its calls in
// this.
func (a *Agent) WithNews(ctx context.Context, name string, input []byte,
	call func(context.Context) (*client.Observation, error)) (*client.Observation, error) {
	callCtx, stop := ctx, func() {}
	if endsOnNews(name, input) {
		callCtx, stop = a.interruptOnNews(ctx)
	}
	// The news is read while the call runs, which saves a round trip. early waits for that read.
	early, stopEarly := a.startNewsFor(ctx, name, input)
	defer stopEarly()
	seen, err := call(callCtx)
	stop()
	if err != nil || ctx.Err() != nil { // no model reads this answer
		return seen, err
	}
	if seen.Outcome == "cancelled" && lease.Interrupt(callCtx) != nil {
		seen = &client.Observation{Outcome: "timeout", Text: "timeout: nothing else has come. To go on waiting, call " + name + " again"}
	}
	// A model would think that its time ran out. The outcome stays the first word, because programs read it there.
	if seen.Outcome == "timeout" && newsCame(callCtx) {
		seen.Text = strings.Replace(seen.Text, "timeout: ", "timeout: news ended the wait early; ", 1)
	}
	if seen.Outcome != "ok" || newsCame(callCtx) { // the cause may be newer than the news read during the call, so read again
		early = noEarlyNews
	}
	if line := a.news(ctx, early); line != "" {
		seen.Text += "\n" + line
	}
	return seen, nil
}

// endsOnNews reports whether news should end the wait of a call. It leaves out bb_lock, whose agent
// would lose its place among the waiters. The board itself ends that wait if the item is lost.
func endsOnNews(name string, input []byte) bool {
	switch name {
	case "bb_claim", "bb_claims", "bb_inbox", "bb_send", "mem_wait", "swarm_wait", "shared_memory":
		return Waits(name, input)
	}
	return false
}

// news returns one line that tells the agent what it should hear of, or "". Apart from unread messages, it tells each
// piece once. The line holds counts, keys and names, and no text of another agent, so it needs no quoting.
// If the board cannot be read, the news waits for the next call.
func (a *Agent) news(ctx context.Context, early earlyNews) string {
	ctx = client.WithIdempotencyKey(ctx, "") // the requests below must not use the key of the tool's call
	ctx, restartTimeout, stop := timeoutPerCall(ctx)
	defer stop()
	answer := a.takeNews(ctx, early(ctx), restartTimeout)
	restartTimeout()
	if a.Item != nil && answer != nil { // a worker's agent cannot claim items that were sent back; the worker starts new agents for those
		answer.SentBack, answer.MoreSentBack = nil, 0
	}
	a.nameOnlyClaimable(ctx, answer, restartTimeout)
	return newsLine(answer, a.Listener.takeLosses(a.stillLost(ctx, answer.GetLost())))
}

// takeNews returns the news in read, or reads the news if read is nil, and marks that news as told. It returns nil if
// the read fails.
func (a *Agent) takeNews(ctx context.Context, read *newsRead, restartTimeout func()) *wirepb.NewsAnswer {
	for {
		if read == nil {
			opts := a.newsOptions(ctx)
			restartTimeout()
			if read = a.readNews(ctx, opts); read == nil {
				return nil
			}
		}
		restartTimeout()
		answer := read.answer
		if a.Listener != nil && !a.Listener.advance(read.opts.AfterRev, answer, read.at, read.board.Incarnation()) {
			read = nil // a concurrent call has told some of this news, or the board was made anew, so read again
			continue
		}
		if a.NewsRev != nil {
			a.NewsRev = new(read.at.Rev)
		}
		if !answer.Fresh {
			return answer
		}
		switch _, err := read.board.MarkNewsRead(ctx, answer, read.at.Rev); {
		case a.Listener != nil: // the Listener has moved its own position, whatever the board answered
		case keepsNoPosition(err): // leave out the news that is told only once, or every answer would repeat it
			return &wirepb.NewsAnswer{Unread: answer.Unread, Senders: answer.Senders, Lost: answer.Lost}
		}
		return answer
	}
}

// keepsNoPosition reports that the board will never store read positions for this caller.
func keepsNoPosition(err error) bool {
	return errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrStopping) || errors.Is(err, client.ErrWrongMode)
}

func (a *Agent) newsOptions(ctx context.Context) (opts client.NewsOptions) {
	opts = a.Listener.positions()
	opts.AfterRev = cmp.Or(opts.AfterRev, a.NewsRev)
	opts.Loop, opts.OfLoop, opts.Job = a.loopID(ctx), true, a.job()
	if opts.Job == nil {
		opts.HeldBy = opts.Loop
	}
	return opts
}

// loopID returns the id of the agent's loop (its session on the board), or "" if it can have none. It opens the
// loop if need be, so that others see who is there.
func (a *Agent) loopID(ctx context.Context) (id string) {
	if a.hasLoop() {
		reader := *a
		reader.Renew = false // renewing would cost every read a commit
		_ = reader.inLoop(ctx, func(loop *client.Loop) error {
			id = loop.ID()
			return nil
		})
	}
	return id
}

// stillLost leaves out the keys that the loop has taken again since, because the model must not stop its new work.
func (a *Agent) stillLost(ctx context.Context, ended []*boardpb.Ended) (losses []loss) {
	if len(ended) == 0 {
		return nil
	}
	held := map[string]uint64{}
	status, _, _ := a.board().LoopStatus(ctx, a.loopID(ctx), client.ReadOptions{}) // if this read fails, every loss is told
	for _, l := range status.GetLeases() {
		held[l.Key] = l.Generation
	}
	for _, e := range ended {
		if held[e.Key] <= e.Generation {
			losses = append(losses, loss{leaseID{e.Key, e.Generation}, word(e.Cause, "ENDED_BY_")})
		}
	}
	return losses
}

// interruptOnNews returns a context whose signal (see lease.WithInterrupt) fires when fresh news comes. The read
// of the news waits at the node, so an idle agent need not poll.
func (a *Agent) interruptOnNews(ctx context.Context) (_ context.Context, stop func()) {
	signal := make(chan struct{})
	listening, cancel := context.WithCancel(client.WithIdempotencyKey(ctx, ""))
	if a.Renew && a.hasLoop() { // an agent that waits again and again, as for a person's answer, must keep its leases
		_ = a.inLoop(listening, func(*client.Loop) error { return nil }) // inLoop renews them; if that fails, the next wait tries again
	}
	opts := a.newsOptions(listening)
	opts.Wait = client.MaxNewsWait
	var listener sync.WaitGroup
	listener.Go(func() {
		if a.awaitNews(listening, opts) {
			close(signal)
		}
	})
	return lease.WithInterrupt(ctx, signal), func() { cancel(); listener.Wait() }
}

// awaitNews reports whether fresh news came before ctx ended.
func (a *Agent) awaitNews(ctx context.Context, opts client.NewsOptions) bool {
	b := a.board()
	answer, _, err := b.News(ctx, opts)
	for ; isTransient(err); answer, _, err = b.News(ctx, opts) {
		if concurrent.Sleep(ctx, time.Second) != nil {
			return false
		}
	}
	if answer.GetFresh() && a.Listener == nil {
		// This write only tests whether the board stores a read position for this caller. If it does not, the
		// same news would end each of the caller's waits at once, so the news must not count.
		_, err = b.MarkRead(ctx, 0, max(answer.AfterRev, 1))
	}
	return answer.GetFresh() && err == nil
}

// isTransient reports a failure after which a wait should ask again.
func isTransient(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrReadTimeout) || errors.Is(err, client.ErrLimitRequests)
}

// untilNews is the context for a read that waits. It ends when fresh news comes.
func untilNews(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-lease.Interrupt(ctx):
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

func newsCame(ctx context.Context) bool { return concurrent.Closed(lease.Interrupt(ctx)) }

// EndingOnNews prepares a call of mem_wait in a loop, so that fresh news ends it. The call must use the returned
// context, which has its idempotency key, and the caller must call stop afterwards.
func (a *Agent) EndingOnNews(ctx context.Context, loop *client.Loop) (_ context.Context, stop func()) {
	if lease.Interrupt(ctx) == nil {
		return ctx, func() {}
	}
	key := a.Key
	release := func() {}
	if key == "" {
		key, release = a.Client.ReserveKey()
	}
	answered := lease.CancelOnInterrupt(ctx, loop.Board(), loop.ID(), key)
	return client.WithIdempotencyKey(ctx, key), func() {
		answered()
		// Release the key only while the context lives. After its end, the client still needs the key to withdraw the wait.
		if ctx.Err() == nil {
			release()
		}
	}
}
