package httpapi

import (
	"net/http"
	"slices"

	"raftboard/internal/lazyregexp"
)

// nameHeader is a constant: the headers in which people try to give their name.
var nameHeader = lazyregexp.New(`^(X-)?(Raftboard-|Board-)?(As|Agent|Author|Actor|User|Name|Worker|Principal)(-Id|-Name)?$`)

// proxyHeader is a constant: those of them that a proxy may add by itself.
var proxyHeader = lazyregexp.New(`^(X-)?(User|Name|Principal)(-Id|-Name)?$`)

// notesNameHeader is a constant: the everyday routes whose answer points out a header that may be a proxy's.
var notesNameHeader = []string{"setKey", "appendItem", "postItems", "claim", "sendMessage", "readInbox"}

// unknownNameHeaders lists the headers that seem to name a caller who would act as guest.
func (q *request) unknownNameHeaders() (headers []string) {
	hasName := q.r.Header.Get("Authorization") != "" || q.r.Header.Get("Raftboard-As") != "" || q.r.Header.Get(headerAgent) != ""
	hasCertificate := q.r.TLS != nil && len(q.r.TLS.PeerCertificates) > 0
	needsName := q.endpoint.method != http.MethodGet || q.endpoint.id == "readInbox"
	if hasName || hasCertificate || !needsName {
		return nil
	}
	for header := range q.r.Header {
		if nameHeader.MatchString(header) && q.r.Header.Get(header) != "" {
			headers = append(headers, header)
		}
	}
	slices.Sort(headers)
	return headers
}

// refuseNameHeader keeps a write from being stored under another name than its caller meant.
func (q *request) refuseNameHeader() error {
	for _, header := range q.unknownNameHeaders() {
		if !proxyHeader.MatchString(header) {
			return badRequest(header, "send your name in "+headerAgent, "the header %s names no caller here, so you would act as guest", header)
		}
	}
	return nil
}

// noteOnNameHeader is for a header that may come from a proxy, whose users do mean to act as guest.
func (q *request) noteOnNameHeader() string {
	if headers := q.unknownNameHeaders(); len(headers) > 0 && slices.Contains(notesNameHeader, q.endpoint.id) {
		return "the header " + headers[0] + " is ignored, so you act as guest; send your name in " + headerAgent
	}
	return ""
}
