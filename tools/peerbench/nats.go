package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"raftboard/client/localcluster"
)

// natsCluster is three NATS servers with JetStream.
type natsCluster struct {
	nodes       []*natsNode
	connections int
	places      int // counts the buckets and queues that were opened for measurements, to give each its own name
}

type natsNode struct {
	process
	client, monitor string // addresses
}

// startNATS starts three servers. It configures only what a cluster needs and whether every write is synced.
func startNATS(ctx context.Context, binary, home string, where site, connections int, syncAlways bool) (_ *natsCluster, err error) {
	c := &natsCluster{connections: connections}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()
	ports, err := localcluster.FreePorts(9)
	if err != nil {
		return nil, err
	}
	// at is the address with the i-th port. Server i has port i for its peers, port 3+i for clients and port 6+i for monitoring.
	at := func(i int) string {
		host, _ := where(i % 3)
		return fmt.Sprintf("%s:%d", host, ports[i])
	}
	sync := ""
	if syncAlways {
		sync = ", sync_interval: always"
	}
	for i := range 3 {
		name := fmt.Sprintf("nats-%d", i+1)
		file := filepath.Join(home, name+".conf")
		_, enter := where(i) // the words that start a program where server i runs
		n := &natsNode{process: process{name: name, home: home, command: append(enter, binary, "--config", file)}, client: at(3 + i), monitor: at(6 + i)}
		c.nodes = append(c.nodes, n)
		config := fmt.Appendf(nil, `server_name: %q
listen: %q
http: %q
jetstream { store_dir: %q%s }
cluster { name: peerbench, listen: %q, routes: ["nats://%s", "nats://%s"] }
`, name, n.client, n.monitor, filepath.Join(home, name), sync, at(i), at((i+1)%3), at((i+2)%3))
		if err := os.WriteFile(file, config, 0o600); err != nil {
			return nil, err
		}
		if err := n.start(); err != nil {
			return nil, err
		}
	}
	if err := await(ctx, "the NATS servers did not form a cluster", c.healthy); err != nil {
		return nil, err
	}
	for _, n := range c.nodes {
		if err := n.checkSync(ctx, syncAlways); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// checkSync makes sure that the server's setting sync_always is as wanted, because the report states that setting.
func (n *natsNode) checkSync(ctx context.Context, want bool) error {
	var state struct {
		Config struct {
			SyncAlways bool `json:"sync_always"`
		}
	}
	body, err := probe(ctx, n.monitor, "/jsz")
	if err == nil {
		err = json.Unmarshal(body, &state)
	}
	if err == nil && state.Config.SyncAlways != want {
		err = fmt.Errorf("%s runs with sync_always %t, and %t was asked for", n.name, !want, want)
	}
	return err
}

// healthy succeeds if every server is up to date with the cluster and with all its streams and consumers.
func (c *natsCluster) healthy(ctx context.Context) error {
	for _, n := range c.nodes {
		if _, err := probe(ctx, n.monitor, "/healthz"); err != nil {
			return fmt.Errorf("%s: %w", n.name, err)
		}
	}
	return nil
}

func (c *natsCluster) pids() (out []int) {
	for _, n := range c.nodes {
		if n.alive() {
			out = append(out, n.cmd.Process.Pid)
		}
	}
	return out
}

func (c *natsCluster) close() error {
	for _, n := range c.nodes {
		n.kill()
	}
	return nil
}
