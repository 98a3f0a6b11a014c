package node

import (
	"time"

	"github.com/hashicorp/go-hclog"
)

// reportTimer paces the log lines of work that may take long.
type reportTimer struct{ last time.Time }

// due returns true once in each interval of sayEvery, counted from its first call.
func (t *reportTimer) due() bool {
	now := time.Now()
	if t.last.IsZero() {
		t.last = now
	}
	if now.Sub(t.last) < sayEvery {
		return false
	}
	t.last = now
	return true
}

// byteCounter logs now and then how many bytes it was given. Unlike the type progress, it needs no Node.
type byteCounter struct {
	log   hclog.Logger
	doing string
	bytes int64
	timer reportTimer
}

func (c *byteCounter) Write(b []byte) (int, error) {
	c.bytes += int64(len(b))
	if c.timer.due() {
		c.log.Info(c.doing, "bytes", c.bytes)
	}
	return len(b), nil
}

// reportLogCheck returns the wal.Options.Progress of a start.
func reportLogCheck(log hclog.Logger) func(segments, of uint64) {
	var timer reportTimer
	return func(segments, of uint64) {
		if timer.due() {
			log.Info("checking the log", "segments", segments, "of", of)
		}
	}
}

// reportReplay says how far the node is with the entries from before its start.
func (w *watchedFSM) reportReplay(index uint64) {
	if index < w.n.cuts.scan.last && w.replayTimer.due() {
		w.n.log.Info("replaying the log", "entry", index, "of", w.n.cuts.scan.last)
	}
}
