package monitor

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	"raftboard/node"
	"raftboard/transport/internal/attachments"
	"raftboard/transport/internal/backups"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/wire"
	wirepb "raftboard/transport/pb"
)

// unknownAuthority is what package x509 says, and gRPC passes on only as text.
const unknownAuthority = "certificate signed by unknown authority"

// peerStates asks another node for its row of the status.
type peerStates interface {
	State(ctx context.Context, id string) (*wirepb.NodeState, error)
	Timing(id string) (t node.Timing, known bool)
	Known() []string
}

// Monitor reports how this node and its cluster are.
type Monitor struct {
	Member  *member.Local
	Links   peerStates
	Wire    *wire.Wire // the source of facts and warnings about the certificates
	Load    func() (sessions, watchers int64, refused uint64)
	Exposed bool // auth is off and an address is not loopback
	DataDir string
	Memory  uint64 // the bytes of memory that this process may use
	HTTPURL string // where this node serves HTTP, or ""
	Started time.Time
	Timing  node.Timing       // as it was given
	Backups *backups.Schedule // nil if this node takes none

	Attachments *attachments.Service
	Indexes     *query.Indexes

	AdmitsNodes bool          // this node holds the key of the authority
	CertTTL     time.Duration // 0 unless this node renews its own certificate

	probe          sharedProbe
	scrubs         scrubWatch
	toldToStop     atomic.Bool  // see AwaitSpare
	ExpectedVoters atomic.Int64 // the --bootstrap-expect of a node that joined instead of founding
}

func (s *Monitor) Members() *wirepb.MembersResponse {
	answer := &wirepb.MembersResponse{NodeId: s.Member.Self.Id, Leader: s.Member.Leader(), HttpUrl: s.HTTPURL}
	answer.ClusterId, answer.ClusterName = s.Member.Identity()
	answer.AuthoritySha256, answer.AdmitsNodes = s.Wire.AuthorityPin(), s.AdmitsNodes
	n := s.Member.Node.Load()
	if n == nil {
		return answer
	}
	view := n.View()
	answer.Applied = view.Applied()
	for _, known := range view.Cluster().Nodes { // not the address book, so that Applied tells clients which list is newer
		if !known.Removed {
			answer.Members = append(answer.Members, known)
		}
	}
	return answer
}

// Status describes the cluster. If local is set, it asks no other node and lists only this one.
func (s *Monitor) Status(ctx context.Context, actor *boardpb.Actor, local bool) *wirepb.StatusResponse {
	answer := s.gatherStatus(ctx, actor, local)
	// A new leader may have been elected while gatherStatus waited for the dead one to answer. The answer is then out of date.
	if s.Member.Leader().GetTerm() != answer.Leader.GetTerm() {
		return s.gatherStatus(ctx, actor, local)
	}
	return answer
}

func (s *Monitor) gatherStatus(ctx context.Context, actor *boardpb.Actor, local bool) *wirepb.StatusResponse {
	answer := &wirepb.StatusResponse{NodeId: s.Member.Self.Id, Leader: s.Member.Leader(), Health: "no leader"}
	answer.ClusterId, answer.ClusterName = s.Member.Identity()
	if s.Exposed {
		answer.Warnings = append(answer.Warnings,
			"authentication is off and this node listens on the network: whoever reaches it may state any name")
	}
	if warning := s.Wire.Warning(); warning != "" {
		answer.Warnings = append(answer.Warnings, warning)
	}
	n := s.Member.Node.Load()
	if n == nil {
		answer.Nodes = []*wirepb.NodeState{s.OwnState()}
		answer.Warnings = append(answer.Warnings, s.Member.NoMember().Message)
		return answer
	}
	answer.UnappliedEntries = n.Unapplied()
	view := n.View()
	answer.Cluster = query.ShownCluster(view, actor)
	if answer.UnappliedEntries == 0 {
		answer.Boards, answer.Memory, answer.Disk = query.BoardRows(view, actor), query.MemoryBudget(view), query.DiskBudget(view)
	} else {
		answer.Notes = append(answer.Notes, fmt.Sprintf("the boards are not shown, because node %s has yet to replay its log up to entry %d; "+
			"it does that as soon as there is a leader", s.Member.Self.Name, view.Applied()+answer.UnappliedEntries))
	}
	answer.RecentElections = recentElections(view.Cluster(), n.Wall())
	own := n.Status()
	voters := len(own.Voters)
	if local {
		answer.Nodes = []*wirepb.NodeState{s.OwnState()}
	} else {
		answer.Nodes, voters = s.askMembers(ctx, own)
		noteProgress(answer.Nodes)
		s.Attachments.Review(ctx, answer.Nodes)
		q := s.quorumOf(n, own, answer.Nodes)
		answer.CanLose = uint32(q.canLose())
		// These are faults of the cluster. They must not fail the check of a single node.
		answer.Warnings = slices.Concat(answer.Warnings, voterWarnings(voters, answer.Nodes), q.warnings(), levelWarnings(view.Cluster()), capWarnings(answer.Boards),
			unservedWarnings(view.Cluster(), n.Ready() == nil),
			budgetWarnings(answer.Memory, answer.Boards), diskWarnings(answer.Disk, answer.Boards, answer.Nodes),
			stopWarnings(answer.Nodes), raftPortWarnings(answer.Leader, answer.Nodes), backupWarnings(answer.Nodes), storeWarnings(answer.Nodes),
			scrubWarnings(answer.Nodes))
	}
	answer.Warnings = append(answer.Warnings, slices.Concat(lostWritesWarnings(answer.Nodes), snapshotWarnings(answer.Nodes), clockWarnings(answer.Nodes))...)
	for _, state := range answer.Nodes {
		if state.CertificateWarning != "" && state.Id != answer.NodeId {
			answer.Warnings = append(answer.Warnings, state.CertificateWarning)
		}
	}
	answer.Notes = slices.Concat(answer.Notes, graceNotes(view, answer.Nodes), refusedUploadNotes(answer.Nodes), smallVolumeNotes(answer.Disk, answer.Nodes))
	s.judge(answer, voters, local)
	return answer
}

