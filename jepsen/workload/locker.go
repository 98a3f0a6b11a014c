package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// lockEnd is how a worker's turn with some paths ends.
type lockEnd int

const (
	endUnlock    lockEnd = iota // unlock, and complete the item if there is one
	endComplete                 // complete the item, without unlocking
	endFail                     // fail the item, without unlocking
	endCancel                   // an operator cancels the item
	endForce                    // an operator forces the locks off
	endCloseLoop                // close the session that holds the locks
	endSilent                   // stop renewing; this and the ends below are the worker's own faults
	endCrash                    // close the client without a word
	endPause                    // be cut off for a while, and then unlock
)

// turn is what a worker plans to do with some paths.
type turn struct {
	paths   []string
	more    []string // it asks for these while it holds the others, which can be a deadlock
	forItem bool     // it first claims an item, and takes the locks for that item
	end     lockEnd
}

// locker is a worker that locks paths, from its start until it crashes or the run ends. It works in turns: it locks
// some paths, holds them for a moment, and gives them up or loses them in one of the ways that lockEnd lists.
type locker struct {
	*tree    // what the workers of one run share, such as the contexts load and hard
	name, as string
	c        *client.Client
	dice     *rand.Rand

	loop    *client.Loop
	posted  int
	crashed bool

	// Of the current turn:
	item    *client.Lease
	locks   []*client.Lock
	beliefs []*belief // for each path, the record of how long the worker thought that it held it
}

func (w *locker) run() {
	faultDue := w.nextFaultAt()
	for !w.crashed && w.dawdle() {
		t := turn{paths: w.drawPaths(), forItem: w.dice.IntN(3) == 0}
		if w.dice.IntN(3) == 0 {
			t.more = w.drawPaths()
		}
		ends := []lockEnd{endUnlock, endUnlock, endUnlock, endUnlock, endUnlock, endUnlock, endForce, endCloseLoop}
		switch {
		case time.Now().After(faultDue):
			ends = []lockEnd{endSilent, endCrash, endPause}
		case t.forItem:
			ends = []lockEnd{endUnlock, endComplete, endComplete, endFail, endCancel}
		}
		t.end = ends[w.dice.IntN(len(ends))]
		endsInFault := t.end >= endSilent
		if w.take(t) && endsInFault {
			faultDue = w.nextFaultAt()
		}
	}
}

// nextFaultAt draws the time after which the worker next falls silent, crashes or is paused.
func (w *locker) nextFaultAt() time.Time {
	return time.Now().Add(time.Duration(w.dice.Int64N(int64(2 * fateEvery))))
}

// drill plays a fixed list of turns, and repeats each until it has gone as planned, even after the load has ended.
// It uses paths of its own, so that the operator's random forced unlocks never hit it.
func (w *locker) drill() {
	for n, t := range []turn{{forItem: true, end: endComplete}, {forItem: true, end: endCancel}, {end: endForce},
		{forItem: true, end: endSilent}, {end: endSilent}} {
		if t.end == endSilent {
			// Give the other workers time to lock the whole tree ("."). Nobody can lock it while this worker's abandoned locks
			// wait to expire.
			rest(w.load, time.Second)
		}
		t.paths = []string{fmt.Sprintf("drill/%d/a", n), fmt.Sprintf("drill/%d/b", n)}
		for !w.take(t) && rest(w.hard, w.pace) {
			continue
		}
	}
}

// dawdle waits for a short random time, and reports whether the load goes on.
func (w *locker) dawdle() bool { return rest(w.load, time.Duration(1+w.dice.Int64N(int64(w.pace)))) }

func (w *locker) drawPaths() []string {
	paths := make([]string, []int{1, 1, 2, 3}[w.dice.IntN(4)])
	for i := range paths {
		paths[i] = spell(w.dice, drawPath(w.dice))
	}
	return paths
}

