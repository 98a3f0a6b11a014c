package client

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client/profile"
	wirepb "raftboard/transport/pb"
)

// router knows the endpoints, which of them leads, and which have failed lately.
type router struct {
	c   *Client
	far atomic.Bool // a connection has taken slowHandshake or longer

	elsewhere      atomic.Bool           // a configured endpoint is on another machine
	clusterID      atomic.Value          // a string: the cluster that learned endpoints must belong to
	staying        atomic.Bool           // see stayConnected
	membersChanged chan struct{}         // wakes tellMembers; nil without Config.OnMembers
	saver          *profile.AddressSaver // nil without a saved login

	mu      sync.Mutex
	all     []*endpoint // members before the others; each as configured, then as learned
	leader  *endpoint
	term    uint64
	home    int // index of the endpoint used while no leader is known
	list    membership
	closed  bool
	settled bool          // calls no longer go through the first node; see forwardsMeanwhile
	asked   int           // index of the last witness
	awake   *endpoint     // the last witness that answered
	elected chan struct{} // closed, and replaced, when a leader follows the known one

	members  *wirepb.MembersResponse // the newest list that had other addresses
	searched time.Time               // when Config.FindNodes was last asked
}

// health is what the router remembers of an endpoint; guarded by router.mu.
type health struct {
	failures int // incidents since its last answer
	failedAt time.Time
	until    time.Time // not asked before, unless all are in the same position
	cause    error     // last failure, for the error text
	nodeID   string    // who answered there, until it could not be reached
	ledIn    uint64    // the term in which it led, until it answers as a follower or is left for its successor
	asking   bool      // it is being asked who leads
}

func newRouter(c *Client) (*router, error) {
	r := &router{c: c, elected: make(chan struct{})}
	for _, addr := range c.cfg.Endpoints {
		if r.find(addr, "") != nil {
			continue
		}
		ep, err := newEndpoint(c, addr)
		if err != nil {
			return nil, fmt.Errorf("client: endpoint %s: %w", addr, err)
		}
		ep.configured = true
		r.all = append(r.all, ep)
	}
	return r, nil
}

// find gives the endpoint where a node answers, under whatever name, or the one with its
// address.
func (r *router) find(addr, nodeID string) *endpoint {
	for _, ep := range r.all {
		if nodeID != "" && ep.health.nodeID == nodeID {
			return ep
		}
	}
	for _, ep := range r.all {
		if ep.addr == addr {
			return ep
		}
	}
	return nil
}

// place says which nodes a call wants.
type place int

const (
	atLeader    place = iota // the leader once it is known
	anywhere                 // whatever is at hand: watches, and reads that any node may answer
	atSuccessor              // the leader that was just elected, even if it could not help during the election
)

// pick chooses the endpoint for the next try. healthy is false when every endpoint has
// failed lately: the caller should wait before it asks this one, which failed longest ago.
func (r *router) pick(want place) (ep *endpoint, healthy bool) {
	ep, healthy, _ = r.pickUntilElection(want)
	return ep, healthy
}

// pickUntilElection is pick, with a channel that is closed when the next leader is heard of.
func (r *router) pickUntilElection(want place) (ep *endpoint, healthy bool, elected <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ep, healthy = r.choose(want)
	return ep, healthy, r.elected
}

// retryWhenAllFailed is how long a silent node is left alone while no other node helps either. Its usual wait is far
// longer than that of a dead or leaderless node, which would otherwise get every try after the majority has come back.
const retryWhenAllFailed = 2 * time.Second

// mayAsk tells whether an endpoint has been left alone for long enough. Called with r.mu held.
func (r *router) mayAsk(ep *endpoint, now time.Time) bool {
	if !now.Before(ep.health.until) {
		return true
	}
	allFailed := !slices.ContainsFunc(r.all, func(e *endpoint) bool { return e.health.failures == 0 })
	return allFailed && now.Sub(ep.health.failedAt) >= retryWhenAllFailed
}

// choose is called with r.mu held.
func (r *router) choose(want place) (ep *endpoint, healthy bool) {
	now := time.Now()
	if l := r.leader; want != anywhere && l != nil && !l.outOfReach() && (want == atSuccessor || !now.Before(l.health.until)) {
		if want == atLeader && r.forwardsMeanwhile(l) {
			return r.all[r.home], true
		}
		return l, true
	}
	for i := range r.all {
		at := (r.home + i) % len(r.all)
		switch e := r.all[at]; {
		case e.outOfReach():
		case r.mayAsk(e, now):
			r.home = at
			return e, true
		case ep == nil || e.health.until.Before(ep.health.until):
			ep = e
		}
	}
	return ep, false // a configured endpoint is never out of reach
}

// forwardsMeanwhile starts a far client's first connection to the leader, and tells whether the follower that has
// answered so far can take calls until it stands. A short command then waits for one handshake only.
// Called with r.mu held.
func (r *router) forwardsMeanwhile(leader *endpoint) bool {
	home := r.all[r.home]
	r.settled = r.settled || !r.far.Load() || home == leader || home.health.failures > 0 || home.health.ledIn > 0 ||
		!home.connected() || leader.connected()
	if !r.settled {
		leader.conn.Connect()
	}
	return !r.settled
}

