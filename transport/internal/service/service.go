package service

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/semaphore"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
	"raftboard/node"
	"raftboard/transport/inprocess"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// leaderLink carries a command to the leader. It returns the command's result, and the leader as the answering node knows it.
type leaderLink interface {
	Forward(ctx context.Context, to string, term uint64, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader)
}

// Service runs a request for an actor, and returns its Result. The session, the unary calls and the HTTP gateway are thin
// adapters over it, and add no rule of their own.
type Service struct {
	member   *member.Local
	forward  leaderLink
	Hooks    Hooks
	Bells    Bells
	Indexes  *query.Indexes
	Files    OwnFiles
	metrics  *metrics.Metrics
	logger   hclog.Logger
	receipts *receipts
	held     *heldCalls
	verdicts keptVerdicts
	tallies  query.Tallies

	// If AnyKey is set, a write to an undeclared namespace declares that namespace. The service then calls AnyKey to report it.
	AnyKey    func(board string, declared *boardpb.Namespace)
	declaring *semaphore.Weighted // the lock for such declarations; see wholeSchema

	inFlight, exports, heldGate, searches *limits.Gate
	searchTurns                           searchTurns
	hookTurns                             hookTurns
	largeSelections                       chan struct{}
}

// New returns a service that admits calls through inFlight.
func New(local *member.Local, forward leaderLink, hooks Hooks, inFlight *limits.Gate, m *metrics.Metrics, logger hclog.Logger) *Service {
	return &Service{member: local, forward: forward, Hooks: hooks, metrics: m, logger: logger, receipts: newReceipts(), held: newHeldCalls(),
		hookTurns: make(hookTurns, max(0, hooks.StepsAtOnce)),
		inFlight:  inFlight, exports: limits.NewGate("exports", MaxExports), heldGate: limits.NewGate("claims that wait", MaxHeld),
		searches: limits.NewGate("searches", maxSearches), searchTurns: newSearchTurns(), largeSelections: make(chan struct{}, 1),
		declaring: semaphore.NewWeighted(wholeSchema)}
}

// WaitForLeader is the longest pause between two tries to find who leads.
const WaitForLeader = 100 * time.Millisecond

// Apply proposes one command for a caller. It returns the Result, or says that the command was not done, or that its outcome is
// unknown. It waits for a leader and a majority for at most limits.UnavailableAfter, unless a slow link is still carrying the
// command, and never longer than the context. A command that may wait on the board (WaitOf) or run as a job (applyJob) can take
// all of the context's time.
func (s *Service) Apply(ctx context.Context, actor *boardpb.Actor, request *wirepb.ApplyRequest) *wirepb.ApplyResponse {
	if refused := s.AdoptTrace(request); refused != nil {
		return s.Applied(refused, nil)
	}
	c := request.GetCommand()
	dropOverlappedDefaults(c)
	if MayClaim(c) && query.KnowsAttachments(ctx) {
		c.TakesAttachments = true
	}
	var answer *wirepb.ApplyResponse
	if WaitOf(c) > 0 {
		answer = s.applyWaiting(ctx, actor, c)
	} else if c.GetWithReport() != nil && proto.Size(c) > limits.MaxRequestBytes {
		answer = s.applyReportApart(ctx, actor, c)
	} else if c.MayRunAsJob() { // a command that may take many log entries, such as a fork
		answer = s.applyJob(ctx, actor, c, nil)
	} else {
		r, leader := s.applyNow(ctx, actor, c)
		answer = s.Applied(s.Told(ctx, c, r), leader)
	}
	answer.Result = s.WithRoomAdvice(actor, c, answer.Result)
	s.ReadResult(ctx, c, answer.Result)
	return answer
}

// MayClaim tells whether a command may claim an item. Apply sets TakesAttachments in such a command if its caller can handle
// attached files.
func MayClaim(c *boardpb.Command) bool {
	return c.GetClaim() != nil || c.GetClaimNext() != nil || c.GetComplete().GetNext() != nil || c.GetWorkBatch() != nil ||
		slices.ContainsFunc(c.GetTxn().GetOps(), func(op *boardpb.TxnOp) bool { return op.GetClaim() != nil })
}

