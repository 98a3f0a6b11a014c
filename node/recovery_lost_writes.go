package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// This file keeps a leader that lacks acknowledged writes from overwriting them.
//
// Raft promises that every later leader holds every committed entry, as long as no voter forgets what it stored.
// A voter that starts from an old copy of its data has forgotten, and can elect a leader that lacks acknowledged
// writes. The library would then overwrite them on the nodes that still have them. So each request of a leader is
// compared with the commit mark, the newest entry that this node knows to be committed, before raft sees it.
// Every refusal below is a proof that the promise was broken.
//
// The check has two gaps:
//   - The node's log begins with its newest committed entry, and the other history used the same term twice. It compares only the
//     index and the term of that entry, which agree.
//   - The leader sends a snapshot, after 100 or more leader changes. The node may be unable to compare the two histories, and
//     then takes the snapshot.

// ErrLostWrites is the cause of a node's stop when its leader lacks entries that the node knows to be committed.
var ErrLostWrites = errors.New("acknowledged writes are missing from the cluster's log")

// LostWritesNote begins the text of Status.Warning on a leader that a member has refused with ErrLostWrites.
const LostWritesNote = "lacks acknowledged writes"

// silentHeartbeats is how long a node must be without a leader before it compares logs again, in multiples of nearPatience.
// An ordinary election takes less time, and is spared that round trip.
const silentHeartbeats = 10

// historyGuard checks the requests of leaders against the commit mark. It belongs to the goroutine that receives from peers.
type historyGuard struct {
	n *Node

	heard    atomic.Int64 // monotonic: when this node last led, or heard from a leader
	short    atomic.Pointer[shortLeader]
	compared bool   // a leader has shown an entry that this node holds, since the start or the last silence
	term     uint64 // of the last append
	refusal  error  // once set, the answer to everything
}

// shortLeader is a leader that has named a commit index below an entry which this node had applied before it asked.
type shortLeader struct{ term, commit uint64 }

// noteCommit takes the answer to a fence, with the mark and the term from before the question. Any goroutine may call it.
func (g *historyGuard) noteCommit(mark *commitMark, term, commit uint64) {
	if commit < mark.Index {
		g.short.Store(&shortLeader{term, commit})
	}
}

// intercept answers a request that raft must not see, and reports whether it did.
func (g *historyGuard) intercept(rpc *raft.RPC) bool {
	// The planted bug accepts whatever a leader sends.
	if planted.Bug("M45") {
		return false
	}
	if g.refusal == nil {
		// The mark is read before the term, so its entry was committed in that term or an earlier one.
		mark := g.n.marker.mark.Load()
		term := max(g.n.raft.CurrentTerm(), mark.Term)
		switch r := rpc.Command.(type) {
		case *raft.AppendEntriesRequest:
			if r.Term < term { // a deposed leader may lack anything, and raft ignores it
				return false
			}
			g.hear()
			// refuse sets g.refusal if there is a conflict. Without one, the request may still be turned down once, to make the
			// leader resend the marked entry.
			g.refuse(mark, r.ID, g.appendConflict(mark, r))
			if g.refusal == nil && g.wantsOverlap(mark, r) {
				rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: g.n.transport.header(), Term: r.Term, LastLog: mark.Index - 1, NoRetryBackoff: true}, nil)
				return true
			}
		case *raft.InstallSnapshotRequest:
			if r.Term < term {
				return false
			}
			g.hear()
			g.refuse(mark, r.ID, g.snapshotConflict(mark, r, rpc))
			g.compared = true
		}
	}
	if g.refusal != nil {
		rpc.Respond(nil, g.refusal)
	}
	return g.refusal != nil
}

// hear notes a sign of a leader.
func (g *historyGuard) hear() {
	now := g.n.clock.source.Mono()
	if now-time.Duration(g.heard.Swap(int64(now))) > silentHeartbeats*g.n.nearPatience() {
		g.compared = false
	}
}

