package mcp

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"slices"
	"sync"

	"raftboard/gateway/caller"
	"raftboard/gateway/toolset"
)

const headerSessionID = "Mcp-Session-Id"

// openWaits are the calls that wait or search at this node. Up to protocol 2025-11-25 a client cancels a call with a
// notification in another request, and may leave the call's own request open. The SDK serves each request alone, so
// it would drop the notification, and the call would go on to claim an item for nobody.
type openWaits struct {
	mu    sync.Mutex
	calls map[callID][]*context.CancelFunc
}

// A callID includes the caller, so that nobody can cancel the call of another.
type callID struct {
	principal, credential, agent, board, session string
	job                                          uint64 // tells the credentials of jobs apart
	request                                      any    // a string or a number
}

type clientMessage struct {
	ID     any
	Method string
	Params struct {
		Name      string
		Arguments json.RawMessage
		RequestID any
	}
}

// register looks at a request before the SDK does. It records a call that can be cancelled, or
// cancels the call that a notification names. Call finish once the request has been answered.
func (o *openWaits) register(w http.ResponseWriter, r *http.Request, s *session, body []byte) (finish func()) {
	m := peekMessage(body)
	who := caller.From(r.Context())
	id := callID{s.agent.Principal, who.Actor.GetCredential(), who.Agent, s.agent.Board, r.Header.Get(headerSessionID), who.Actor.GetJob().GetId(), m.ID}
	isToolCall := m.Method == "tools/call" && isRequestID(m.ID)
	switch {
	case m.Method == "initialize":
		// All clients number their calls alike, so we give each client a session ID. It only serves to tell
		// the calls of different clients apart, and no node remembers it.
		w.Header().Set(headerSessionID, rand.Text())
	case m.Method == "notifications/cancelled" && isRequestID(m.Params.RequestID):
		id.request = m.Params.RequestID
		o.cancel(id)
	case isToolCall && toolset.Waits(m.Params.Name, m.Params.Arguments):
		// The session has two contexts. A call that waits ends with s.endWaits, and any other call with s.endCalls.
		var cancel context.CancelFunc
		s.endWaits, cancel = context.WithCancel(s.endCalls)
		return o.add(id, cancel)
	case isToolCall && (m.Params.Name == "bb_search" || m.Params.Name == "bb_view"):
		var cancel context.CancelFunc
		s.endCalls, cancel = context.WithCancel(s.endCalls)
		return o.add(id, cancel)
	}
	return func() {}
}

func isRequestID(v any) bool {
	_, text := v.(string)
	_, number := v.(float64)
	return text || number
}

// peekMessage decodes the body before the SDK does, which also reports its faults. Most
// calls neither wait, search nor cancel, so a scan for a few words spares them this second
// decoding.
func peekMessage(body []byte) (m clientMessage) {
	mentions := func(word string) bool { return bytes.Contains(body, []byte(word)) }
	// Each word is the end of a JSON string: the name of an argument, a tool or a method.
	mayMatter := slices.ContainsFunc([]string{`wait"`, `bb_search"`, `about"`, `cancelled"`, `initialize"`}, mentions)
	if !mayMatter || json.Unmarshal(body, &m) != nil {
		return clientMessage{}
	}
	return m
}

func (o *openWaits) add(id callID, cancel context.CancelFunc) (remove func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.calls == nil {
		o.calls = map[callID][]*context.CancelFunc{}
	}
	o.calls[id] = append(o.calls[id], &cancel)
	return func() {
		cancel()
		o.mu.Lock()
		defer o.mu.Unlock()
		o.calls[id] = slices.DeleteFunc(o.calls[id], func(other *context.CancelFunc) bool { return other == &cancel })
		if len(o.calls[id]) == 0 {
			delete(o.calls, id)
		}
	}
}

// cancel ends every wait with an ID. There are several only if clients share a name and send no session
// ID. One of them then has to ask again, which is better than claiming an item for a client that has left.
func (o *openWaits) cancel(id callID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, cancel := range o.calls[id] {
		(*cancel)()
	}
}
