//go:build medium || long

package client

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func clientOfDeadNodes(t *testing.T) *Client {
	t.Helper()
	c, err := Dial(Config{Endpoints: []string{"n1:1", "n2:1", "n3:1", "n4:1", "n5:1"}, As: "w1",
		Dialer: func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestANodesBackoffDoublesForEachIncidentHoweverManyCallersMeetIt(t *testing.T) {
	t.Parallel()
	for kind, longest := range map[failureKind]time.Duration{failedSoon: 50 * time.Millisecond, failedSilent: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			r := clientOfDeadNodes(t).routes
			for incident := range 4 {
				for range 32 {
					time.Sleep(100 * time.Microsecond)
					r.failed(r.all[0], kind, errSilent, nil)
				}
				wait := time.Until(r.all[0].health.until)
				if want := longest << incident; wait < want/2 || wait > want {
					t.Fatalf("after incident %d the node is left alone for %v, want %v to %v", incident+1, wait, want/2, want)
				}
				time.Sleep(wait)
			}
		})
	}
}

func TestTheFirstPauseOfACallIsShortHoweverManyNodesItHasTried(t *testing.T) {
	t.Parallel()
	for name, call := range map[string]func(context.Context, *Client){
		"a read": func(ctx context.Context, c *Client) {
			_, _, _ = c.Board("default").Queue(ctx, "claims/*", ReadOptions{})
		},
		"the status": func(ctx context.Context, c *Client) { _, _ = ask[int](ctx, c, true, nil) },
		"a stream":   func(ctx context.Context, c *Client) { _, _ = c.connected(ctx, anywhere) },
	} {
		synctest.Test(t, func(t *testing.T) {
			c, began := clientOfDeadNodes(t), time.Now()
			go call(t.Context(), c)
			time.Sleep(51 * time.Millisecond)
			c.routes.mu.Lock()
			defer c.routes.mu.Unlock()
			for _, ep := range c.routes.all {
				if ep.health.failedAt.After(began) {
					return
				}
			}
			t.Errorf("%s asked no node again within 50 ms", name)
		})
	}
}