// applyNow proposes a command and returns its first result, even if that says that the command waits on the board. The call
// counts as in flight until then.
func (s *Service) applyNow(ctx context.Context, actor *boardpb.Actor, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader) {
	if refused := s.Enter(); refused != nil {
		return refused, nil
	}
	defer s.inFlight.Leave()
	if refused := CheckFromClient(c); refused != nil {
		return refused, nil
	}
	c.Actor = actor
	// A resumed wait for files reports the changes that the caller's session (its loop) has not seen. So the board must first get
	// the receipts, which record what that session has just read.
	if c.GetFileWait().GetResume() {
		s.receipts.flushForLoop(context.WithoutCancel(ctx), c.Board, c.Loop, s.proposeReceipts)
	}
	// The hook is asked about the commands that store or delete an agent's text, which is what Says tests.
	hooked := s.Hooks.BeforeWrite != nil && board.Says(c)
	// A leader checks a command when it proposes it. The check is needed here only before the command is forwarded or shown to a
	// hook.
	if n := s.member.Node.Load(); n == nil || !n.IsLeader() || hooked {
		if refused := fsm.Check(c); refused != nil {
			return refused, nil
		}
	}
	if s.Hooks.BeforeWrite != nil {
		return s.proposeUnderHook(ctx, c)
	}
	c, _ = s.screenReports(ctx, c) // only a hook can be busy
	if s.AnyKey != nil {
		return s.proposeAnyKey(ctx, c)
	}
	return s.Propose(ctx, c)
}

// Enter lets a call in while the server is open and not overrun.
func (s *Service) Enter() *boardpb.Result { return s.enterAt(s.inFlight) }

func (s *Service) enterAt(gate *limits.Gate) *boardpb.Result {
	if refused := s.member.NotDraining(); refused != nil {
		return refused
	}
	return gate.Enter()
}

// Leave ends a call that Enter has admitted.
func (s *Service) Leave() { s.inFlight.Leave() }

// CheckFromClient refuses what only a server may put into a command.
func CheckFromClient(c *boardpb.Command) *boardpb.Result {
	if c.GetActor() != nil {
		return refusal.BadField("command.actor", "the command names an actor; only the server does, from the credential (C11)",
			"leave actor unset")
	}
	if c.GetHooked() != nil {
		return refusal.BadField("command.hooked", "the command says what hooks made of it; only the server does", "leave hooked unset")
	}
	if fromAnyNode(c) {
		return onlyFromNodes()
	}
	return checkFromOutside(c, limits.MaxRequestBytes)
}

// fromAnyNode tells whether a command is of a kind that any node, even a follower, sends in its own name.
func fromAnyNode(c *boardpb.Command) bool {
	switch c.GetOp().(type) {
	case *boardpb.Command_Receipts, *boardpb.Command_UploadBegin, *boardpb.Command_UploadEnd, *boardpb.Command_AttachmentSweep:
		return true
	}
	return false
}

const maxAddedBytes = 2048 // what the first node may add: an actor with two names and some roles, and the verdict of its hook

// CheckForwarded refuses a forwarded command that no honest node would send: one without an actor, one with an actor that no
// credential can give, or one that is larger than a client's command plus what a node adds.
func CheckForwarded(c *boardpb.Command) *boardpb.Result {
	if r := checkFromOutside(c, limits.MaxRequestBytes+maxAddedBytes); r != nil {
		return r
	}
	actor := c.GetActor()
	if fromAnyNode(c) && actor.GetPrincipal() == board.SystemActor().Principal && actor.ActingFor == "" {
		return nil
	}
	if why := state.CheckName(actor.GetPrincipal()); why != "" && actor.GetPrincipal() != auth.NodeOperator {
		return refusal.BadField("command.actor", "the forwarded command's principal "+why, "")
	}
	if actor.ActingFor != "" {
		if why := state.CheckName(actor.ActingFor); why != "" {
			return refusal.BadField("command.actor", "whom the forwarded command's principal acts for: "+why, "")
		}
	}
	for _, role := range actor.Roles {
		if _, known := boardpb.Role_name[int32(role)]; !known || role == boardpb.Role_ROLE_UNSPECIFIED {
			return refusal.BadField("command.actor", fmt.Sprintf("the forwarded command's actor has role %d, which is none", role), "")
		}
	}
	return nil
}

