package server

import (
	"bytes"
	"fmt"
	"os"
	"os/signal"
	"runtime/pprof"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/platform"
	"raftboard/transport"
)

// signalWatch handles a node's signals, except the first SIGTERM or SIGINT, which cancels the command's
// context. A second one ends the process at once. SIGHUP reloads the certificates, and SIGUSR1 logs the
// goroutines and the state of Raft.
type signalWatch struct {
	ch     chan os.Signal
	done   chan struct{}
	server atomic.Pointer[transport.Server]
}

func watchSignals(logger hclog.Logger) *signalWatch {
	w := &signalWatch{ch: make(chan os.Signal, 4), done: make(chan struct{})}
	signal.Notify(w.ch, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, platform.SIGUSR1)
	// Ctrl-C ends the tee in `serve 2>&1 | tee log`, and the next log line then raises SIGPIPE. The node must survive that to hand over
	// its work. It catches the signal, because hooks would inherit signal.Ignore.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	go w.run(logger) // ends with stop
	return w
}

// of names the server that SIGHUP and SIGUSR1 are about.
func (w *signalWatch) of(s *transport.Server) { w.server.Store(s) }

func (w *signalWatch) stop() {
	signal.Stop(w.ch)
	close(w.done)
}

func (w *signalWatch) run(logger hclog.Logger) {
	var first time.Time // when the first SIGTERM or SIGINT came
	for {
		select {
		case <-w.done:
			return
		case s := <-w.ch:
			switch s {
			case syscall.SIGHUP:
				logger.Info("SIGHUP: certificates are read again", "needs a restart", "every flag and RAFTBOARD_ variable")
				if s := w.server.Load(); s != nil {
					s.Reload()
				}
			case platform.SIGUSR1:
				w.dump(logger)
			default:
				if first.IsZero() {
					first = time.Now()
				}
				// Signals in quick succession count as one, because the program timeout sends its signal twice.
				if time.Since(first) > cli.SameSignal {
					logger.Warn("a second signal: ending at once", "signal", fmt.Sprint(s))
					os.Exit(exitcode.Interrupted)
				}
			}
		}
	}
}

func (w *signalWatch) dump(logger hclog.Logger) {
	var stacks bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&stacks, 1); err != nil {
		logger.Warn("SIGUSR1: no goroutines", "error", err)
	}
	state := "starting"
	if s := w.server.Load(); s != nil {
		state = serverState(s)
		if n := s.Node(); n != nil {
			state = fmt.Sprintf("%s; %+v", state, n.Status())
		}
	}
	logger.Info("SIGUSR1: state", "raft", state, "goroutines", stacks.String())
}
