package httpapi

import (
	"slices"

	"raftboard/internal/system/lazyregexp"
)

// nameHeader is a constant: the headers in which people try to give their name.
var nameHeader = lazyregexp.New(`^(X-)?(Raftboard-|Board-)?(As|Agent|Author|Actor|User|Name|Worker|Principal)(-Id|-Name)?$`)

// notesNameHeader is a constant: the everyday routes for which the caller's name matters.
var notesNameHeader = []string{"setKey", "appendItem", "postItems", "claim", "sendMessage", "readInbox"}

// noteOnNameHeader warns a caller who gave a name in a header that the node ignores, and who
// therefore acts as guest. A node cannot refuse an unknown header, because proxies add their own.
func (q *request) noteOnNameHeader() string {
	hasName := q.r.Header.Get("Authorization")+q.r.Header.Get("Raftboard-As")+q.r.Header.Get(headerAgent) != ""
	hasCertificate := q.r.TLS != nil && len(q.r.TLS.PeerCertificates) > 0
	if hasName || hasCertificate || !slices.Contains(notesNameHeader, q.endpoint.id) {
		return ""
	}
	for header := range q.r.Header {
		if nameHeader.MatchString(header) && q.r.Header.Get(header) != "" {
			return "the header " + header + " is ignored, so you act as guest; send your name in " + headerAgent
		}
	}
	return ""
}