// judge fills in the number of voters, NoMajority and the word for the cluster's health.
func (s *Monitor) judge(answer *wirepb.StatusResponse, voters int, local bool) {
	answer.Voters = uint32(voters)
	reachable, troubled := 0, 0
	isReceivingLog := false // this node is catching up
	for _, n := range answer.Nodes {
		if n.Id == answer.NodeId {
			isReceivingLog = isBehind(n.Condition)
		}
		if answeringVoter(n) {
			reachable++
		}
		if !n.Ready {
			troubled++
		}
	}
	lacksMajority := voters > 0 && reachable <= voters/2
	// While this node catches up, the log may fill a slow link, so that the other nodes' answers come too late. Their silence
	// does not prove that the majority is lost.
	answer.NoMajority = lacksMajority && !local && !isReceivingLog
	if answer.NoMajority {
		answer.Warnings = append(answer.Warnings,
			"this node reaches no majority of the voters: bring the others back, or, if they are gone for good, see `raftboard recover --help`")
	}
	switch {
	case answer.Leader == nil:
		answer.Health = "no leader"
	case troubled > 0:
		answer.Health = "degraded"
	default:
		answer.Health = "healthy"
	}
}

// AskStates asks every member at once for its own state.
func (s *Monitor) AskStates(ctx context.Context, ids []string) []*wirepb.NodeState {
	if !slices.Contains(ids, s.Member.Self.Id) {
		ids = append(ids, s.Member.Self.Id)
	}
	states := make([]*wirepb.NodeState, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		if id == s.Member.Self.Id {
			states[i] = s.OwnState()
			continue
		}
		asking.Go(func() { states[i] = s.askState(ctx, id) })
	}
	asking.Wait()
	slices.SortFunc(states, func(a, b *wirepb.NodeState) int { return strings.Compare(a.Name, b.Name) })
	return states
}

func (s *Monitor) askState(ctx context.Context, id string) *wirepb.NodeState {
	known := s.Member.NodeByID(id)
	unreachable := &wirepb.NodeState{Id: id, Name: known.GetName(), RaftAddr: known.GetRaftAddr(), GrpcAddr: known.GetGrpcAddr(),
		Version: known.GetVersion(), Role: "unreachable", LastContactMs: -1, OldestLogMs: -1, LastRestoreMs: -1}
	asked := s.wall()
	state, err := s.Links.State(ctx, id)
	if err == nil {
		state.ClockAheadMs = clockAhead(asked, s.wall(), state.WallMs)
		return state
	}
	unreachable.Note = refusal.Clip(status.Convert(err).Message(), 256)
	if timedOut(err) {
		unreachable.Note = "it did not answer in time: check its process, its machine and the network"
	}
	if s.AdmitsNodes && strings.Contains(unreachable.Note, unknownAuthority) {
		unreachable.Note = unknownAuthority + ": it may have founded another cluster with --init (docs/replace-node.md)"
	}
	return unreachable
}

