package client

import (
	"context"
	"errors"
	"log/slog"
)

// warnIfShared tells the user of a strict client that two Locks of one loop have the same path, so neither keeps the other out.
func (k *Lock) warnIfShared() {
	shared := false
	for _, lease := range k.leases {
		if lease.inLock.Swap(true) {
			shared = true
		}
	}
	if shared && k.loop.c.cfg.Strict {
		k.loop.sharedLock.Do(func() {
			slog.Warn("raftboard: a loop has locked a path that it holds already, which does not keep its goroutines apart; "+
				"use typed.WithLock, or open a loop for each", "paths", k.Paths())
		})
	}
}

// warnIfLost tells the user of a strict client that work may have gone on without its lock. Unlock returns no error for that.
func (k *Lock) warnIfLost() {
	if k.loop.c.cfg.Strict && errors.Is(context.Cause(k.ctx), ErrLost) {
		slog.Warn("raftboard: a lock was lost before it was unlocked; stop the work when Lock.Context ends", "paths", k.Paths())
	}
}
