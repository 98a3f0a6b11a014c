package jsonform

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Status describes the cluster.
func Status(s *wirepb.StatusResponse) Object {
	nodes, boards, terms := []Object{}, []Object{}, []Object{}
	allowed := allowedLevels(s)
	for _, n := range s.GetNodes() {
		o := Node(n)
		if level, recorded := allowed[n.GetId()]; recorded {
			o.Add("max_level", level)
		}
		nodes = append(nodes, o)
	}
	for _, b := range s.GetBoards() {
		boards = append(boards, boardObject(b))
	}
	for _, l := range s.GetCluster().GetLeaderships() {
		terms = append(terms, Obj("term", l.GetTerm(), "node_id", l.GetNodeId(), "time", Time(l.GetWallMs()),
			"resumed", l.GetResumed()))
	}
	o := Obj("cluster_id", s.GetClusterId(), "cluster_name", s.GetClusterName(), "health", s.GetHealth(),
		"voters", s.GetVoters(), "can_lose", s.GetCanLose(), "term", s.GetLeader().GetTerm())
	if l := s.GetLeader(); l.GetNodeId() != "" {
		o.Add("leader", Obj("node_id", l.GetNodeId(), "name", l.GetName(), "grpc_addr", l.GetGrpcAddr()))
	}
	o.Add("grace_ms", s.GetCluster().GetGraceMs())
	o.AddSet("attachment_grace_ms", s.GetCluster().GetAttachmentGraceMs())
	o.Add("level", s.GetCluster().GetLevel())
	limited, unreachable := LevelHolders(s)
	o.Add("level_held_by", append(append([]string{}, limited...), unreachable...))
	if m := s.GetMemory(); m != nil {
		o.Add("memory", withLargest(MemoryBudget(m), s.GetBoards(), (*wirepb.BoardRow).GetMemoryBytes))
	}
	if d := s.GetDisk(); d != nil {
		o.Add("disk", withLargest(DiskBudget(d), s.GetBoards(), (*wirepb.BoardRow).GetLiveBytes))
	}
	o.Add("nodes", nodes)
	o.Add("boards", boards)
	o.AddSet("unapplied_entries", s.GetUnappliedEntries())
	o.AddSet("no_majority", s.GetNoMajority())
	o.Add("leaderships", terms)
	o.Add("recent_elections", s.GetRecentElections())
	o.Add("warnings", append([]string{}, s.GetWarnings()...))
	if len(s.GetNotes()) > 0 {
		o.Add("notes", s.Notes)
	}
	return o
}

// Node describes one node.
func Node(n *wirepb.NodeState) Object {
	o := Obj("name", n.GetName(), "id", n.GetId(), "role", n.GetRole(), "suffrage", n.GetSuffrage(), "ready",
		n.GetReady(),
		"grpc_addr", n.GetGrpcAddr(), "raft_addr", n.GetRaftAddr(), "version", n.GetVersion(), "term", n.GetTerm(),
		"applied", n.GetApplied(), "commit", n.GetCommit(), "first_log", n.GetFirstLog(), "last_log", n.GetLastLog(),
		"snapshot_index", n.GetSnapshotIndex(), "last_contact_ms", n.GetLastContactMs(), "state_bytes", n.GetStateBytes(),
		"log_bytes", n.GetLogBytes(), "disk_free_bytes", n.GetDiskFreeBytes(), "oldest_log_ms", n.GetOldestLogMs(),
		"last_restore_ms", n.GetLastRestoreMs(), "slowest_store_ms", n.GetSlowestStoreMs(),
		"snapshots_sent", n.GetSnapshotsSent(), "uptime_ms", n.GetUptimeMs(),
		"watchers", n.GetWatchers(), "sessions", n.GetSessions(), "admission_refused", n.GetAdmissionRefused())
	if len(n.GetDigest()) > 0 {
		o.Add("digest", fmt.Sprintf("%x", n.GetDigest()))
		o.Add("digest_index", n.GetDigestIndex())
	}
	o.AddSet("memory_bytes", n.GetMemoryBytes())
	o.AddSet("volume_bytes", n.GetVolumeBytes())
	o.AddSet("volume_copies", uint64(n.GetVolumeCopies()))
	if n.GetBackups().GetEveryMs() > 0 {
		o.Add("backups", backups(n))
	}
	var trips []Object
	for _, trip := range n.GetRoundTrips() {
		t := Obj("node_id", trip.GetNodeId(), "reachable", !trip.GetUnreachable())
		if !trip.GetUnreachable() {
			t.Add("ms", trip.GetMs())
		}
		trips = append(trips, t)
	}
	if len(trips) > 0 {
		o.Add("round_trips", trips)
	}
	o.AddSet("attachments", attachmentStore(n.GetAttachments()))
	o.AddSet("note", n.GetNote())
	return o
}

// allowedLevels is the highest feature level that each member has reported, by node id.
func allowedLevels(s *wirepb.StatusResponse) map[string]uint32 {
	levels := map[string]uint32{}
	for _, rec := range s.GetCluster().GetNodes() {
		if !rec.GetRemoved() {
			levels[rec.GetId()] = rec.GetMaxLevel()
		}
	}
	return levels
}

// LevelHolders names the nodes that keep the feature level from rising. The nodes in limited allow no higher level. The others
// may allow one, but are unreachable. Both lists are empty if the cluster is at the highest level that this program or any node
// knows.
func LevelHolders(s *wirepb.StatusResponse) (limited, unreachable []string) {
	level, highest := s.GetCluster().GetLevel(), uint32(boardpb.MaxLevel)
	allowed := allowedLevels(s)
	for _, l := range allowed {
		highest = max(highest, l)
	}
	if level >= highest {
		return nil, nil
	}
	for _, n := range s.GetNodes() {
		switch l, recorded := allowed[n.GetId()]; {
		case recorded && l <= level:
			limited = append(limited, n.GetName())
		case n.GetRole() == "unreachable":
			unreachable = append(unreachable, n.GetName())
		}
	}
	return limited, unreachable
}