// answered notes a good sign from an endpoint and what its answer said of the leader.
func (r *router) answered(ep *endpoint, nodeID string, leader *wirepb.Leader) {
	r.mu.Lock()
	ep.health.failures, ep.health.until, ep.health.cause = 0, time.Time{}, nil
	if nodeID != "" {
		ep.health.nodeID = nodeID
	}
	r.learn(leader)
	if ep.health.ledIn < leader.GetTerm() {
		ep.health.ledIn = 0
	}
	r.mu.Unlock()
	ep.reportAnswer()
	r.heard(ep)
}

// hint takes what an answer said of the leader and nothing else.
func (r *router) hint(leader *wirepb.Leader) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.learn(leader)
}

// failureKind decides how long an endpoint is left alone.
type failureKind int

const (
	failedBusy   failureKind = iota // it spoke, and could not help: draining, without a leader
	failedSoon                      // refused or unreachable
	failedSilent                    // said nothing at all: perhaps it swallows packets
)

// failed notes that an endpoint was of no use, and what it said of the leader.
func (r *router) failed(ep *endpoint, kind failureKind, cause error, leader *wirepb.Leader) {
	r.findNodes()
	first, most := 50*time.Millisecond, time.Second
	if kind == failedSilent {
		first, most = time.Second, 30*time.Second
	}
	if kind == failedBusy {
		defer r.heard(ep)
	} else {
		defer ep.reportFailure(kind, cause)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.settled = r.settled || r.leader != nil
	h := &ep.health
	h.failedAt = time.Now()
	if isNewIncident := !h.failedAt.Before(h.until); isNewIncident { // all calls that were under way report the same one
		h.failures++
	}
	h.until = h.failedAt.Add(backoff(h.failures-1, first, most))
	h.cause = cause
	r.list.soon()
	if kind != failedBusy {
		h.nodeID = "" // whoever it was may have moved
	}
	if r.all[r.home] == ep {
		r.home = (r.home + 1) % len(r.all)
	}
	if kind == failedSilent && r.leader == ep { // whatever silenced the leader may have hit other nodes too
		if at := slices.Index(r.all, r.awake); at >= 0 {
			r.home = at
		}
	}
	if r.leader == ep && (leader == nil || leader.GrpcAddr != ep.addr) {
		r.leader = nil
	}
	r.learn(leader)
}

// learn takes a hint that is not older than what is known. An address that is not among
// the endpoints becomes one, within the bound. A new leader is a reason to ask who the
// members are. Called with r.mu held.
func (r *router) learn(leader *wirepb.Leader) {
	if leader == nil || leader.GrpcAddr == "" || leader.Term < r.term {
		return
	}
	if l := r.leader; l != nil && leader.Term == r.term && leader.NodeId != "" && l.health.nodeID == leader.NodeId {
		return // as nearly every answer says
	}
	ep := r.find(leader.GrpcAddr, leader.NodeId)
	if ep == nil {
		if r.closed || !r.mayLearn(leader.GrpcAddr) || !r.room() {
			return
		}
		fresh, err := newEndpoint(r.c, leader.GrpcAddr)
		if err != nil {
			return
		}
		ep = fresh
		r.all = append(r.all, ep)
	}
	if leader.Term > r.term {
		r.list.soon()
		if r.term > 0 {
			close(r.elected)
			r.elected = make(chan struct{})
		}
	}
	ep.health.nodeID, ep.health.ledIn = leader.NodeId, leader.Term
	r.leader, r.term = ep, leader.Term
}

// causes names the last failure of each endpoint, for the error of a call that gave up. If one step
// mends them all, it answers that too and names the first failure alone.
func (r *router) causes() (said, step string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var parts []string
	for _, ep := range r.all {
		cause := ep.health.cause
		if cause == nil {
			continue
		}
		if mends := remedy(cause); len(parts) == 0 {
			step = mends
		} else if mends != step {
			step = ""
		}
		parts = append(parts, fmt.Sprintf("%s: %v", ep.addr, cause))
	}
	switch {
	case len(parts) == 0:
		return "no endpoint was asked", ""
	case step != "":
		return parts[0], step
	}
	return strings.Join(parts, "; "), ""
}

func (r *router) failures() (all []error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, ep := range r.all {
		all = append(all, ep.health.cause)
	}
	return all
}

func (r *router) close() error {
	r.mu.Lock()
	r.closed = true
	all := append([]*endpoint(nil), r.all...)
	r.mu.Unlock()
	var first error
	for _, ep := range all {
		if err := ep.conn.Close(); err != nil && first == nil {
			first = err
		}
	}
	return first
}

// pauses counts how often a call has waited. Its tries are no measure for the next wait, because it goes from one node
// to the next at once.
type pauses int

func (p *pauses) next() time.Duration {
	*p++
	return backoff(int(*p)-1, 50*time.Millisecond, time.Second)
}

// backoff gives the wait after n failures in a row: doubled each time from first up to
// most, then somewhere in its upper half, so that clients that failed together do not
// return together.
func backoff(n int, first, most time.Duration) time.Duration {
	d := most
	if n < 20 && first<<n < most {
		d = first << n
	}
	return d/2 + rand.N(d/2+1)
}
