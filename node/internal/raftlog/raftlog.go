package raftlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

const (
	repeatAfter = time.Minute
	maxLines    = 256 // distinct lines that are remembered; more of them may repeat early
	// outageAfter is how long a member must have been silent before a failed call counts as an outage. Without this margin, a
	// call that began while the member was down and failed after it came back would start a new outage.
	outageAfter = time.Second
)

// Logger filters Info, Warn and Error. Loggers that are derived from it do not filter.
type Logger struct {
	hclog.Logger
	nameOf func(id string) string

	mu     sync.Mutex
	logged map[string]time.Time // when each line was last logged
	heard  map[string]time.Time // when each member last answered, by its id
	silent map[string]outage    // by the member's id
}

type outage struct{ began, logged time.Time }

// New wraps a logger. nameOf finds the name of a member; it may be nil.
func New(to hclog.Logger, nameOf func(id string) string) *Logger {
	if nameOf == nil {
		nameOf = func(id string) string { return id }
	}
	return &Logger{Logger: to, nameOf: nameOf, logged: map[string]time.Time{}, heard: map[string]time.Time{}, silent: map[string]outage{}}
}

func (l *Logger) Info(msg string, args ...any)  { l.filter(hclog.Info, msg, args) }
func (l *Logger) Warn(msg string, args ...any)  { l.filter(hclog.Warn, msg, args) }
func (l *Logger) Error(msg string, args ...any) { l.filter(hclog.Error, msg, args) }

func (l *Logger) filter(level hclog.Level, msg string, args []any) {
	peer, err := peerAndError(args)
	switch msg {
	case "failed to heartbeat to", "failed to make requestVote RPC", "failed to contact":
		if !closedHere(err) {
			l.failed(peer, err)
		}
		level = hclog.Debug
	case "failed to appendEntries to", "failed to pipeline appendEntries", "failed to start pipeline replication to":
		level = hclog.Debug // raft tries again, and the heartbeats show whether the member is gone
	case "failed to install snapshot", "failed to send snapshot to", "failed to copy snapshot":
		if l.Silent(peer) || closedHere(err) {
			level = hclog.Debug
		}
	case "failed to decode incoming command", "failed to flush response":
		level = hclog.Warn
		if _, broken := errors.AsType[net.Error](err); broken || closedHere(err) {
			level = hclog.Debug
		}
	case "peer has newer term, stopping replication":
		// This is no fault: a handover of the leadership may end this way.
		level = hclog.Info
	case "Election timeout reached, restarting election", "pre-vote campaign failed, waiting for election timeout":
		level = hclog.Debug // "entering candidate state" follows
	case "entering follower state", "entering leader state":
		l.mu.Lock()
		clear(l.logged) // in a new role, an old line is news again
		l.mu.Unlock()
	}
	if level > hclog.Debug && l.repeats(msg, args) {
		level = hclog.Debug
	}
	l.Log(level, msg, args...)
}

// repeats reports whether the same line was logged within the last minute.
func (l *Logger) repeats(msg string, args []any) bool {
	line := fmt.Sprint(msg, args)
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.logged[line]) < repeatAfter {
		return true
	}
	if len(l.logged) == maxLines {
		clear(l.logged)
	}
	l.logged[line] = time.Now()
	return false
}

// failed notes that a call to a member has failed. It logs the start of the outage, and then a reminder once a minute.
func (l *Logger) failed(id string, err error) {
	l.mu.Lock()
	o, known := l.silent[id]
	if !known {
		o.began = time.Now()
	}
	due := time.Since(o.logged) >= repeatAfter && time.Since(l.heard[id]) >= outageAfter
	if due {
		l.silent[id] = outage{began: o.began, logged: time.Now()}
	}
	l.mu.Unlock()
	if !due {
		return
	}
	args := []any{"node", l.nameOf(id), "id", id}
	if known {
		args = append(args, "for", time.Since(o.began).Round(time.Second).String())
	}
	if err != nil {
		args = append(args, "error", err)
	}
	l.Logger.Warn("a member does not answer", args...)
}

// Answered ends the outage of a member, if it has one.
func (l *Logger) Answered(id string) {
	l.mu.Lock()
	_, was := l.silent[id]
	delete(l.silent, id)
	l.heard[id] = time.Now()
	l.mu.Unlock()
	if was {
		l.Logger.Info("a member answers again", "node", l.nameOf(id), "id", id)
	}
}

// Silent reports whether the log already says that a member does not answer.
func (l *Logger) Silent(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, silent := l.silent[id]
	return silent
}

// peerAndError finds the member's id and the error among the fields of a log line. A member's Raft address is its id.
func peerAndError(args []any) (peer string, err error) {
	for _, arg := range args {
		switch v := arg.(type) {
		case raft.Server:
			peer = string(v.ID)
		case raft.ServerID:
			peer = string(v)
		case raft.ServerAddress:
			peer = string(v)
		case error:
			err = v
		}
	}
	return peer, err
}

// closedHere recognises the errors that this node causes by stopping.
func closedHere(err error) bool {
	if codec, ok := err.(interface{ Cause() error }); ok { // msgpack's errors have no Unwrap
		err = codec.Cause()
	}
	return errors.Is(err, raft.ErrTransportShutdown) || errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) ||
		errors.Is(err, context.Canceled)
}
