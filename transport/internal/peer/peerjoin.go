package peer

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/node"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/wire"
	wirepb "raftboard/transport/pb"
)

// Handler answers the calls of the Peer service that concern membership.
type Handler struct {
	wirepb.UnimplementedPeerServer
	member *member.Local
	enlist *Enlistment
}

// Handler returns the answering side of the enlistment, which is how this node finds or founds its cluster.
func (e *Enlistment) Handler() *Handler { return &Handler{member: e.member, enlist: e} }

// CheckCaller refuses a call that does not come from another node of this cluster. Otherwise it returns the local Raft node.
func (f *Handler) CheckCaller(ctx context.Context) (*node.Node, error) {
	n := f.member.Node.Load()
	if n == nil {
		// The call may be meant for a dead node that this empty one replaces. The two often have the same name, so a name in the
		// message would only confuse.
		if f.enlist.ClusterID() == "" && f.enlist.checkAddressee(ctx) != nil {
			return nil, status.Error(codes.Unavailable, "a node with an empty data directory answers at its address")
		}
		return nil, status.Error(codes.Unavailable, f.member.NoMember().Message)
	}
	err := checkPeer(ctx, f.enlist.ClusterID(), func(id string) bool {
		return id != f.member.Self.Id && f.member.NodeByID(id) != nil // a node never asks itself
	})
	if err != nil {
		return nil, err
	}
	return n, f.enlist.checkAddressee(ctx)
}

// Hello tells who this node is, which cluster it belongs to, and which nodes it knows. It is how fresh nodes, which have no
// cluster yet, find each other, and how members learn of new addresses (RAFT P27).
func (f *Handler) Hello(ctx context.Context, request *wirepb.HelloRequest) (*wirepb.HelloResponse, error) {
	if err := grpc.SetHeader(ctx, metadata.Pairs(processHdr, f.enlist.process)); err != nil {
		return nil, err
	}
	answer := f.enlist.answerHello(ctx, request)
	// answerHello looks for a rival: another process with the caller's id. If ctx cut that search short, the answer wrongly names
	// a rival, which would stop the caller. So the call then fails instead.
	return answer, status.FromContextError(ctx.Err()).Err()
}

func (e *Enlistment) answerHello(ctx context.Context, request *wirepb.HelloRequest) *wirepb.HelloResponse {
	ours, caller := e.ClusterID(), request.GetNode()
	_, hasIntent, err := e.dir.Intent() // an intent is the plan of a new cluster, which this node has accepted
	answer := &wirepb.HelloResponse{ClusterId: ours, Node: e.self, Timing: timingOf(e.cfg.Timing),
		Fresh: ours == "", HasIntent: err == nil && hasIntent}
	switch {
	case caller.GetId() == "" || caller.GetName() == "":
		answer.Refused = "a hello needs the id and the name of who calls"
	case request.To != "" && request.To != e.self.Id:
		answer.Refused = fmt.Sprintf("this is node %s (%s), not %s", e.self.Id, e.self.Name, refusal.Clip(request.To, 64))
	case request.ClusterId != "" && ours != "" && request.ClusterId != ours:
		answer.Refused = fmt.Sprintf("this node belongs to cluster %s, not %s", ours, refusal.Clip(request.ClusterId, 64))
	case caller.Name == e.self.Name && caller.Id != e.self.Id:
		answer.Refused = fmt.Sprintf("the name %s is held by node %s; if that is gone for good, run `raftboard node remove %s`",
			e.self.Name, e.self.Id, e.self.Id)
	case caller.MaxLevel > 0: // a node that only asks who answers here states no level
		answer.Refused = tooOld(caller)
	}
	if answer.Refused != "" {
		return answer
	}
	if ours != "" {
		if live := e.rival(ctx, caller); live != nil { // tell the caller of its rival, because the caller may have to stop
			answer.Refused, answer.Nodes = rivalAt(live.GrpcAddr)+": "+rivalHint, []*boardpb.Node{live}
			return answer
		}
	}
	switch {
	case caller.Id == e.self.Id: // --join may list this node too
	case ours == "" && request.ClusterId == "": // both nodes are fresh
		if sameTiming(request.Timing, e.cfg.Timing) {
			e.noteFreshNode(caller, request.Seen)
		}
	case ours != "" && request.ClusterId == ours && e.member.NodeByID(caller.Id) != nil: // both are members of one cluster
		e.book.learn(caller)
		e.Links.noteGreeting(caller.Id, request.Timing)
		e.greeted(caller.Id)
	}
	answer.Seen, answer.Leader = e.seenIDs(), e.member.Leader()
	if request.ClusterId == ours {
		answer.Nodes = e.book.all()
	}
	return answer
}

