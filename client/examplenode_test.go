package client_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"raftboard/client"
	"raftboard/transport"
)

// startDevNode does what `raftboard dev` does, on a free port.
func startDevNode() (endpoint string, stop func()) {
	return startExampleNode(func(cfg *transport.Config) { cfg.Auth, cfg.BootstrapExpect = transport.AuthOff, 1 })
}

// startExampleNode starts a cluster of one node. configure must say how it is founded, and how it authenticates callers.
func startExampleNode(configure func(*transport.Config)) (endpoint string, stop func()) {
	dir, err := os.MkdirTemp("", "raftboard-example-")
	if err != nil {
		log.Fatal(err)
	}
	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir = "dev", dir
	cfg.GRPCAddr, cfg.RaftAddr, cfg.AdminAddr = "127.0.0.1:0", "127.0.0.1:0", ""
	// A lone node needs no votes, so it need not wait long before it elects itself.
	cfg.Timing.Heartbeat, cfg.Timing.Election, cfg.Timing.Lease = 100*time.Millisecond, 100*time.Millisecond, 100*time.Millisecond
	configure(&cfg)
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

// The examples share a node, because its election takes longer than most of them. They run one at a time, so this needs no lock.
var sharedNode struct {
	endpoint string
	stop     func()
	boards   int
}

func sharedEndpoint() string {
	if sharedNode.stop == nil {
		sharedNode.endpoint, sharedNode.stop = startDevNode()
	}
	return sharedNode.endpoint
}

func stopSharedNode() {
	if sharedNode.stop != nil {
		sharedNode.stop()
	}
}

// newBoard gives an example an empty board of its own, with the default settings.
func newBoard() (board *client.Board, cleanUp func()) {
	c, err := client.Dial(client.Config{Endpoints: []string{sharedEndpoint()}, As: "ann", Timeout: time.Minute, NoLeader: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	sharedNode.boards++
	name := fmt.Sprint("example-", sharedNode.boards)
	if _, err := c.CreateBoard(context.Background(), name, nil); err != nil {
		log.Fatal(err)
	}
	return c.Board(name), func() { _ = c.Close() }
}
