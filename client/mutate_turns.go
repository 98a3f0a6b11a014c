package client

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// The callers of Mutate in one process take turns on each key, so that they do not conflict with each other. That only saves
// retries. The version check of each write keeps the value right, so a caller that waits too long goes on without its turn.
const (
	// longestTurn is how long a caller may keep its turn. A slow function, or one that mutates its own key, then cannot hold up the
	// others.
	longestTurn = 5 * time.Second
	// longestTurnWait bounds the wait behind many such callers.
	longestTurnWait = 30 * time.Second
)

// mutateLines belongs to the process, because callers conflict just as much through several clients.
var mutateLines keyLines

// keyLines has a queue of callers for each key that is being mutated now.
type keyLines struct {
	mu    sync.Mutex
	lines map[boardKey]*keyLine
}

// boardKey names a board by its incarnation, which is random and does not depend on the address of a node.
type boardKey struct{ incarnation, key string }

type keyLine struct {
	turn    turn
	callers int
}

// await waits for the caller's turn, but leaves half of the time of ctx for the work.
func (k *keyLines) await(ctx context.Context, key boardKey) (leave func()) {
	patience := longestTurnWait
	if deadline, has := ctx.Deadline(); has {
		patience = min(patience, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	line := k.join(key)
	if line.turn.take(ctx) != nil {
		return func() { k.leave(key) }
	}
	overdue := time.AfterFunc(longestTurn, line.turn.give)
	return func() {
		if overdue.Stop() {
			line.turn.give()
		}
		k.leave(key)
	}
}

func (k *keyLines) join(key boardKey) *keyLine {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lines == nil {
		k.lines = map[boardKey]*keyLine{}
	}
	if k.lines[key] == nil {
		k.lines[key] = &keyLine{turn: newTurn()}
	}
	k.lines[key].callers++
	return k.lines[key]
}

func (k *keyLines) leave(key boardKey) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lines[key].callers--
	if k.lines[key].callers == 0 {
		delete(k.lines, key)
	}
}

// conflictPause returns a random pause, so that processes whose writes have conflicted do not conflict again. It grows with the
// number of conflicts, and with the time that one try takes, which is long on a slow link.
func conflictPause(conflicts int, try time.Duration) time.Duration {
	return rand.N(min(max(try, 25*time.Millisecond)<<conflicts, time.Second))
}
