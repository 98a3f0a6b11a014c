package peer

import (
	"context"
	"fmt"
	"net"
	"strings"
)

// targets turns the values of --join into addresses. It keeps host:port as it is, and resolves dns:///name:port to all addresses
// of that name.
func (e *Enlistment) targets(ctx context.Context) []string {
	var addrs []string
	named := map[string]string{}
	for _, j := range e.cfg.Join {
		name, dns := strings.CutPrefix(j, "dns:///")
		if !dns {
			addrs = append(addrs, j)
			continue
		}
		found, err := resolve(ctx, name)
		if err != nil {
			e.logger.Debug("a name in --join does not resolve", "name", name, "error", err)
		}
		// Remember the DNS name behind each IP address, because the node's certificate is checked against that name. A name
		// without a port needs no such entry: its SRV records give host names, not IP addresses.
		if host, _, err := net.SplitHostPort(name); err == nil {
			for _, addr := range found {
				named[addr] = host
			}
		}
		addrs = append(addrs, found...)
	}
	e.mu.Lock()
	e.named = named
	e.mu.Unlock()
	return addrs[:min(len(addrs), maxJoinTargets)]
}

// resolve looks up name:port, or, without a port, the SRV records of the name.
func resolve(ctx context.Context, name string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	var addrs []string
	host, port, err := net.SplitHostPort(name)
	if err != nil {
		_, records, err := net.DefaultResolver.LookupSRV(ctx, "", "", name)
		for _, r := range records {
			addrs = append(addrs, net.JoinHostPort(strings.TrimSuffix(r.Target, "."), fmt.Sprint(r.Port)))
		}
		return addrs, err
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	for _, ip := range ips {
		addrs = append(addrs, net.JoinHostPort(ip, port))
	}
	return addrs, err
}
