package transport

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/planted"
	"raftboard/node"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

// leaderLink carries a command to the leader, and returns its result and whom that node takes for the leader.
type leaderLink interface {
	forward(ctx context.Context, to string, term uint64, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader)
}

// service is the one service layer: (context, actor, typed request) to Result. Every face
// (the session, the unary doubles, the HTTP gateway) is a thin adapter over it and adds
// no rule of its own.
type service struct {
	member   *localMember
	forward  leaderLink
	hooks    hookFuncs
	metrics  *metrics.Metrics
	logger   hclog.Logger
	receipts *receipts
	held     *heldCalls

	inFlight, exports, heldGate *gate
}

// newService returns a service that admits calls through inFlight.
func newService(local *localMember, forward leaderLink, hooks hookFuncs, inFlight *gate, m *metrics.Metrics, logger hclog.Logger) *service {
	return &service{member: local, forward: forward, hooks: hooks, metrics: m, logger: logger, receipts: newReceipts(), held: newHeldCalls(),
		inFlight: inFlight, exports: newGate("exports", maxExports), heldGate: newGate("claims that wait", maxHeld)}
}

// waitForLeader is the longest pause between two tries to find who leads.
const waitForLeader = 100 * time.Millisecond

// apply proposes one command for a caller and answers its Result, or that it was not done,
// or that this is not known. It waits for a leader and a majority at most unavailableAfter,
// and never longer than the context; a claim that may wait for its keys takes as long as that.
func (s *service) apply(ctx context.Context, actor *boardpb.Actor, request *wirepb.ApplyRequest) *wirepb.ApplyResponse {
	c := request.GetCommand()
	var answer *wirepb.ApplyResponse
	if waitOf(c) > 0 {
		answer = s.applyWaiting(ctx, actor, c)
	} else if c.MayRunAsJob() {
		answer = s.applyJob(ctx, actor, c, nil)
	} else {
		r, leader := s.applyNow(ctx, actor, c)
		answer = s.applied(s.told(ctx, c, r), leader)
	}
	s.readResult(ctx, c, answer.Result)
	return answer
}

// applyNow answers what a command comes to at once. Its call is in flight until then.
func (s *service) applyNow(ctx context.Context, actor *boardpb.Actor, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader) {
	if refused := s.enter(); refused != nil {
		return refused, nil
	}
	defer s.inFlight.leave()
	if refused := checkFromClient(c); refused != nil {
		return refused, nil
	}
	c.Actor = actor
	if c.GetFileWait().GetResume() {
		s.receipts.flushLoop(context.WithoutCancel(ctx), c.Board, c.Loop, s.proposeReceipts)
	}
	hooked := s.hooks.BeforeWrite != nil && board.Says(c)
	if n := s.member.node.Load(); n == nil || !n.IsLeader() || hooked { // where it is proposed it is checked as well
		if refused := fsm.Check(c); refused != nil {
			return refused, nil
		}
	}
	if hooked {
		return s.proposeHooked(ctx, c)
	}
	return s.propose(ctx, c)
}

// enter lets a call in while the server is open and not overrun.
func (s *service) enter() *boardpb.Result {
	if refused := s.member.notDraining(); refused != nil {
		return refused
	}
	return s.inFlight.enter()
}

// leave ends a call that enter let in.
func (s *service) leave() { s.inFlight.leave() }

// checkFromClient refuses what only a server may put into a command.
func checkFromClient(c *boardpb.Command) *boardpb.Result {
	if c.GetActor() != nil {
		return badField("command.actor", "the command names an actor; only the server does, from the credential (C11)",
			"leave actor unset")
	}
	if c.GetHooked() != nil {
		return badField("command.hooked", "the command says what hooks made of it; only the server does", "leave hooked unset")
	}
	if c.GetReceipts() != nil {
		return ofTheNodes()
	}
	return checkFromOutside(c, maxRequestBytes)
}

const maxAddedBytes = 2048 // by the first node: an actor of two names and some roles, and what hooks said

// checkForwarded refuses what no node sends: a command without the actor that the first
// node resolved, or with one that no credential can give, or larger than one that a client
// may send and what a node adds. Receipts alone are a node's own.
func checkForwarded(c *boardpb.Command) *boardpb.Result {
	if r := checkFromOutside(c, maxRequestBytes+maxAddedBytes); r != nil {
		return r
	}
	actor := c.GetActor()
	if c.GetReceipts() != nil && actor.GetPrincipal() == board.SystemActor().Principal && actor.ActingFor == "" {
		return nil // what another node showed its readers
	}
	if why := state.CheckName(actor.GetPrincipal()); why != "" && actor.GetPrincipal() != nodeOperator {
		return badField("command.actor", "the forwarded command's principal "+why, "")
	}
	if actor.ActingFor != "" {
		if why := state.CheckName(actor.ActingFor); why != "" {
			return badField("command.actor", "whom the forwarded command's principal acts for: "+why, "")
		}
	}
	for _, role := range actor.Roles {
		if _, known := boardpb.Role_name[int32(role)]; !known || role == boardpb.Role_ROLE_UNSPECIFIED {
			return badField("command.actor", fmt.Sprintf("the forwarded command's actor has role %d, which is none", role), "")
		}
	}
	return nil
}

