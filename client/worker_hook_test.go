package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"raftboard/client"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// A reason quotes the work's output, or the hook's own words about a result.
func TestWorkParksAnItemWhoseReasonAHookRejects(t *testing.T) {
	t.Parallel()
	noPasswords := func(_ context.Context, e *transport.Exchange) (string, error) {
		for _, text := range e.Texts {
			if strings.Contains(text.Text, "hunter2") {
				return "hunter2 is a password", nil
			}
		}
		return "", nil
	}
	for _, fails := range []error{nil, errors.New("cannot log in with hunter2")} {
		synctest.Test(t, func(t *testing.T) {
			cluster := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { c.Hooks.BeforeWrite = noPasswords }})
			b := jobBoardOn(t, cluster, jobSettings(0, 0), "jobs/a")
			err := b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 2}, func(context.Context, *client.Lease) (client.Done, error) {
				return client.Done{Result: []byte(`"hunter2"`)}, fails
			}, "jobs/a 1 failed", "jobs/a 2 parked")
			if _, stuck := errors.AsType[*client.StuckError](err); !stuck {
				t.Errorf("Work returned %v", err)
			}
		})
	}
}
