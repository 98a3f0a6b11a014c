package table

import "slices"

// The drivers that show a bug. A bug for Test has a directed test of its own, and one for
// Harness is in the harness: its self-tests show it.
const (
	Sim     = "sim"
	Netns   = "netns"
	Test    = "test"
	Harness = "harness"
)

// Mutant is one planted bug, as MUTANT and planted.Bug name it.
type Mutant struct {
	Name  string `json:"name"`
	What  string `json:"what"`
	Where string `json:"where"` // file of the line
	// Clients: it is a bug of the client, so it is planted in the process of the clients too.
	Clients   bool     `json:"clients,omitempty"`
	Workloads []string `json:"workloads,omitempty"`
	Nemeses   []string `json:"nemeses,omitempty"`
	Fault     string   `json:"fault,omitempty"`     // FAULT of every node, without which it hardly shows
	Seconds   int      `json:"seconds,omitempty"`   // how long a run must be; 0: as any other
	Fires     []string `json:"fires,omitempty"`     // one of these checkers must
	NotUnder  []string `json:"not_under,omitempty"` // with these nemeses alone it must not be caught
	Tokens    bool     `json:"tokens,omitempty"`    // it shows where the nodes check credentials
	Driver    string   `json:"driver"`
	Also      string   `json:"also,omitempty"` // another driver on which the same must be seen
	Test      string   `json:"test,omitempty"` // of a directed test: what to give to go test -tags faults
	Open      string   `json:"open,omitempty"` // why it is not planted yet
	Note      string   `json:"note,omitempty"` // what a run has to look like for it to show
}

// Mutants lists all of them, M1 first.
func Mutants() []Mutant {
	return slices.Concat(writes(), stores(), feed(), later(), medium(), queue(), gateway(), leadership(), keeping(), steering(), team(),
		triggers(), steps(), landing(), largeValues(), waiting(), rework(), syncing(), scrubbing())
}

// ByName finds one.
func ByName(name string) (Mutant, bool) {
	all := Mutants()
	i := slices.IndexFunc(all, func(m Mutant) bool { return m.Name == name })
	if i < 0 {
		return Mutant{}, false
	}
	return all[i], true
}

func list(names ...string) []string { return names }

