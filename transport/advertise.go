package transport

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"raftboard/transport/internal/wire"
)

const advertiseHint = "give the name or address by which the other nodes reach this one: --advertise n1.example.net"

// validateAdvertised refuses addresses that other nodes cannot dial. A node without --join may stay alone for good, so it may
// listen on all interfaces without --advertise. Such a node refuses any other that asks to join it (checkJoin in package peer).
func (c *Config) validateAdvertised() error {
	for _, a := range []struct{ port, listen, told string }{{"grpc", c.GRPCAddr, c.AdvertiseGRPC}, {"raft", c.RaftAddr, c.AdvertiseRaft}} {
		hasNoOwnAddress := a.told == "" && wire.Wildcard(a.listen)
		switch {
		case a.told != "" && !dialable(a.told):
			return &ConfigError{Setting: "advertise", Problem: fmt.Sprintf("other nodes cannot dial %q", a.told),
				Hint: fmt.Sprintf("%s, or with a port: --advertise-%s HOST:PORT", advertiseHint, a.port)}
		// A node that manages its own certificates needs no --advertise, because it chooses an address itself.
		case hasNoOwnAddress && len(c.Join) > 0 && !c.ManagesCertificates():
			return &ConfigError{Setting: a.port + "-addr", Problem: a.listen + " stands for all interfaces, so it needs --advertise", Hint: advertiseHint}
		}
	}
	return nil
}

func dialable(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || port == "" || wire.Wildcard(addr) {
		return false
	}
	_, err = netip.ParseAddr(host)
	isIP := err == nil
	return isIP || !strings.ContainsAny(host, ":/, ")
}

// warnOfLocalRaftPort warns if --raft-addr seems to have been forgotten. The nodes would then form a cluster over their gRPC
// ports, but never elect a leader.
func (c *Config) warnOfLocalRaftPort() {
	grpcHost, _, _ := net.SplitHostPort(c.GRPCAddr)
	raftHost, port, _ := net.SplitHostPort(c.RaftAddr)
	if len(c.Join) > 0 && !wire.Loopback(grpcHost) && wire.Loopback(raftHost) {
		c.Logger.Warn("nodes on other machines cannot reach the Raft port, because it is on loopback", "hint", "--raft-addr "+net.JoinHostPort(grpcHost, port))
	}
}

// httpHosts lists the host names that the HTTP port answers to, besides loopback and those of the certificate.
func (c *Config) httpHosts() []string {
	hosts := slices.Clone(c.HTTPHosts)
	for _, addr := range []string{c.HTTPAddr, c.GRPCAddr, c.AdvertiseGRPC} {
		if host, _, _ := net.SplitHostPort(addr); host != "" {
			host, _, _ = strings.Cut(host, "%") // a Host header leaves out an IPv6 zone
			hosts = append(hosts, host)
		}
	}
	return hosts
}
