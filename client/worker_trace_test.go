//go:build medium || long

package client_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestWithoutATracerAJobPassesOnItsItemsTraceAndNotItsWorkers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		traceOf := func(digit string) client.Trace {
			return client.Trace{Parent: "00-" + strings.Repeat(digit, 32) + "-" + strings.Repeat(digit, 16) + "-01", State: "v=" + digit}
		}
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/plain")
		post := func(ctx context.Context, key string) error {
			_, err := b.Enqueue(ctx, &boardpb.Enqueue{Items: []*boardpb.Item{{Key: key, Value: []byte("1")}}})
			return err
		}
		mustWork(t, post(client.WithTrace(t.Context(), traceOf("1")), "jobs/traced"))
		runs := 0
		mustWork(t, b.Work(client.WithTrace(t.Context(), traceOf("2")), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true},
			func(ctx context.Context, l *client.Lease) (client.Done, error) {
				runs++
				var want client.Trace
				if strings.HasPrefix(l.Key(), "jobs/traced") {
					want = traceOf("1")
				}
				if l.Trace() != want || client.TraceFrom(ctx) != want {
					t.Errorf("%s has %v, and its context %v", l.Key(), l.Trace(), client.TraceFrom(ctx))
				}
				if strings.HasSuffix(l.Key(), "-next") {
					return client.Done{}, nil
				}
				return client.Done{}, post(ctx, l.Key()+"-next")
			}))
		if runs != 4 {
			t.Errorf("%d runs", runs)
		}
	})
}
