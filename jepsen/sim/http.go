package sim

import (
	"context"
	"net"
	"net/http"
)

const httpPort = "8972"

// DialHTTP implements workload.HTTPCluster.
func (r *Run) DialHTTP(name string) (*http.Transport, string, error) {
	dial := r.servers.Dialer(name)
	return &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) }}, "", nil
}

// URL implements workload.HTTPCluster.
func (r *Run) URL(node int) string { return "http://" + r.httpAddr(node) }

func (r *Run) httpAddr(node int) string {
	return net.JoinHostPort(r.servers.Member(node).Host, httpPort)
}
