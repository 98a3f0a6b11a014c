package grpcapi

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	"raftboard/node"
	"raftboard/transport/internal/attachments"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/peer"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/service"
	wirepb "raftboard/transport/pb"
)

const (
	clusterTimeout = 10 * time.Second // bounds a change of the members or the leader, even if the caller allows more time
	snapshotChunk  = 256 << 10
)

// reporter describes the cluster as this node sees it.
type reporter interface {
	Status(ctx context.Context, actor *boardpb.Actor, local bool) *wirepb.StatusResponse
	Members() *wirepb.MembersResponse
	AskStates(ctx context.Context, ids []string) []*wirepb.NodeState
}

// ClusterFace implements the gRPC service Cluster, which operators use.
type ClusterFace struct {
	wirepb.UnimplementedClusterServer
	Member  *member.Local
	Auth    callers
	Service *service.Service
	Monitor reporter
	Links   *peer.Links
	Logger  hclog.Logger

	Attachments *attachments.Service
}

// operator authenticates the caller, and requires the role operator.
func (f *ClusterFace) operator(ctx context.Context) (*boardpb.Actor, error) {
	const onlyReads = false
	return f.privileged(ctx, onlyReads)
}

// anybodyButJob authenticates a call whose answer tells of the whole cluster.
func (f *ClusterFace) anybodyButJob(ctx context.Context, call string) (*boardpb.Actor, *boardpb.Result) {
	actor, refused := f.Auth.ResolveActor(ctx)
	if job := actor.GetJob(); job != nil {
		return nil, board.NotForJob(job, call)
	}
	return actor, refused
}

// privileged admits an operator, and also the backup role if the call only reads.
func (f *ClusterFace) privileged(ctx context.Context, onlyReads bool) (*boardpb.Actor, error) {
	actor, refused := f.Auth.ResolveActor(ctx)
	allowed := state.HasRole(actor, boardpb.Role_ROLE_OPERATOR) || onlyReads && state.ReadsEverything(actor)
	if refused == nil && !allowed {
		refused = refusal.New(boardpb.Code_CODE_FORBIDDEN, fmt.Sprintf("%s is not an operator", actor.Principal),
			"use a credential with the operator role")
		if onlyReads {
			refused = refusal.New(boardpb.Code_CODE_FORBIDDEN,
				fmt.Sprintf("%s has neither the role backup nor the role operator", actor.Principal), "use a credential with one of these roles")
		}
	}
	if n := f.Member.Node.Load(); refused == nil && n != nil {
		refused = board.Admit(n.View().Cluster(), actor, board.Reach{Whole: true})
	}
	if refused == nil {
		refused = f.Member.NotDraining()
	}
	return actor, refusal.StatusOf(refused, f.Member.Leader())
}

// onLeader runs an operator's action on the leader. If this node leads, it calls runHere. Otherwise it forwards the request with
// method, one hop at most. While there is time, it repeats an action that was certainly not done, because the leader may have to
// hand its leadership over before the action can run. act and target name the action and its node in the log.
func onLeader[Request, Response any](ctx context.Context, f *ClusterFace, act, target string,
	method func(wirepb.ClusterClient, context.Context, Request, ...grpc.CallOption) (Response, error), request Request,
	runHere func(context.Context, *node.Node) error) error {
	actor, err := f.operator(ctx)
	if err != nil {
		return err
	}
	forward := func(ctx context.Context, c wirepb.ClusterClient) error {
		_, err := method(c, ctx, request)
		return err
	}
	f.logAct(actor, act, target)
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	for {
		err := f.tryOnLeader(ctx, actor, runHere, forward)
		r := refusal.ResultFromError(err)
		// Stop after a success or an error that allows no retry, and also if too few voters are left to elect a leader.
		if r == nil || !refusal.WasNotDone(r) || r.Field == boardpb.FieldMajority {
			return err
		}
		// Only the member that was asked first can follow the leadership, so it does the retrying.
		if auth.PassedOn(ctx) || f.Member.Node.Load() == nil || concurrent.Sleep(ctx, service.WaitForLeader) != nil {
			return err
		}
	}
}

// ifServed makes an action fail on a cluster that does not serve its boards yet.
func (f *ClusterFace) ifServed(act func(context.Context, *node.Node) error) func(context.Context, *node.Node) error {
	return func(ctx context.Context, n *node.Node) error {
		if _, refused := f.Service.ServedView(ctx, n, n.View()); refused != nil {
			return &node.Refused{Result: refused}
		}
		return act(ctx, n)
	}
}

