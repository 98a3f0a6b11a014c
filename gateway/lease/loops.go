package lease

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"
	"weak"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

const (
	// AgentTTL is how long an agent may be silent before its loop (its session on the board) forgets which files it has seen.
	// Its leases have their own durations.
	AgentTTL = 30 * time.Minute
	// A private loop is opened for one claim of a caller that has no loop. privateTTL is how long it may be
	// silent, which is short because a board has room for only 100,000 live loops.
	privateTTL = 6 * time.Second

	renewEvery = time.Second
	maxCached  = 4096 // callers in the cache
	maxSpares  = 64   // spare loops of one caller
)

// Caller says who asks. Its loop is Loop if that is set, or else the loop of Agent.
type Caller struct {
	Client *client.Client
	Board  string
	Bound  *client.Board // the request's own handle of Board, if it has one
	Loop   string
	Agent  string
	TTL    time.Duration // of the agent's loop if it has to be opened; 0: AgentTTL
	Renew  bool          // using the agent's loop also renews its leases, at most once a second
	Key    string        // the idempotency key of a claim or of its end; one in the context is ignored

	Process *boardpb.Process // of a loop that has to be opened
}

func (c Caller) board() *client.Board {
	if c.Bound != nil {
		return c.Bound
	}
	return c.Client.BoardOf(c.Board, "")
}

// boardOf returns the board, tied to the incarnation that granted the lease h.
func (c Caller) boardOf(h Handle) *client.Board {
	if c.Bound != nil && c.Bound.Incarnation() == h.Incarnation {
		return c.Bound
	}
	return c.Client.BoardOf(c.Board, h.Incarnation)
}

// Loops finds the loop of each caller. A loop is a session on the board, and holds the caller's
// leases. Loops is only a cache that saves commits, so any number of them may serve one cluster.
// The zero value is ready for use.
type Loops struct {
	mu    sync.Mutex
	cache map[cacheKey]*cached
	kept  map[Handle]bool // see decideOnce
}

type cacheKey struct {
	client       weak.Pointer[client.Client] // stands for the principal
	board, agent string
	process      string // a private loop must not show the host of another caller
}

type cached struct {
	agentLoop string
	process   *boardpb.Process // that agentLoop was last opened with
	renewed   time.Time
	spares    []spare // the newest is last
}

// spare is a private loop that was never granted anything. Reusing it keeps a caller that polls
// from filling the board with loops and their events.
type spare struct {
	id   string
	used time.Time
}

