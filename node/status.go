package node

import (
	"cmp"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node/notready"
)

// Status is what a node says of itself.
type Status struct {
	ID, Name          string
	Role              string // leader, follower, candidate, shutdown
	Suffrage          string // voter, nonvoter, none
	LeaderID          string
	Term              uint64
	Applied           uint64 // the state machine's own (RAFT P6)
	Commit            uint64
	LastLog, FirstLog uint64
	SnapshotIndex     uint64
	LastContact       time.Duration // of the leader; -1: none since the start
	Voters, Nonvoters []string
	Contacts          map[string]Contact // of the other members; on the leader only
	Note              error              // why it is not ready; nil when it is
	Warning           string             // what an operator should know although the node works
	LostWrites        bool               // Warning is about writes that it lacks, and not about a damaged snapshot
	Uptime            time.Duration
	// OldestLog is the age of the oldest entry of the log; -1: not known. It should be several
	// times what it takes to send a snapshot and to restore it, or a follower that needs one
	// starts over (RAFT P15). LastRestore is how long the newest restore took here; -1: none.
	OldestLog, LastRestore time.Duration
	SlowestStore           time.Duration // the longest call of a store since the start
	// SnapshotsSent is how often this node began to send a snapshot since its start. It goes on
	// rising when a follower does not catch up.
	SnapshotsSent uint64
	// RoundTrips has the shortest recent round trip to the Raft port of each other member, by id, or -1 if the
	// member does not answer there. A member that was not measured yet is missing.
	RoundTrips map[string]time.Duration
	Scrub      ScrubState
}

// Contact is what a leader knows of another member.
type Contact struct {
	Ago     time.Duration // since its last answer; -1: none
	LastLog uint64
	Alive   bool
}

// Status never waits for another node.
func (n *Node) Status() Status {
	stats := n.raft.Stats()
	id, _ := n.Leader()
	s := Status{ID: n.cfg.ID, Name: n.cfg.Name, LeaderID: id, Term: n.raft.CurrentTerm(), Applied: n.fsm.Applied(),
		Commit: n.raft.CommitIndex(), LastLog: n.raft.LastIndex(), SnapshotIndex: number(stats, "last_snapshot_index"),
		LastContact: -1, OldestLog: -1, Suffrage: "none", Uptime: n.clock.source.Mono() - n.began, Note: n.Ready()}
	if s.Role = roleName(n.raft.State()); s.Role == "leader" {
		s.LastContact = 0
	}
	if at := n.raft.LastContact(); s.Role != "leader" && !at.IsZero() {
		s.LastContact = time.Since(at)
	}
	if n.Failure() == nil && !n.closing.Load() {
		s.FirstLog, s.OldestLog = n.oldestLog()
	}
	s.LastRestore, s.SlowestStore = n.restores.restoreTook(), time.Duration(n.sentinel.stall.worst.Load())
	s.SnapshotsSent = n.transport.sent.Load()
	lost := n.lostWritesWarning()
	s.Warning, s.LostWrites = cmp.Or(lost, n.snapshotWarning(s.SnapshotIndex)), lost != ""
	s.RoundTrips = n.transport.trips.all()
	s.Scrub = n.ScrubState()
	n.statusMembers(&s)
	return s
}

// RoundTrips returns Status.RoundTrips without reading the disk.
func (n *Node) RoundTrips() map[string]time.Duration { return n.transport.trips.all() }

// undatedEntries is how many entries at the beginning of a log may lack the time at which they
// were written: the first one of a cluster is not a leader's.
const undatedEntries = 4

// oldestLog is where the log begins and how old that is; -1: not known.
func (n *Node) oldestLog() (first uint64, age time.Duration) {
	first, err := n.stores.Log.FirstIndex()
	if err != nil || first == 0 {
		return first, -1
	}
	var entry raft.Log
	for i := first; i < first+undatedEntries; i++ {
		if n.stores.Log.GetLog(i, &entry) != nil {
			break // it ends here, or was cut meanwhile
		}
		if !entry.AppendedAt.IsZero() {
			return first, max(time.Since(entry.AppendedAt), 0)
		}
	}
	return first, -1
}

// EntryAge is how long ago a leader wrote an entry of this node's log, or zero if that is not known.
func (n *Node) EntryAge(index uint64) time.Duration {
	var entry raft.Log
	if n.Failure() != nil || n.closing.Load() || n.cachedLog.GetLog(index, &entry) != nil || entry.AppendedAt.IsZero() {
		return 0
	}
	return time.Since(entry.AppendedAt)
}

func (n *Node) statusMembers(s *Status) {
	for _, m := range n.servers() {
		id := string(m.ID)
		suffrage := "nonvoter"
		if m.Suffrage == raft.Voter {
			suffrage = "voter"
			s.Voters = append(s.Voters, id)
		} else {
			s.Nonvoters = append(s.Nonvoters, id)
		}
		if id == n.cfg.ID {
			s.Suffrage = suffrage
			continue
		}
		if s.Role != "leader" {
			continue
		}
		c := Contact{Ago: -1, Alive: n.alive(m.ID)}
		if seen, ok := n.transport.contact(m.ID); ok {
			c.Ago, c.LastLog = n.clock.source.Mono()-seen.at, seen.lastLog
		}
		if s.Contacts == nil {
			s.Contacts = map[string]Contact{}
		}
		s.Contacts[id] = c
	}
}

// catchUpSlack is how many entries a follower may be behind and still count as ready.
const catchUpSlack = 2048

// Ready says why this node should not be given work, or nil.
func (n *Node) Ready() error {
	if err := n.Failure(); err != nil {
		return err
	}
	if n.closing.Load() {
		return errors.New("stopping")
	}
	if err := n.doubt.Load(); err != nil {
		return *err
	}
	if low := n.space.low.Load(); low != nil {
		return *low
	}
	if applied, goal, replays := n.replay(); replays {
		return notready.Replaying.Errorf("catching up: it replays its log, and is at entry %d of %d", applied, goal)
	}
	if n.raft.State() == raft.Leader {
		if _, ready := n.readyTerm(); !ready {
			return notready.AwaitsLeader.Errorf("elected, and its leadership is not open yet")
		}
		return nil
	}
	if err := n.transport.arriving.Load().unfinished(); err != nil {
		return err
	}
	switch id, _ := n.Leader(); {
	case len(n.servers()) == 0 && id != "":
		return notready.CatchingUp.Errorf("catching up: it has no entry yet")
	case len(n.servers()) == 0:
		return notready.AwaitsLeader.Errorf("not a member of a cluster yet")
	case id == "":
		if lost := n.lostWritesWarning(); lost != "" { // the others may have stopped for that reason
			return notready.LostWrites.Errorf("%s", lost)
		}
		return notready.AwaitsLeader.Errorf("no leader is known")
	case n.raft.LastContact().IsZero() || n.raft.CommitIndex() == 0: // a heartbeat carries no commit index
		return notready.CatchingUp.Errorf("catching up: no word from the leader yet") // RAFT P30
	}
	if !n.caught.Load() {
		return notready.BehindLeader.Errorf("catching up: entry %d is applied, and the leader's are not", n.fsm.Applied())
	}
	if applied, commit := n.fsm.Applied(), n.raft.CommitIndex(); applied+catchUpSlack < commit {
		return notready.CatchingUp.Errorf("catching up: entry %d of %d", applied, commit)
	}
	return nil
}
