package main

import (
	"context"
	"net/http"
	"os"
	"path/filepath"

	"raftboard/cmd/raftboard/bench"
	"raftboard/deploy/localcluster"
)

const (
	principal = "peerbench"
	valueSize = 256
)

// board is our side.
type board struct {
	cluster     *localcluster.Cluster
	connections int
}

func startBoard(ctx context.Context, binary, home string, connections int, flags []string) (*board, error) {
	dir := filepath.Join(home, "raftboard")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	c, err := localcluster.Start(ctx, localcluster.Options{Binary: binary, Dir: dir, Nodes: 3, As: principal, Flags: flags, HTTP: true,
		Say: func(string, string) {}})
	if err != nil {
		c.Close()
		return nil, err
	}
	return &board{cluster: c, connections: connections}, nil
}

func (b *board) pids() (out []int) {
	for _, n := range b.cluster.Nodes {
		if n.Alive() {
			out = append(out, n.PID())
		}
	}
	return out
}

func (b *board) appends() string { return "append" }

func (b *board) killLeader(ctx context.Context) (func(context.Context) error, error) {
	victim, err := b.cluster.KillLeader(ctx)
	return func(ctx context.Context) error {
		if err := b.cluster.Restart(victim); err != nil {
			return err
		}
		return b.cluster.AwaitBack(ctx, victim)
	}, err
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
	own, err := bench.OpenBoard(ctx, bench.Target{Endpoints: b.cluster.Endpoints(0), As: principal, Connections: b.connections,
		Callers: callers, Size: valueSize})
	return boardPlace{own, leader, newHTTPClient(callers), callers}, err
}

type boardPlace struct {
	*bench.Board
	leader  *localcluster.Node
	http    *http.Client
	callers int
}

func (p boardPlace) work(ctx context.Context, name string) (bench.Work, error) {
	switch name {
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