// leads notes that this node is the leader. Any goroutine may call it.
func (g *historyGuard) leads() { g.heard.Store(int64(g.n.clock.source.Mono())) }

// refuse stops the node if there is a conflict. It first waits for n.patience(), so that the leader can learn why.
func (g *historyGuard) refuse(mark *commitMark, leader []byte, conflict string) {
	if conflict == "" {
		return
	}
	n := g.n
	g.refusal = ErrLostWrites
	cause := n.lostWrites(mark, "the leader, node "+n.nameOf(string(leader))+",", conflict)
	n.loops.Go(func() {
		select {
		case <-time.After(n.patience()):
			n.fail(cause)
		case <-n.stop:
		}
	})
}

func (n *Node) lostWrites(mark *commitMark, who, evidence string) error {
	return &DirError{Dir: n.stores.Where, Cause: ErrLostWrites,
		What: fmt.Sprintf("%v: this node knows that entry %d (term %d, %s) was committed, but %s lacks it: %s",
			ErrLostWrites, mark.Index, mark.Term, time.UnixMilli(mark.WallMs).UTC().Format(time.RFC3339), who, evidence),
		Hint: "a node was probably started from an old copy of its data. Do not empty or replace this node, which may hold " +
			"the only copy of those writes: stop your workers, and follow docs/lost-writes.md"}
}

// appendConflict describes how a request contradicts what is committed, or is empty.
func (g *historyGuard) appendConflict(mark *commitMark, r *raft.AppendEntriesRequest) string {
	if mark.excludes(r.PrevLogEntry, r.PrevLogTerm) {
		return fmt.Sprintf("its entry %d is of term %d", r.PrevLogEntry, r.PrevLogTerm)
	}
	for _, e := range r.Entries {
		if mark.excludes(e.Index, e.Term) {
			return fmt.Sprintf("its entry %d is of term %d", e.Index, e.Term)
		}
		if e.Index > mark.Index {
			break
		}
		switch ours := g.stored(e.Index); {
		case ours == nil: // there is nothing to compare
		// Both copies come from the same append. If one was altered since, the comparison of the nodes' digests finds that.
		case ours.Term == e.Term && ours.AppendedAt.Equal(e.AppendedAt):
		case ours.Term == e.Term && (ours.Type != e.Type || !bytes.Equal(ours.Data, e.Data)):
			return fmt.Sprintf("its entry %d has other contents, because term %d had two elections", e.Index, e.Term)
		case ours.Term != e.Term && g.aboveSnapshots(e.Index):
			return fmt.Sprintf("its entry %d is of term %d, not %d", e.Index, e.Term, ours.Term)
		}
	}
	// The leader's log may end before this one begins, as after a scrub. No entry can be compared then.
	if short := g.short.Load(); short != nil && short.term == r.Term && !isHeartbeat(r) {
		if r.PrevLogEntry < mark.Index && g.stored(r.PrevLogEntry) == nil {
			return fmt.Sprintf("it has committed only %d entries", short.commit)
		}
	}
	return ""
}

// wantsOverlap tells whether to refuse a request so that the leader goes back and sends the marked entry. Raft compares
// only index and term, but voters that forgot their votes can fill one term twice, with different entries.
func (g *historyGuard) wantsOverlap(mark *commitMark, r *raft.AppendEntriesRequest) bool {
	if isHeartbeat(r) {
		return false
	}
	if r.Term != g.term { // a new leader whose log does not end as this one does may come from another history
		g.term = r.Term
		g.compared = g.compared && r.PrevLogTerm == mark.Term && r.PrevLogEntry <= g.n.raft.LastIndex()
	}
	if g.compared {
		return false
	}
	ours := g.stored(mark.Index)
	lacksMarkedEntry := ours == nil || ours.Term != mark.Term // then there is nothing to compare
	overlapsAlready := len(r.Entries) > 0 && r.PrevLogEntry < mark.Index
	if lacksMarkedEntry || overlapsAlready || !g.n.takesAppendAfter(mark.Index-1) {
		g.compared = true // asking for the marked entry would show nothing more
		return false
	}
	return true
}

