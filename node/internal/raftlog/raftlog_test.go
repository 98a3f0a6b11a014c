package raftlog

import (
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestACallThatFailsJustAfterAnAnswerBeginsNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		l := New(hclog.New(&hclog.LoggerOptions{Output: &log}), nil)
		l.Answered("a")
		for _, outage := range []bool{false, true} {
			time.Sleep(outageAfter * 2 / 3)
			l.Error("failed to heartbeat to", "peer", raft.ServerAddress("a"), "error", syscall.ECONNREFUSED)
			if strings.Contains(log.String(), "does not answer") != outage {
				t.Errorf("want an outage: %v; the log has %q", outage, &log)
			}
		}
	})
}
