package profile

import (
	"net"
	"slices"
)

// IsLocalTrial tells whether all endpoints are on this machine and none is the profile's. They then probably mean `raftboard dev`.
// Callers do not use the profile for them, so that scripts for that server go on working after a login.
func (p Profile) IsLocalTrial(endpoints []string) bool {
	return !slices.ContainsFunc(endpoints, func(addr string) bool { return !IsLoopback(addr) || slices.Contains(p.Endpoints, addr) })
}

// IsLoopback tells whether an endpoint means the caller's own machine.
func IsLoopback(endpoint string) bool {
	host, _, err := net.SplitHostPort(endpoint)
	if err != nil {
		return false
	}
	return host == "" || host == "localhost" || net.ParseIP(host).IsLoopback()
}
