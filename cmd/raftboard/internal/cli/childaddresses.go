package cli

import (
	"net/url"
	"slices"
	"strings"

	"raftboard/client/profile"
)

// addresses are the gRPC endpoints or the HTTP URLs that child processes get. They begin as what the user has
// configured. The nodes' own addresses are added only if the user reaches the nodes directly, because children must not
// bypass a proxy or a tunnel.
type addresses struct {
	configured []string
	found      []string // as the nodes report them
	direct     bool     // a configured address has been seen to be a node's own
}

// take records the addresses that the nodes have reported. It keeps the old ones if no node has answered.
func (a *addresses) take(found []string) {
	if len(found) > 0 {
		a.found = found
		a.direct = a.direct || len(a.stillValid()) > 0
	}
}

func (a *addresses) stillValid() []string {
	return slices.DeleteFunc(slices.Clone(a.configured), func(addr string) bool {
		return !slices.Contains(a.found, addr) && !slices.Contains(a.found, strings.Replace(addr, "localhost:", "127.0.0.1:", 1))
	})
}

// current lists the configured addresses that are still valid, then the other nodes, and last the configured ones that
// no node has any more.
func (a *addresses) current() []string {
	if !a.direct {
		return a.configured
	}
	return profile.Behind(profile.Behind(a.stillValid(), a.found), a.configured)
}

// sharePort tells whether two lists of URLs have a scheme and port in common. If so, the configured URL is taken for
// another name of a node, and not for a proxy. The HTTP clients do the same, but compare only the ports.
func sharePort(some, others []string) bool {
	schemeAndPort := func(text string) string {
		if u, err := url.Parse(text); err == nil {
			return u.Scheme + u.Port()
		}
		return text
	}
	return slices.ContainsFunc(some, func(one string) bool {
		return slices.ContainsFunc(others, func(other string) bool { return schemeAndPort(one) == schemeAndPort(other) })
	})
}

func splitList(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }
