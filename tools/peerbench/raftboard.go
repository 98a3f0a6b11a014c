package main

import (
	"context"
	"net/http"
	"syscall"

	"raftboard/client/localcluster"
	"raftboard/cmd/raftboard/bench"
)

const (
	principal = "peerbench"
	valueSize = 256
)

// board is our side.
type board struct {
	cluster     *localcluster.Cluster
	binary      string
	connections int
	atLeader    bool // callers connect to the leader only
}

func startBoard(ctx context.Context, binary, home string, where site, connections int, atLeader bool, flags []string) (*board, error) {
	c, err := localcluster.Start(ctx, localcluster.Options{Binary: binary, Dir: home, Nodes: 3, As: principal, Flags: flags, HTTP: true,
		Site: where, Say: func(string, string) {}})
	if err == nil {
		err = c.AwaitLevel(ctx)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return &board{cluster: c, binary: binary, connections: connections, atLeader: atLeader}, nil
}

func (b *board) pids() (out []int) {
	for _, n := range b.cluster.Nodes {
		if n.Alive() {
			out = append(out, n.PID())
		}
	}
	return out
}

func (b *board) close() error {
	b.cluster.Close()
	return nil
}

func (b *board) open(ctx context.Context, callers int) (place, error) {
	leader, err := b.cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	endpoints := b.cluster.Endpoints(0)
	if b.atLeader {
		endpoints = []string{leader.GRPC}
	}
	own, err := bench.OpenBoard(ctx, bench.Target{Endpoints: endpoints, As: principal, Connections: b.connections,
		Callers: callers, Size: valueSize})
	return boardPlace{own, b.cluster, b.binary, leader, newHTTPClient(callers), callers}, err
}

type boardPlace struct {
	*bench.Board
	cluster *localcluster.Cluster
	binary  string
	leader  *localcluster.Node
	http    *http.Client
	callers int
}

func (p boardPlace) work(ctx context.Context, name string) (bench.Work, error) {
	switch name {
	case underFailures:
		return p.Work(ctx, appends)
	case setOverHTTP:
		return p.httpSets(valueSize), nil
	case setOverMCP:
		return p.mcpSets(), nil
	}
	return p.Work(ctx, name)
}
func (p boardPlace) feed() bench.Feed { return p.Feed() }
func (p boardPlace) close(ctx context.Context) error {
	p.http.CloseIdleConnections()
	return p.Close(ctx)
}

func (p boardPlace) failLeader(ctx context.Context, how fault) (func(context.Context) error, error) {
	strike, revive := p.cluster.KillLeader, p.cluster.Restart
	if how == stopped {
		strike, revive = p.stopLeader, func(n *localcluster.Node) error { return n.Signal(syscall.SIGCONT) }
	}
	victim, err := strike(ctx)
	return func(ctx context.Context) error {
		if err := revive(victim); err != nil {
			return err
		}
		// The node is asked itself, as those of the peers are. The others may notice it later.
		return await(ctx, victim.Name+" did not come back", func(ctx context.Context) error {
			_, err := probe(ctx, victim.Admin, "/readyz")
			return err
		})
	}, err
}

func (p boardPlace) stopLeader(ctx context.Context) (*localcluster.Node, error) {
	victim, err := p.cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	return victim, victim.Signal(syscall.SIGSTOP)
}
