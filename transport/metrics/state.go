package metrics

import (
	"cmp"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	fsmstate "raftboard/fsm/state"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// Now is what a node has at the moment of a scrape.
type Now struct {
	Node               *node.Node // nil until it belongs to a cluster
	Sessions, Watchers int64
	Refused            uint64 // calls, sessions and watches that were not let in
	LogBytes           uint64
	CertExpires        time.Time              // of the own certificate; zero without TLS
	CertTTL            time.Duration          // 0 unless the node renews its own certificate
	NameOf             func(id string) string // of a node
	Ready              bool                   // what /readyz answers
	CAExpires          time.Time              // of the authority behind the own certificate; zero without TLS
	Backups            *wirepb.BackupState    // nil without a schedule
	BackupFailures     uint64
	Scrub              *wirepb.ScrubState

	Attachments     *wirepb.AttachmentStoreState // nil while nobody uses them
	AttachmentsLost uint64
	RecentElections uint32 // in the last hour

	SearchDiskBytes  uint64
	SearchIndexBytes uint64
	Searches         map[string]uint64 // by the way in which they were answered
}

// boardLabels is how many boards have series of their own; further ones are added up.
const (
	boardLabels = 50
	otherBoards = "_other"
)

// state collects what is there, and keeps nothing.
type state struct {
	now     func() Now
	version string
}

// Describe sends nothing: which series there are depends on the boards.
func (s *state) Describe(chan<- *prometheus.Desc) {}

// out makes samples of one scrape.
type out chan<- prometheus.Metric

func (o out) gauge(name, help string, value float64, labels ...string) {
	o.sample(prometheus.GaugeValue, name, help, value, labels)
}

func (o out) counter(name, help string, value uint64, labels ...string) {
	o.sample(prometheus.CounterValue, name, help, float64(value), labels)
}

// sample takes labels as names and values in turn.
func (o out) sample(kind prometheus.ValueType, name, help string, value float64, labels []string) {
	var names, values []string
	for i := 0; i < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, labels[i+1])
	}
	o <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, names, nil), kind, value, values...)
}

// Collect answers one scrape.
func (s *state) Collect(ch chan<- prometheus.Metric) {
	o, now := out(ch), s.now()
	o.gauge("raftboard_build_info", "The binary that runs; always 1.", 1, "version", s.version, "go_version", runtime.Version())
	o.gauge("raftboard_sessions", "Session streams that are open.", float64(now.Sessions))
	o.gauge("raftboard_watchers", "Watches that are open.", float64(now.Watchers))
	o.counter("raftboard_admission_refused_total", "Calls, sessions and watches turned away because there were too many.", now.Refused)
	o.gauge("raftboard_log_bytes", "Files of the Raft log, its snapshots and the large values.", float64(now.LogBytes))
	if !now.CertExpires.IsZero() {
		o.gauge("raftboard_tls_cert_expiry_timestamp_seconds", "When this node's certificate ends.", float64(now.CertExpires.Unix()))
	}
	if now.CertTTL > 0 {
		o.gauge("raftboard_tls_cert_ttl_seconds", "The life of a certificate that this node renews itself, when half of it is left.", now.CertTTL.Seconds())
	}
	if !now.CAExpires.IsZero() {
		o.gauge("raftboard_tls_ca_expiry_timestamp_seconds", "When the authority behind this node's certificate expires.", float64(now.CAExpires.Unix()))
	}
	o.gauge("raftboard_ready", "1 while /readyz answers 200.", oneIf(now.Ready))
	o.backups(now.Backups, now.BackupFailures)
	o.attachments(now.Attachments, now.AttachmentsLost)
	o.gauge("raftboard_search_index_bytes", "The memory of this node's search indexes.", float64(now.SearchIndexBytes))
	o.gauge("raftboard_search_index_disk_bytes", "The size of the files of this node's search indexes.", float64(now.SearchDiskBytes))
	for way, n := range now.Searches {
		o.counter("raftboard_searches_total", "Searches and ranked views, by whether they used an index or why they scanned.", n, "way", way)
	}
	if now.Node == nil {
		return
	}
	if free, required, ok := now.Node.Space(); ok {
		o.gauge("raftboard_disk_free_bytes", "Free space on the volume of the data directory.", float64(free))
		o.gauge("raftboard_disk_required_bytes", "The free space below which this node refuses writes.", float64(required))
	}
	o.gauge("raftboard_clock_seconds", "This node's wall clock, in seconds since 1970.", float64(now.Node.Wall().UnixMilli())/1000)
	o.raft(now.Node.Status(), now.NameOf)
	o.gauge("raftboard_raft_recent_elections", "Leaders that were elected in the last hour.", float64(now.RecentElections))
	if now.Node.Unapplied() > 0 { // the boards would look emptier than they are
		return
	}
	view := now.Node.View()
	o.scrub(now.Scrub, view.Cluster().ScrubIndex)
	o.gauge("raftboard_memory_used_bytes", "What all boards count against the memory budget.", float64(view.MemoryUsed()))
	if view.Cluster().Level >= fsmstate.Level3 {
		o.gauge("raftboard_memory_budget_bytes", "The memory budget, beyond which new work is refused.",
			float64(fsmstate.BudgetOf(view.Cluster()).Bytes))
	}
	o.gauge("raftboard_disk_used_bytes", "What all boards count against the disk budget.", float64(view.DiskUsed()))
	o.gauge("raftboard_disk_budget_bytes", "The disk budget, beyond which new work is refused; 0 if there is none.",
		float64(fsmstate.DiskBudgetOf(view.Cluster()).Bytes))
	o.stall(0, "", "", "") // so that the metric exists while nothing is stalled
	var rest totals
	var fullest float64
	for i, name := range view.BoardNames() {
		t := totalsOf(view.Board(name))
		fullest = max(fullest, t.fullness)
		o.stalls(name, view.Board(name))
		if i >= boardLabels {
			rest.add(t)
			continue
		}
		o.gauge("raftboard_rev", "Commits of a board.", float64(view.Board(name).Rev()), "board", name)
		o.board(name, t)
		o.boardCounters(name, t)
		o.budgets(name, view.Board(name))
		for _, sum := range insight.SumsOf(view.Board(name), "**") {
			o.gauge("raftboard_job_counts", "What jobs have counted for the items on the board; at most 64 names.", sum.Value, "board", name, "name", sum.Name)
		}
	}
	o.gauge("raftboard_fullest_board_ratio", "The largest share of max_board_bytes that an open board uses.", fullest)
	if len(view.BoardNames()) > boardLabels {
		o.board(otherBoards, rest)
	}
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}

