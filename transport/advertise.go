package transport

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strings"
)

const advertiseHint = "give the name or address by which the other nodes reach this one: --advertise n1.example.net"

// advertised is the address that others are told to dial. A name stays a name: it may resolve differently on other
// machines, and differently tomorrow.
func (w *wire) advertised(configured, listenAddr string, listener net.Listener) string {
	host, port, _ := net.SplitHostPort(cmp.Or(configured, listenAddr))
	boundHost, boundPort, _ := net.SplitHostPort(listener.Addr().String())
	onlyIPCertified := w.files != nil && w.files.Names(host) != nil && w.files.Names(boundHost) == nil
	if configured == "" && (wildcard(listenAddr) || onlyIPCertified) {
		host = boundHost
	}
	if configured == "" || port == "0" {
		port = boundPort
	}
	return net.JoinHostPort(host, port)
}

// wildcard reports whether an address stands for all interfaces. Whoever dials it reaches their own machine.
func wildcard(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (host == "" || net.ParseIP(host).IsUnspecified())
}

// validateAdvertised refuses addresses that other nodes cannot dial. A node without --join may be alone for good, so
// it may listen on a wildcard; checkJoin then lets nobody join it.
func (c *Config) validateAdvertised() error {
	for _, a := range []struct{ port, listen, told string }{{"grpc", c.GRPCAddr, c.AdvertiseGRPC}, {"raft", c.RaftAddr, c.AdvertiseRaft}} {
		switch {
		case a.told != "" && !dialable(a.told):
			return &ConfigError{Setting: "advertise", Problem: fmt.Sprintf("other nodes cannot dial %q", a.told),
				Hint: fmt.Sprintf("%s, or with a port: --advertise-%s HOST:PORT", advertiseHint, a.port)}
		case a.told == "" && wildcard(a.listen) && len(c.Join) > 0:
			return &ConfigError{Setting: a.port + "-addr", Problem: a.listen + " stands for all interfaces, so it needs --advertise", Hint: advertiseHint}
		}
	}
	return nil
}

func dialable(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	_, notIP := netip.ParseAddr(host)
	return err == nil && port != "" && !wildcard(addr) && (notIP == nil || !strings.ContainsAny(host, ":/, "))
}

// warnOfLocalRaftPort catches a forgotten --raft-addr, with which nodes found a cluster and never elect a leader.
func (c *Config) warnOfLocalRaftPort() {
	grpcHost, _, _ := net.SplitHostPort(c.GRPCAddr)
	raftHost, port, _ := net.SplitHostPort(c.RaftAddr)
	if len(c.Join) > 0 && !loopback(grpcHost) && loopback(raftHost) {
		c.Logger.Warn("nodes on other machines cannot reach the Raft port, because it is on loopback", "hint", "--raft-addr "+net.JoinHostPort(grpcHost, port))
	}
}
