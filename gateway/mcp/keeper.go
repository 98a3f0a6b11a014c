package mcp

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/toolset"
	"raftboard/internal/concurrent"
)

const (
	// loopTTL is how long a bridge that was killed still counts as being at work.
	loopTTL = time.Minute
	// shortestPause is the least time between two keepalives, and shortestTry is the shortest timeout
	// of one.
	shortestPause = 100 * time.Millisecond
	shortestTry   = 2 * time.Second
)

// keeper keeps the leases of a bridge's agent alive, by sending keepalives for the agent's loop
// (its session on the board). It also notices which leases the agent has lost, and gives the others
// back when the bridge stops.
type keeper struct {
	agent  *toolset.Agent
	shared bool // other processes may use the loop too
	wake   chan struct{}

	mu     sync.Mutex
	loops  map[string]bool // the IDs of the agent's loop and, for a moment, of the one that ended before it
	held   map[string]grant
	due    time.Time // of the next keepalive
	active bool      // the loop is shared, and the agent has called a tool
	joins  bool      // the next keepalive first finds or opens the agent's loop
}

type grant struct {
	lease.Handle
	duration time.Duration
}

func newKeeper(agent *toolset.Agent, shared bool) *keeper {
	return &keeper{agent: agent, shared: shared, wake: make(chan struct{}, 1),
		loops: map[string]bool{}, held: map[string]grant{}}
}

// Using notes that the agent works in this loop.
func (k *keeper) Using(loop string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.loops[loop] && len(k.loops) > 0 {
		k.renewWithin(0) // the agent has a new loop, so an earlier one has probably ended; a keepalive will show that
	}
	k.loops[loop] = true
}

func (k *keeper) Granted(h lease.Handle, duration time.Duration) {
	k.Using(h.Loop)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.held[h.Key] = grant{h, duration}
	k.renewWithin(duration / 3)
}

// Finished forgets a lease that the agent has ended. Generation 0 stands for any lease of the key.
func (k *keeper) Finished(key string, generation uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if generation == 0 || k.held[key].Generation == generation {
		delete(k.held, key)
	}
	if dir, isLock := boardpb.LockPath(key); isLock && generation == 0 { // an unlock also ends the locks below
		maps.DeleteFunc(k.held, func(held string, _ grant) bool {
			path, isLock := boardpb.LockPath(held)
			return isLock && (dir == "." || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/"))
		})
	}
}

// called notes that the agent has called a tool. If the agent has no live loop, the next keepalive finds or opens one. Others then
// see the agent, and a shared loop's earlier leases are renewed. We do not do this at start-up, because hosts also start
// bridges that no agent uses.
func (k *keeper) called() {
	k.mu.Lock()
	defer k.mu.Unlock()
	firstSharedCall := k.shared && !k.active
	if k.agent.Item == nil && (len(k.loops) == 0 || firstSharedCall) {
		k.active = k.shared
		k.joins = true
		k.renewWithin(0)
	}
}

// onBoard asks the board for the agent's leases, which include those that the keeper was never told of.
// It leaves out those of a loop that cannot be read now.
func (k *keeper) onBoard(ctx context.Context) (leases []*boardpb.Lease) {
	k.mu.Lock()
	loops := maps.Clone(k.loops)
	k.mu.Unlock()
	for id := range loops {
		status, _, _ := k.attach(id).Board().LoopStatus(ctx, id, client.ReadOptions{})
		leases = append(leases, status.GetLeases()...)
	}
	return leases
}

// stillHeld returns a reminder to append to an answer, or "". An agent that missed or forgot a grant
// would otherwise wait for its own lease, which never runs out.
func (k *keeper) stillHeld(ctx context.Context) string {
	reminder := ""
	for _, l := range k.onBoard(ctx) {
		if strings.HasPrefix(l.Key, boardpb.LockPrefix) {
			reminder = "\nYou still have files locked, which others cannot edit. If you are done with them, call bb_lock with unlock"
		} else if !strings.HasPrefix(l.Key, "phase:") {
			return "\nYou still hold " + l.Key + ", and nobody else can finish it. To see all your leases, call bb_claims"
		}
	}
	return reminder
}

// renewWithin brings the next keepalive forward. The caller holds the lock.
func (k *keeper) renewWithin(d time.Duration) {
	if due := time.Now().Add(max(d, shortestPause)); due.Before(k.due) {
		k.due = due
		concurrent.Notify(k.wake)
	}
}

// ended hears from the client of a lease that ended without the agent's doing.
func (k *keeper) ended(e client.Ended) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if g, held := k.held[e.Key]; held && g.Generation == e.Generation {
		delete(k.held, e.Key)
		k.agent.Listener.Lost(e.Key, e.Generation, strings.ToLower(strings.TrimPrefix(e.Cause.String(), "ENDED_BY_")))
	}
}

// run sends keepalives until ctx ends, three within the duration of the shortest lease.
func (k *keeper) run(ctx context.Context) {
	for ctx.Err() == nil {
		k.mu.Lock()
		pause := time.Until(k.due)
		k.mu.Unlock()
		select {
		case <-time.After(pause):
			k.renew(ctx)
		case <-k.wake:
		case <-ctx.Done():
		}
	}
}

