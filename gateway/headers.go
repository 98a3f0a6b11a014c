package gateway

import (
	"fmt"
	"mime"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// checkOrigin keeps web pages away from the node, which matters most with authentication off. A page
// either sends its own Origin, or points its own host name at the node (DNS rebinding).
func (g *gateway) checkOrigin(r *http.Request) *boardpb.Result {
	host := hostOf(r.Host)
	own := g.node.IsOwnHost(host) || arrivedAt(r, host)
	if !own && !g.namesUpstream(r, host) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "Host",
			Message: fmt.Sprintf("this node does not answer to the host name %+.100q", host),
			Hint:    "use the node's own address; behind a proxy, start the node with --http-host NAME"}
	}
	// For a browser, "same-site" still means another origin, such as a sibling subdomain. The node's own pages are "same-origin".
	site := r.Header.Get("Sec-Fetch-Site")
	otherPage := site == "cross-site" || site == "same-site"
	for _, origin := range r.Header["Origin"] {
		if own && isSameOrigin(r, origin) {
			continue
		}
		if otherPage || anyPageCanPost(r) || !g.isProxyOrigin(origin) {
			return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "Origin",
				Message: fmt.Sprintf("web pages of %+.100q may not call this node", origin),
				Hint: "call the node from a program, without an Origin header; " +
					"if that address is a proxy for this node, start the node with --http-host NAME, and post as application/json"}
		}
	}
	// A page that loads a URL as an image or a script sends no Origin. A person may still follow a link.
	if otherPage && r.Header.Get("Sec-Fetch-Dest") != "document" {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "Sec-Fetch-Site",
			Message: "other web pages may not load anything from this node", Hint: "open the address directly"}
	}
	return nil
}

// isSameOrigin reports whether origin is the host that the request names. A proxy may end TLS, so a
// page of this node can be https while the request is not.
func isSameOrigin(r *http.Request, origin string) bool {
	return strings.EqualFold(origin, "https://"+r.Host) || r.TLS == nil && strings.EqualFold(origin, "http://"+r.Host)
}

// isProxyOrigin accepts any port and both schemes, because the node cannot know how its proxy listens.
func (g *gateway) isProxyOrigin(origin string) bool {
	page, err := url.Parse(origin)
	if err != nil || page.Scheme != "https" && page.Scheme != "http" {
		return false
	}
	return slices.ContainsFunc(g.node.ProxyHosts(), func(name string) bool { return strings.EqualFold(name, page.Hostname()) })
}

// anyPageCanPost tells whether r is a write that any web page could have sent, such as a page on another port of a proxy's host.
// Sec-Fetch-Site does not always expose such a page, because browsers leave that header out over plain HTTP. But to send JSON, a
// token or a write other than POST, the page needs permission (a CORS preflight), which no node grants. So only a POST without JSON
// or a token is suspect.
func anyPageCanPost(r *http.Request) bool {
	media, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if r.Method != http.MethodPost || r.Header.Get("Sec-Fetch-Site") == "same-origin" {
		return false
	}
	isJSON := err == nil && media == "application/json"
	return !isJSON && !strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ")
}

// namesUpstream tells whether host may be a proxy's own name for the nodes, which nginx sends as Host by default.
// It accepts only a name without a dot, because no attacker can register one. The local network could still point such a name at
// the node, so TLS is required too: a browser would then refuse the node's certificate.
func (g *gateway) namesUpstream(r *http.Request, host string) bool {
	return r.TLS != nil && len(g.node.ProxyHosts()) > 0 && !strings.ContainsAny(host, ".:")
}

func hostOf(addr string) string { return strings.ToLower((&url.URL{Host: addr}).Hostname()) }

func arrivedAt(r *http.Request, host string) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && hostOf(local.String()) == host
}

// checkPlaceholders notices a variable that an agent's host left unexpanded in its configuration.
func checkPlaceholders(h http.Header) *boardpb.Result {
	for _, name := range []string{"Authorization", "Raftboard-Agent", "Raftboard-As"} {
		if strings.Contains(h.Get(name), "${") {
			return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: name,
				Message: "the header " + name + " holds a literal ${…}, so its variable was not set",
				Hint:    "export the variable, then start the client again"}
		}
	}
	return nil
}
