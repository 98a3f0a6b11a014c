package work

import (
	"context"
	"fmt"
	"time"

	"raftboard/internal/system/concurrent"
)

// limitDrain implements --drain-timeout. The drain begins when claiming ends. The returned context ends with aborted,
// or when the drain has lasted for timeout.
//
// The client's own DrainTimeout is not enough, because transfers and landings must stop too, and a command must be dead
// before its item goes back.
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
		if !unhook() {
			<-warned
		}
	}
}
