package toolset

import (
	"context"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// Each answer of a tool ends with the news for its agent. A bridge (the MCP server that runs beside
// the agent) may be far from the nodes, so it saves a round trip by reading the news while the call
// is under way. That early read sees all that happened before the call began. It marks nothing as
// read, so it can be dropped and made again after the call.

// earlyNewsSlack is added to the time for which an early read stays valid, because a write takes longer than a read.
const earlyNewsSlack = 100 * time.Millisecond

// newsRead is an answer of the board that the agent has not been told yet.
type newsRead struct {
	opts   client.NewsOptions
	board  *client.Board
	answer *wirepb.NewsAnswer
	at     client.Read
}

// readNews returns nil if the read fails.
func (a *Agent) readNews(ctx context.Context, opts client.NewsOptions) *newsRead {
	b := a.board()
	answer, at, err := b.News(ctx, opts)
	if err != nil {
		return nil
	}
	return &newsRead{opts, b, answer, at}
}

// earlyNews waits for a read that began with a call. It returns nil if the news must be read again.
type earlyNews func(context.Context) *newsRead

func noEarlyNews(context.Context) *newsRead { return nil }

// startNewsFor begins the early read for a call, unless the tool can end the agent's own leases or
// nearly always waits.
func (a *Agent) startNewsFor(ctx context.Context, name string, input []byte) (_ earlyNews, stop func()) {
	mayEndLeases := name == "bb_steer" || name == "phase_settle"
	// A call of bb_claim gets the early read even if it asks to wait.
	if mayEndLeases || name != "bb_claim" && Waits(name, input) {
		return noEarlyNews, func() {}
	}
	// These tools can make news untrue: they can take an item that was sent back, or write over a change of the plan.
	mayOutdate := slices.Contains([]string{"bb_claim", "bb_finish", "bb_write", "bb_append"}, name)
	return a.startNews(ctx, mayOutdate)
}

// startNews begins the read. mayOutdate says that the call can make fresh news untrue.
func (a *Agent) startNews(ctx context.Context, mayOutdate bool) (_ earlyNews, stop func()) {
	// Do not read early outside a bridge, or in a bridge's first call, which has yet to open the agent's loop (its session).
	// In both cases, there is no position yet up to which the news has been read.
	if a.Listener.positions().AfterRev == nil {
		return noEarlyNews, func() {}
	}
	ctx, cancel := context.WithCancel(client.WithIdempotencyKey(ctx, ""))
	var expires time.Time
	wait := concurrent.Start(func() *newsRead {
		began := time.Now()
		read := a.readNews(ctx, a.newsOptions(ctx))
		expires = time.Now().Add(2*time.Since(began) + earlyNewsSlack) // enough for a call of three round trips
		return read
	})
	await := func(ctx context.Context) *newsRead {
		defer context.AfterFunc(ctx, cancel)() // if ctx ends during the wait, end the read too
		// Each empty case drops the read.
		switch read := wait(); {
		case read == nil, time.Now().After(expires): // it failed, or is too old
		case mayOutdate && read.answer.Fresh: // it has news, which the call may have made untrue
		case read.opts.AfterMessage != a.Listener.positions().AfterMessage: // the inbox was read since, which replaces this pointer
		case read.opts.Loop != "" && read.opts.Loop != a.loopID(ctx): // the agent has another loop now
		default:
			return read
		}
		return nil
	}
	return await, func() { cancel(); wait() }
}
