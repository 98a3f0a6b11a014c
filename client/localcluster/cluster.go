package localcluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftboard/client"
	wirepb "raftboard/transport/pb"
)

// Options of a cluster.
type Options struct {
	Binary string                 // raftboard
	Dir    string                 // for data and logs; it must exist
	Nodes  int                    // 3 or 5, if one is to be killed
	Flags  []string               // of serve, for every node, beside those that a cluster needs
	TLS    bool                   // encrypt everything, with certificates made in Dir
	Auth   string                 // "token", with TLS; "" and "off": callers state their names
	As     string                 // who Cluster.Client is
	Say    func(who, what string) // hears what happens to the nodes
	HTTP   bool                   // the nodes also serve HTTP and MCP

	// Site gives a node's address, and a command such as nsenter that runs a program there. If it is nil, all use loopback.
	Site func(node int) (host string, enter []string)
}

// Times and bounds of what is done to nodes.
const (
	startWithin = 30 * time.Second
	electWithin = 20 * time.Second
	backWithin  = 45 * time.Second
	pollEvery   = 50 * time.Millisecond
)

// Cluster is some node processes and a client of them. One goroutine breaks it at a time.
type Cluster struct {
	Nodes  []*Node
	Client *client.Client
	CACert string                      // with TLS: the file that clients need
	TLS    func() (*tls.Config, error) // with TLS: what client.Config has it for

	o        Options
	reserved reservation
	down     string // the node that was killed on purpose and is not back yet
}

// Node is a node process with its addresses, which stay over restarts.
type Node struct {
	*Process
	Name              string
	GRPC, Raft, Admin string
	HTTP              string // "" without Options.HTTP
}

// Start starts the nodes and waits until all of them are voters of one cluster with a leader. A
// Cluster is returned with an error too, to be closed.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	if o.Site == nil {
		o.Site = func(int) (string, []string) { return "127.0.0.1", nil }
	}
	c := &Cluster{o: o}
	var refused error
	ports, reserved, err := reservePorts(4 * o.Nodes)
	c.reserved = reserved
	if err != nil {
		return c, err
	}
	for i := range o.Nodes {
		host, _ := o.Site(i)
		at := func(i int) string { return fmt.Sprintf("%s:%d", host, ports[i]) }
		c.Nodes = append(c.Nodes, &Node{Name: fmt.Sprintf("node-%d", i+1), GRPC: at(3 * i), Raft: at(3*i + 1), Admin: at(3*i + 2)})
		if o.HTTP {
			c.Nodes[i].HTTP = at(3*o.Nodes + i)
		}
	}
	if o.TLS {
		if err := c.secure(); err != nil {
			return c, err
		}
	}
	for _, n := range c.Nodes {
		if err := c.start(n); err != nil {
			return c, err
		}
	}
	if c.Client, err = client.Dial(client.Config{Endpoints: c.Endpoints(0), TLS: c.TLS, As: o.As, Name: "raftboard-" + o.As}); err != nil {
		return c, err
	}
	err = c.Await(ctx, startWithin, "the nodes did not form a cluster", func() bool {
		s, err := c.ask(ctx)
		if err != nil && !errors.Is(err, client.ErrUnavailable) {
			refused = err // as it would be every time
		}
		return refused != nil || s.GetLeader().GetNodeId() != "" && int(s.GetVoters()) == o.Nodes && allReady(s)
	})
	return c, errors.Join(refused, err)
}

// AwaitLevel waits until the cluster runs at the highest feature level that all its nodes allow.
func (c *Cluster) AwaitLevel(ctx context.Context) error {
	return c.Await(ctx, startWithin, "the cluster did not reach its newest feature level", func() bool {
		record := c.Status(ctx).GetCluster()
		var allowed []uint32
		for _, n := range record.GetNodes() {
			allowed = append(allowed, n.GetMaxLevel())
		}
		return len(allowed) == len(c.Nodes) && record.GetLevel() >= slices.Min(allowed)
	})
}

// Endpoints are the addresses of all nodes for a client, the n-th first.
func (c *Cluster) Endpoints(n int) (addrs []string) {
	for i := range c.Nodes {
		addrs = append(addrs, c.Nodes[(n+i)%len(c.Nodes)].GRPC)
	}
	return addrs
}