func onlyFromNodes() *boardpb.Result {
	return refusal.New(boardpb.Code_CODE_FORBIDDEN, "this command is proposed by the nodes themselves",
		"use the Cluster service (raftboard node …)")
}

// checkFromOutside makes the checks that apply both to a client's command and to a forwarded one.
func checkFromOutside(c *boardpb.Command, most int) *boardpb.Result {
	if c == nil {
		return refusal.BadField("command", "the request holds no command", "send one command")
	}
	if c.Entropy != 0 {
		return refusal.BadField("command.entropy", "the command brings its own entropy; the leader puts it in", "leave entropy unset")
	}
	if c.Stripped != nil {
		return refusal.BadField("command.stripped", "the command says that it was stripped; only the leader does that", "leave stripped unset")
	}
	switch c.Op.(type) {
	case *boardpb.Command_Lead, *boardpb.Command_Tick, *boardpb.Command_Level,
		*boardpb.Command_NodePut, *boardpb.Command_NodeDrop, *boardpb.Command_ScheduleDue:
		return onlyFromNodes()
	}
	if size := proto.Size(c); size > most {
		r := refusal.New(boardpb.Code_CODE_TOO_LARGE,
			fmt.Sprintf("the command has %d bytes; at most %d are taken", size, most), "send less in one command")
		r.Got, r.Limit, r.Field = uint64(size), uint64(most), "command"
		return r
	}
	return nil
}

// Propose carries a command whose actor is resolved to whoever leads: here, or one hop
// away. A command that was not done is tried again, at the next leader if need be, while
// there is time: an election then costs its callers a pause and no error.
func (s *Service) Propose(ctx context.Context, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader) {
	if until, bounded := ctx.Deadline(); !bounded || time.Until(until) > ProposeWithin() {
		var cancel context.CancelFunc
		ctx, cancel = transfer.WithTimeout(ctx, ProposeWithin())
		defer cancel()
	}
	r, leader := s.proposeOnce(ctx, c)
	return s.ProposeAgain(ctx, c, r, leader)
}

// ProposeWithin is how long a command may wait for a leader and a majority.
func ProposeWithin() time.Duration {
	if planted.Bug("M35") { // tests can plant this bug, in which a command waits almost without limit
		return time.Hour
	}
	return limits.UnavailableAfter
}

// ProposeAgain repeats a command whose last try had the result r, for as long as it is certainly not done and there is time. The
// context must have a deadline.
func (s *Service) ProposeAgain(ctx context.Context, c *boardpb.Command, r *boardpb.Result, leader *wirepb.Leader) (
	*boardpb.Result, *wirepb.Leader) {
	if !refusal.WasNotDone(r) {
		return r, leader
	}
	for changed := s.leaderChanged(); refusal.WasNotDone(r); {
		until, _ := ctx.Deadline()
		pause := pauseAfter(r)
		// The pause must leave time for the next try. A try that the deadline cuts short would turn "not done" into "unknown".
		longestPause := time.Until(until) - WaitForLeader
		// A short pause is cut to fit. Most elections end within it, so even a caller with little time should try again.
		if pause <= WaitForLeader {
			pause = min(pause, longestPause)
		}
		fits := 0 < pause && pause <= longestPause
		if !fits || ctx.Err() != nil || !inprocess.MayPause(ctx, pause) {
			break
		}
		select {
		case <-time.After(pause):
		case <-changed:
		case <-ctx.Done():
			return r, leader
		}
		changed = s.leaderChanged()
		r, leader = s.proposeOnce(ctx, c)
	}
	return r, leader
}

