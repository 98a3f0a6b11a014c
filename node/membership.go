package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// Refused is an answer to a change of the membership that would not be right to make, with
// the reason and the way on. It travels like any refusal.
type Refused struct{ Result *boardpb.Result }

func (e *Refused) Error() string { return e.Result.GetMessage() }

func refuse(code boardpb.Code, next *boardpb.Wording, format string, args ...any) error {
	return &Refused{Result: hint.Set(&boardpb.Result{Code: code, Message: fmt.Sprintf(format, args...)}, next)}
}

// servers is raft's latest configuration.
func (n *Node) servers() []raft.Server {
	f := n.raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return f.Configuration().Servers
}

func serverOf(servers []raft.Server, id string) (raft.Server, bool) {
	for _, s := range servers {
		if string(s.ID) == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

// Self is what this node says of itself.
func (n *Node) Self() *boardpb.Node {
	return &boardpb.Node{Id: n.cfg.ID, Name: n.cfg.Name, RaftAddr: n.cfg.RaftAddr, GrpcAddr: n.cfg.GRPCAddr,
		Version: n.cfg.Version, MaxLevel: n.cfg.MaxLevel}
}

// Removed tells whether a node was removed from the cluster: it must not be admitted again.
func (n *Node) Removed(id string) bool { return recordOf(n.fsm.View().Cluster(), id).GetRemoved() }

// AddNode takes a new node in, on the leader. It starts as a non-voter and becomes a voter
// when it has caught up, unless nonvoter says that it is to stay one. Repeating it is fine.
func (n *Node) AddNode(ctx context.Context, node *boardpb.Node, nonvoter bool) error {
	if err := n.mayPropose(); err != nil {
		return err
	}
	if node.GetId() == "" || !nodeName.MatchString(node.GetName()) {
		return refuse(boardpb.Code_CODE_BAD_REQUEST, nil, "a node needs an id and a name of a-z 0-9 . _ -, not %q", node.GetName())
	}
	unlock, err := n.lockLevel(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := n.admits(node); err != nil {
		return err
	}
	node = proto.CloneOf(node)
	node.Nonvoter = nonvoter
	if _, ok := serverOf(n.servers(), node.Id); !ok {
		id := raft.ServerID(node.Id)
		if err := n.configure(ctx, func() raft.IndexFuture { return n.raft.AddNonvoter(id, raft.ServerAddress(node.Id), 0, left(ctx)) }); err != nil {
			return err
		}
	} else if rec := recordOf(n.fsm.View().Cluster(), node.Id); rec != nil {
		node.Nonvoter = rec.Nonvoter
	}
	return n.putNode(ctx, node)
}

// UpdateNode records a member's present name, addresses and binary, on the leader.
func (n *Node) UpdateNode(ctx context.Context, node *boardpb.Node) error {
	if err := n.mayPropose(); err != nil {
		return err
	}
	rec := recordOf(n.fsm.View().Cluster(), node.GetId())
	if rec == nil {
		return refuse(boardpb.Code_CODE_NOT_FOUND, nil, "node %s is not a member", node.GetId())
	}
	unlock, err := n.lockLevel(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := n.admits(node); err != nil {
		return err
	}
	node = proto.CloneOf(node)
	node.Nonvoter = rec.Nonvoter
	return n.putNode(ctx, node)
}

// FieldNameHeld marks the refusal of a node whose name another member has.
const FieldNameHeld = "node_name"

// admits refuses removed ids, names that another node holds, and binaries that are too old.
func (n *Node) admits(node *boardpb.Node) error {
	cluster := n.fsm.View().Cluster()
	// A member may report less: its hold came too late, or its binary stops at the entry that raised the level.
	if node.MaxLevel < cluster.GetLevel() && recordOf(cluster, node.Id) == nil {
		return refuse(boardpb.Code_CODE_NOT_ACTIVE, hint.New("start it with a newer binary, and without --max-feature-level"),
			"the cluster is at feature level %d, node %s knows %d", cluster.GetLevel(), node.Name, node.MaxLevel)
	}
	for _, rec := range cluster.GetNodes() {
		switch {
		case rec.Id == node.Id && rec.Removed:
			return refuse(boardpb.Code_CODE_FORBIDDEN,
				hint.New("start it with an empty --data-dir: it gets a new id and joins as a new member"),
				"node %s (%s) was removed from this cluster", node.Name, node.Id)
		case rec.Id != node.Id && rec.Name == node.Name && rec.Removed:
			return refuse(boardpb.Code_CODE_FORBIDDEN, hint.New("run `{node-add $name}` if the name is to be used again", node.Name),
				"the name %s belonged to a node that was removed", node.Name)
		case rec.Id != node.Id && rec.Name == node.Name:
			return &Refused{Result: hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: FieldNameHeld,
				Message: fmt.Sprintf("the name %s is held by node %s", node.Name, rec.Id)},
				hint.New("run `{node-remove $id}` if that node is gone, or choose another --node-name", rec.Id))}
		}
	}
	return nil
}

// putNode writes a record, if it says anything new. The member's volume stays as it is, and so does its memory unless node has one.
func (n *Node) putNode(ctx context.Context, node *boardpb.Node) error {
	rec := recordOf(n.fsm.View().Cluster(), node.Id)
	node = proto.CloneOf(node)
	node.MemoryBytes = cmp.Or(node.MemoryBytes, rec.GetMemoryBytes())
	node.VolumeBytes, node.VolumeCopies = rec.GetVolumeBytes(), rec.GetVolumeCopies()
	return n.writeNode(ctx, node)
}

// putNodeInTurn is putNode for a caller without lockLevel, which could otherwise undo what recordCapacity is writing.
func (n *Node) putNodeInTurn(ctx context.Context, node *boardpb.Node) error {
	unlock, err := n.lockLevel(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return n.putNode(ctx, node)
}

func (n *Node) writeNode(ctx context.Context, node *boardpb.Node) error {
	if proto.Equal(recordOf(n.fsm.View().Cluster(), node.Id), node) {
		return nil
	}
	return n.internal(ctx, &boardpb.Command{Op: &boardpb.Command_NodePut{NodePut: &boardpb.NodePut{Node: node}}})
}

// dropNode marks a node as removed, and forgets it when it is marked already. The key keeps a
// repeat from doing the second when the first was meant.
func (n *Node) dropNode(ctx context.Context, act, id string) error {
	return n.internal(ctx, &boardpb.Command{IdempotencyKey: act + id,
		Op: &boardpb.Command_NodeDrop{NodeDrop: &boardpb.NodeDrop{Id: id}}})
}

// Readmit lets a removed name be used again, by a node with a new id.
func (n *Node) Readmit(ctx context.Context, name string) error {
	if err := n.mayPropose(); err != nil {
		return err
	}
	for _, rec := range n.fsm.View().Cluster().GetNodes() {
		if rec.Name != name {
			continue
		}
		if !rec.Removed {
			return refuse(boardpb.Code_CODE_EXISTS, nil, "node %s is a member already", name)
		}
		return n.dropNode(ctx, "readmit-", rec.Id)
	}
	return refuse(boardpb.Code_CODE_NOT_FOUND, hint.New("a new name needs no readmission: start the node with --join"),
		"no node named %s was removed", name)
}

// member finds a node by id or name.
func (n *Node) member(idOrName string) (*boardpb.Node, raft.Server, error) {
	servers := n.servers()
	for _, rec := range n.fsm.View().Cluster().GetNodes() {
		if rec.Removed || rec.Id != idOrName && rec.Name != idOrName {
			continue
		}
		if s, ok := serverOf(servers, rec.Id); ok {
			return proto.CloneOf(rec), s, nil
		}
	}
	if s, ok := serverOf(servers, idOrName); ok {
		return &boardpb.Node{Id: idOrName}, s, nil
	}
	return nil, raft.Server{}, refuse(boardpb.Code_CODE_NOT_FOUND, hint.New("see `{node-list}`"), "no member has the id or name %q", idOrName)
}

// Promote makes a non-voter a voter, once it has caught up.
func (n *Node) Promote(ctx context.Context, idOrName string) error {
	if err := n.mayPropose(); err != nil {
		return err
	}
	rec, s, err := n.member(idOrName)
	if err != nil || s.Suffrage == raft.Voter {
		return err
	}
	if !n.alive(s.ID) || !n.caughtUp(s.ID) {
		return refuse(boardpb.Code_CODE_WRONG_STATE, hint.New("wait until `{node-list}` shows it near the leader's log"),
			"node %s has not caught up", rec.Name)
	}
	if err := n.configure(ctx, func() raft.IndexFuture { return n.raft.AddVoter(s.ID, s.Address, 0, left(ctx)) }); err != nil {
		return err
	}
	rec.Nonvoter = false
	return n.putNodeInTurn(ctx, rec)
}

// Demote makes a voter a non-voter that stays one.
func (n *Node) Demote(ctx context.Context, idOrName string) error {
	if err := n.mayPropose(); err != nil {
		return err
	}
	unlock, err := n.lockLevel(ctx) // see Remove
	if err != nil {
		return err
	}
	defer unlock()
	rec, s, err := n.member(idOrName)
	if err != nil || s.Suffrage != raft.Voter {
		return err
	}
	if err := n.mayLose(ctx, rec, s.ID, "demote"); err != nil {
		return err
	}
	if rec.Id == n.cfg.ID {
		return n.handOver(ctx)
	}
	rec.Nonvoter = true // first, or housekeeping would promote it again
	if err := n.putNode(ctx, rec); err != nil {
		return err
	}
	return n.configure(ctx, func() raft.IndexFuture { return n.raft.DemoteVoter(s.ID, 0, left(ctx)) })
}

// Remove takes a node out. The record comes first: the node hears of it while it is still a
// member, and a new leader finishes what this one began. A leader hands over before it is
// removed (RAFT P25): the answer is then *NotDone and names whom to ask.
func (n *Node) Remove(ctx context.Context, idOrName string) error {
	if err := n.mayPropose(); err != nil {
		return err
	}
	unlock, err := n.lockLevel(ctx) // or two removals could each count on the voter that the other takes away
	if err != nil {
		return err
	}
	defer unlock()
	rec, s, err := n.member(idOrName)
	if err != nil {
		return err
	}
	if s.Suffrage == raft.Voter {
		if err := n.mayLose(ctx, rec, s.ID, "remove"); err != nil {
			return err
		}
	}
	if rec.Id == n.cfg.ID {
		return n.handOver(ctx)
	}
	if now := recordOf(n.fsm.View().Cluster(), rec.Id); now != nil && !now.Removed {
		if err := n.dropNode(ctx, "remove-", rec.Id); err != nil {
			return err
		}
	}
	if _, still := serverOf(n.servers(), rec.Id); !still {
		return nil // housekeeping was faster
	}
	return n.configure(ctx, func() raft.IndexFuture { return n.raft.RemoveServer(s.ID, 0, left(ctx)) })
}

// handOver moves the leadership away and says who has to be asked for the rest.
func (n *Node) handOver(ctx context.Context) error {
	if err := n.StepDown(ctx, ""); err != nil {
		return err
	}
	e := n.notLeading()
	e.Why = "the leader handed its leadership over first; ask the new leader"
	return e
}

// alive tells whether a peer answered lately. Only a leader knows.
func (n *Node) alive(id raft.ServerID) bool {
	if string(id) == n.cfg.ID {
		return true
	}
	c, ok := n.transport.contact(id)
	return ok && n.clock.source.Mono()-c.at <= contactFresh*n.patience()
}

// hearsMajority tells whether this leader and the voters that are alive make a majority.
func (n *Node) hearsMajority() bool {
	voters, needed := n.otherVoters()
	return len(slices.DeleteFunc(voters, func(s raft.Server) bool { return !n.alive(s.ID) })) >= needed
}

// caughtUp tells whether a peer's log reaches this leader's.
func (n *Node) caughtUp(id raft.ServerID) bool {
	c, ok := n.transport.contact(id)
	if !ok || !n.alive(id) {
		return false
	}
	if c.lastLog+caughtUpEntries >= n.raft.LastIndex() {
		return true
	}
	// A far peer always lacks what a busy leader has written within the last round trip.
	var lacks raft.Log
	return n.cachedLog.GetLog(c.lastLog+1, &lacks) == nil && time.Since(lacks.AppendedAt).Abs() < min(2*n.transport.trips.to(id), time.Second)
}

// mayLose refuses what would leave fewer live voters than a majority.
func (n *Node) mayLose(ctx context.Context, rec *boardpb.Node, id raft.ServerID, verb string) error {
	peers, _ := n.otherVoters()
	voters := len(peers) // all but one remain
	if voters == 0 {
		return refuse(boardpb.Code_CODE_WRONG_STATE, hint.New("add another voter first"), "cannot %s %s: it is the only voter", verb, rec.Name)
	}
	peers = slices.DeleteFunc(peers, func(s raft.Server) bool { return s.ID == id })
	spare := (voters - 1) / 2
	silent := n.silentAmong(ctx, peers, len(peers)-spare)
	if len(silent) > spare && !n.hearsMajority() { // its lease is about to end, and the advice is another then
		ends := time.Now().Add(2 * n.cfg.Timing.Lease) // but a voter that is only busy keeps the lease going
		n.poll(ctx, func() bool { return !n.IsLeader() || n.hearsMajority() || time.Now().After(ends) })
	}
	if err := n.mayPropose(); err != nil || len(silent) <= spare {
		return err
	}
	if err := ctx.Err(); err != nil {
		return &NotDone{Why: "the other voters did not answer in time", Cause: err}
	}
	dead := string(silent[0].ID)
	return refuse(boardpb.Code_CODE_WRONG_STATE,
		hint.New("`{status}` shows which nodes answer; bring node $name back, or remove it first: `{node-remove $id}`", n.nameOf(dead), dead),
		"cannot %s %s: %d of the %d other voters answer, which is no majority", verb, rec.Name, voters-len(silent), voters)
}

// nameOf is the name of a member, or its id while it has no record.
func (n *Node) nameOf(id string) string {
	return cmp.Or(recordOf(n.fsm.View().Cluster(), id).GetName(), id)
}

// mayPromote tells whether one more voter leaves a live majority even if it fails at once.
func (n *Node) mayPromote(servers []raft.Server) bool {
	voters, live := 1, 0
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters++
			if n.alive(s.ID) {
				live++
			}
		}
	}
	return live+1 >= voters/2+1
}

// configure asks raft for a change of its configuration and waits for it. Every change goes this
// way: the read fence has to know of them.
func (n *Node) configure(ctx context.Context, change func() raft.IndexFuture) error {
	n.changes.begun.Add(1)
	f := change()
	if err := n.await(ctx, changeFuture{f, &n.changes}); err != nil {
		n.transfer.heard(err)
		return n.outcome(err)
	}
	return nil
}

// changes counts changes of raft's configuration that this node asked for, while it led.
type changes struct{ begun, ended atomic.Uint64 }

// changeFuture counts its change as ended when raft has answered, however long that takes: raft
// answers when the change is applied, or when it will not be in this term.
type changeFuture struct {
	raft.Future
	c *changes
}

func (f changeFuture) Error() error {
	defer f.c.ended.Add(1)
	return f.Future.Error()
}

// settled tells whether none is on its way, and how many there have been. Those of earlier leaders
// are settled with the Lead of this term.
func (c *changes) settled() (count uint64, settled bool) {
	ended := c.ended.Load() // first: it only ever follows the other
	count = c.begun.Load()
	return count, ended == count
}

// begunSince tells whether another one has begun.
func (c *changes) begunSince(count uint64) bool { return c.begun.Load() != count }

// await waits for a future of raft, at most as long as the caller.
func (n *Node) await(ctx context.Context, f raft.Future) error {
	done := make(chan error, 1)
	n.futures.Go(func() { done <- f.Error() })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return errors.Join(ctx.Err(), errors.New("the change was proposed and its outcome is not known yet"))
	}
}

// left is how long raft may take to accept a change.
func left(ctx context.Context) time.Duration {
	if d, ok := ctx.Deadline(); ok {
		return max(time.Until(d), time.Millisecond)
	}
	return dutyTimeout
}
