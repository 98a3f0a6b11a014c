package typed_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/transport"
)

// The examples share a node, because its election takes longer than most of them. They cannot use boardtest, which needs a test.
// They run one at a time, so this needs no lock.
var sharedNode struct {
	server *transport.Server
	dir    string
	boards int
}

func TestMain(m *testing.M) {
	m.Run()
	if sharedNode.server != nil {
		check(sharedNode.server.Stop(context.Background()))
		check(os.RemoveAll(sharedNode.dir))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// devEndpoint is the address of a node like that of `raftboard dev`.
func devEndpoint() string {
	if sharedNode.server != nil {
		return sharedNode.server.GRPCAddr()
	}
	dir, err := os.MkdirTemp("", "raftboard-example-")
	check(err)
	cfg := transport.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.Auth, cfg.BootstrapExpect = "dev", dir, transport.AuthOff, 1
	cfg.GRPCAddr, cfg.RaftAddr, cfg.AdminAddr = "127.0.0.1:0", "127.0.0.1:0", ""
	const soon = 100 * time.Millisecond // a lone node needs no votes
	cfg.Timing.Heartbeat, cfg.Timing.Election, cfg.Timing.Lease = soon, soon, soon
	server, err := transport.Start(context.Background(), cfg)
	check(err)
	for poll := time.Tick(5 * time.Millisecond); server.Ready() != nil; {
		<-poll
	}
	sharedNode.server, sharedNode.dir = server, dir
	return server.GRPCAddr()
}

// newBoard gives an example an empty board of its own, on which it has the name ann.
func newBoard() (ctx context.Context, board *typed.Board, cleanUp func()) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	cfg := client.Config{Endpoints: []string{devEndpoint()}, As: "ann"}
	operator, err := client.Dial(cfg)
	check(err)
	defer func() { _ = operator.Close() }()
	sharedNode.boards++
	name := fmt.Sprint("example-", sharedNode.boards)
	_, err = operator.CreateBoard(ctx, name, nil)
	check(err)
	board, err = typed.Dial(cfg, name)
	check(err)
	return ctx, board, func() {
		cancel()
		_ = board.Close()
	}
}

// setVariables replaces all variables that begin with RAFTBOARD_, so that the developer's own cannot lead to a real cluster.
func setVariables(variables map[string]string) (restore func()) {
	before := map[string]string{}
	for _, variable := range os.Environ() {
		if name, value, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "RAFTBOARD_") {
			before[name] = value
			check(os.Unsetenv(name))
		}
	}
	for name, value := range variables {
		check(os.Setenv(name, value))
	}
	return func() {
		for name := range variables {
			check(os.Unsetenv(name))
		}
		for name, value := range before {
			check(os.Setenv(name, value))
		}
	}
}
