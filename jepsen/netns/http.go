package netns

import (
	"context"
	"net"
	"net/http"
)

const httpPort = "8972"

// DialHTTP implements workload.HTTPCluster. It connects in the same way as Dial, so the same faults hit its connections.
func (c *Cluster) DialHTTP(name string) (t *http.Transport, token string, err error) {
	dial := c.dialer(name)
	t = &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) }}
	if c.opt.TLS {
		config, err := c.secure.client()
		if err != nil {
			return nil, "", err
		}
		t.TLSClientConfig = config.Clone()
		t.TLSClientConfig.NextProtos = []string{"http/1.1"}
	}
	ctx, cancel := context.WithTimeout(context.Background(), tokenPatience)
	defer cancel()
	token, err = c.tokens.of(ctx, name)
	return t, token, err
}

// URL implements workload.HTTPCluster.
func (c *Cluster) URL(node int) string {
	if c.opt.TLS {
		return "https://" + httpAddr(node)
	}
	return "http://" + httpAddr(node)
}

func httpAddr(node int) string { return nodeAddr(node) + ":" + httpPort }