// Intent asks a fresh node to accept, durably and once, what the new cluster will be.
func (f *Handler) Intent(ctx context.Context, request *wirepb.IntentRequest) (*wirepb.IntentResponse, error) {
	if err := f.enlist.checkAddressee(ctx); err != nil {
		return nil, err
	}
	e := f.enlist
	refused := func(why string) (*wirepb.IntentResponse, error) {
		return &wirepb.IntentResponse{ClusterId: e.ClusterID(), Why: why}, nil
	}
	if e.cfg.BootstrapExpect != len(request.Members) {
		return refused(fmt.Sprintf("this node expects %d founding nodes, not %d", e.cfg.BootstrapExpect, len(request.Members)))
	}
	in := node.NewIntent(request.ClusterId, request.ClusterName, request.Members)
	if e.cfg.ClusterName != "" && in.ClusterName != e.cfg.ClusterName {
		return refused(fmt.Sprintf("this node is to belong to cluster %q", e.cfg.ClusterName))
	}
	if err := e.dir.AcceptIntent(in); err != nil {
		return refused(err.Error())
	}
	for _, n := range request.Members {
		e.book.learnSecondHand(e.current(n, nil))
	}
	if err := e.dir.SetCluster(in.ClusterID, in.ClusterName); err != nil {
		return refused(err.Error())
	}
	e.done()
	return &wirepb.IntentResponse{Accepted: true, ClusterId: in.ClusterID}, nil
}

// Join admits a new node, or records the present addresses of a member. Only the leader does that, so another node forwards the
// call once.
func (f *Handler) Join(ctx context.Context, request *wirepb.JoinRequest) (*wirepb.JoinResponse, error) {
	n := f.member.Node.Load()
	if n == nil {
		return nil, refusal.StatusOf(f.member.NoMember(), nil)
	}
	if refused := f.checkJoin(request); refused != nil {
		return nil, refusal.StatusOf(refused, f.member.Leader())
	}
	if live := f.enlist.rival(ctx, request.Node); live != nil {
		return nil, refusal.StatusOf(refusal.New(boardpb.Code_CODE_EXISTS, rivalAt(live.GrpcAddr), rivalHint), f.member.Leader())
	}
	if !n.IsLeader() {
		return f.passJoinOn(ctx, n, request)
	}
	if refused := f.enlist.dialBack(ctx, n, request.Node); refused != nil {
		return nil, refusal.StatusOf(refused, f.member.Leader())
	}
	if err := n.AddNode(ctx, request.Node, request.Nonvoter); err != nil {
		return nil, refusal.StatusOf(refusal.ResultOf(err), f.member.Leader())
	}
	f.enlist.book.learn(request.Node)
	identity := f.enlist.dir.Identity()
	return &wirepb.JoinResponse{ClusterId: identity.ClusterID, ClusterName: identity.ClusterName,
		Nodes: append(f.enlist.book.all(), f.enlist.self)}, nil
}

