package httpapi

import (
	"net/http"
	"regexp"
)

// nameHeader is a constant: the headers in which people guess that they give their name.
var nameHeader = regexp.MustCompile(`^(X-)?(Raftboard-|Board-)?(As|Agent|Author|Actor|User|Name|Worker|Principal)(-Id|-Name)?$`)

// noteOnNameHeader is for a caller who has tried to give a name, and is a guest all the same. A node cannot refuse
// an unknown header, because proxies add their own.
func (q *request) noteOnNameHeader() string {
	hasName := q.r.Header.Get("Authorization")+q.r.Header.Get("Raftboard-As")+q.r.Header.Get(headerAgent) != ""
	hasCertificate := q.r.TLS != nil && len(q.r.TLS.PeerCertificates) > 0
	nameMatters := q.endpoint.method == http.MethodPost || q.endpoint.id == "setKey" || q.endpoint.id == "readInbox"
	if hasName || hasCertificate || !nameMatters {
		return ""
	}
	for header := range q.r.Header {
		if nameHeader.MatchString(header) && q.r.Header.Get(header) != "" {
			return "the header " + header + " is ignored, so you act as guest; send your name in " + headerAgent
		}
	}
	return ""
}