// writes are M1 to M15.
func writes() []Mutant {
	return []Mutant{
		{Name: "M1", What: "the generation of a guarded write is not checked while the key is held", Where: "fsm/board/fence.go",
			Workloads: list("lease", "work"), Nemeses: list("pause"), Fires: list("L2", "Q2"), Driver: Sim},
		{Name: "M2", What: "default reads without a fence", Where: "node/read.go",
			Workloads: list("stale-reads"), Nemeses: list("partition", "pause"), Fires: list("H1", "R1", "H3"), Driver: Sim},
		{Name: "M3", What: "VerifyLeader as the read fence", Where: "node/fence.go",
			Workloads: list("stale-reads"), Nemeses: list("pause", "slow"), Fires: list("H1"), Driver: Test, Test: "./node -run TestM3A",
			Note: "an answer to an old append must wait at the paused leader while a newer one acknowledges, and be read before the " +
				"leader looks at its lease: played on purpose in 5 of 30 tries, met by chance in none of 11 runs of stale-reads"},
		{Name: "M4", What: "a leader answers reads before its own Lead is applied", Where: "node/fence.go",
			Workloads: list("stale-reads"), Nemeses: list("kill"), Fault: "apply-before:1+:sleep=3ms", Fires: list("H1"), Driver: Sim,
			Note: "all nodes are killed, and the new leader applies its log again"},
		{Name: "M5", What: "a repeated command is not recognised", Where: "fsm/board/kept.go",
			Workloads: list("retry", "append"), Nemeses: list("one-way"), Fires: list("S1", "A2", "S3"), Driver: Sim},
		{Name: "M6", What: "the dedupe window is in no snapshot, and so in no digest", Where: "fsm/state/commit.go, window.go",
			Workloads: list("retry"), Nemeses: list("compaction"), Fires: list("S1", "S2", "G1"), Driver: Sim,
			Note: "a command applied before the snapshot is repeated after it was installed"},
		{Name: "M7", What: "a repeated command is answered ok, and not what it was answered first", Where: "fsm/board/kept.go",
			Workloads: list("retry"), Nemeses: list("one-way"), Fires: list("S2"), Driver: Sim},
		{Name: "M8", What: "applying looks at the machine's wall clock to see what has expired", Where: "fsm/state/state.go",
			Workloads: list("lease"), Nemeses: list("clock"), Fires: list("G1", "L3"), Driver: Netns,
			Note: "in one process the nodes share the wall clock that is read, and only a leader's stamps differ: " +
				"there leases end at once or never (L3, L6), and a replay after a kill differs (G1)"},
		{Name: "M9", What: "the leader stamps its wall clock as board time, and no node keeps time from falling",
			Where: "node/clock.go, fsm/state/state.go", Workloads: list("lease"), Nemeses: list("clock", "partition"),
			Fires: list("L4", "L5"), Driver: Sim, Note: "the clocks of two leaders differ, or one jumps"},
		{Name: "M10", What: "applying goes in the order of a map: expiries of one step, and who fights over a key",
			Where: "fsm/step.go, fsm/board/note.go", Workloads: list("work", "register"), Nemeses: list("kill"),
			Fires: list("G1"), Driver: Sim, Note: "several leases run out at once, or three callers conflict on one key"},
		{Name: "M11", What: "no fsync of log and stable store", Where: "node/storage.go",
			Workloads: list("append"), Nemeses: list("power"), Fires: list("A1", "A6"), NotUnder: list("kill"), Driver: Sim, Also: Netns,
			Note: "the power of all nodes, or of a majority, goes at once; the place of what was lost is taken by " +
				"something else, so G1 speaks as well"},
		{Name: "M12", What: "an append is acknowledged when it is proposed, before it is committed", Where: "node/propose.go",
			Workloads: list("append"), Nemeses: list("partition", "kill"), Fires: list("A1"), Driver: Sim},
		{Name: "M13", What: "a call whose outcome nobody knows is reported as not done", Where: "client/do.go", Clients: true,
			Workloads: list("register", "append"), Nemeses: list("partition"), Fires: list("R3", "A3"), Driver: Sim,
			Note: "in the client and not in the harness: what the client says is what is judged"},
		{Name: "M14", What: "the client repeats a call without its identity", Where: "client/do.go", Clients: true,
			Workloads: list("append", "register"), Nemeses: list("one-way", "kill"), Fires: list("A2", "R1"), Driver: Sim,
			Note: "an answer must be lost and its call repeated: a leader that is killed seldom dies between commit and " +
				"answer, where answers are lost on purpose it is met at once"},
		{Name: "M15", What: "after the fourth conflict the client writes over whatever is there, without end", Where: "client/mutate.go",
			Clients: true, Workloads: list("register"), Nemeses: list("slow"), Fires: list("R4"), Driver: Sim,
			Note: "all callers change one key at the same instant now and then, so that four conflicts in a row happen"},
	}
}

