package cli

import (
	"net/url"
	"slices"
	"strings"

	"raftboard/internal/login/profile"
)

// addresses are the endpoints or the URLs that children get.
type addresses struct {
	configured []string
	found      []string
	direct     bool // a configured one has been a node's own, so there is no proxy or tunnel to stay with
}

// take keeps the old addresses if no node has answered.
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

// current puts the configured addresses that no node has any more at the end.
func (a *addresses) current() []string {
	if !a.direct {
		return a.configured
	}
	return profile.Behind(profile.Behind(a.stillValid(), a.found), a.configured)
}

// sharePort is how the HTTP clients, too, tell another name of a node from a proxy.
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
