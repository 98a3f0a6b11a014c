package cli

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/cmd/raftboard/internal/job"
)

func TestAChildThatDiesJustBeforeOurSignalWasSignalledWithUs(t *testing.T) {
	for _, c := range []struct {
		status int
		ours   time.Duration
		want   bool
	}{
		{128 + int(syscall.SIGTERM), SameSignal / 2, true},
		{128 + int(syscall.SIGINT), SameSignal / 2, true},
		{128 + int(syscall.SIGTERM), SameSignal * 2, false},
		{1, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.ours)
			defer cancel()
			if got := SignalledWithUs(ctx, &job.ExitError{Status: c.status}); got != c.want {
				t.Errorf("status %d, and our signal %v later: got %v", c.status, c.ours, got)
			}
		})
	}
}
