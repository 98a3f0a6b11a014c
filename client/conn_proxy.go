package client

import (
	"strings"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// This file has what the client does differently when a proxy stands between it and the nodes.

// outOfReach tells whether a learned endpoint has failed and is still not connected. An endpoint is learned if its address came from
// the cluster and not from the Config. Behind a proxy or a mapped port, such an address never works, so calls skip it, and it
// connects only in the background. Otherwise calls would keep trying it after an outage, and never return to the proxy, which has a
// longer pause between its tries. Called with router.mu held.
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

// abandonSilent ends the silent session s if it goes through a proxy, so that the next call opens a new session. It reports whether
// it has done so. A proxy answers pings itself, so nothing else would end the stream to a node that hangs or has lost its power.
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

// heardWatch is called for each message of a watch. Behind a proxy, the watch and the session may reach different nodes,
// so the message's bytes must not count as progress of the session.
func (e *endpoint) heardWatch(message proto.Message) {
	const framing = 64 // of gRPC, HTTP/2 and TLS
	if e.proxied.Load() {
		e.meter.Discount(proto.Size(message) + framing)
	}
	e.c.routes.heard(e)
}