func (f *Handler) checkJoin(request *wirepb.JoinRequest) *boardpb.Result {
	e := f.enlist
	ours := e.dir.Identity()
	switch {
	case request.GetNode().GetId() == "" || request.GetNode().GetName() == "":
		return refusal.BadField("node", "a node that joins needs an id and a name", "")
	case tooOld(request.Node) != "":
		return refusal.New(boardpb.Code_CODE_NOT_ACTIVE, tooOld(request.Node), "start it with a newer binary")
	case request.Node.RaftAddr == "" || request.Node.GrpcAddr == "":
		return refusal.BadField("node", "a node that joins must say where it is reached", "set --advertise")
	case (wire.Wildcard(e.self.GrpcAddr) || wire.Wildcard(e.self.RaftAddr)) && e.member.NodeByID(request.Node.Id) == nil:
		return refusal.New(boardpb.Code_CODE_WRONG_STATE, fmt.Sprintf("node %s has no address that other nodes can dial", e.self.Name),
			fmt.Sprintf("restart %s with --advertise HOST", e.self.Name))
	case request.ClusterId != "" && request.ClusterId != ours.ClusterID:
		return refusal.New(boardpb.Code_CODE_WRONG_STATE,
			fmt.Sprintf("this is cluster %s, node %s belongs to cluster %s", ours.ClusterID, request.Node.Name, refusal.Clip(request.ClusterId, 64)),
			"join that cluster's nodes, or start it with an empty --data-dir to become a new member here")
	// Only a new node must have the same timeouts. Members may differ, because their flags are changed one node at a time.
	case !sameTiming(request.Timing, e.cfg.Timing) && e.member.NodeByID(request.Node.Id) == nil:
		return refusal.New(boardpb.Code_CODE_WRONG_STATE, fmt.Sprintf("node %s was given other timeouts than this cluster", request.Node.Name),
			"start it with "+timingFlags(e.cfg.GivenTiming))
	}
	return nil
}

func timingFlags(t node.Timing) string {
	names := []string{"--heartbeat-timeout", "--election-timeout", "--leader-lease-timeout"}
	var given []string
	for i, d := range []time.Duration{t.Heartbeat, t.Election, t.Lease} {
		if d != 0 {
			given = append(given, names[i], d.String())
		}
	}
	if len(given) == 0 {
		return "none of " + strings.Join(names, ", ")
	}
	return "only these timeouts: " + strings.Join(given, " ")
}

// passJoinOn asks the leader, unless another node has passed the call on already.
func (f *Handler) passJoinOn(ctx context.Context, n *node.Node, request *wirepb.JoinRequest) (*wirepb.JoinResponse, error) {
	leader, _ := n.Leader()
	if auth.PassedOn(ctx) || leader == "" || leader == f.member.Self.Id {
		return nil, refusal.StatusOf(refusal.NotDone("no leader is known that could let a node in", "repeat it"), f.member.Leader())
	}
	peer, err := f.enlist.Links.to(leader)
	if err != nil {
		return nil, refusal.StatusOf(refusal.NotDone(err.Error(), "repeat it"), f.member.Leader())
	}
	return peer.Join(metadata.AppendToOutgoingContext(ctx, auth.HopHeader, f.member.Self.Id, sourceHeader, sourceOf(ctx)), request)
}

// OpenRaftPort begins to take Raft's connections.
func (e *Enlistment) OpenRaftPort(ctx context.Context, listener net.Listener) raft.StreamLayer {
	e.book.learn(e.self) // so that a copy of this directory knows where to look for the original
	cluster := e.ClusterID()
	e.layer = newStreamLayer(streamLayerConfig{
		id: e.self.Id, listener: listener, dial: e.wire.DialRaft, take: e.wire.TakeRaft, book: e.book,
		hello:  func() *wirepb.HelloRequest { return &wirepb.HelloRequest{ClusterId: cluster, Node: e.self} },
		admit:  e.admit(ctx, e.member.Node.Load),
		logger: e.cfg.Logger.Named("raft-port"), lost: e.lost,
	})
	return e.layer
}

// admit returns the function that answers the handshake on the Raft port (RAFT P26). It accepts only members of this cluster
// that were not removed, and of two processes with one id only the known one.
func (e *Enlistment) admit(ctx context.Context, n func() *node.Node) func(*wirepb.HelloRequest) *wirepb.HelloResponse {
	return func(request *wirepb.HelloRequest) *wirepb.HelloResponse {
		ours, caller := e.ClusterID(), request.GetNode()
		answer := &wirepb.HelloResponse{ClusterId: ours, Node: e.self}
		switch {
		case request.ClusterId != ours:
			answer.Refused = fmt.Sprintf("this node belongs to cluster %s, not %s", ours, refusal.Clip(request.ClusterId, 64))
		case request.To != e.self.Id:
			answer.Refused = fmt.Sprintf("this is node %s (%s), not %s", e.self.Id, e.self.Name, refusal.Clip(request.To, 64))
		case caller.GetId() == "" || caller.Id == e.self.Id:
			answer.Refused = "the caller gives no id of its own"
		case n() != nil && n().Removed(caller.Id):
			answer.Refused = fmt.Sprintf("node %s was removed from this cluster; start it with an empty --data-dir to join as a new member",
				refusal.Clip(caller.Id, 64))
		}
		answer.Refused = cmp.Or(answer.Refused, tooOld(caller))
		if answer.Refused == "" {
			ctx, cancel := context.WithTimeout(ctx, limits.HandshakeTimeout)
			defer cancel()
			if live := e.rival(ctx, caller); live != nil {
				answer.Refused = rivalAt(live.GrpcAddr)
			}
		}
		return answer
	}
}