func (k *keeper) renew(ctx context.Context) {
	k.mu.Lock()
	if k.active {
		defer k.followSharedLoop(ctx)
	}
	interval := loopTTL / 3
	for _, g := range k.held {
		interval = min(interval, g.duration/3)
	}
	k.due = time.Now().Add(max(interval, shortestPause))
	joins := k.joins
	k.joins = false
	loops := slices.Collect(maps.Keys(k.loops))
	// An agent that a worker started uses the worker's loop. Unless the agent holds leases of its own, we leave
	// that loop to the worker to renew, so that the item becomes free again if the worker dies.
	if k.agent.Item != nil && len(k.held) == 0 {
		loops = nil
	}
	k.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, max(interval, shortestTry))
	defer cancel()
	for _, id := range loops {
		res, err := k.attach(id).Keepalive(ctx)
		k.mu.Lock()
		switch {
		case gone(err), len(res.GetLoops()) > 0 && res.Loops[0].Code != boardpb.Code_CODE_UNSPECIFIED:
			k.dropLoop(id)
		case err != nil:
			k.renewWithin(min(interval/2, time.Second))
		}
		k.mu.Unlock()
	}
	if joins {
		k.join(ctx)
	}
}

// join finds or opens the agent's loop.
func (k *keeper) join(ctx context.Context) {
	var id string
	err := k.agent.Loops.With(ctx, k.agent.Caller, func(loop *client.Loop) error {
		_, err := loop.Keepalive(ctx) // only a write shows that the remembered loop has ended
		id = loop.ID()
		return err
	})
	if err == nil {
		k.Using(id)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if errors.Is(err, client.ErrUnavailable) {
		k.joins = true
		k.renewWithin(time.Second)
	}
}

// followSharedLoop times the next keepalive for leases that other processes claimed under the agent's name.
func (k *keeper) followSharedLoop(ctx context.Context) {
	k.mu.Lock()
	ctx, cancel := context.WithDeadline(ctx, k.due) // it must not delay a keepalive
	k.mu.Unlock()
	defer cancel()
	next := loopTTL
	for _, l := range k.onBoard(ctx) {
		if l.LockFor == "" { // a lock for an item has no duration of its own
			next = min(next, time.Duration(l.DurationMs)*time.Millisecond/3)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.renewWithin(next)
}

// dropLoop forgets a loop that has ended, and reports each of its leases as lost. The caller holds the lock.
func (k *keeper) dropLoop(id string) {
	delete(k.loops, id)
	for key, g := range k.held {
		if g.Loop == id {
			delete(k.held, key)
			k.agent.Listener.Lost(key, g.Generation, "your session on the board ended")
		}
	}
}

func (k *keeper) attach(loop string) *client.Loop {
	return k.agent.Client.BoardOf(k.agent.Board, "").AttachLoop(loop)
}

// gone reports that a loop, or its board, will take no more commands.
func gone(err error) bool {
	return errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrLoopEnded) || errors.Is(err, client.ErrStopping)
}

// giveBack releases the agent's leases and locks without using up an attempt, and closes a loop that is not shared.
// A worker's item stays with the worker, because the keeper was never granted it.
func (k *keeper) giveBack(ctx context.Context) (failed error) {
	k.mu.Lock()
	loops, held := maps.Clone(k.loops), maps.Clone(k.held)
	k.mu.Unlock()
	for id := range loops {
		if err := k.emptyLoop(ctx, k.attach(id), held); !gone(err) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

func (k *keeper) emptyLoop(ctx context.Context, loop *client.Loop, held map[string]grant) error {
	// The board also knows of grants whose answers never arrived.
	status, _, err := loop.Board().LoopStatus(ctx, loop.ID(), client.ReadOptions{})
	if err != nil {
		return err
	}
	var releases errgroup.Group
	releases.SetLimit(256) // enough to release all leases of a full loop within giveBackWithin, even over a slow link
	for _, l := range status.Leases {
		ofOtherProcess := k.shared && held[l.Key].Generation != l.Generation
		endsWithItem := l.LockFor != "" // a lock that was taken for an item
		if ofOtherProcess || endsWithItem {
			continue
		}
		releases.Go(func() (err error) {
			if phase, isLock := strings.CutPrefix(l.Key, "phase:"); isLock {
				_, err = loop.UnlockPhase(ctx, phase, l.Generation)
			} else if path, isLock := boardpb.LockPath(l.Key); isLock {
				_, err = loop.Unlock(ctx, []string{path}, client.UnlockOptions{Generation: l.Generation, Literal: true})
			} else {
				const refund = true // the attempt does not count
				_, err = k.agent.Loops.Release(ctx, k.agent.Caller, lease.HandleOf(loop.Board(), l), refund)
			}
			return err
		})
	}
	err = releases.Wait()
	if k.shared {
		return err
	}
	return loop.Close(ctx) // this also frees what could not be released
}
