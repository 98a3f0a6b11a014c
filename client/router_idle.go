package client

import (
	"slices"
	"time"
)

// A node announces new members on its open sessions. This file keeps one session open while the client makes no calls.

// The pauses before an idle client opens a session. A client in use has opened its own by then.
const (
	idleFirstPause = time.Second
	idleLastPause  = 10 * time.Second
)

// idleTries is how often an idle client tries to open a session, which takes about an hour. A forgotten client must not dial a dead
// cluster for ever, so it then waits for its next call.
const idleTries = 500

// stayConnected keeps a stream open from now on, so that an idle client hears of new nodes before the last old one is gone.
// The clients of Board.As leave that to their parent, or each name ever used would hold one of the leader's sessions for good.
func (r *router) stayConnected() {
	if parent := r.c.parent; parent != nil {
		parent.routes.stayConnected()
		return
	}
	if r.staying.CompareAndSwap(false, true) {
		r.c.start(r.keepSession)
	}
}

// keepSession opens a session whenever the client has none. It records no failure of an endpoint, so that it never
// changes where a call goes.
func (r *router) keepSession() {
	defer r.staying.Store(false)
	var last *session
	misses := 0 // the tries since a node last answered on a session
	for misses < idleTries {
		if err := r.c.rest(r.c.ctx, backoff(misses, idleFirstPause, idleLastPause)); err != nil {
			return
		}
		s, busy := r.openStream()
		if s == nil && busy { // the client is in use, so it needs no extra session
			continue
		}
		if s == nil && !last.staysRefused() {
			s = r.openAnySession(misses)
		}
		misses++
		if s == nil {
			continue
		}
		select {
		case <-s.done:
		case <-r.c.ctx.Done():
			return
		}
		last = s
		if s.wasAnswered() {
			misses = 0
		}
	}
}

// openStream opens nothing. It returns a session that is open already, or nil, and tells whether a watch or a call is under way.
func (r *router) openStream() (open *session, busy bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, ep := range r.all {
		ep.mu.Lock()
		if ep.current != nil && !ep.current.over() {
			open = ep.current
		}
		busy = busy || ep.open > 0
		ep.mu.Unlock()
	}
	return open, busy
}

// openAnySession tries the endpoints in turn until a session opens. It begins at the leader, which calls will want too. After each
// miss it begins one endpoint further on, because a node may accept a session and then end it.
func (r *router) openAnySession(misses int) *session {
	r.findNodes()
	r.mu.Lock()
	all, first := slices.Clone(r.all), r.home
	if r.leader != nil {
		first = max(0, slices.Index(all, r.leader))
	}
	r.mu.Unlock()
	for i := range all {
		if s, err := all[(first+misses+i)%len(all)].session(r.c.ctx, connectTimeout); err == nil {
			return s
		}
	}
	return nil
}

func (s *session) wasAnswered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.heard
}

// staysRefused tells whether the nodes have refused this session, and the client has no new token. An idle client
// must not show them a revoked token again and again.
func (s *session) staysRefused() bool {
	if s == nil {
		return false
	}
	refused := s.refused(s.cause())
	return refused != nil && !s.ep.c.tokens().replaced(s.token, refused)
}