// stores are M20 to M24, and M27 to M37 without the feed and what is open.
func stores() []Mutant {
	return []Mutant{
		{Name: "M20", What: "the heartbeat fast path of the library (hashicorp/raft#695)", Where: "node/transport.go",
			Workloads: list("append"), Nemeses: list("pause"), Fault: "propose-before:1+:sleep=4ms", Fires: list("G1"), Driver: Test,
			Test: "./node -run TestM20", Note: "a leader whose lease is long must hear a heartbeat of its successor and nothing else before it " +
				"takes the next command; with a lease of half a second it looks at that first when it goes on: " +
				"12 of 12 tries on purpose, none of 8 runs of append under pause"},
		{Name: "M21", What: "a node that led goes on timing leases by itself, and has them expired when its timer says so",
			Where: "transport/server.go, fsm/board/note.go", Workloads: list("lease"), Nemeses: list("pause"),
			Fires: list("L3", "L5"), Driver: Sim},
		{Name: "M22", What: "a snapshot is written from the state as it has become, not as it was taken", Where: "fsm/snapshot.go",
			Workloads: list("append"), Nemeses: list("members", "compaction"), Fault: "snapshot-write:1+:sleep=100ms",
			Fires: list("G1"), Driver: Sim},
		{Name: "M23", What: "an installed snapshot leaves the old state in place", Where: "fsm/fsm.go",
			Workloads: list("append", "feed"), Nemeses: list("compaction"), Fires: list("G1"), Driver: Sim},
		{Name: "M24", What: "a vote is written as two records (hashicorp/raft#661)", Where: "node/node.go",
			Fault: "vote-between:2:panic", Fires: list("G2"), Driver: Test, Test: "./node -run M24"},
		{Name: "M27", What: "a new leadership gives no grace", Where: "fsm/cluster.go",
			Workloads: list("lease"), Nemeses: list("kill"), Fires: list("L9"), Driver: Sim,
			Note: "holders that go on sending heartbeats of their own, with leases of about a second: board time stands " +
				"still without a leader, and client.Lease gives a lease up by its own clock before that"},
		{Name: "M31", What: "the generation begins anew when the item was deleted", Where: "fsm/board/fence.go, entry.go",
			Workloads: list("lease"), Nemeses: list("compaction"), Fires: list("L1"), Driver: Sim},
		{Name: "M32", What: "the version of a set is not checked", Where: "fsm/board/entry.go",
			Workloads: list("register"), Nemeses: list("none"), Fires: list("R1", "R2"), Driver: Sim},
		{Name: "M33", What: "with an expired lease goes what its worker had stored", Where: "fsm/board/expire.go",
			Workloads: list("work"), Nemeses: list("pause"), Fires: list("Q3"), Driver: Sim},
		{Name: "M34a", What: "a command that this binary does not know is skipped", Where: "fsm/step.go",
			Fires: list("G1"), Driver: Test, Test: "./jepsen/planted/... -run M34a"},
		{Name: "M34b", What: "digests are not compared", Where: "fsm/fsm.go",
			Fault: "state-alter:40:hit", Fires: list("D1"), Driver: Test, Test: "./jepsen/planted/... -run M34b"},
		{Name: "M35", What: "a call waits for a majority without a bound", Where: "transport/internal/service/service.go, node/read.go",
			Workloads: list("stale-reads"), Nemeses: list("partition"), Seconds: 60, Fires: list("H3"), Driver: Sim,
			Note: "nobody has a majority for longer than the bound, and callers have longer deadlines than it"},
		{Name: "M36", What: "a txn that is refused keeps what came before the refused operation", Where: "fsm/step.go",
			Workloads: list("txn"), Nemeses: list("none"), Fires: list("T1"), Driver: Sim},
		{Name: "M37", What: "a node that was wiped comes back under its old id", Where: "node/identity.go",
			Workloads: list("operations"), Nemeses: list("kill"), Fires: list("B4"), Driver: Test,
			Test: "./jepsen/planted/... -run M37"},
	}
}

// feed are M16 to M19.
func feed() []Mutant {
	return []Mutant{
		{Name: "M16a", What: "a feed resumes one rev late", Where: "transport/internal/watch/watch.go",
			Workloads: list("feed"), Nemeses: list("kill"), Fires: list("F3", "F4"), Driver: Sim},
		{Name: "M16b", What: "a feed resumes one rev early, and the client shows it", Where: "transport/internal/watch/watch.go, client/watch.go",
			Clients: true, Workloads: list("feed"), Nemeses: list("kill"), Fires: list("F2", "F4"), Driver: Sim,
			Note: "the client drops what it was told before, so it has the bug too: plant it in both"},
		{Name: "M17", What: "a feed tells of an entry when it is proposed", Where: "node/propose.go, transport/internal/watch/catchup.go",
			Workloads: list("feed"), Nemeses: list("partition"), Fires: list("F7"), Driver: Sim},
		{Name: "M18", What: "a feed skips in silence what was compacted, and what a snapshot brought",
			Where: "transport/internal/watch/catchup.go, fsm/state/view.go", Workloads: list("feed"), Nemeses: list("compaction"),
			Fires: list("F9", "F3"), Driver: Sim},
		{Name: "M19", What: "between reading the history and subscribing a feed misses what happens", Where: "transport/internal/watch/watch.go",
			Workloads: list("feed"), Nemeses: list("kill"), Fault: "feed-subscribe:1+:sleep=200ms", Fires: list("F3"), Driver: Sim},
	}
}

