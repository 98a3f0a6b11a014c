// Package state holds what is replicated, and the two ways to touch it.
//
// A State is owned by the goroutine that applies the log. Its records (entries, leases,
// loops, remembered results) live in Tables: a map for applying and an ordered index for
// reading. A record is a list of values stamped with the log index at which each was put,
// so that whoever reads at an index sees what held then. The only mutator is the Txn: it
// stages, and its Commit writes, keeps the digest, and moves the derived orders
// (deadlines, queues, holdings) along with the records they come from.
//
// Entries and leases share one map, the key directory. The three states of most done items are one
// folded record. The messages that a Txn hands out come from pools, and hold until the next Txn begins.
//
// A View is the state after one entry, for readers: it never changes, takes no lock, and
// keeps alive what it shows. What is derived is never stored: a snapshot holds records
// only, and a Loader derives the rest again, and proves the digest.
//
// # Subjects
//
// Each subject names the files to read first.
//
//   - Tables hold versioned records, which a Txn changes: table_list.go, txn.go, commit.go.
//   - The busiest records are kept as the bytes that their digest covers: digest.go, record_packed.go.
//   - Readers see a board now or at a rev, and follow its feed: view.go, past.go, eventlog.go.
//   - Loops and lanes keep answers for retries: window.go, loop_lanes.go.
//   - The queue orders items by status, prerequisites and rules: queue.go, queue_needs.go, queue_rules.go.
//   - Triggers, logs and attachments belong to items and keys: trigger.go, worker_logs.go, attachment_refs.go.
//   - What an item comes from decides what it waits for, what stays for it and what it is told: lineage.go.
//   - Provenance records who cites and reads what: marks.go, readers.go.
//   - Phases, messages, files and locks have their own records: phase.go, message.go, file.go, lock.go.
//   - Limits, a board's cap and two budgets bound the state: limits.go, room.go, room_memory.go, room_disk.go.
//   - Records expire by age: expiry_order.go, expiry_sweep.go.
//   - Large work is spread over many log entries: job.go, followup.go.
//   - Snapshots, restores and forks copy whole boards: export.go, load.go, restore.go, fork*.go.
//   - Feature levels decide what is stored: level.go.
//
// What needs none of this package's private names has a package of its own: the containers (ordered), newer limits
// (limits), and the functions of one lease (leaseinfo) or of one list of files (filelist).
//
// # Tests
//
// The scripts and models of package fsm test most rules, so run both:
//
//	go test ./fsm/state ./fsm
package state