// update runs change on the caller's entry, under the lock.
func (ls *Loops) update(who Caller, change func(*cached)) {
	key := cacheKey{client: weak.Make(who.Client), board: who.Board, agent: who.Agent}
	if who.Agent == "" && who.Process != nil {
		key.process = who.Process.String()
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	entry, known := ls.cache[key]
	if !known {
		entry = &cached{}
	}
	change(entry)
	// A new entry is stored only if it has a loop, so that a name which the board has refused takes no room.
	isEmpty := entry.agentLoop == "" && len(entry.spares) == 0
	if known || isEmpty {
		return
	}
	if ls.cache == nil || len(ls.cache) >= maxCached {
		ls.cache = map[cacheKey]*cached{}
	}
	ls.cache[key] = entry
}

// openAgentLoop returns the live loop of an agent's name, or opens one. The loop is "attached": the client uses it, but does not
// renew it. Each call costs a commit, so Loops.With caches the loop's id.
func openAgentLoop(ctx context.Context, who Caller) (*client.Loop, error) {
	b, name := who.board(), who.Agent
	if name == "" {
		return nil, badRequest("loop", "this call needs to know which agent makes it", "send the header Raftboard-Agent with a name that only this agent uses")
	}
	loop, err := b.OpenLoop(ctx, client.LoopOptions{Nonce: name, Label: name, TTL: cmp.Or(who.TTL, AgentTTL), Manual: true, Process: who.Process})
	if err != nil {
		return nil, err
	}
	return b.AttachLoop(loop.ID()), nil
}

// With calls use with the caller's attached loop. If an agent's loop turns out to have ended, it
// calls use once more, with a new one.
func (ls *Loops) With(ctx context.Context, who Caller, use func(*client.Loop) error) error {
	if who.Loop != "" {
		return use(who.board().AttachLoop(who.Loop))
	}
	var id string
	ls.update(who, func(c *cached) {
		// Use the cached loop unless the caller's process has changed. Opening the loop again tells the board of the new process.
		if who.Process == nil || proto.Equal(who.Process, c.process) {
			id = c.agentLoop
		}
	})
	if id != "" {
		loop := who.board().AttachLoop(id)
		ended, err := ls.useAndRenew(ctx, who, loop, use)
		if !ended {
			return err
		}
	}
	loop, err := openAgentLoop(ctx, who)
	if err != nil {
		return err
	}
	ls.update(who, func(c *cached) {
		c.agentLoop, c.process = loop.ID(), who.Process
		c.renewed = time.Time{} // a renewal is due at once
	})
	_, err = ls.useAndRenew(ctx, who, loop, use)
	return err
}

// useAndRenew calls use. If a renewal of the loop is due, it sends that concurrently, so that the two can share a
// commit. It reports whether the call was refused because the loop has ended.
func (ls *Loops) useAndRenew(ctx context.Context, who Caller, loop *client.Loop, use func(*client.Loop) error) (ended bool, err error) {
	var renewal sync.WaitGroup
	defer renewal.Wait()
	ls.update(who, func(c *cached) {
		if who.Renew && time.Since(c.renewed) >= renewEvery {
			c.renewed = time.Now()
			renewal.Go(func() { ls.renew(ctx, who, loop.ID()) })
		}
	})
	err = use(loop)
	return hasEnded(loop) || loopGone(err), err
}

// renew sends a keepalive for the agent's loop. It returns no error: the next call tries again, and the board reports a lease
// that was lost meanwhile.
func (ls *Loops) renew(ctx context.Context, who Caller, id string) {
	loop := who.board().AttachLoop(id)
	_, err := loop.Keepalive(ctx)
	if err == nil && hasEnded(loop) { // another node may have opened a new loop for the agent, whose leases need renewing
		if loop, err = openAgentLoop(ctx, who); err == nil {
			ls.update(who, func(c *cached) { c.agentLoop, c.process = loop.ID(), who.Process })
			_, err = loop.Keepalive(ctx)
		}
	}
	if err != nil {
		ls.update(who, func(c *cached) { c.renewed = time.Time{} })
	}
}

// withPrivate calls use with a loop that holds nothing and that nobody else uses. opened says that
// the loop was just opened, and not taken from the spares. use reports whether it is certain that the loop still holds
// nothing.
func (ls *Loops) withPrivate(ctx context.Context, who Caller, use func(loop string, opened bool) (empty bool, err error)) error {
	var id string
	ls.update(who, func(c *cached) {
		if n := len(c.spares) - 1; n >= 0 && time.Since(c.spares[n].used) < privateTTL {
			id, c.spares = c.spares[n].id, c.spares[:n]
		} else {
			c.spares = nil
		}
	})
	for retries := 2; ; retries-- {
		opened := id == ""
		if opened {
			loop, err := who.board().OpenLoop(ctx, client.LoopOptions{Label: "claim", TTL: privateTTL, Manual: true, Process: who.Process})
			if err != nil {
				return err
			}
			id = loop.ID()
		}
		empty, err := use(id, opened)
		if loopGone(err) && retries > 0 {
			id = "" // the next round opens a new loop
			continue
		}
		if empty {
			ls.update(who, func(c *cached) {
				excess := max(0, len(c.spares)+1-maxSpares) // so many of the oldest spares make room
				c.spares = append(c.spares[excess:], spare{id, time.Now()})
			})
		}
		return err
	}
}

func hasEnded(loop *client.Loop) bool {
	return concurrent.Closed(loop.Ended())
}

// loopGone reports that a command was refused because its loop has ended or is forgotten.
func loopGone(err error) bool {
	return errors.Is(err, client.ErrLoopEnded) || errors.Is(err, client.ErrNotFound) && refusalOf(err).GetLoop() != ""
}

func refusalOf(err error) *boardpb.Result {
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return refused.Result
	}
	return nil
}