// logAct leaves the only trace of who changed the members or the leader: the replicated log does not hold that.
func (f *ClusterFace) logAct(actor *boardpb.Actor, act, target string) {
	f.Logger.Info("an operator acts on the cluster", "act", act, "node", refusal.Clip(target, 64), "by", actor.Principal, "acting_for", actor.ActingFor)
}

// majorityLost returns a refusal that names the voters to bring back, if too few answer to elect a leader. Otherwise it returns
// nil.
func (f *ClusterFace) majorityLost(ctx context.Context, voters []string) *boardpb.Result {
	var missing []string
	for _, n := range f.Monitor.AskStates(ctx, voters) {
		if n.Role == "unreachable" {
			missing = append(missing, fmt.Sprintf("%s (%s)", n.Name, n.GrpcAddr))
		}
	}
	reachable, need := len(voters)-len(missing), len(voters)/2+1
	if len(voters) == 0 || reachable >= need {
		return nil
	}
	if ctx.Err() != nil || f.Member.Leader() != nil { // the count was cut short, or is out of date
		return nil
	}
	lost := refusal.NotDone(
		fmt.Sprintf("%d of the %d voters answer, and this needs %d: nothing was changed", reachable, len(voters), need),
		fmt.Sprintf("run `raftboard serve` again for %d of these, each on its own data directory: %s; then repeat this. "+
			"If they are gone for good, see `raftboard recover --help`", need-reachable, strings.Join(missing, ", ")))
	lost.Field = boardpb.FieldMajority
	return lost
}

// tryOnLeader makes one try. If this node leads, it calls runHere. Otherwise it calls forward with a client of the leader.
func (f *ClusterFace) tryOnLeader(ctx context.Context, actor *boardpb.Actor,
	runHere func(context.Context, *node.Node) error, forward func(context.Context, wirepb.ClusterClient) error) error {
	n := f.Member.Node.Load()
	if n == nil {
		return refusal.StatusOf(f.Member.NoMember(), nil)
	}
	if n.IsLeader() {
		if err := runHere(ctx, n); err != nil {
			return refusal.StatusOf(refusal.ResultOf(err), f.Member.Leader())
		}
		return nil
	}
	leader, _ := n.Leader()
	switch {
	case auth.PassedOn(ctx):
		return refusal.StatusOf(refusal.NotDone("this node does not lead any more", "ask the leader"), f.Member.Leader())
	case leader == "" || leader == f.Member.Self.Id:
		return refusal.StatusOf(cmp.Or(f.majorityLost(ctx, n.Status().Voters), refusal.NotDone("no leader is known", "repeat it")), nil)
	}
	// Check first that the leader answers. An action sent to a dead or hung leader has an unknown outcome, and cannot be retried.
	if _, err := f.Links.State(ctx, leader); err != nil {
		return refusal.StatusOf(refusal.NotDone("the leader does not answer: "+status.Convert(err).Message(), "repeat it"), f.Member.Leader())
	}
	conn, err := f.Links.Conn(leader)
	if err != nil {
		return refusal.StatusOf(refusal.NotDone(err.Error(), "repeat it"), f.Member.Leader())
	}
	ctx = metadata.AppendToOutgoingContext(ctx, auth.HopHeader, f.Member.Self.Id)
	// Tell the leader who the operator is. NodeOperator needs no name: that is whom the leader assumes for a node's certificate.
	if actor.Principal != auth.NodeOperator {
		ctx = metadata.AppendToOutgoingContext(ctx, auth.AsHeader, actor.Principal)
	}
	err = forward(ctx, wirepb.NewClusterClient(conn))
	if err != nil && refusal.ResultFromError(err) == nil {
		return refusal.StatusOf(refusal.Unknown(fmt.Sprintf("the leader, node %s, did not answer: %v", leader, status.Convert(err).Message())), f.Member.Leader())
	}
	return err
}

func (f *ClusterFace) Add(ctx context.Context, request *wirepb.AddRequest) (*wirepb.AddResponse, error) {
	answer := &wirepb.AddResponse{Message: fmt.Sprintf(
		"the name %s may be used again: start the node with an empty --data-dir and --join", request.Name)}
	return answer, onLeader(ctx, f, wirepb.Cluster_Add_FullMethodName, request.Name, wirepb.ClusterClient.Add, request,
		f.ifServed(func(ctx context.Context, n *node.Node) error { return n.Readmit(ctx, request.Name) }))
}

