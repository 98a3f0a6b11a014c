package steps

import (
	"context"
	"sync"
)

// Gate keeps the waits of an attempt apart from its steps and posts. A wait may suspend the job, which would cut off a step or
// post that is still running. The zero value is open.
//
// A wait shuts the gate only at a moment when no step or post runs, and until then new ones may still enter. Holding them back
// could deadlock: a running step may itself be waiting for a new step or post, on a goroutine that Go cannot tell from any other.
type Gate struct {
	mu      sync.Mutex
	changed chan struct{} // nil while nobody listens
	running int           // steps and posts
	waits   int           // the waits that have shut the gate or are in line to shut it
	sleep   string        // the name of the wait that is a sleep, if any
	shut    bool
	used    map[string]bool // the names of the waits that are over
	ended   error
}

// Enter admits a step or post, which must call Leave.
func (g *Gate) Enter(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	// While another step or post runs, no wait can have shut the gate, so this one may enter too.
	err := g.await(ctx, func() bool { return g.waits == 0 || g.running > 0 })
	if err == nil {
		g.running++
	}
	return err
}

// Leave ends what Enter has admitted.
func (g *Gate) Leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running--
	g.announce()
}

// Shut returns once a wait has the attempt to itself. That wait must call Open. sleep says that the wait is a sleep, which may not
// overlap any other wait.
func (g *Gate) Shut(ctx context.Context, name string, sleep bool) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.ended != nil:
		return g.ended
	case g.sleep != "":
		return SleepOverlaps(g.sleep)
	case sleep && g.waits > 0:
		return SleepOverlaps(name)
	case sleep:
		g.sleep = name
	}
	g.waits++
	err := g.await(ctx, func() bool { return g.running == 0 && !g.shut })
	if err == nil && g.used[name] {
		err = WaitRepeated(name)
	}
	if err != nil {
		g.endWait()
		return err
	}
	g.shut = true
	return nil
}

// Open ends a wait. One that got no answer may be tried again under its name.
func (g *Gate) Open(name string, answered bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.used == nil {
		g.used = map[string]bool{}
	}
	g.used[name] = answered
	g.shut = false
	g.endWait()
}

// End refuses all that is held back or comes later.
func (g *Gate) End(cause error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ended = cause
	g.announce()
}

func (g *Gate) endWait() {
	g.waits--
	g.sleep = ""
	g.announce()
}

func (g *Gate) announce() {
	if g.changed != nil {
		close(g.changed)
		g.changed = nil
	}
}

// await is called with g.mu held, and releases it while it blocks.
func (g *Gate) await(ctx context.Context, ready func() bool) error {
	for g.ended == nil && !ready() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if g.changed == nil {
			g.changed = make(chan struct{})
		}
		changed := g.changed
		g.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		g.mu.Lock()
	}
	return g.ended
}
