package main

import (
	"cmp"
	"net"

	"raftboard/transport"
)

// dashboardURL is where a browser finds the dashboard of a node that listens on addr, or "" without an HTTP port.
func dashboardURL(cfg transport.Config, addr string) string {
	bound, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	host, _, _ := net.SplitHostPort(cfg.HTTPAddr) // the certificate may have the name and not its address
	if net.ParseIP(bound).IsUnspecified() {
		host, _, _ = net.SplitHostPort(cfg.AdvertiseGRPC)
	}
	scheme := "http://"
	if cfg.TLS.Cert != "" {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(cmp.Or(host, "localhost"), port) + "/ui/"
}
