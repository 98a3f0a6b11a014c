package httpapi

import (
	"strings"

	"raftboard/client"
)

// The headers of W3C Trace Context.
const (
	headerTraceParent = "traceparent"
	headerTraceState  = "tracestate"
)

// adoptTrace gives the items that this request posts its trace context. The node checks that. Several lines of a header are a list, which
// is right for tracestate, and makes a traceparent malformed.
func (q *request) adoptTrace() {
	list := func(name string) string {
		return strings.ToValidUTF8(strings.Join(q.r.Header.Values(name), ","), "\uFFFD")
	}
	if parent := list(headerTraceParent); parent != "" {
		q.ctx = client.WithTrace(q.ctx, client.Trace{Parent: parent, State: list(headerTraceState)})
		q.r = q.r.WithContext(q.ctx)
	}
}