// later are those that are not planted: the harness's own, and what needs a feature to come.
func later() []Mutant {
	return []Mutant{
		{Name: "M25", What: "the harness ignores info, drops the last operation, has the wrong clock", Where: "jepsen",
			Fires: list("G7"), Driver: Harness},
		{Name: "M61", What: "a round of reads that overlaps another counts the answers to that one", Where: "node/fence.go",
			Workloads: list("stale-reads"), Nemeses: list("pause", "slow"), Fires: list("H1"), Driver: Test, Test: "./node -run TestM61",
			Note: "an answer to the earlier round must wait while the leader is deposed, which the test arranges"},
		{Name: "M26", What: "the fence counts answers by receipt, or takes its number late, or compares times", Where: "node/transport.go",
			Workloads: list("stale-reads"), Nemeses: list("pause", "slow"), Fires: list("H1"), Driver: Test, Test: "./node -run TestM26",
			Note: "as with M3 an answer to an old heartbeat must wait at a deposed leader: played on purpose it is stale in most tries, " +
				"met by chance in none of 6 runs of stale-reads"},
		{Name: "M28", What: "the author comes from the request", Where: "transport/internal/auth/actor.go", Workloads: list("author"), Nemeses: list("partition"),
			Fires: list("I1"), Driver: Netns, Tokens: true},
		{Name: "M29", What: "foreign text is not fenced, or may hold fence marks", Where: "internal/fence/escape.go", Workloads: list("author"), Nemeses: list("partition"),
			Fires: list("V1", "V2"), Driver: Sim},
		{Name: "M30", What: "a view is cut without saying so", Where: "fsm/view/view.go", Workloads: list("author"), Nemeses: list("partition"),
			Fires: list("V4"), Driver: Sim},
	}
}

// medium are those of shared files and of the transcript.
func medium() []Mutant {
	return []Mutant{
		{Name: "M38", What: "who saw a file at any version may write over it", Where: "fsm/files/files.go", Workloads: list("files"),
			Nemeses: list("kill"), Fires: list("E4"), Driver: Sim},
		{Name: "M39", What: "what was taken back still supports its topic", Where: "fsm/transcript/fold.go", Workloads: list("transcript"),
			Nemeses: list("kill"), Fires: list("U4"), Driver: Sim},
	}
}

// gateway are the bugs of the HTTP face.
func gateway() []Mutant {
	return []Mutant{
		{Name: "M43", What: "a claim over HTTP drops its Idempotency-Key", Where: "gateway/lease/claim.go",
			Workloads: list("work-http", "lease-http"), Nemeses: list("kill"), Fires: list("S1", "R3"), Driver: Sim},
	}
}

// queue are the bugs of long queues, long lists and prerequisites.
func queue() []Mutant {
	return []Mutant{
		{Name: "M40", What: "a claim looks only at the first 1,024 items of the queue", Where: "fsm/board/queue.go",
			Workloads: list("work"), Nemeses: list("kill"), Fires: list("Q8"), Driver: Sim},
		{Name: "M41", What: "items appended to an owned key are treated as versions, so the oldest vanish", Where: "fsm/board/entry.go",
			Workloads: list("append"), Nemeses: list("kill"), Fires: list("A1", "A6"), Driver: Sim},
		{Name: "M42", What: "an item is claimable before its prerequisites are done", Where: "fsm/pb/status.go",
			Workloads: list("work"), Nemeses: list("kill"), Fires: list("Q9"), Driver: Sim},
	}
}

// leadership are the bugs of handing it over.
func leadership() []Mutant {
	return []Mutant{
		{Name: "M44", What: "the leadership is offered to a voter that does not answer, for as long as the call takes", Where: "node/leader_handover.go",
			Workloads: list("operations"), Nemeses: list("handover"), Fires: list("B5"), Driver: Sim},
	}
}

// keeping are the bugs that lose or change data in silence.
func keeping() []Mutant {
	return []Mutant{
		{Name: "M45", What: "a node gives up committed entries for a leader that lacks them", Where: "node/storage_commit_mark.go, node/recovery_lost_writes.go",
			Workloads: list("append"), Nemeses: list("rollback"), Fires: list("D2"), Driver: Sim},
		{Name: "M46", What: "wall time never goes back, so a clock that was ahead freezes all timestamps", Where: "fsm/state/time_wall.go",
			Workloads: list("lease"), Nemeses: list("clock"), Seconds: 30, Fires: list("L10"), Driver: Sim},
	}
}

