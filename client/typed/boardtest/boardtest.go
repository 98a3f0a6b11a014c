package boardtest

import (
	"context"
	"slices"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
)

const caller = "test"

// An Option changes the node of a test.
type Option int

// AnyKey lets the test use any key, as raftboard dev --any-key does. Without it, a key needs a namespace, as on a cluster.
const AnyKey Option = 1

// New starts a node, and returns its empty default board. The caller has the name "test" and every role.
func New(t testing.TB, options ...Option) *typed.Board {
	t.Helper()
	board, err := typed.Dial(client.Config{Endpoints: []string{Endpoint(t, options...)}, As: caller}, "default")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = board.Close() })
	return board
}

// Endpoint starts a node, and returns its address. Use it to connect under several names, or as RAFTBOARD_ENDPOINTS.
func Endpoint(t testing.TB, options ...Option) string {
	t.Helper()
	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.Auth, cfg.BootstrapExpect = "test", t.TempDir(), transport.AuthOff, 1
	cfg.GRPCAddr, cfg.RaftAddr, cfg.AdminAddr, cfg.DrainDelay = "127.0.0.1:0", "127.0.0.1:0", "", 0
	const soon = 100 * time.Millisecond // a lone node needs no votes
	cfg.Timing.Heartbeat, cfg.Timing.Election, cfg.Timing.Lease = soon, soon, soon
	if slices.Contains(options, AnyKey) {
		cfg.AnyKey = func(string, *boardpb.Namespace) {}
	}
	node, err := transport.Start(context.Background(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	for poll, began := time.Tick(5*time.Millisecond), time.Now(); node.Ready() != nil; <-poll {
		if time.Since(began) > time.Minute {
			t.Fatalf("the node of the test did not start: %v", node.Ready())
		}
	}
	return node.GRPCAddr()
}
