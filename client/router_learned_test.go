//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/client/profile"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/clustertest"
)

func mustWork(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func dialConfig(t *testing.T, cfg client.Config) *client.Client {
	t.Helper()
	c, err := client.Dial(cfg)
	mustWork(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// nodeWithLogin starts a secured cluster of one, and saves a login to it as the profile "test".
func nodeWithLogin(t *testing.T) (cluster *clustertest.Cluster, operator *client.Client) {
	t.Setenv("RAFTBOARD_CONFIG_DIR", t.TempDir())
	authority, err := certs.NewAuthority("test")
	mustWork(t, err)
	ca, err := authority.Write(t.TempDir(), certs.AuthorityName, false)
	mustWork(t, err)
	pair, err := authority.Issue(certs.Request{Name: "node", Hosts: []string{"127.0.1.1", "127.0.1.2"}, Nodes: true, TTL: 24 * time.Hour})
	mustWork(t, err)
	paths, err := pair.Write(t.TempDir(), "node", false)
	mustWork(t, err)
	paths.CA = ca.Cert
	cluster = clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
		cfg.Auth, cfg.TLS = transport.AuthToken, paths
	}})
	files, err := certs.OpenClient(paths)
	mustWork(t, err)
	operator = dialConfig(t, client.Config{Endpoints: cluster.Addrs(), TLS: files.Fresh(""), Dialer: cluster.Dial})
	_, token, err := operator.CreateCredential(t.Context(), &boardpb.Credential{Principal: "ann", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}, 0)
	mustWork(t, err)
	members, err := operator.Cluster().Membership(t.Context(), true)
	mustWork(t, err)
	login := profile.Profile{Name: "test", ClusterID: members.ClusterID, Endpoints: cluster.Addrs(), FollowMembers: true}
	_, err = profile.UserStore().Save(login, authority.Cert, token)
	mustWork(t, err)
	return cluster, operator
}

func savedConfig(t *testing.T, cluster *clustertest.Cluster) client.Config {
	t.Helper()
	cfg, err := client.ProfileConfig("test")
	mustWork(t, err)
	cfg.Dialer = cluster.Dial
	return cfg
}

func TestAnIdleClientOutlivesAReplacementOfAllNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		op := dial(t, cluster, "op", cluster.Addr(0), "127.0.1.2:8970", "127.0.1.3:8970")
		used := dial(t, cluster, "used", cluster.Addr(0))
		unused := dialConfig(t, client.Config{Endpoints: cluster.Addrs(), As: "unused", Dialer: cluster.Dial, OnMembers: func(client.Membership) {}})
		writeOnce(t, used)
		for gone, idle := range []time.Duration{2 * time.Second, 40 * time.Minute} { // the second outlasts a session
			time.Sleep(idle)
			replace(t, cluster, op.Cluster(), gone)
		}
		writeOnce(t, used)
		writeOnce(t, unused)
		_, err := used.Board("").As("other").Append(t.Context(), "facts/a", []byte("1"), client.AppendOptions{})
		mustWork(t, err)
	})
}

func TestIdleNamesOfAClientHoldNoSessionsAndStillFollowTheCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) { cfg.Limits.Sessions = 4 }})
		board := dial(t, cluster, "service", cluster.Addr(0)).Board("")
		writeAs := func(names ...string) {
			for _, name := range names {
				_, err := board.As(name).Append(t.Context(), "facts/a", []byte("1"), client.AppendOptions{})
				mustWork(t, err)
			}
		}
		writeAs("ann", "bob", "cy")
		time.Sleep(40 * time.Minute) // longer than a session lasts
		writeAs("dee", "eve")
		replace(t, cluster, dial(t, cluster, "op", cluster.Addr(0), "127.0.1.2:8970").Cluster(), 0)
		writeAs("ann")
	})
}

func TestALearnedAddressGetsTheTokenOnlyIfItIsOfTheSameCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, operator := nodeWithLogin(t)
		found, err := operator.Cluster().Membership(t.Context(), true)
		mustWork(t, err)
		call := func(configured, clusterID string) error {
			cfg := savedConfig(t, cluster)
			cfg.Endpoints = []string{configured}
			cfg.FindNodes = func() client.Membership { return client.Membership{ClusterID: clusterID, Endpoints: found.Endpoints} }
			_, err := dialConfig(t, cfg).Cluster().WhoAmI(t.Context())
			return err
		}
		mustWork(t, call("127.0.1.9:8970", found.ClusterID))
		mustWork(t, call(cluster.Addr(0), "before-a-recovery"))
		if err := call("127.0.1.9:8970", "another"); err == nil || !strings.Contains(err.Error(), "does not belong to the client's cluster") {
			t.Errorf("at the node of another cluster: %v", err)
		}
	})
}

func TestAProgramKeepsItsSavedLoginCurrentAndNamesTheFixIfAllAddressesAreDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, operator := nodeWithLogin(t)
		running, unused := dialConfig(t, savedConfig(t, cluster)), dialConfig(t, savedConfig(t, cluster))
		writeOnce(t, running)
		replace(t, cluster, operator.Cluster(), 0)
		time.Sleep(10 * time.Second)
		restarted := dialConfig(t, savedConfig(t, cluster))
		endpointsAre(t, restarted, cluster.Addr(1))
		writeOnce(t, unused)

		cluster.Kill(1)
		_, err := restarted.Cluster().WhoAmI(t.Context())
		if e, is := errors.AsType[*client.Error](err); !is || !strings.Contains(e.Result.Hint, "raftboard login") {
			t.Errorf("without any node: %v", err)
		}
	})
}

// distantConn is a connection in memory that claims to lead to another machine.
type distantConn struct{ net.Conn }

func (distantConn) LocalAddr() net.Addr  { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }
func (distantConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 2), Port: 1} }

func TestAClientLearnsNoLoopbackAddressFromAnotherMachine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newStage(t, "n1:1").nodes["n1:1"]
		n.knows(1, "n1:1", "127.0.0.1:2", "localhost:3", "n2:1")
		n.play(ledBy("[::1]:4", 9))
		c := dialConfig(t, client.Config{Endpoints: []string{"n1:1"}, As: "w1", Dialer: func(ctx context.Context, _ string) (net.Conn, error) {
			conn, err := n.lis.dial(ctx)
			return distantConn{conn}, err
		}})
		writeOnce(t, c)
		endpointsAre(t, c, "n1:1", "n2:1")
	})
}
