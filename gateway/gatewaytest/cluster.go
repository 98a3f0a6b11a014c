package gatewaytest

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"raftboard/client"
	"raftboard/gateway"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

const httpPort = "8972"

// Cluster is a cluster whose nodes serve HTTP.
type Cluster struct {
	*clustertest.Cluster
	HTTP   *http.Client
	Scheme string // of URL
	t      *testing.T
}

// Run starts a cluster inside a synctest bubble, where time is virtual, and runs the test against it.
func Run(t *testing.T, o clustertest.Options, test func(*testing.T, *Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, Start(t, o)) })
}

// Start starts a cluster for a test that is inside a bubble already.
func Start(t *testing.T, o clustertest.Options) *Cluster {
	t.Helper()
	configure := o.Configure
	o.Configure = func(i int, cfg *transport.Config) {
		host, _, _ := net.SplitHostPort(cfg.GRPCAddr)
		cfg.HTTPAddr, cfg.Gateway = net.JoinHostPort(host, httpPort), gateway.New
		if configure != nil {
			configure(i, cfg)
		}
	}
	c := &Cluster{Cluster: clustertest.Start(t, o), Scheme: "http", t: t}
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return c.Cluster.Dial(ctx, addr) }
	c.HTTP = &http.Client{Transport: &http.Transport{DialContext: dial, MaxIdleConnsPerHost: 64}}
	t.Cleanup(c.HTTP.CloseIdleConnections)
	return c
}

// URL is the address of a node's HTTP port, without a slash at the end.
func (c *Cluster) URL(i int) string {
	return c.Scheme + "://" + net.JoinHostPort(c.Member(i).Host, httpPort)
}

// Dial makes a gRPC client that states a name. It closes with the test.
func (c *Cluster) Dial(name string) *client.Client {
	c.t.Helper()
	cl, err := client.Dial(client.Config{Endpoints: c.Addrs(), As: name, Dialer: c.Cluster.Dial})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = cl.Close() })
	return cl
}