func (o out) raft(s node.Status, nameOf func(string) string) {
	o.gauge("raftboard_raft_voters", "Members that have a vote.", float64(len(s.Voters)))
	if s.Role == "leader" {
		reachable := 0.0
		for _, id := range s.Voters {
			reachable += oneIf(id == s.ID || s.Contacts[id].Alive)
		}
		o.gauge("raftboard_raft_voters_reachable", "Voters that answer the leader, including itself; on the leader only.", reachable)
	}
	o.gauge("raftboard_raft_is_leader", "1 on the node that leads.", oneIf(s.Role == "leader"))
	o.gauge("raftboard_raft_term", "The term this node knows of.", float64(s.Term))
	o.gauge("raftboard_raft_commit_index", "Entries known as committed.", float64(s.Commit))
	o.gauge("raftboard_raft_applied_index", "Entries whose effect can be read here.", float64(s.Applied))
	for id, c := range s.Contacts {
		behind := max(s.LastLog, c.LastLog) - c.LastLog
		o.gauge("raftboard_raft_peer_lag_entries", "Entries of the leader's log that a follower lacks; on the leader only.", float64(behind),
			"peer", nameOf(id))
	}
	for id, trip := range s.RoundTrips {
		o.gauge("raftboard_raft_peer_reachable", "1 while the Raft port of another member answers this node.", oneIf(trip >= 0), "peer", nameOf(id))
		if trip >= 0 {
			o.gauge("raftboard_raft_peer_round_trip_seconds", "The shortest recent round trip to the Raft port of another member.", trip.Seconds(),
				"peer", nameOf(id))
		}
	}
	if s.OldestLog >= 0 {
		o.gauge("raftboard_oldest_log_age_seconds", "Age of the oldest entry in the log.", s.OldestLog.Seconds())
	}
	if s.LastRestore >= 0 {
		o.gauge("raftboard_last_restore_seconds", "How long the newest restore of a snapshot took.", s.LastRestore.Seconds())
	}
}

// totals are the numbers of one board, or of several.
type totals struct {
	keys, bytes, memory, loops                 uint64
	free, held, delayed, blocked, parked, done uint64
	cancelled, paused, limited, open           uint64
	expired, rejected, crossReads, conflict    uint64
	fullness                                   float64
}

