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
// Between raft and its stores and transport stand guards, each against one behaviour of the
// library (the P numbers are those of the project's notes on hashicorp/raft):
//
//	outcome.go     P9, P10   what an error says about the entry
//	queue.go       P10       the bounded queue, deadlines when a batch forms
//	clock.go       P35       board time; stalls are cut, long ones reopen the leadership
//	lead.go        P7, P8, P23
//	fence.go       P2, P6    reads: a majority answers something that was sent later, no log write
//	sendorder.go   P2        numbers of what is sent; rounds.go: many reads, one question
//	transport.go   P1, P24, P27, P28, P32; appends to a peer that is back
//	announce.go    followers hear at once of a commit that no other entry follows
//	pipeline.go    hashicorp/raft#612: a refused append that blocks the pipeline
//	guards.go      P3, P17, P18, P21, P31, disk full
//	recovery.go    P4c, P21  what is checked and restored before raft looks at its stores
//	restore.go     P4b       an install that repeats itself
//	aftersnapshot.go P4d     an append that follows a snapshot is sent again
//	handover.go    P5        who is offered the leadership; rollcall.go finds who answers
//	transfer.go    P5        a transfer of leadership that does not end
//	succession.go  a leader whose process ended is followed at once, before any timeout
//	silence.go     P40       a leader that a majority no longer hears is followed in the same way
//	leaderlease.go P41       a busy follower or a stuck connection does not end the leader's lease
//	timing.go      P34       raft's timeouts, and the node's own patience; roundtrips.go measures the links
//	campaign.go    a node without a leader asks for pre-votes before raft would
//	fillappend.go  a follower that is behind gets many small entries in one append
//	stall.go       P16       a call of a store that lasts too long
//	space.go       P16       a volume with little space
//	snapsend.go    P22       a snapshot that cannot be sent
//	storage.go     P19, P20  the bolt files and their options
//	snapahead.go   P21       the newest snapshot is checked while the log is
//	skim.go        raft's pass over the log at the start reads no commands
//	logstore.go    P31       the two ways to keep the log; convert.go: from one to the other
//	boltsize.go    a bolt file that was cut short or damaged: bbolt would end in SIGBUS or a panic
//	bootstrap.go   P26       intent and first entry
//	membership.go  P5, P25
//	status.go      P15       how far back the log reaches, and what a restore takes
//	digest.go      the second line behind all of them: nodes that differ are found and stopped
//	lostwrites.go  a leader that lacks committed entries is refused; committed.go: which those are
//	node.go        P15, P34, P37: every setting of the library in raftConfig
//
// # Where the time goes
//
// On one machine with two cores the processors are what limits, not the disk. An entry costs three nodes
// about as much as twenty commands, whatever is in it: one sync, two messages and some wakings on each.
// So what helps most is that many commands share an entry (groupCommit).
//
// Applying is the largest part of the rest, and most of it waits for memory that is not in the cache. So
// no Result, of 700 bytes, is made where nobody waits for it. docs/performance.md has the shares.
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
//	raft/stable.db     current term and vote, bbolt
//	raft/committed     the newest entry that the node applied; older binaries ignore it
//	raft/snapshots/    the newest three snapshots, with checksums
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