// stored is an entry of this node's log, or nil. Any other error of the store stops the node by itself.
func (g *historyGuard) stored(index uint64) *raft.Log {
	entry := new(raft.Log)
	if index == 0 || g.n.stores.Log.GetLog(index, entry) != nil {
		return nil
	}
	return entry
}

// aboveSnapshots tells whether index is above all of this node's snapshots. Only then is it certain that the node applied its own
// entry of that index. Below an installed snapshot, its log may still hold entries that never committed.
func (g *historyGuard) aboveSnapshots(index uint64) bool {
	metas, err := g.n.stores.Snapshots.List()
	return err == nil && !slices.ContainsFunc(metas, func(m *raft.SnapshotMeta) bool { return m.Index >= index })
}

// snapshotConflict is appendConflict for a snapshot. It reads the header, and puts those bytes back for raft.
func (g *historyGuard) snapshotConflict(mark *commitMark, r *raft.InstallSnapshotRequest, rpc *raft.RPC) string {
	other := fmt.Sprintf("its snapshot ends with entry %d of term %d", r.LastLogIndex, r.LastLogTerm)
	if mark.excludes(r.LastLogIndex, r.LastLogTerm) {
		return other
	}
	if r.LastLogIndex < mark.Index {
		if ours := g.stored(r.LastLogIndex); ours != nil && ours.Term != r.LastLogTerm && g.aboveSnapshots(ours.Index) {
			return other
		}
		return ""
	}
	var head bytes.Buffer
	header, err := fsm.ReadSnapshotHeader(io.TeeReader(rpc.Reader, &head))
	rpc.Reader = io.MultiReader(&head, rpc.Reader)
	if err != nil { // raft refuses it, with the reason
		return ""
	}
	return leadershipConflict(mark, header.Cluster)
}

// leadershipConflict looks for the marked entry in the history of a later state, and describes the conflict if it is missing. That
// history must list the leadership under which the entry was written, and that leadership must have lasted until the entry's board
// time.
func leadershipConflict(mark *commitMark, later *boardpb.ClusterRecord) string {
	all := later.GetLeaderships()
	// Walk from the newest leadership back. Each one ends where the next begins, and the newest lasts until the state's own time.
	ended := later.GetTMs()
	for _, l := range slices.Backward(all) {
		if leadMarkOf(l) != mark.Lead {
			ended = l.TMs
			continue
		}
		if ended < mark.TMs {
			return fmt.Sprintf("in its snapshot, term %d ends %d ms before that entry", l.Term, mark.TMs-ended)
		}
		return ""
	}
	// A state keeps only its last leaderships, so the marked one may have dropped out of the list.
	forgotten := len(all) >= state.MaxLeaderships && all[0].Term >= mark.Lead.Term
	if mark.Lead.Term == 0 || forgotten {
		return ""
	}
	return fmt.Sprintf("its snapshot does not know this node's leader of term %d", mark.Lead.Term)
}

// noteRefusal remembers on a leader that a peer holds committed entries which this log lacks.
func (g *guardedTransport) noteRefusal(id raft.ServerID, err error) {
	if err == nil || err.Error() != ErrLostWrites.Error() { // only the text crosses the wire
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.peers[id]
	if !c.refuses {
		g.log.Error("a member holds acknowledged writes that this leader lacks: stop your workers, and follow docs/lost-writes.md", "member", id)
	}
	c.refuses = true
	g.peers[id] = c
}

// lostWritesWarning names the members that refused this node's log while it led.
func (n *Node) lostWritesWarning() string {
	var names []string
	for _, s := range n.servers() {
		if c, _ := n.transport.contact(s.ID); c.refuses {
			names = append(names, n.nameOf(string(s.ID)))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("%s that are on %s, which stopped to keep them: replace no node, stop your workers, and follow docs/lost-writes.md",
		LostWritesNote, strings.Join(names, " and "))
}
