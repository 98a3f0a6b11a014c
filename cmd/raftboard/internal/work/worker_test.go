package work

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
)

func TestAChildThatDiesJustBeforeOurSignalWasSignalledWithUs(t *testing.T) {
	for _, c := range []struct {
		status int
		ours   time.Duration
		want   bool
	}{
		{128 + int(syscall.SIGTERM), cli.SameSignal / 2, true},
		{128 + int(syscall.SIGINT), cli.SameSignal / 2, true},
		{128 + int(syscall.SIGTERM), cli.SameSignal * 2, false},
		{1, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.ours)
			defer cancel()
			if got := signalledWithUs(ctx, &job.ExitError{Status: c.status}); got != c.want {
				t.Errorf("status %d, and our signal %v later: got %v", c.status, c.ours, got)
			}
		})
	}
}
