package work

import (
	"context"
	"fmt"
	"time"

	"raftboard/internal/concurrent"
)

// limitDrain implements --drain-timeout. The drain is the time in which a worker claims nothing more, but lets its running
// commands finish. It begins when the context claiming ends. The returned context ends when the context aborted does, or
// when the drain has lasted for timeout.
//
// The client's own DrainTimeout is not enough, because file transfers and the merges of --git must stop too, and a command
// must be dead before its item goes back to the queue.
func limitDrain(claiming, aborted context.Context, timeout time.Duration, warn func(string)) (_ context.Context, stop func()) {
	if timeout == 0 {
		return aborted, func() {}
	}
	ctx, abort := context.WithCancel(aborted)
	warned := make(chan struct{})
	unhook := context.AfterFunc(claiming, func() {
		defer close(warned)
		if concurrent.Sleep(ctx, timeout) == nil {
			abort()
			warn(fmt.Sprintf("warning: the drain timeout of %v has passed, so the running commands are stopped and their items go back", timeout))
		}
	})
	return ctx, func() {
		abort()
		if !unhook() { // the function above has started, so wait until it has returned
			<-warned
		}
	}
}