// steering are the bugs of cancels, queue rules, assignees, last steps and batches.
func steering() []Mutant {
	elections := list("kill", "transfer") // the same for all, so that they share one run without a bug
	return []Mutant{
		{Name: "M47", What: "a cancel leaves the holder able to complete", Where: "fsm/board/steer_item.go",
			Workloads: list("work"), Nemeses: elections, Fires: list("Q11"), Driver: Sim},
		{Name: "M48", What: "a claim that can wait overlooks the running limit", Where: "fsm/state/queue_rules_hold.go",
			Workloads: list("work"), Nemeses: elections, Fires: list("Q12"), Driver: Sim},
		{Name: "M49", What: "a new leadership forgets the grants that count against a rate", Where: "fsm/state/queue_rules_hold.go",
			Workloads: list("work"), Nemeses: elections, Fires: list("Q13"), Driver: Sim},
		{Name: "M64", What: "a new leadership counts a budget from zero", Where: "fsm/state/queue_rules_budget.go",
			Workloads: list("work"), Nemeses: elections, Fires: list("Q17", "Q18"), Driver: Sim},
		{Name: "M50", What: "a waiting claim gets an item that is assigned to somebody else", Where: "fsm/board/wait_serve.go",
			Workloads: list("work"), Nemeses: elections, Fires: list("Q14"), Driver: Sim},
		{Name: "M51", What: "an item that is posted later does not block a last step again", Where: "fsm/state/queue_after.go",
			Workloads: list("work"), Nemeses: elections, Fires: list("Q15"), Driver: Sim},
		{Name: "M60", What: "a work batch is not remembered, so a retry runs its steps again", Where: "fsm/board/worker_batch.go",
			Workloads: list("work"), Nemeses: elections, Fires: list("S1"), Driver: Sim},
	}
}

// team are the bugs of locks on paths and of the inbox.
func team() []Mutant {
	locks, faults := list("locks"), list("kill", "pause")
	return []Mutant{
		{Name: "M52", What: "a lock on a directory does not cover its files", Where: "fsm/board/lock_waits.go",
			Workloads: locks, Nemeses: faults, Fires: list("K1"), Driver: Sim},
		{Name: "M53", What: "a waiting request gets its paths without a look at who holds others above or below them", Where: "fsm/board/lock_waits.go",
			Workloads: locks, Nemeses: faults, Fires: list("K1"), Driver: Sim},
		{Name: "M54", What: "a request that has waited gets only the first of its paths", Where: "fsm/board/lock_path.go",
			Workloads: locks, Nemeses: faults, Fires: list("K2"), Driver: Sim},
		{Name: "M55", What: "the generation of a lock counts within its loop", Where: "fsm/board/lock_path.go",
			Workloads: locks, Nemeses: faults, Fires: list("K3"), Driver: Sim},
		{Name: "M56", What: "a lock outlives an item that is cancelled", Where: "fsm/board/fence.go",
			Workloads: locks, Nemeses: faults, Fires: list("K4"), Driver: Sim},
		{Name: "M57", What: "an unlock without force also ends the locks of others", Where: "fsm/board/lock_release.go",
			Workloads: locks, Nemeses: faults, Fires: list("K5"), Driver: Sim},
		{Name: "M58", What: "a lock for no item never expires", Where: "fsm/board/lock_path.go",
			Workloads: locks, Nemeses: faults, Fires: list("K6"), Driver: Sim},
		{Name: "M59", What: "an inbox skips the message after its read position", Where: "fsm/transcript/inbox_reader.go",
			Workloads: locks, Nemeses: faults, Fires: list("U7"), Driver: Sim},
	}
}

// triggers are the bugs of the items that triggers post.
func triggers() []Mutant {
	return []Mutant{
		{Name: "M62", What: "a trigger that goes through what exists also takes the writes that it has fired for", Where: "fsm/trigger/existing.go",
			Workloads: list("triggers"), Nemeses: list("kill"), Fires: list("P1"), Driver: Sim},
	}
}

// steps are the bugs of the steps of jobs.
func steps() []Mutant {
	return []Mutant{
		{Name: "M66", What: "the steps of an item go when its lease expires", Where: "fsm/state/worker_steps.go",
			Workloads: list("steps"), Nemeses: list("kill"), Fires: list("J1"), Driver: Sim},
		{Name: "M67", What: "an earlier holder can store a step while another holds the item", Where: "fsm/board/worker_steps.go",
			Workloads: list("steps"), Nemeses: list("kill"), Fires: list("J2"), Driver: Sim},
		{Name: "M68", What: "a step's commit drops its cost", Where: "client/lease_counts.go",
			Workloads: list("work"), Nemeses: list("kill"), Fires: list("Q18"), Driver: Sim},
	}
}

// largeValues are the bugs of the file of large values.
func largeValues() []Mutant {
	return []Mutant{
		{Name: "M69", What: "space is reused while a view still reads it", Where: "fsm/state/values.go",
			Fires: list("G5"), Driver: Test, Test: "./jepsen/planted -run /M69"},
	}
}

