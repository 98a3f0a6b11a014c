package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"time"

	"raftboard/internal/concurrent"
	"raftboard/tools/peerbench/internal/rig"
)

// servers are what one client talks to. They must be closed even if their start has failed.
type servers interface {
	Environment() []string
	PIDs() []int
	awaitResults(ctx context.Context, pattern string) error
	Close()
}

type nodes struct{ rig.Nodes }

func (n nodes) awaitResults(ctx context.Context, pattern string) error {
	_, err := n.Client.Board("default").WaitForQueue(ctx, pattern)
	return err
}

type redis struct {
	process *exec.Cmd
	port    string
}

// startRedis starts a Redis that syncs every write. Rewrites of its log are turned off, because Redis does them in a child process,
// whose CPU time would not be measured.
func startRedis(ctx context.Context, home string) (r redis, err error) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return r, err
	}
	address := free.Addr().String()
	_, r.port, _ = net.SplitHostPort(address)
	if err := free.Close(); err != nil {
		return r, err
	}
	r.process = rig.Command(ctx, home, "redis-server", "--bind", "127.0.0.1", "--port", r.port,
		"--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0", "--save", "")
	if err := r.process.Start(); err != nil {
		return r, err
	}
	starting, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			return r, conn.Close()
		}
		if concurrent.Sleep(starting, 50*time.Millisecond) != nil {
			return r, fmt.Errorf("redis-server does not listen: %w", err)
		}
	}
}

func (r redis) Environment() []string { return []string{"REDIS_PORT=" + r.port} }
func (r redis) PIDs() []int           { return []int{r.process.Process.Pid} }
func (r redis) Close()                { rig.Kill(r.process) }

// awaitResults need not wait, because BullMQ's client answers only when the last result is stored.
func (redis) awaitResults(context.Context, string) error { return nil }
