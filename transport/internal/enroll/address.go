package enroll

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"raftboard/internal/lazyregexp"
)

// ChooseAddress returns the IP address that a node advertises when it was told none. last is the address of its previous start,
// and stays as long as the machine has it. Otherwise ChooseAddress takes the local address of the first route that exists: to
// last, to one of the members, or to the internet. Without such a route it returns last, or else an address of the machine, or
// else 127.0.0.1. It ignores last if that is a loopback address.
func ChooseAddress(ctx context.Context, last string, members []string) string {
	if ip, err := netip.ParseAddr(last); err == nil && !ip.IsLoopback() {
		// The route to an address of this machine starts at that same address. The port does not matter, since nothing is sent.
		members = append([]string{net.JoinHostPort(last, "9")}, members...)
	} else {
		last = ""
	}
	// The last two addresses are reserved for documentation, so only a default route leads there.
	for _, target := range append(slices.Clone(members), "192.0.2.1:9", "[2001:db8::1]:9") {
		if source := sourceFor(ctx, target); source.IsGlobalUnicast() {
			return source.String()
		}
	}
	if last != "" { // the network is not up yet
		return last
	}
	if own := machineAddresses(); len(own) > 0 {
		return own[0]
	}
	return "127.0.0.1"
}

// sourceFor returns the local address from which the kernel would reach target. Connecting a UDP socket sends nothing.
func sourceFor(ctx context.Context, target string) netip.Addr {
	conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "udp", target)
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = conn.Close() }() // nothing was written
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// machineAddresses lists the addresses that other machines may reach, IPv4 first.
func machineAddresses() []string {
	var v4, v6 []string
	all, _ := net.InterfaceAddrs() // a sandbox may forbid it; --advertise and --cert-host then name them
	for _, a := range all {
		if network, is := a.(*net.IPNet); is && network.IP.IsGlobalUnicast() {
			if network.IP.To4() != nil {
				v4 = append(v4, network.IP.String())
			} else {
				v6 = append(v6, network.IP.String())
			}
		}
	}
	return append(v4, v6...)
}

// constant: what a certificate can hold as a DNS name.
var dnsName = lazyregexp.New(`^(\*\.)?[a-z0-9_][a-z0-9_-]{0,62}(\.[a-z0-9_][a-z0-9_-]{0,62})*$`)

// CertificateHost returns a name or an address in the form that a certificate holds, or "" if none can hold it.
func CertificateHost(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.IsUnspecified() {
			return ""
		}
		return ip.WithZone("").Unmap().String()
	}
	if host = strings.ToLower(strings.TrimSuffix(host, ".")); len(host) > 253 || !dnsName.MatchString(host) {
		return ""
	}
	return host
}

// CertificateHosts lists the given hosts and those of loopback. For a node that listens on all interfaces it adds the
// machine's name and addresses.
func CertificateHosts(given []string, allInterfaces bool) (hosts []string) {
	given = append(slices.Clone(given), "localhost", "127.0.0.1", "::1")
	if allInterfaces {
		name, _ := os.Hostname() // a machine without a name is reached by its addresses
		short, _, _ := strings.Cut(name, ".")
		given = slices.Concat(given, []string{name, short}, machineAddresses())
	}
	for _, host := range given {
		if host = CertificateHost(host); host != "" {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