// waiting are the bugs of waits and schedules.
func waiting() []Mutant {
	return []Mutant{
		{Name: "M70", What: "a child that is parked does not wake its parent", Where: "fsm/state/suspend_awaited.go",
			Workloads: list("waits"), Nemeses: list("kill"), Fires: list("X1"), Driver: Sim},
		{Name: "M71", What: "a new leader posts the newest due time of a schedule again", Where: "fsm/trigger/schedule_due.go",
			Workloads: list("schedules"), Nemeses: list("kill", "transfer"), Fires: list("Y1"), Driver: Sim},
		{Name: "M72", What: "an earlier holder can suspend an item that another holds", Where: "fsm/board/suspend.go",
			Workloads: list("waits"), Nemeses: list("kill"), Fires: list("X2"), Driver: Sim},
		{Name: "M73", What: "a wait that is over goes on following its children, so a retry changes its answer", Where: "fsm/state/suspend_awaited.go",
			Workloads: list("waits"), Nemeses: list("kill"), Fires: list("X5"), Driver: Sim},
	}
}

// rework are the bugs of parents that are redone, of questions, and of trees that are cancelled.
func rework() []Mutant {
	return []Mutant{
		{Name: "M74", What: "a parent that goes back to a wait keeps the steps that it made from the old answer", Where: "fsm/state/suspend_rewind.go",
			Workloads: list("rework"), Nemeses: list("kill"), Fires: list("Z1"), Driver: Sim},
		{Name: "M75", What: "a parent that goes back to a wait forgets its earlier steps too", Where: "fsm/state/suspend_rewind.go",
			Workloads: list("rework"), Nemeses: list("kill"), Fires: list("Z2"), Driver: Sim},
		{Name: "M76", What: "a job is not redone for a corrected answer to its question", Where: "fsm/state/suspend_withdrawn.go",
			Workloads: list("rework"), Nemeses: list("kill"), Fires: list("Z4"), Driver: Sim},
		{Name: "M77", What: "a cancel with children does not look below a done item", Where: "fsm/steer/tree.go",
			Workloads: list("rework"), Nemeses: list("kill"), Fires: list("Z5"), Driver: Sim},
		{Name: "M78", What: "a cancel with children leaves what does not fit into its first commit", Where: "fsm/steer/tree.go",
			Workloads: list("rework"), Nemeses: list("kill"), Fires: list("Z5"), Driver: Sim},
		{Name: "M79", What: "a question goes to whoever claims it by its key", Where: "fsm/board/lease.go",
			Workloads: list("rework"), Nemeses: list("kill"), Fires: list("Z3"), Driver: Sim},
	}
}

// syncing are the bugs of the route sync.
func syncing() []Mutant {
	return []Mutant{
		{Name: "M80", What: "a late copy of a batch runs one by one", Where: "client/worker_batch_command.go",
			Workloads: list("work-sync"), Nemeses: list("kill"), Fires: list("O2"), Driver: Sim},
		{Name: "M81", What: "a step in a batch is stored without its counts", Where: "gateway/caller/report.go",
			Workloads: list("work-sync"), Nemeses: list("kill"), Fires: list("O5"), Driver: Sim},
		{Name: "M82", What: "the repeat of a batch is not told of its grants", Where: "gateway/lease/outcomes.go",
			Workloads: list("work-sync"), Nemeses: list("kill"), Fires: list("O3"), Driver: Sim},
		{Name: "M83", What: "a grant brings only the first of its steps", Where: "gateway/httpapi/sync_steps.go",
			Workloads: list("work-sync"), Nemeses: list("kill"), Fires: list("O4"), Driver: Sim},
	}
}

// scrubbing are the bugs of a scrub.
func scrubbing() []Mutant {
	return []Mutant{
		{Name: "M84", What: "a scrub drops an entry that no snapshot holds", Where: "node/scrub_log.go",
			Workloads: list("append"), Nemeses: list("scrub"), Seconds: 40, Fires: list("G5", "G6"), Driver: Sim},
	}
}

// landing are the bugs of "work --git", which has a checker of its own.
func landing() []Mutant {
	return []Mutant{
		{Name: "M63", What: "a worker pushes to the branch before it completes the item", Where: "cmd/raftboard/internal/land/line.go",
			Fires: list("once", "fenced"), Driver: Test, Test: "-tags deploy ./tools/e2e/landing -run EachStep/M63"},
		{Name: "M65", What: "an item lands on a predecessor that failed", Where: "cmd/raftboard/internal/land/line.go",
			Fires: list("checked", "fenced"), Driver: Test, Test: "-tags deploy ./tools/e2e/landing -run EachStep/M65"},
	}
}
