// Package fsm is the replicated state machine: the model on one page.
//
// A Command is one write. Commands that wait together travel as a Batch, one entry of the
// Raft log, stamped with time by the leader. Every node applies every entry through one
// deterministic function,
//
//	step(State, Stamp, Command) → Result, Events
//
// which knows no clock, dice, disk, network or logger: time is in the stamp, random bits
// are in the command, identity is in its Actor. A refusal is a Result, not a Go error. A
// command this binary does not know stops the node: skipping it would let nodes differ.
//
// Three number lines, none ever reused: rev counts the commits of a board, version those
// of a key, generation the grants of a lease.
//
// Everything that changes goes through one state.Txn, which stages and then commits, so
// a refusal leaves nothing behind. After a batch a state.View is published: immutable,
// read without locks, kept in memory while somebody holds it. Events are records of the
// state, so a reader can resume on any node, also after a snapshot was installed.
//
// The digest of the state is kept after every entry. Nodes compare them, because two
// nodes with one log and different states would be worse than a node that stops.
//
// An old log must replay as it ran, so a new rule applies only from the entry that raises the
// cluster's feature level. An operation's descriptor in fsm/board says which level it needs.
// Each package keeps the rules that only older levels have in its legacy.go, under names that say what they were.
//
// The files: fsm.go fits step to raft, decode.go reads its entries, step.go has the stages of a command
// on a board, cluster.go those of a command of the cluster, snapshot.go the snapshot's form, snapshot_load.go loads one,
// decode_ahead.go prepares a replay's next entries, feed.go wakes readers. The operations are in fsm/board and fsm/phase, what is stored in
// fsm/state, the messages in fsm/pb, and what an agent is shown in fsm/view. The stories in
// testdata are the specification: read them first.
//
// An entry has one budget for the work that grows with the state (fsm/limits). A commit stores what does
// not fit as a follow-up, and followup.go does it in later entries.
//
// Before a commit ends, fsm/trigger compares its events with the triggers and posts their items.
//
// A work batch is one command whose steps each take a rev of their own: worker_batch.go runs them, and
// decode_batch.go reads them.
package fsm
