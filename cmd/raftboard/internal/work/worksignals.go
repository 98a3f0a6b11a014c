package work

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
)

// watchWorkerSignals handles the signals of raftboard work. The first SIGINT or SIGTERM ends the context claiming. That
// begins the drain, in which the worker only lets its running commands finish. A second signal, or a SIGHUP, ends the
// context aborted. One more signal ends this process, and its guard process then kills the commands.
func watchWorkerSignals(ctx context.Context, say func(string)) (claiming, aborted context.Context, stop func()) {
	signals, brokenPipes := make(chan os.Signal, 4), make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, SIGHUP must stay ignored
		signal.Notify(signals, syscall.SIGHUP)
	}
	signal.Notify(brokenPipes, syscall.SIGPIPE) // Ctrl-C ends the tee in `work 2>&1 | tee log`, and the drain must go on
	claiming, drain := context.WithCancel(ctx)
	aborted, abort := context.WithCancel(context.Background())
	go func() {
		defer drain()
		defer abort()
		var last time.Time
		for s := range signals {
			// The messages get goroutines, because stderr may block and the next signal must still count.
			switch {
			case s == syscall.SIGHUP:
				abort()
			case time.Since(last) < cli.SameSignal: // the same signal has arrived twice
				continue
			case last.IsZero():
				drain() // the signal also ends ctx, but on another goroutine, which may run after the message
				go say("draining: the running commands may finish; Ctrl-C again stops them")
			case aborted.Err() == nil:
				go say("stopping the commands and giving their items back")
				abort()
			default:
				os.Exit(exitcode.Interrupted)
			}
			last = time.Now()
		}
	}()
	return claiming, aborted, func() {
		signal.Stop(signals)
		signal.Stop(brokenPipes)
		close(signals)
	}
}
