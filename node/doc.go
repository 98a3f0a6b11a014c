// Package node is one member of the cluster: hashicorp/raft around the state machine, made
// safe. It takes its transport and its stores as arguments and knows no wire.
//
// # The model
//
// A node is a few loops around raft.
//
//	proposer   one goroutine turns waiting commands into log entries: it forms a batch, stamps
//	           it, hands it to raft and goes on while a few batches wait for their majority
//	leadLoop   samples board time, opens leaderships (Lead), proposes ticks, notices changes
//	housekeep  keeps membership, records and feature level (level.go) in step, on the leader
//	schedules  puts the due times of schedules into the log, on the leader
//	settleLoop compares digests when two nodes were seen to differ
//	rounds     one loop asks for all reads that wait: a majority on the leader, the leader on a follower
//
// Everything hangs on one number, readyTerm: the term of an applied Lead that names this
// node, while that term is current and the node leads. Propose and the fence ask for it
// before, and the fence again after. Nothing is stamped in a term before its Lead is applied.
//
// A caller gets one of three things: a Result, *NotDone (never proposed) or *Unknown
// (proposed, answer lost). One file, outcome.go, tells the last two apart.
//
// # Subjects
//
// Between raft and its stores and transport stand guards, each against one behaviour of the library.
// Comments and tests cite them by P numbers. Each subject names the files to read first.
//
//   - Writes wait in a bounded queue and get board time (P9, P10, P35): propose.go, queue.go, clock.go.
//   - A read waits until a majority has answered something that was sent later (P2, P6): read.go, fence.go.
//   - A leader opens, keeps and hands over its term (P5, P7, P8, P23, P41): lead.go, leader_lease.go, leader_handover.go.
//   - Followers replace a dead or silent leader before raft would (P40): succession.go, election_silent_leader.go.
//   - Replication adapts to far and lagging peers (P1, P24, P27, P28, P32): transport.go, pipeline.go.
//   - The stores stop the node when a disk fails (P3, P16 to P20, P31): storage.go, guards.go, stall.go.
//   - Snapshots are taken, sent and installed (P4b, P4d, P22): snapwhen.go, snapsend.go, restore.go.
//   - A scrub removes deleted text from the log and the snapshots (P42): scrub.go, scrub_when.go.
//   - A start checks the data before raft sees it (P4c, P21): recovery.go.
//   - Nodes found, join, leave and recover a cluster (P25, P26): bootstrap.go, membership.go, recovery_cluster.go.
//   - Nodes notice differing states and lost commits, and stop: digest.go, recovery_lost_writes.go.
//   - raftConfig holds every setting of the library (P15, P34, P37): node.go, election_timing.go.
//
// # Tests
//
// Package nodetest runs clusters in virtual time. Add -tags long for the slow tests:
//
//	go test ./node/...
//
// # Where the time goes
//
// On one machine with two cores the processors are what limits, not the disk. An entry costs three nodes
// about as much as twenty commands, whatever is in it: one sync, two messages and some wakings on each.
// So what helps most is that many commands share an entry (groupCommit).
//
// Applying is the largest part of the rest, and most of it waits for memory that is not in the cache. So
// no Result, of 700 bytes, is made where nobody waits for it.
//
// # The data directory
//
//	VERSION            "raftboard 1": the format; another one is refused
//	LOCK               flock of the running process
//	identity.json      node id and name, cluster id and name, log store, timing
//	backups/           scheduled backups, which package transport writes
//	attachments/       the files of a lone node, likewise
//	intent.json        the members of a new cluster, accepted once (only on its founders)
//	raft/log.db        the log where identity.json says boltdb
//	raft/wal/          the log where it says wal: package wal
//	raft/stable.db     current term and vote, and how far the node has scrubbed; bbolt
//	raft/committed     the newest entry that the node applied; older binaries ignore it
//	raft/snapshots/    the newest three snapshots, with checksums; two of one state after a scrub
//	addresses.json     the address book of the transport
//	access.json        where a command on this machine finds a node with TLS, and its certificate
//	tls/               the authority and the certificate of a node that issues its own: package enroll
//
// The node's id is a UUID and is also its raft address: a wiped disk gets a new one, so a
// voter that forgot its votes is another voter (P27). Raft state that was there once and is
// gone is refused. A directory of another node, cluster, format or log store is refused with
// the way back, and left as it is.
//
// # When a disk fails
//
// The first unexpected error of a store ends the process through Config.Die, with the
// directory and the way back; after it every call of the stores fails. Recovery is a restart
// and replay. A full volume is such an error: what cannot write must not pretend.
//
// # Watchdogs
//
// Some faults leave a node that answers heartbeats and does nothing else. Each of these ends the
// process through Config.Die, with a *DirError that names the library's issue and the way back,
// and the way back is always to start again:
//
//	an install that repeats itself (P4b)       three within a minute, none of a later entry, of a
//	                                           snapshot that the log reaches: the start clears it
//	a transfer that does not end (P5)          it refuses everything for 10 s and three election timeouts
//	a store that hangs (P16)                   one call over StoreTimeout; time in which the process
//	                                           did not run does not count
//	a snapshot that cannot be sent (P22)       three attempts over three election timeouts; the
//	                                           leadership is handed over before
//
// They cost nothing while all is well: no goroutine looks at regular times, but each begins with
// the first sign, and a store call carries a timer. A node that stopped sends no more heartbeats,
// whatever still hangs in it. Little space (P16) ends nothing: no writes, not ready, and the
// leadership is offered until a voter with enough space takes it.
//
// # Traces
//
// Config.Trace and Config.Roles tell a fault test what a node applied and became; package
// tracefile writes both to a file of a real process (raftboard serve --trace-file).
//
// # Guards without a test of their own here
//
// P11, P12, P13, P14: they are properties of the state machine and tested in fsm. P15: sizes are
// for the operator; the default is asserted with the settings, and what to judge it by with Status. P19: bbolt's file never shrinks; only the options can be asserted, and are. P29: is
// the race detector's. P32: one binary has one transport setting; skew is tested with two
// binaries. P33: that a command is forwarded once at most is the wire's part; the hint is tested here.
// P36: nodetest has no other transport than raft's own. P38: there is no lease read to test.
// go-metrics (P37) has one process-wide sink only, which this package never sets.
package node
