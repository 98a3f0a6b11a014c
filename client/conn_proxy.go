package client

import (
	"strings"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// outOfReach tells that an endpoint which the client has learned failed, and is still not connected. Behind a proxy or
// a mapped port that lasts for ever, so the endpoint only connects in the background. If calls went on trying it, they
// would never return to a proxy that has a longer pause after an outage. Called with router.mu held.
func (e *endpoint) outOfReach() bool {
	if e.configured || e.health.failures == 0 || e.connected() {
		return false
	}
	e.conn.Connect()
	return true
}

// noteProxy looks at the header of an answer. A proxy names itself there, and a node does not.
func (e *endpoint) noteProxy(header metadata.MD) {
	if len(header.Get("server")) > 0 {
		e.proxied.Store(true)
	}
}

// abandonSilent makes the next call open a new session if a proxy carries this one, and reports whether it does. A proxy
// answers pings itself, so nothing else would end the stream to a node that hangs or has lost its power.
func (e *endpoint) abandonSilent(s *session) bool {
	if !e.proxied.Load() {
		return false
	}
	e.drop(s)
	s.finish(errSilent)
	return true
}

// withoutErrorPage shortens what gRPC says of a proxy's error page, which it quotes in full.
func withoutErrorPage(message string) string {
	if rest, found := strings.CutPrefix(message, "unexpected HTTP status code received from server: "); found {
		httpStatus, _, _ := strings.Cut(rest, ";")
		return "a proxy or web server answered " + httpStatus
	}
	return message
}

// heardWatch is told of each message of a watch. Behind a proxy it may come from another node than the session's, and is
// no sign of that one's progress.
func (e *endpoint) heardWatch(message proto.Message) {
	const framing = 64 // of gRPC, HTTP/2 and TLS
	if e.proxied.Load() {
		e.meter.Discount(proto.Size(message) + framing)
	}
	e.c.routes.heard(e)
}
