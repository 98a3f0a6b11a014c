package suite

import "raftboard/jepsen/report"

// Record lists the faults that these tests found, the newest first, for the page of a suite.
// jepsen/README.md shows the rule and the test that keep each away; a test compares them.
func Record() []report.Found {
	return []report.Found{
		{
			When: "2027-01-08", How: "work-sync × compaction, sim", Seed: 3, Commit: "59b51a0",
			What:    "the late copy of a wait took its first item for a first attempt, and claimed two more that nobody heard of",
			Fixed:   "A wait that gets a retried item uses up the key of its other claims, so a late copy claims nothing.",
			Command: "go test ./gateway/httpapi -run TestALateCopyOfAWaitForARetriedItem",
		},
		{
			When: "2026-12-30", How: "work × members, netns, on overloaded cores", Seed: 1, Commit: "26c777b",
			What:    "several calls timed out at every live node, and the client then asked only a dead one for 13 s",
			Fixed:   "While no node helps, a client asks a silent one again after 2 s, so a dead node does not get all its tries.",
			Command: "go test ./client -run TestAClientSoonReturnsToSilentNodes",
		},
		{
			When: "2026-12-26", How: "locks × slow,one-way, sim", Seed: 3, Commit: "ee0e047",
			What:    "a caller gave up as its wait was granted and locked the path again, and the client then released the path under it",
			Fixed:   "A client that withdraws an abandoned request for a lock takes back only that grant, so a later lock of the same path stays.",
			Command: "go test ./fsm -run Golden/path-locks",
		},
		{
			When: "2026-12-17", How: "transcript × partition,kill,pause, sim", Seed: 17, Commit: "ecb2913",
			What:    "a support without grounds gained them when the proposal it cites, which had been taken back, left the window of 30 messages",
			Fixed:   "A retracted message supports nothing, even after it has left the window of 30 messages.",
			Command: "go test ./fsm -run TestScripts/s4.10_05",
		},
		{
			When: "2026-12-01", How: "register × kill, sim, a hundred times", Commit: "fd0dbc1",
			What:    "gRPC opened a refused stream again by itself and held its lock meanwhile: a send waited without a bound, and virtual time stood still",
			Fixed:   "The client sends a stream's first request before it receives, because gRPC holds a lock while it reopens a refused stream.",
			Command: "go test -tags medium ./jepsen/cmd/faults -run Recomputed -count 200",
		},
		{
			When: "2026-12-01", How: "retry × one-way,flap,slow,replay, sim", Seed: 9, Commit: "5f36dfa",
			What:    "the floor that came with the close of a loop was dropped, and a late request below it got a first answer",
			Fixed:   "Closing a loop raises its floor, so a late request below the floor is refused.",
			Command: "go test ./fsm -run TestScripts/loop_close_raises_the_floor",
		},
		{
			When: "2026-12-01", How: "go test ./... of a loaded machine", Commit: "4ea3347",
			What:    "a node whose hung disk was given up heard of a newer term, and hashicorp/raft ended it by a panic",
			Fixed:   "A node that cannot save a new term reports its disk, where hashicorp/raft would panic.",
			Command: "go test ./node -run TestP17ATermThatCannotBeSaved",
		},
		{
			When: "2026-12-01", How: "register × members and append × corrupt, netns", Seed: 1, Commit: "5a5ab2f",
			What:    "a client whose every known node had been replaced was unavailable for ever",
			Fixed:   "A client keeps learning the cluster's nodes, so it outlives all those in its configuration.",
			Command: "go test -tags medium ./client -run TestAClientOutlivesEveryNodeOfItsConfig",
		},
		{
			When: "2026-12-01", How: "append × members,compaction with M22, sim", Seed: 1, Commit: "db50fbb",
			What:    "a second Stop of a server held a lock while it waited for the first, and virtual time stood still",
			Fixed:   "A second Stop of a server waits for the first without holding a lock.",
			Command: "go test ./transport -run TestASecondStopWaitsForTheFirst",
		},
		{
			When: "2026-11-30", How: "go test ./... of a loaded machine", Commit: "72ce5ac",
			What:    "a write that every node refuses for lack of space was answered \"unknown\" about once in 50",
			Fixed:   "The client begins no try that its deadline would cut short, so a refusal does not turn into an unknown outcome.",
			Command: "go test ./transport -run TestP16ANodeWithLittleSpace -count 100",
		},
		{
			When: "2026-11-30", How: "trials under netns", Commit: "115758c",
			What:    "a follower far behind called itself ready while its snapshot was still on its way",
			Fixed:   "After a start or a lost leader, a follower is ready only once it has passed a read barrier.",
			Command: "go test -tags long ./transport -run TestT83AFollower",
		},
		{
			When: "2026-11-30", How: "trials of storage", Commit: "115758c",
			What:    "a log without the snapshot it continues made hashicorp/raft panic at the start",
			Fixed:   "A node refuses a log without its snapshot, where hashicorp/raft would panic.",
			Command: "go test ./node -run TestT82ALogThatLacks",
		},
		{
			When: "2026-11-30", How: "register × corrupt, sim", Seed: 0, Commit: "115758c",
			What:    "two snapshots with exchanged contents were accepted, and 50 entries went missing",
			Fixed:   "A snapshot's content names its index and term, so a node notices exchanged files.",
			Command: "go test -tags long ./node -run TestT82ANodeWithABroken",
		},
		{
			When: "2026-11-30", How: "append × corrupt, netns", Seed: 1, Commit: "ef89a7e",
			What:    "bbolt read behind the end of a log file that was cut short: SIGBUS, and no word on what to do",
			Fixed:   "A node checks the size and pages of a bbolt file before it opens it, because a truncated one causes SIGBUS.",
			Command: "go test ./node -run TestARaftFileThatWasCutShort",
		},
		{
			When: "2026-11-30", How: "register × corrupt, sim and netns", Seed: 1, Commit: "e03ccf3",
			What:    "a node with a damaged log entry neither ran nor exited",
			Fixed:   "A node whose log store fails during the start exits with an error.",
			Command: "go test ./transport -run TestANodeWithADamagedLog",
		},
		{
			When: "2026-11-30", How: "append × corrupt, sim", Seed: 1, Commit: "161e882",
			What:    "a flipped bit in a stored command was applied as another command",
			Fixed:   "Every log entry has a checksum, so a flipped bit never runs as another command.",
			Command: "go test ./node -run TestADamagedLogEntryIsNamed",
		},
		{
			When: "2026-11-30", How: "retry × kill, sim", Seed: 0, Commit: "e59b239",
			What:    "the repeat of a loop.close was answered with another key, and no loop",
			Fixed:   "A repeated close of a loop returns its first answer, with the loop.",
			Command: "go test ./fsm -run Script/loop_close_repeated",
		},
	}
}

// NotTested says what no run here says anything about.
func NotTested() []string {
	return []string{
		"more than five nodes, and nodes on machines whose clocks, disks and networks fail together in other ways than here",
		"links with more than two seconds of delay, and routes that change while a connection is open",
		"clients that are far from the nodes for a whole run: --network shapes only the links between nodes",
		"disks that acknowledge a sync and lose it (power loss here loses only what was not synced)",
		"memory that flips a bit in a process that runs",
		"citations, reads at an earlier rev, phases and their conflicts, forks, exports, who read what, of files directories that are moved, notices" +
			" and waits, of the transcript threads and digests: no workload uses them; golden scripts and cluster tests across a leader change do",
		"the order of the line for locks, whether a refused lock was really held, locks and messages over HTTP or MCP, replies, questions and news",
		"views in soak: no client of it reads one; author does",
		"credentials that are revoked, expire, or reach less than everything while nodes die: with --auth token each client keeps one for the whole run",
		"two versions of the state machine side by side: the other build of a rolling restart is the same source",
	}
}