func ofTheNodes() *boardpb.Result {
	return refuse(boardpb.Code_CODE_FORBIDDEN, "this command is proposed by the nodes themselves",
		"use the Cluster service (raftboard node …)")
}

// checkFromOutside refuses what nobody may send to a leader, be it a client or the node
// that a client asked.
func checkFromOutside(c *boardpb.Command, most int) *boardpb.Result {
	if c == nil {
		return badField("command", "the request holds no command", "send one command")
	}
	if c.Entropy != 0 {
		return badField("command.entropy", "the command brings its own entropy; the leader puts it in", "leave entropy unset")
	}
	switch c.Op.(type) {
	case *boardpb.Command_Lead, *boardpb.Command_Tick, *boardpb.Command_Level,
		*boardpb.Command_NodePut, *boardpb.Command_NodeDrop:
		return ofTheNodes()
	}
	if size := proto.Size(c); size > most {
		r := refuse(boardpb.Code_CODE_TOO_LARGE,
			fmt.Sprintf("the command has %d bytes; at most %d are taken", size, most), "send less in one command")
		r.Got, r.Limit, r.Field = uint64(size), uint64(most), "command"
		return r
	}
	return nil
}

// propose carries a command whose actor is resolved to whoever leads: here, or one hop
// away. A command that was not done is tried again, at the next leader if need be, while
// there is time: an election then costs its callers a pause and no error.
func (s *service) propose(ctx context.Context, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader) {
	if until, bounded := ctx.Deadline(); !bounded || time.Until(until) > proposeWithin() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, proposeWithin())
		defer cancel()
	}
	r, leader := s.proposeOnce(ctx, c)
	return s.proposeAgain(ctx, c, r, leader)
}

func proposeWithin() time.Duration {
	if planted.Bug("M35") { // the bug: as long as it takes
		return time.Hour
	}
	return unavailableAfter
}

// proposeAgain goes on after a try that came to r. The context has a deadline.
func (s *service) proposeAgain(ctx context.Context, c *boardpb.Command, r *boardpb.Result, leader *wirepb.Leader) (
	*boardpb.Result, *wirepb.Leader) {
	for wasNotDone(r) {
		// A try that the end of the call cuts short would turn this definite answer into "unknown".
		rest := pauseAfter(r)
		if until, _ := ctx.Deadline(); time.Until(until) < rest+waitForLeader || !pause(ctx, rest) {
			break
		}
		r, leader = s.proposeOnce(ctx, c)
	}
	return r, leader
}

// pauseAfter is how long a command that was not done rests before it is tried again: as
// long as it takes to find a new leader, and longer when the answer asks for that, as a
// leader does that has too much to do.
func pauseAfter(r *boardpb.Result) time.Duration {
	d := waitForLeader/2 + rand.N(waitForLeader/2)
	if r.RetryAfterMs > retryAfterMs { // more than every answer of this kind says
		d += time.Duration(r.RetryAfterMs) * time.Millisecond
	}
	return d
}

func (s *service) proposeOnce(ctx context.Context, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader) {
	n := s.member.node.Load()
	if n == nil {
		return s.member.noMember(), nil
	}
	if n.IsLeader() {
		return s.proposeHere(ctx, n, c), nil
	}
	leader, term := n.Leader()
	if leader == "" || leader == s.member.self.Id {
		return notDone("no leader is known: an election is under way, or this node cannot reach a majority",
			"repeat it, also at another node"), nil
	}
	s.metrics.Forwarded()
	return s.forward.forward(ctx, leader, term, c)
}

func (s *service) proposeHere(ctx context.Context, n *node.Node, c *boardpb.Command) *boardpb.Result {
	began := time.Now()
	r, err := n.Propose(ctx, c)
	if err != nil {
		return resultOf(err)
	}
	s.metrics.Committed(time.Since(began))
	return r
}

// applied wraps a Result, if it is not too large to send, with who answered and who leads.
func (s *service) applied(r *boardpb.Result, leader *wirepb.Leader) *wirepb.ApplyResponse {
	if leader == nil {
		leader = s.member.leader()
	}
	return &wirepb.ApplyResponse{Result: fitResult(r), Leader: leader, NodeId: s.member.self.Id}
}

// survives does what it is given, and answers for it if it panics.
func (s *service) survives(do func() *boardpb.Result) (r *boardpb.Result) {
	defer func() {
		if p := recover(); p != nil {
			r = s.panicked(p, debug.Stack())
		}
	}()
	return do()
}

// panicked answers a call whose handling panicked, and says where in the log.
func (s *service) panicked(p any, stack []byte) *boardpb.Result {
	s.logger.Error("a call panicked", "panic", p, "stack", string(stack))
	r := refuse(boardpb.Code_CODE_INTERNAL, "the call failed inside the server", "see the log of this node")
	r.Proposed = boardpb.Proposed_PROPOSED_UNKNOWN
	return r
}
