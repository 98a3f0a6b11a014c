package transport

import (
	"net"
	"net/url"

	"raftboard/fsm/state"
	"raftboard/transport/internal/wire"
)

// httpURL returns the URL of the HTTP port, or "" if there is no such port. The URL has the host as it was configured, because a
// certificate may hold that name but not the address behind it. The URL has no host if the gRPC port is on the same host: the
// client then uses the name by which it reached the gRPC port.
func (s *Server) httpURL() string {
	if s.httpListener == nil {
		return ""
	}
	host, _, _ := net.SplitHostPort(s.cfg.HTTPAddr)
	if grpcHost, _, _ := net.SplitHostPort(s.cfg.GRPCAddr); host == grpcHost {
		host = ""
	}
	_, port, _ := net.SplitHostPort(s.HTTPAddr())
	at := url.URL{Scheme: "http", Host: net.JoinHostPort(host, port)}
	if s.wire.Files != nil {
		at.Scheme = "https"
	}
	return at.String()
}

// advertisedURL is like httpURL, but for clients that have not reached this node yet, so the URL must have a host. It returns ""
// if no host is known.
func (s *Server) advertisedURL(advertisedGRPC string) string {
	at, err := url.Parse(s.httpURL())
	if err != nil || at.Port() == "" {
		return ""
	}
	if wire.Wildcard(at.Host) {
		host, _, _ := net.SplitHostPort(advertisedGRPC)
		at.Host = net.JoinHostPort(host, at.Port())
	}
	if wire.Wildcard(at.Host) || len(at.String()) > state.MaxNodeText {
		return ""
	}
	return at.String()
}