// take plays one turn, and reports whether it went as planned.
func (w *locker) take(t turn) bool {
	opening, cancel := context.WithTimeout(w.hard, callPatience)
	w.loop = keepOpen(opening, w.c.Board(w.env.Board), w.loop, client.LoopOptions{TTL: loopTTL, Label: w.name})
	cancel()
	if w.loop == nil {
		return false
	}
	work, cancel := context.WithCancel(w.hard)
	defer func() {
		w.disbelieve(history.BeliefSilent)
		cancel() // the client stops renewing whatever is left
		for _, b := range w.beliefs {
			b.settle()
		}
		w.item, w.locks, w.beliefs = nil, nil, nil
	}()
	if t.forItem {
		w.item = w.claimItem(work)
		if w.item == nil {
			return false
		}
		work = w.item.Context()
	}
	if t.end == endCrash && w.dice.IntN(2) == 0 { // crash at a random moment, perhaps while a lock request waits
		defer time.AfterFunc(time.Duration(w.dice.Int64N(int64(w.pace))), func() { _ = w.c.Close() }).Stop()
		defer w.crash()
	}
	locked := w.lock(work, t.paths)
	if !locked { // ask again at once, so that the client may still be withdrawing the first request
		locked = w.lock(work, t.paths)
	}
	if !locked {
		w.finish(endUnlock, nil)
		return false
	}
	w.dawdle()
	// The client itself refuses what overlaps a lock of its loop, so the board would have no record of that answer.
	if t.more != nil && !overlap(t.paths, t.more) && w.lock(work, t.more) {
		w.dawdle()
	}
	return w.finish(t.end, t.paths)
}

// call records one command of the worker, and reports whether it was accepted.
func (w *locker) call(op history.Op, do func(context.Context) (*boardpb.Result, error)) bool {
	ctx, cancel := context.WithTimeout(w.hard, callPatience)
	defer cancel()
	op.Client = w.name
	res, err := w.env.call(ctx, op, do)
	return err == nil && res.GetOutcome() == boardpb.Outcome_OUTCOME_OK
}

func (w *locker) duration() time.Duration {
	return time.Duration(1500+500*w.dice.IntN(4)) * time.Millisecond
}

func (w *locker) claimItem(work context.Context) (lease *client.Lease) {
	w.posted++
	key := fmt.Sprintf("claims/%s-%d", strings.ReplaceAll(w.name, "/", "-"), w.posted)
	if !w.call(history.Op{Kind: history.Post, Key: key, Args: history.Args{Value: "1"}}, func(ctx context.Context) (*boardpb.Result, error) {
		return w.loop.Set(ctx, key, []byte("1"), client.SetOptions{})
	}) {
		return nil
	}
	_, _ = w.env.call(work, history.Op{Client: w.name, Kind: history.Claim, Key: key}, func(work context.Context) (res *boardpb.Result, err error) {
		lease, res, err = w.loop.Claim(work, key, client.ClaimOptions{Duration: w.duration(), Timeout: callPatience})
		return res, err
	})
	return lease
}

// lock asks for paths. One caller in ten gives up early, so that the client must withdraw its request.
func (w *locker) lock(work context.Context, paths []string) bool {
	opts := client.LockOptions{Wait: []time.Duration{0, 300 * time.Millisecond, time.Second}[w.dice.IntN(3)]}
	op := history.Op{Client: w.name, Kind: history.Lock, Key: strings.Join(paths, ", "), Args: history.Args{Wait: opts.Wait}}
	if w.item != nil {
		opts.For, op.Args.ForClaim = w.item.For(), w.item.Key()
	} else {
		opts.Duration = w.duration()
	}
	patience := opts.Wait + callPatience
	if w.dice.IntN(10) == 0 {
		patience = time.Duration(w.dice.Int64N(int64(opts.Wait/2 + 5*time.Millisecond)))
	}
	ctx, giveUp := context.WithCancel(work) // it ends with the turn
	timer := time.AfterFunc(patience, giveUp)
	var lock *client.Lock
	_, _ = w.env.call(ctx, op, func(ctx context.Context) (res *boardpb.Result, err error) {
		lock, res, err = w.loop.Lock(ctx, paths, opts)
		return res, err
	})
	if !timer.Stop() || lock == nil {
		giveUp() // the timer may not have done so yet, and the next request would wait for this lock
		return false
	}
	w.locks = append(w.locks, lock)
	// Each locked path is a lease of the loop. Record that the worker now believes that it holds them.
	const manual = false // the client renews the leases
	for _, lease := range w.loop.Leases() {
		if path, is := boardpb.LockPath(lease.Key()); is && slices.Contains(lock.Paths(), path) {
			w.beliefs = append(w.beliefs, believe(w.env, w.name, lockedPath{grpcLease{lease}, lock, w.item}, manual))
		}
	}
	return true
}