// leaderChanged returns a channel that is closed when the leader changes, or when this node becomes ready to lead. It is nil while
// this node is no member.
func (s *Service) leaderChanged() <-chan struct{} {
	if n := s.member.Node.Load(); n != nil {
		return n.LeaderChanged()
	}
	return nil
}

// pauseAfter is the pause before a command that was not done is tried again. It is about the time to find a new leader, and
// longer if the answer asks for that, as an overloaded leader does.
func pauseAfter(r *boardpb.Result) time.Duration {
	d := WaitForLeader/2 + rand.N(WaitForLeader/2)
	if r.RetryAfterMs > refusal.RetryAfterMs { // more than the default
		d += time.Duration(r.RetryAfterMs) * time.Millisecond
	}
	return d
}

func (s *Service) proposeOnce(ctx context.Context, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader) {
	n := s.member.Node.Load()
	if n == nil {
		return s.member.NoMember(), nil
	}
	if n.IsLeader() {
		return s.proposeHere(ctx, n, c), nil
	}
	leader, term := n.Leader()
	if leader == "" || leader == s.member.Self.Id {
		if outage := n.Outage(); outage != nil {
			return refusal.ResultOf(outage), nil
		}
		return refusal.NotDone("no leader is known: an election is under way, or this node cannot reach a majority",
			"repeat it, also at another node"), nil
	}
	s.metrics.Forwarded()
	return s.forward.Forward(ctx, leader, term, c)
}

func (s *Service) proposeHere(ctx context.Context, n *node.Node, c *boardpb.Command) *boardpb.Result {
	began := time.Now()
	defer transfer.ExcuseWhile(ctx, func() bool { return Replicating(n) })()
	r, err := n.Propose(ctx, c)
	if err != nil {
		return refusal.ResultOf(err)
	}
	s.metrics.Committed(time.Since(began))
	return r
}

// Applied wraps a Result, if it is not too large to send, with who answered and who leads.
func (s *Service) Applied(r *boardpb.Result, leader *wirepb.Leader) *wirepb.ApplyResponse {
	if leader == nil {
		leader = s.leaderFor(r)
	}
	return &wirepb.ApplyResponse{Result: limits.FitResult(r), Leader: leader, NodeId: s.member.Self.Id, ElectionDelayMs: s.electionDelayMs(r)}
}

// leaderFor returns the leader to report beside a result. A refused caller goes on trying for as long as it is told of a leader.
// So a refusal as unavailable reports none if this node has lost contact with its leader.
func (s *Service) leaderFor(r *boardpb.Result) *wirepb.Leader {
	if n := s.member.Node.Load(); r.GetCode() == boardpb.Code_CODE_UNAVAILABLE && n != nil && n.LeaderLost() {
		return nil
	}
	return s.member.Leader()
}

// electionDelayMs is the extra time that an election needs if the voters are far apart. A caller who finds the cluster unavailable
// should wait that much longer. It is 0 for any other result.
func (s *Service) electionDelayMs(r *boardpb.Result) int64 {
	if n := s.member.Node.Load(); n != nil && r.GetCode() == boardpb.Code_CODE_UNAVAILABLE {
		return n.ElectionDelay().Milliseconds()
	}
	return 0
}

// Survives calls do, and turns a panic into a Result.
func (s *Service) Survives(do func() *boardpb.Result) (r *boardpb.Result) {
	defer func() {
		if p := recover(); p != nil {
			r = s.Panicked(p, debug.Stack())
		}
	}()
	return do()
}

// Panicked logs a panic with its stack, and returns the answer for the call that it ended.
func (s *Service) Panicked(p any, stack []byte) *boardpb.Result {
	s.logger.Error("a call panicked", "panic", p, "stack", string(stack))
	r := refusal.New(boardpb.Code_CODE_INTERNAL, "the call failed inside the server", "see the log of this node")
	r.Proposed = boardpb.Proposed_PROPOSED_UNKNOWN
	return r
}
