//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
)

func TestAProgressBarStaysVisibleAndPushesNothingOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		_ = b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 1}, func(_ context.Context, l *client.Lease) (client.Done, error) {
			printTo(l.Stderr(), "no GPU\n")
			for i := range 100 {
				printTo(l.Stderr(), fmt.Sprintf("\r%500s step %d", "#", i))
				time.Sleep(time.Second)
			}
			if log, row := b.logOf("jobs/a"); !strings.Contains(log, "step") || row.GetQuietMs() > 3000 {
				t.Errorf("the running job has the log %q, and was quiet for %d ms", log, row.GetQuietMs())
			}
			return client.Done{}, errors.New(strings.Repeat("\rstep", 600) + "\nout of memory")
		}, "jobs/a 1 parked")
		if log, row := b.logOf("jobs/a"); !strings.HasPrefix(log, "no GPU\n") || !strings.Contains(log, "step 99") || !strings.Contains(row.Reason, "out of memory") {
			t.Errorf("the log is %q, and the reason %q", log, row.Reason)
		}
	})
}

func TestAWorkerThatStopsInAnOutageDeliversTheCountsOfACancelledAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 3, jobSettings(0, 0), "jobs/a")
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var over time.Time
		_ = b.Work(ctx, client.WorkOptions{Pattern: "jobs/*"}, func(_ context.Context, l *client.Lease) (client.Done, error) {
			b.cancel(l.Key())
			<-l.Lost()
			over = time.Now().Add(40 * time.Second)
			b.cluster.Isolate(0)
			b.cluster.Isolate(1)
			time.AfterFunc(time.Until(over), func() { b.cluster.Rejoin(0); b.cluster.Rejoin(1) })
			stop()
			return client.Done{}, l.Progress("", map[string]float64{"tokens": 7})
		})
		if time.Now().Before(over) {
			t.Fatal("the worker left before the outage was over")
		}
		if _, row := b.logOf("jobs/a"); len(row.Counts) != 1 || row.Counts[0].Value != 7 {
			t.Errorf("the counts are %v", row.Counts)
		}
	})
}
