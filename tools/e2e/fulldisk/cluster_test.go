//go:build deploy

package fulldisk

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/needs"
	wirepb "raftboard/transport/pb"
)

const (
	valueBytes   = 50_000
	batchItems   = 8
	reserveBytes = 32 << 20
	patience     = 2 * time.Minute
)

type cluster struct {
	*localcluster.Cluster
	t       *testing.T
	binary  string
	volumes []volume
	posted  map[string]int // by group
}

func start(t *testing.T, flags ...string) *cluster {
	needs.Programs(t, "mkfs.ext4", "mount", "fallocate")
	c, dir := &cluster{t: t, binary: os.Getenv("RAFTBOARD_BIN"), posted: map[string]int{}}, t.TempDir()
	if c.binary == "" {
		c.binary = filepath.Join(dir, "raftboard")
		tool(t, "go", "build", "-o", c.binary, "raftboard/cmd/raftboard")
	}
	for i := range 3 {
		c.volumes = append(c.volumes, mount(t, filepath.Join(dir, fmt.Sprint("node-", i+1))))
	}
	var err error
	c.Cluster, err = localcluster.Start(t.Context(), localcluster.Options{Binary: c.binary, Dir: dir, Nodes: 3, As: "tester",
		Say:   func(who, what string) { t.Log(who, what) },
		Flags: append(flags, "--memory", "384MiB", "--min-free-mib", "8", "--snapshot-interval", "1s")})
	t.Cleanup(c.Close)
	check(t, err)
	t.Cleanup(func() {
		for i, n := range c.Nodes {
			if t.Failed() {
				t.Logf("%s has %d bytes free, and said:\n%s", n.Name, c.volumes[i].free(), n.LastWords())
			}
		}
	})
	return c
}

func (c *cluster) await(what string, done func() bool) {
	c.t.Helper()
	check(c.t, c.Await(c.t.Context(), patience, "it did not happen that "+what, done))
}

func (c *cluster) awaitVolumes(what string, done func(volume) bool) {
	c.t.Helper()
	for _, v := range c.volumes {
		c.await(what, func() bool { return done(v) })
	}
}

func (c *cluster) awaitNodes(what string, done func(*wirepb.NodeState) bool) {
	c.t.Helper()
	c.await(what, func() bool {
		status := c.Status(c.t.Context())
		return status.GetLeader() != nil && len(status.Nodes) == len(c.Nodes) && len(slices.DeleteFunc(status.Nodes, done)) == 0
	})
}

func (c *cluster) run(args ...string) (string, error) {
	args = append(args, "--endpoints", strings.Join(c.Endpoints(0), ","), "--as", "tester")
	out, err := exec.Command(c.binary, args...).CombinedOutput()
	return string(out), err
}

func (c *cluster) must(args ...string) {
	c.t.Helper()
	if out, err := c.run(args...); err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func item(group string, number int) *boardpb.Item {
	key := fmt.Sprintf("claims/%s/%d", group, number)
	word := fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	return &boardpb.Item{Key: key, Value: []byte(`"` + strings.Repeat(word, valueBytes/len(word)) + `"`)}
}

func (c *cluster) post(group string, megabytes int) {
	c.t.Helper()
	for range megabytes << 20 / (batchItems * valueBytes) {
		op := &boardpb.Enqueue{}
		for i := range batchItems {
			op.Items = append(op.Items, item(group, c.posted[group]+i))
		}
		_, err := c.Client.Board("default").Do(c.t.Context(), &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}})
		check(c.t, err)
		c.posted[group] += batchItems
	}
}

func (c *cluster) purge(group string) {
	c.t.Helper()
	c.must("cancel", "claims/"+group+"/*")
	c.must("purge", "claims/"+group+"/*", "--state", "cancelled")
	delete(c.posted, group)
}

// wantEveryValue reads what was posted through one node.
func (c *cluster) wantEveryValue(n *localcluster.Node) {
	c.t.Helper()
	onlyThere := func(ctx context.Context, addr string) (net.Conn, error) {
		if addr != n.GRPC {
			return nil, errors.New("this client keeps to one node")
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	direct, err := client.Dial(client.Config{Endpoints: []string{n.GRPC}, As: "tester", Dialer: onlyThere})
	check(c.t, err)
	defer func() { _ = direct.Close() }()
	for group, count := range c.posted {
		for i := range count {
			want := item(group, i)
			got, _, err := direct.Board("default").Get(c.t.Context(), want.Key, client.ReadOptions{})
			if err != nil || !bytes.Equal(got.GetEntry().GetValue(), want.Value) {
				c.t.Fatalf("%s has another value for %s: %v", n.Name, want.Key, err)
			}
		}
	}
}

func (c *cluster) snapshotAll() {
	for _, n := range c.Nodes {
		c.must("snapshot", "save", "-", "--node", n.Name)
	}
}

func (c *cluster) follower() (*localcluster.Node, volume) {
	leader, err := c.Leader(c.t.Context())
	check(c.t, err)
	next := (slices.Index(c.Nodes, leader) + 1) % len(c.Nodes)
	return c.Nodes[next], c.volumes[next]
}

// restartAll calls a function for each volume while no node runs.
func (c *cluster) restartAll(meanwhile func(volume)) {
	for i, n := range c.Nodes {
		n.Kill()
		meanwhile(c.volumes[i])
	}
	for _, n := range c.Nodes {
		check(c.t, c.Restart(n))
	}
}