func (c *Cluster) start(n *Node) error {
	args := []string{"demo-node", "--node-name", n.Name, "--data-dir", filepath.Join(c.o.Dir, n.Name),
		"--grpc-addr", n.GRPC, "--raft-addr", n.Raft, "--admin-addr", n.Admin, "--cluster-name", "demo", "--auth", cmp.Or(c.o.Auth, "off"),
		"--bootstrap-expect", strconv.Itoa(len(c.Nodes)), "--join", strings.Join(c.Endpoints(0), ","), "--log-format", "json"}
	if c.o.TLS {
		p := c.certOf(n)
		args = append(args, "--tls-cert", p.Cert, "--tls-key", p.Key, "--tls-ca", p.CA)
	}
	if n.HTTP != "" {
		args = append(args, "--http-addr", n.HTTP)
	}
	_, enter := c.o.Site(slices.Index(c.Nodes, n))
	command := slices.Concat(enter, []string{c.o.Binary}, args, c.o.Flags)
	p, err := Spawn(command[0], c.o.Dir, n.Name, command[1:]...)
	if err == nil {
		n.Process = p
	}
	return err
}

func allReady(s *wirepb.StatusResponse) bool {
	for _, n := range s.GetNodes() {
		if !n.GetReady() {
			return false
		}
	}
	return len(s.GetNodes()) > 0
}

// Await polls until done, and says what went wrong with the end of a dead node's log.
func (c *Cluster) Await(ctx context.Context, within time.Duration, otherwise string, done func() bool) error {
	deadline := time.Now().Add(within)
	for !done() {
		for _, n := range c.Nodes {
			if n.Process != nil && !n.Alive() && n.Name != c.down {
				return fmt.Errorf("%s ended by itself: %s", n.Name, n.LastWords())
			}
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s within %v", otherwise, within)
		}
		select {
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Status asks for the state of the cluster; nil while nobody answers.
func (c *Cluster) Status(ctx context.Context) *wirepb.StatusResponse {
	s, err := c.ask(ctx)
	if err != nil {
		return nil
	}
	return s
}

func (c *Cluster) ask(ctx context.Context) (*wirepb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return c.Client.Cluster().Status(ctx, false)
}

// leader finds the process of the node that leads, or nil.
func (c *Cluster) leader(ctx context.Context) (*Node, uint64) {
	s := c.Status(ctx)
	for _, n := range c.Nodes {
		if n.Name == s.GetLeader().GetName() && s.GetLeader().GetName() != "" {
			return n, s.GetLeader().GetTerm()
		}
	}
	return nil, 0
}

// Leader waits until a node leads, and returns it.
func (c *Cluster) Leader(ctx context.Context) (leader *Node, err error) {
	err = c.Await(ctx, electWithin, "no leader was found", func() bool {
		leader, _ = c.leader(ctx)
		return leader != nil
	})
	return leader, err
}

// KillLeader kills whoever leads now, waits for the next leader, and returns the one that was killed.
func (c *Cluster) KillLeader(ctx context.Context) (*Node, error) {
	var victim *Node
	var term uint64
	err := c.Await(ctx, electWithin, "no leader was found to kill", func() bool {
		victim, term = c.leader(ctx)
		return victim != nil
	})
	if err != nil {
		return nil, err
	}
	c.down = victim.Name
	victim.Kill()
	began := time.Now()
	c.o.Say(victim.Name, fmt.Sprintf("killed; it led term %d", term))
	var next *Node
	var nextTerm uint64
	err = c.Await(ctx, electWithin, "no new leader came up", func() bool {
		next, nextTerm = c.leader(ctx)
		return next != nil && next != victim && nextTerm > term
	})
	if err != nil {
		return nil, err
	}
	c.o.Say(next.Name, fmt.Sprintf("leads term %d, %.1f s later", nextTerm, time.Since(began).Seconds()))
	return victim, nil
}

// Restart starts a node that was killed with the data that it left.
func (c *Cluster) Restart(victim *Node) error {
	if err := c.start(victim); err != nil {
		return err
	}
	c.down = ""
	c.o.Say(victim.Name, "started again")
	return nil
}

// AwaitBack waits until a node that was restarted takes part again.
func (c *Cluster) AwaitBack(ctx context.Context, victim *Node) error {
	lastHeard := "the status does not list it"
	err := c.Await(ctx, backWithin, victim.Name+" did not come back", func() bool {
		status, err := c.ask(ctx)
		if err != nil {
			lastHeard = "no node gave the status: " + err.Error()
		}
		for _, n := range status.GetNodes() {
			if n.GetName() == victim.Name {
				lastHeard = "it was not ready: " + n.GetNote()
				return n.GetReady()
			}
		}
		return false
	})
	if err != nil {
		return fmt.Errorf("%w; %s", err, lastHeard)
	}
	return nil
}

// Close ends the client and every node. It is safe at any stage.
func (c *Cluster) Close() {
	defer c.reserved.release()
	if c.Client != nil {
		c.Client.Close()
	}
	for _, n := range c.Nodes {
		if n.Process != nil {
			n.Kill()
		}
	}
}