func totalsOf(b *fsmstate.Board) totals {
	head := b.Head()
	c := head.GetCounters()
	t := totals{keys: head.GetKeys(), bytes: head.GetLiveBytes(), memory: b.Memory(), expired: c.GetExpiries(), rejected: c.GetFenceRejections(),
		crossReads: c.GetCrossReads(), conflict: c.GetConflicts()}
	if head.GetClosedRev() == 0 {
		t.fullness = float64(t.bytes) / float64(cmp.Or(head.GetSettings().GetMaxBoardBytes(), fsmstate.DefaultBoardBytes))
	}
	for _, n := range b.Counts() {
		t.free, t.held, t.delayed = t.free+n.GetReady(), t.held+n.GetHeld(), t.delayed+n.GetDelayed()
		t.blocked, t.parked, t.done = t.blocked+n.GetBlocked(), t.parked+n.GetParked(), t.done+n.GetDone()
		t.cancelled += n.GetCancelled()
	}
	for _, r := range b.RuleStates() {
		t.paused += uint64(oneIf(r.Stops()))
		t.limited += uint64(oneIf(r.MaxRunning > 0 || r.Rate.GetCount() > 0 || len(r.Budgets) > 0 || r.Each != nil))
		t.open += uint64(oneIf(r.Open))
	}
	b.Loops(func(_ string, l *boardpb.Loop) bool {
		if l.GetState() == boardpb.LoopState_LOOP_STATE_ACTIVE {
			t.loops++
		}
		return true
	})
	return t
}

func (t *totals) add(b totals) {
	t.keys, t.bytes, t.loops = t.keys+b.keys, t.bytes+b.bytes, t.loops+b.loops
	t.free, t.held, t.delayed, t.parked, t.done = t.free+b.free, t.held+b.held, t.delayed+b.delayed, t.parked+b.parked, t.done+b.done
	t.blocked, t.cancelled, t.memory = t.blocked+b.blocked, t.cancelled+b.cancelled, t.memory+b.memory
	t.paused, t.limited, t.open = t.paused+b.paused, t.limited+b.limited, t.open+b.open
}

func (o out) board(name string, t totals) {
	o.gauge("raftboard_keys", "Keys that exist.", float64(t.keys), "board", name)
	o.gauge("raftboard_state_bytes", "What counts toward the board's limit, and against the disk budget.", float64(t.bytes), "board", name)
	o.gauge("raftboard_board_memory_bytes", "What the board counts against the memory budget.", float64(t.memory), "board", name)
	o.gauge("raftboard_loops", "Loops that are alive.", float64(t.loops), "board", name)
	for _, c := range []struct {
		state string
		n     uint64
	}{{"free", t.free}, {"held", t.held}, {"delayed", t.delayed}, {"blocked", t.blocked}, {"parked", t.parked}, {"done", t.done},
		{"cancelled", t.cancelled}} {
		o.gauge("raftboard_claims", "Work items by state.", float64(c.n), "board", name, "state", c.state)
	}
	for kind, n := range map[string]uint64{"paused": t.paused, "limited": t.limited, "open": t.open} {
		o.gauge("raftboard_queue_rules", "Queue rules that pause, limit or keep open; one rule may do all three.", float64(n), "board", name, "kind", kind)
	}
}

// stalls names every board, because an alert must say where to look. Only a stall has a series.
func (o out) stalls(name string, b *fsmstate.Board) {
	b.Triggers(func(t *boardpb.Trigger) bool {
		if cause := t.Stall.GetCause(); cause != "" {
			o.stall(1, name, t.Name, cause)
		}
		return true
	})
}

func (o out) stall(value float64, board, trigger, cause string) {
	o.gauge("raftboard_queue_stalled", "1 while the pattern of a trigger on stalls is stalled.", value, "board", board, "trigger", trigger, "cause", cause)
}

// boardCounters is for single boards only. A sum falls when a board leaves it, which rate() reads as a reset.
func (o out) boardCounters(name string, t totals) {
	o.counter("raftboard_claims_expired_total", "Leases that ran out.", t.expired, "board", name)
	o.counter("raftboard_lease_rejections_total", "Writes refused because their lease was over.", t.rejected, "board", name)
	o.counter("raftboard_conflicts_total", "Writes that named an older version than there was.", t.conflict, "board", name)
	o.counter("raftboard_cross_reads_total", "Reads of what another principal wrote.", t.crossReads, "board", name)
}
