package client

import (
	"errors"
	"time"
)

// A leader that hangs or has lost its power closes no connection, and the cluster replaces it long before a try is over.
// So while the leader owes an answer and says nothing, the client asks other nodes, the witnesses, who leads.
// It gives up the session only once they name a successor, so a leader that is merely slow gets no call twice.
const (
	quietAfter = 250 * time.Millisecond
	askEvery   = 30 * time.Millisecond // at first; later each pause is the length of the silence divided by askSlower
	askSlower  = 12
)

var errSucceeded = errors.New("did not answer, and another node leads now")

// watchQuiet sets the timer that calls s.lookOut when the node may have been quiet for too long. Called with s.mu held.
func (s *session) watchQuiet() {
	if !s.watched {
		s.watched = true
		s.lookout.Reset(quietAfter)
	}
}

// quietFor is for how long the node has owed an answer and said nothing. A call that may wait at the node, such as
// a waiting claim, does not count. Called with s.mu held.
func (s *session) quietFor() (quiet time.Duration, owes bool) {
	now := time.Now()
	for _, x := range s.pending {
		if x.sent && !x.held {
			quiet, owes = max(quiet, now.Sub(x.sentAt)), true
		}
	}
	return min(quiet, now.Sub(s.heardAt)), owes
}

// crowded tells whether a call is late, and has shared the connection with many bytes. Called with s.mu held.
func (s *session) crowded() bool {
	for _, x := range s.pending {
		if !x.held && x.transfer.Crowded() && x.transfer.Age() >= quietAfter {
			return true
		}
	}
	return false
}

// lookOut runs on the session's timer for as long as the node owes an answer. If large values hold calls up, it opens the express
// connection, a second one for renewals. If the node is quiet, it asks a witness.
func (s *session) lookOut() {
	s.mu.Lock()
	quiet, owes := s.quietFor()
	s.watched = owes
	crowded := s.crowded()
	if quiet >= expressStallsAfter {
		s.stalledAt = time.Now()
	}
	switch {
	// Nothing is owed, so the timer stays off until watchQuiet sets it again.
	case !owes:
	case quiet < quietAfter:
		s.lookout.Reset(quietAfter - quiet)
	// This is the express session, or the link is busy and the node is known to be alive. Look again at a slow pace, because more
	// questions would only take a part of a slow link.
	case s.isExpress() || crowded && s.ep.alive():
		s.lookout.Reset(quietAfter)
	default:
		s.lookout.Reset(max(askEvery, quiet/askSlower))
	}
	s.mu.Unlock()
	if crowded {
		s.ep.pingExpress()
	}
	if quiet < quietAfter {
		return
	}
	r := s.ep.c.routes
	if s.leaveIfSucceeded() {
		return
	}
	if crowded && !s.ep.proxied.Load() && s.meter.Quiet() < quietAfter { // a large answer is arriving
		return
	}
	if other := r.witness(s.ep); other != nil {
		r.c.start(func() {
			r.askWhoLeads(other)
			s.leaveIfSucceeded()
		})
	}
}

// leaveIfSucceeded gives up a quiet session if another node has replaced its node as the leader, and tells whether it did. A call
// that was sent and cannot be repeated goes on waiting, because only this node can say what became of it.
func (s *session) leaveIfSucceeded() bool {
	s.mu.Lock()
	quiet, _ := s.quietFor()
	s.mu.Unlock()
	if s.isExpress() || quiet < quietAfter || !s.ep.c.routes.succeeded(s.ep) {
		return false
	}
	s.ep.drop(s)
	// Mark the endpoint as reported, because the end of the session is going to tell Config.OnState.
	s.ep.reported.Store(reportedDown)
	kind := failedSilent
	if s.ep.proxied.Load() { // the proxy itself is well
		kind = failedSoon
	}
	s.ep.c.routes.failed(s.ep, kind, errSucceeded, nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaving = errSucceeded
	for id, x := range s.pending {
		if x.repeat || !x.sent { // the call is safe to send to another node, so wake its caller without an answer
			delete(s.pending, id)
			x.gone = true
			x.done <- struct{}{}
		}
	}
	s.closeIfDone()
	return true
}

// succeeded tells whether ep has a successor as the leader. It returns true only once for each time that ep has led, so
// that a client which reaches no other node can still use ep as a slow follower.
func (r *router) succeeded(ep *endpoint) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ep.health.ledIn == 0 || ep.health.ledIn >= r.term {
		return false
	}
	ep.health.ledIn = 0
	return true
}

// witness chooses whom to ask about a quiet leader: the others take turns, and each has one question at a time.
// It returns nil if quiet is not the leader, or nobody can be asked.
func (r *router) witness(quiet *endpoint) *endpoint {
	r.mu.Lock()
	defer r.mu.Unlock()
	if quiet.health.ledIn == 0 {
		return nil
	}
	for range r.all {
		r.asked = (r.asked + 1) % len(r.all)
		if ep := r.all[r.asked]; ep != quiet && !ep.health.asking && !ep.outOfReach() {
			ep.health.asking = true
			return ep
		}
	}
	return nil
}

// askWhoLeads learns the leader from a witness. As in router.refresh, a missing answer is not recorded as a failure of that node.
func (r *router) askWhoLeads(witness *endpoint) {
	resp, err := witness.members()
	r.mu.Lock()
	defer r.mu.Unlock()
	witness.health.asking = false
	if err != nil {
		return
	}
	r.awake = witness
	sameCluster := r.list.cluster == "" || resp.ClusterId == r.list.cluster
	if sameCluster && resp.Leader.GetTerm() > r.term { // a witness may still name a leader that has stepped down
		r.learn(resp.Leader)
	}
}