// timedOut also recognises a connection attempt that gRPC gave up, which it reports only as text.
func timedOut(err error) bool {
	says := func(text string) bool { return strings.Contains(err.Error(), text) }
	return status.Code(err) == codes.DeadlineExceeded ||
		slices.ContainsFunc([]string{"deadline exceeded", "i/o timeout", "use of closed network connection"}, says)
}

// OwnState is this node's row.
func (s *Monitor) OwnState() *wirepb.NodeState {
	sessions, watchers, refused := s.Load()
	state := &wirepb.NodeState{
		Id: s.Member.Self.Id, Name: s.Member.Self.Name, RaftAddr: s.Member.Self.RaftAddr, GrpcAddr: s.Member.Self.GrpcAddr, Version: s.Member.Self.Version,
		Role: "follower", Suffrage: "none", LastContactMs: -1, OldestLogMs: -1, LastRestoreMs: -1,
		UptimeMs:         time.Since(s.Started).Milliseconds(),
		Watchers:         uint64(watchers),
		Sessions:         uint64(sessions),
		LogBytes:         platform.DirBytes(filepath.Join(s.DataDir, "raft")),
		DiskFreeBytes:    diskFree(s.DataDir),
		AdmissionRefused: refused,
		MemoryBytes:      s.Memory,
		Scrub:            s.scrubState(), // before the backups, which must be no older than the state that it describes
		Backups:          s.Backups.State(),
		Attachments:      s.Attachments.State(),
	}
	// Nobody monitors the expiry of a certificate that renews itself. So a failed renewal goes into this node's row, from where
	// the status of every other node reports it.
	if s.AdmitsNodes {
		state.CertificateWarning = s.Wire.Warning()
	}
	if err := s.Member.Ready(); err != nil {
		state.Condition, state.Note = conditionFor(err), err.Error()
	} else {
		state.Ready = true
	}
	n := s.Member.Node.Load()
	if n == nil {
		return state
	}
	own, view := n.Status(), n.View()
	state.Role, state.Suffrage = own.Role, own.Suffrage
	if state.Ready {
		state.Condition, state.Note = s.remark(own)
	}
	state.Note = s.withStopNote(state.Note)
	state.ToldToStop = s.toldToStop.Load()
	state.Term, state.Applied, state.Commit = own.Term, own.Applied, own.Commit
	state.LastLog, state.FirstLog, state.SnapshotIndex = own.LastLog, own.FirstLog, own.SnapshotIndex
	if own.LastContact >= 0 {
		state.LastContactMs = own.LastContact.Milliseconds()
	}
	if own.OldestLog >= 0 {
		state.OldestLogMs = own.OldestLog.Milliseconds()
	}
	if own.LastRestore >= 0 {
		state.LastRestoreMs = own.LastRestore.Milliseconds()
	}
	state.SlowestStoreMs, state.SnapshotsSent = own.SlowestStore.Milliseconds(), own.SnapshotsSent
	state.WallMs = n.Wall().UnixMilli()
	digest := view.Digest()
	state.Digest, state.DigestIndex = digest[:], view.Applied()
	state.StateBytes = view.StateBytes()
	state.VolumeBytes, state.VolumeCopies = s.volume(n)
	state.LeaderChanges = leaderChanges(view.Cluster())
	for _, id := range slices.Sorted(maps.Keys(own.RoundTrips)) {
		trip := own.RoundTrips[id]
		state.RoundTrips = append(state.RoundTrips, &wirepb.RoundTrip{NodeId: id, Ms: float64(max(trip, 0).Microseconds()) / 1000, Unreachable: trip < 0})
	}
	return state
}

// recentElections counts the leaders that were elected in the last hour. A cluster's first one replaced nobody.
func recentElections(c *boardpb.ClusterRecord, now time.Time) (elections uint32) {
	for i, l := range c.Leaderships {
		if i > 0 && l.Term != c.Leaderships[i-1].Term && now.Sub(time.UnixMilli(l.WallMs)) < time.Hour {
			elections++
		}
	}
	return elections
}

// leaderChanges counts the elections in the cluster's list of recent leaderships, which can hold a term twice.
func leaderChanges(c *boardpb.ClusterRecord) (changes uint64) {
	var term uint64
	for _, l := range c.Leaderships {
		if !l.Resumed && l.Term != term {
			changes++
			term = l.Term
		}
	}
	return changes
}

func diskFree(dir string) uint64 {
	free, _ := platform.DiskFree(dir) // 0 stands for unknown
	return free
}