func (f *ClusterFace) Remove(ctx context.Context, request *wirepb.RemoveRequest) (*wirepb.RemoveResponse, error) {
	if _, err := f.operator(ctx); err != nil {
		return nil, err
	}
	folder, refused := f.Attachments.BeforeRemoval(ctx, request.Id)
	if refused != nil && !request.AbandonFiles {
		return nil, refusal.StatusOf(refused, f.Member.Leader())
	}
	answer := &wirepb.RemoveResponse{Message: fmt.Sprintf("node %s is removed; its data directory is of no more use, and no erasure reaches it", request.Id)}
	if folder != "" {
		answer.Message = fmt.Sprintf("node %s is removed; keep %s until `raftboard attachments check --verify` passes without it, "+
			"because it may hold the only copy of attached files", request.Id, folder)
	}
	return answer, onLeader(ctx, f, wirepb.Cluster_Remove_FullMethodName, request.Id, wirepb.ClusterClient.Remove, request,
		func(ctx context.Context, n *node.Node) error { return n.Remove(ctx, request.Id) })
}

func (f *ClusterFace) Promote(ctx context.Context, request *wirepb.PromoteRequest) (*wirepb.PromoteResponse, error) {
	answer := &wirepb.PromoteResponse{Message: fmt.Sprintf("node %s has a vote", request.Id)}
	return answer, onLeader(ctx, f, wirepb.Cluster_Promote_FullMethodName, request.Id, wirepb.ClusterClient.Promote, request,
		f.ifServed(func(ctx context.Context, n *node.Node) error { return n.Promote(ctx, request.Id) }))
}

func (f *ClusterFace) Demote(ctx context.Context, request *wirepb.DemoteRequest) (*wirepb.DemoteResponse, error) {
	answer := &wirepb.DemoteResponse{Message: fmt.Sprintf("node %s has no vote any more; it still follows", request.Id)}
	return answer, onLeader(ctx, f, wirepb.Cluster_Demote_FullMethodName, request.Id, wirepb.ClusterClient.Demote, request,
		f.ifServed(func(ctx context.Context, n *node.Node) error { return n.Demote(ctx, request.Id) }))
}

// StepDown hands the leadership over. A transfer may fail; the answer is what happened.
func (f *ClusterFace) StepDown(ctx context.Context, request *wirepb.StepDownRequest) (*wirepb.StepDownResponse, error) {
	actor, err := f.operator(ctx)
	if err != nil {
		return nil, err
	}
	f.logAct(actor, wirepb.Cluster_StepDown_FullMethodName, request.To)
	var answer *wirepb.StepDownResponse
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	err = f.tryOnLeader(ctx, actor,
		f.ifServed(func(ctx context.Context, n *node.Node) error { return n.StepDown(ctx, request.To) }),
		func(ctx context.Context, c wirepb.ClusterClient) (err error) {
			answer, err = c.StepDown(ctx, request)
			return err
		})
	if err == nil && answer == nil { // this node was the leader, so nothing was forwarded
		answer = &wirepb.StepDownResponse{Leader: f.Member.Leader()}
	}
	return answer, err
}

// Settings reads the settings of the cluster, and changes those that are named.
func (f *ClusterFace) Settings(ctx context.Context, request *wirepb.SettingsRequest) (*wirepb.SettingsResponse, error) {
	setsBudget := request.MemoryBudgetBytes != nil || request.DiskBudgetBytes != nil
	changes := setsBudget || request.GraceMs != nil || request.AttachmentGraceMs != nil
	actor, err := f.privileged(ctx, !changes)
	if err != nil {
		return nil, err
	}
	n := f.Member.Node.Load()
	if n == nil {
		return nil, refusal.StatusOf(f.Member.NoMember(), nil)
	}
	if changes {
		answer := f.Service.Apply(ctx, actor, &wirepb.ApplyRequest{Command: &boardpb.Command{
			IdempotencyKey: request.IdempotencyKey,
			Op: &boardpb.Command_ClusterSet{ClusterSet: &boardpb.ClusterSet{GraceMs: request.GraceMs, MemoryBudgetBytes: request.MemoryBudgetBytes,
				DiskBudgetBytes: request.DiskBudgetBytes, AttachmentGraceMs: request.AttachmentGraceMs}},
		}})
		if err := refusal.StatusOf(answer.Result, answer.Leader); err != nil {
			return nil, err
		}
	}
	view, refused := f.Service.ViewAtAnyLevel(ctx, n, node.Consistency{}) // the client of 0.6.0 reads the settings before a backup
	if refused != nil {
		return nil, refusal.StatusOf(refused, f.Member.Leader())
	}
	return &wirepb.SettingsResponse{GraceMs: view.Cluster().GraceMs, Level: view.Cluster().Level, Memory: query.MemoryBudget(view),
		Disk: query.DiskBudget(view), AttachmentGraceMs: view.AttachmentGraceMs()}, nil
}

