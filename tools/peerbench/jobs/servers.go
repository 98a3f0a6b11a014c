package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"time"

	"raftboard/client/localcluster"
	"raftboard/internal/concurrent"
)

const principal = "peerbench"

// servers are what one client talks to. They must be closed even if their start has failed.
type servers interface {
	environment() []string
	pids() []int
	awaitResults(ctx context.Context, pattern string) error
	close()
}

type nodes struct {
	cluster *localcluster.Cluster
	leader  *localcluster.Node
}

func startNodes(ctx context.Context, binary, home string, count int) (n nodes, err error) {
	n.cluster, err = localcluster.Start(ctx, localcluster.Options{Binary: binary, Dir: home, Nodes: count, As: principal,
		HTTP: true, Say: func(string, string) {}})
	if err == nil {
		err = n.cluster.AwaitLevel(ctx)
	}
	if err == nil {
		n.leader, err = n.cluster.Leader(ctx)
	}
	return n, err
}

func (n nodes) environment() []string {
	return []string{"RAFTBOARD_ENDPOINTS=" + n.leader.GRPC, "RAFTBOARD_URL=http://" + n.leader.HTTP, "RAFTBOARD_AS=" + principal}
}

func (n nodes) pids() (pids []int) {
	for _, node := range n.cluster.Nodes {
		pids = append(pids, node.PID())
	}
	return pids
}

func (n nodes) awaitResults(ctx context.Context, pattern string) error {
	_, err := n.cluster.Client.Board("default").WaitForQueue(ctx, pattern)
	return err
}

func (n nodes) close() { n.cluster.Close() }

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
	r.process = command(ctx, home, "redis-server", "--bind", "127.0.0.1", "--port", r.port,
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

func (r redis) environment() []string { return []string{"REDIS_PORT=" + r.port} }
func (r redis) pids() []int           { return []int{r.process.Process.Pid} }
func (r redis) close()                { kill(r.process) }

// awaitResults need not wait, because BullMQ's client answers only when the last result is stored.
func (redis) awaitResults(context.Context, string) error { return nil }