// lockedPath is one path of a lock. A worker trusts it for as long as the context of the whole lock lasts.
type lockedPath struct {
	grpcLease
	lock *client.Lock
	item *client.Lease
}

func (p lockedPath) Context() context.Context { return p.lock.Context() }

func (p lockedPath) Deadline() time.Time {
	if p.item != nil && p.item.Deadline().Before(p.grpcLease.Deadline()) {
		return p.item.Deadline()
	}
	return p.grpcLease.Deadline()
}

// disbelieve records that the worker no longer thinks that it holds its paths.
func (w *locker) disbelieve(why string) {
	for _, b := range w.beliefs {
		b.end(why)
	}
}

// finish ends a turn, and reports whether the board accepted that.
func (w *locker) finish(end lockEnd, paths []string) bool {
	switch end {
	case endSilent:
		return true
	case endCrash:
		w.crash()
		return true
	case endPause:
		w.pause()
	case endForce:
		forced := w.forceOff(w.name, paths)
		w.dawdle() // the worker goes on, and may not know yet
		return w.finish(endUnlock, nil) && forced
	case endCancel:
		cancelled := w.call(history.Op{Kind: history.Cancel, Key: w.item.Key()}, func(ctx context.Context) (*boardpb.Result, error) {
			const withDependents = false
			return w.operator.Do(ctx, cancelOf(&boardpb.Selection{Keys: []string{w.item.Key()}}, withDependents))
		})
		w.dawdle()
		return cancelled
	}
	// In the remaining cases, and after a pause, the worker gives up its paths itself.
	w.disbelieve(history.BeliefGiven)
	switch end {
	case endCloseLoop:
		closeLoop(w.hard, w.loop)
		w.loop = nil
		return true
	case endFail:
		return w.call(history.Op{Kind: history.Fail, Key: w.item.Key()}, func(ctx context.Context) (*boardpb.Result, error) {
			return w.item.Fail(ctx, "the dice said so", 0)
		})
	case endUnlock, endPause:
		for _, lock := range w.locks {
			w.unlock(lock)
		}
	}
	return w.item == nil || w.call(history.Op{Kind: history.Complete, Key: w.item.Key()}, func(ctx context.Context) (*boardpb.Result, error) {
		return w.item.Complete(ctx, []byte("1"), "")
	})
}

// unlock uses the lock's own call, or gives back everything that the loop holds.
func (w *locker) unlock(lock *client.Lock) {
	if w.dice.IntN(4) == 0 {
		w.call(history.Op{Kind: history.Unlock, Key: "."}, func(ctx context.Context) (*boardpb.Result, error) {
			return w.loop.Unlock(ctx, []string{"."}, client.UnlockOptions{})
		})
		return
	}
	ctx, cancel := context.WithTimeout(w.hard, callPatience)
	defer cancel()
	_ = lock.Unlock(ctx) // it returns no Result to record; the trace and the feed show what it did
}

func (w *locker) crash() {
	if w.crashed {
		return
	}
	w.crashed = true
	w.disbelieve(history.BeliefCrashed)
	at := w.env.Log.Now()
	_ = w.c.Close()
	w.env.Log.Fault(history.Fault{Name: "crash", Targets: []string{w.name}, Start: at, End: at,
		Witness: fmt.Sprintf("its client closed with %d paths", len(w.beliefs))})
}

// pause cuts the worker off, and keeps it from noticing, for up to a few times the duration of its locks.
func (w *locker) pause() {
	f := history.Fault{Name: "pause", Targets: []string{w.name}, Start: w.env.Log.Now()}
	for _, b := range w.beliefs {
		b.freeze()
	}
	thaw := w.env.Cluster.Freeze(w.as)
	f.Witness = w.env.cutOff(w.hard, w.as)
	rest(w.load, time.Second<<w.dice.IntN(4))
	thaw()
	f.End = w.env.Log.Now()
	w.env.Log.Fault(f)
	for _, b := range w.beliefs {
		b.thaw()
	}
}

// overlap tells whether a path of one list is, or lies below, a path of the other.
func overlap(some, others []string) bool {
	for _, a := range some {
		for _, b := range others {
			a, b := path.Clean(a)+"/", path.Clean(b)+"/"
			if a == "./" || b == "./" || strings.HasPrefix(a, b) || strings.HasPrefix(b, a) {
				return true
			}
		}
	}
	return false
}