// Snapshot takes a snapshot of this node's state and streams it, with the files of the node's own store. Any node can, once it has caught up.
func (f *ClusterFace) Snapshot(request *wirepb.SnapshotRequest, stream grpc.ServerStreamingServer[wirepb.SnapshotChunk]) error {
	ctx := stream.Context()
	const onlyReads = true
	actor, err := f.privileged(ctx, onlyReads)
	if err != nil {
		return err
	}
	n := f.Member.Node.Load()
	if n == nil {
		return refusal.StatusOf(f.Member.NoMember(), nil)
	}
	if _, refused := f.Service.BackupView(ctx, n, request.Stale); refused != nil {
		return refusal.StatusOf(refused, f.Member.Leader())
	}
	data, index, term, err := n.Snapshot(ctx)
	if err != nil {
		return refusal.StatusOf(refusal.ResultOf(err), f.Member.Leader())
	}
	defer func(file io.Closer) { _ = file.Close() }(data) // it was only read
	// This View is taken after the snapshot, so the snapshot cannot be of a higher level.
	if refused := service.CheckBackupLevel(ctx, n.View()); refused != nil {
		return refusal.StatusOf(refused, f.Member.Leader())
	}
	var stopped error // why the stream takes no more
	out := bufio.NewWriterSize(chunkSender(func(data []byte) error {
		// Stop if the caller's credential has been revoked or has expired meanwhile.
		if stopped = refusal.StatusOf(board.Holds(n.View().Cluster(), actor), f.Member.Leader()); stopped == nil {
			stopped = stream.Send(&wirepb.SnapshotChunk{Index: index, Term: term, Data: slices.Clone(data)})
		}
		return stopped
	}), snapshotChunk)
	if err = f.Service.WriteBackup(ctx, out, data); err == nil {
		err = out.Flush()
	}
	if err != nil && stopped == nil {
		return refusal.StatusOf(refusal.New(boardpb.Code_CODE_INTERNAL, "the snapshot cannot be read: "+err.Error(), "take it at another node"), nil)
	}
	return stopped
}

// chunkSender is a writer that passes its bytes on in chunks of at most snapshotChunk.
type chunkSender func(data []byte) error

func (send chunkSender) Write(data []byte) (int, error) {
	for chunk := range slices.Chunk(data, snapshotChunk) {
		if err := send(chunk); err != nil {
			return 0, err
		}
	}
	return len(data), nil
}

// Status returns the cluster's record, and what each node says of itself. A node that does not answer in time is shown as
// unreachable. Status never fails for lack of a leader.
func (f *ClusterFace) Status(ctx context.Context, request *wirepb.StatusRequest) (*wirepb.StatusResponse, error) {
	actor, refused := f.anybodyButJob(ctx, "status")
	if refused != nil {
		return nil, refusal.StatusOf(refused, f.Member.Leader())
	}
	return f.Monitor.Status(ctx, actor, request.Local), nil
}

// Nodes is the list of members with their states.
func (f *ClusterFace) Nodes(ctx context.Context, _ *wirepb.NodesRequest) (*wirepb.NodesResponse, error) {
	actor, refused := f.anybodyButJob(ctx, "nodes")
	if refused != nil {
		return nil, refusal.StatusOf(refused, f.Member.Leader())
	}
	const local = false // ask the other nodes too
	return &wirepb.NodesResponse{Nodes: f.Monitor.Status(ctx, actor, local).Nodes}, nil
}

// Members lets clients keep their list of nodes current. It answers at once, from this node's own state.
func (f *ClusterFace) Members(ctx context.Context, _ *wirepb.MembersRequest) (*wirepb.MembersResponse, error) {
	actor, refused := f.Auth.ResolveActor(ctx)
	if refused != nil {
		return nil, refusal.StatusOf(refused, f.Member.Leader())
	}
	answer := f.Monitor.Members()
	answer.You = actor
	return answer, nil
}
