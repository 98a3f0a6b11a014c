package client_test

import (
	"context"
	"log"
	"os"
	"time"

	"raftboard/client"
	"raftboard/transport"
)

// startDevNode does what `raftboard dev` does, on a free port.
func startDevNode() (endpoint string, stop func()) {
	dir, err := os.MkdirTemp("", "raftboard-example-")
	if err != nil {
		log.Fatal(err)
	}
	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.Auth, cfg.BootstrapExpect = "dev", dir, transport.AuthOff, 1
	cfg.GRPCAddr, cfg.RaftAddr, cfg.AdminAddr = "127.0.0.1:0", "127.0.0.1:0", ""
	// A lone node needs no votes, so it need not wait long before it elects itself.
	cfg.Timing.Heartbeat, cfg.Timing.Election, cfg.Timing.Lease = 100*time.Millisecond, 100*time.Millisecond, 100*time.Millisecond
	node, err := transport.Start(context.Background(), cfg)
	if err != nil {
		log.Fatal(err)
	}
	for poll := time.Tick(10 * time.Millisecond); node.Ready() != nil; {
		<-poll // until it has elected itself
	}
	return node.GRPCAddr(), func() {
		if err := node.Stop(context.Background()); err != nil {
			log.Fatal(err)
		}
		if err := os.RemoveAll(dir); err != nil {
			log.Fatal(err)
		}
	}
}

// newBoard gives an example the empty default board of a node of its own.
func newBoard() (board *client.Board, cleanUp func()) {
	endpoint, stop := startDevNode()
	c, err := client.Dial(client.Config{Endpoints: []string{endpoint}, As: "ann", Timeout: time.Minute, NoLeader: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	return c.Board("default"), func() {
		_ = c.Close() // the node ends anyway
		stop()
	}
}