// announce makes this node's addresses known after a start, and learns those of the others. It says Hello to every address of
// --join and of the address book, and sends one Join, which for a member only updates its record. It returns when the record is
// right. It fails if the cluster has removed or replaced this node, because no other node would ever call this one again.
func (e *Enlistment) announce(ctx context.Context, n *node.Node) error {
	const forGood = false
	defer e.HangUp(forGood)
	for {
		addrs := e.targets(ctx)
		for _, known := range e.book.all() {
			if known.Id != e.self.Id && known.GrpcAddr != "" {
				addrs = append(addrs, known.GrpcAddr)
			}
		}
		// Ignore the report of a rival. A running member does not stop for one, because it was here first.
		answers, _ := e.greetAll(ctx, addrs)
		for _, a := range answers {
			e.noteAnswer(a)
		}
		if err := e.replacedError(); err != nil {
			return err
		}
		if e.recorded(n) && n.Ready() == nil {
			return nil
		}
		for _, a := range answers {
			if a.hello.ClusterId != e.ClusterID() || n.IsLeader() { // a leader sees to its own record
				continue
			}
			err := e.updateRecord(ctx, n, a)
			if err == nil {
				break
			}
			if r := refusal.ResultFromError(err); r.GetCode() == boardpb.Code_CODE_FORBIDDEN {
				return &node.DirError{Dir: e.dir.Path(), What: r.Message, Hint: r.Hint, Cause: err}
			} else if r.GetField() == node.FieldNameHeld {
				return &node.DirError{Dir: e.dir.Path(), What: "another node has replaced this one: " + r.Message, Cause: err,
					Hint: "start the node on the data directory that it joined with last, or replace it again (docs/replace-node.md)"}
			}
			e.logger.Debug("the record of this node is not updated yet", "via", a.addr, "error", err)
		}
		if concurrent.Sleep(ctx, discoverEvery*3) != nil {
			return nil
		}
	}
}

func (e *Enlistment) updateRecord(ctx context.Context, n *node.Node, via helloAnswer) error {
	peer, err := e.peer(via.addr)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	_, err = peer.Join(ctx, &wirepb.JoinRequest{ClusterId: e.ClusterID(), Node: e.ownRecord(n), Timing: timingOf(e.cfg.Timing)})
	return err
}

// recorded tells whether the cluster's record of this node is up to date.
func (e *Enlistment) recorded(n *node.Node) bool {
	for _, r := range n.View().Cluster().Nodes {
		if r.Id == e.self.Id {
			return sameNode(r, e.self) && r.Version == e.self.Version && r.MaxLevel == e.self.MaxLevel
		}
	}
	return false
}

// FollowRecord keeps the address book in step with the cluster record until ctx ends. What
// a node says of itself is newer than a record that is being replayed, so only a record
// that changes while this node is up to date overrules the book.
func (e *Enlistment) FollowRecord(ctx context.Context, n *node.Node) {
	last := map[string]*boardpb.Node{}
	for {
		changed := n.Changed()
		for _, r := range n.View().Cluster().Nodes {
			before := last[r.Id]
			last[r.Id] = r
			switch {
			case r.Id == e.self.Id || proto.Equal(before, r): // this node itself, or no change
			case r.Removed:
				e.book.forget(r.Id)
			case before == nil || n.Ready() != nil: // the record may be old, so it only fills a gap in the book
				e.book.learnSecondHand(r)
			default:
				e.book.learn(r)
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
