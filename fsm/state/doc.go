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
// The files:
//
//	record.go, txn.go, commit.go, clone.go          versioned records, staging, applying
//	packed.go, reader.go, entries.go, page.go       hot records as bytes, in memory and in snapshots
//	keydirectory.go, storedlease.go, folded.go      the records of a key, the states of its lease
//	keytree.go, sortedlist.go, sortedrun.go         the index of a table, and the other large orders
//	pool.go, inplace.go, texts.go, leasepeek.go     memory that is used again
//	tables.go, table.go                             the one list of tables, and what describes a table
//	state.go, board.go, schema.go, limits.go        the whole, one board, its namespaces, its bounds
//	window.go, body.go                              what loops were answered, and how a repeat is known
//	room.go, usage.go                               the board's cap and compaction, how namespaces are used
//	view.go, past.go, recent.go, order.go, same.go  reading: now, at a rev, by rev, by what items say
//	key.go, ref.go, marks.go, readers.go            keys, refs, what cites what, who read what
//	queue.go, readyqueue.go, patternqueue.go        an item's status, and the order of ready items
//	rules.go, hold.go, rate.go                      queue rules, whether they allow a grant, their rates
//	after.go, links.go                              items that come after others, who waits for whom, cycles
//	trigger.go, firing.go, cause.go, withheld.go    triggers, the items that they owe, what led to an item, who sees it
//	needs.go, delay.go, retention.go                prerequisites, delays, how long done items stay
//	level.go, lane.go                               feature levels, lanes of idempotency keys
//	level1backup.go                                 backups for callers that know only feature level 1
//	archive.go, phaseroom.go                        freeing old messages and the history of phases
//	job.go, meter.go, schedule.go                   work that takes many entries, its pace, deadlines by board
//	eventlog.go                                     the feed
//	phase.go, dispute.go, audit.go                  phases, their conflicts, their audit
//	execution.go, executionscope.go, fork.go        executions, a copy of a board
//	digest.go, canonical.go                         our own encoding
//	load.go, export.go, restore.go, sound.go        snapshots, a board alone, bringing it back
//	sharing.go, upload.go, restoretime.go           what loaded records share; the parts and the times of a restore
//	memory.go, reserve.go                           the memory budget, and what may go beyond it
//	attachments.go, storedfile.go                   a board's references to files, the cluster's records of them
//	audience.go                                     which workers may have an item with files
//	recount.go, bulk.go, byrev.go                   deriving the counts and orders of a whole board
package state
