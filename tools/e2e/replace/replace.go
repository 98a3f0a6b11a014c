package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/certs"
	wirepb "raftboard/transport/pb"
)

const patience = time.Minute

// AllNodes adds a new node and removes an old one until no old one is left. It needs the options that the cluster was started
// with. Afterwards c.Nodes are the new nodes, and c.Client has followed them.
func AllNodes(ctx context.Context, c *localcluster.Cluster, o localcluster.Options) error {
	for _, old := range slices.Clone(c.Nodes) {
		if err := add(ctx, c, o, old.Name+"-new"); err != nil {
			return err
		}
		if err := remove(ctx, c, old); err != nil {
			return err
		}
	}
	return nil
}

func add(ctx context.Context, c *localcluster.Cluster, o localcluster.Options, name string) error {
	ports, release, err := localcluster.ReservePorts(4)
	if err != nil {
		return err
	}
	defer release()
	addr := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports[i]) }
	n := &localcluster.Node{Name: name, GRPC: addr(0), Raft: addr(1), Admin: addr(2)}
	args := []string{"demo-node", "--node-name", name, "--data-dir", filepath.Join(o.Dir, name),
		"--grpc-addr", n.GRPC, "--raft-addr", n.Raft, "--admin-addr", n.Admin,
		"--auth", cmp.Or(o.Auth, "off"), "--join", strings.Join(c.Endpoints(0), ","), "--log-format", "json"}
	if o.HTTP {
		n.HTTP = addr(3)
		args = append(args, "--http-addr", n.HTTP)
	}
	if o.TLS {
		files, err := certify(filepath.Dir(c.CACert), name)
		if err != nil {
			return err
		}
		args = append(args, "--tls-cert", files.Cert, "--tls-key", files.Key, "--tls-ca", c.CACert)
	}
	if n.Process, err = localcluster.Spawn(o.Binary, o.Dir, name, append(args, o.Flags...)...); err != nil {
		return err
	}
	c.Nodes = append(c.Nodes, n)
	return c.Await(ctx, patience, name+" did not become a voter", func() bool { return hasJoined(c.Status(ctx), n) })
}

func hasJoined(status *wirepb.StatusResponse, n *localcluster.Node) bool {
	votes := slices.ContainsFunc(status.GetNodes(), func(s *wirepb.NodeState) bool {
		return s.Name == n.Name && s.Ready && s.Suffrage == "voter"
	})
	recorded := slices.ContainsFunc(status.GetCluster().GetNodes(), func(record *boardpb.Node) bool {
		return record.Name == n.Name && strings.HasSuffix(record.HttpUrl, n.HTTP)
	})
	return votes && recorded
}

func certify(dir, name string) (certs.Paths, error) {
	authority, err := certs.OpenAuthority(dir)
	if err != nil {
		return certs.Paths{}, err
	}
	pair, err := authority.Issue(certs.Request{Name: name, Hosts: []string{"127.0.0.1", "localhost"}, Nodes: true, TTL: 30 * 24 * time.Hour})
	if err != nil {
		return certs.Paths{}, err
	}
	return pair.Write(dir, name, false)
}

func remove(ctx context.Context, c *localcluster.Cluster, old *localcluster.Node) error {
	// Take the node off the list first. Otherwise Await would fail when the node's process ends.
	c.Nodes = slices.DeleteFunc(c.Nodes, func(n *localcluster.Node) bool { return n == old })
	defer old.Stop(patience)
	var refused error
	err := c.Await(ctx, patience, old.Name+" was not removed", func() bool {
		_, refused = c.Client.Cluster().Remove(ctx, old.Name)
		return refused == nil || errors.Is(refused, client.ErrNotFound) // the answer to an earlier try may have been lost
	})
	if err != nil {
		return errors.Join(err, refused)
	}
	return nil
}
