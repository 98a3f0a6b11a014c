// Package board is system 1 and 4 of raftboard: namespaces with modes, entries with
// versions, leases with generations, loops.
//
// An operation is a function of a state.Txn and a command: it checks in the order of
// SPEC F-20, stages its changes and events on the Txn, and answers a Result. A refusal is
// a Result too, and whoever called discards what was staged. Nothing here knows the
// clock, the disk or the caller's connection: who and when are in the command and the Txn.
//
// A read is a function of a state.Board, one consistent state that never changes, and
// answers records as they are stored.
//
// Each operation has one descriptor, which says who may send it, how it is checked, what it names and how
// it is applied. Check, Permit and the other stages ask the descriptor. They must answer for every command, so
// this package also describes the operations whose functions are in phase, steer, transcript and files.
//
// The files:
//
//	operation.go, operations.go               what a descriptor says; the list of all descriptors
//	cluster.go, credential.go                 nodes and the feature level; who is let in
//	check.go, json.go, line.go, limits.go     what is refused without a state: shape, grammar, encoding, size
//	permit.go, kept.go, recall.go             roles; identities, and answers that are given again
//	entry.go, txn.go, cite.go                 set, append, delete; several at once; citations, invalidation
//	lease.go, queue.go, fence.go, expire.go   claim to complete; claim_next; the one check; what time ends
//	enqueue.go, backlog.go, needs.go          posting items; resuming a list; prerequisites
//	requeue.go, stuck.go, heldback.go         bringing an item back; waiting in vain; claims under queue rules
//	steering.go, item.go                      the commands of package steer, and what they do to one item
//	partial.go, progress.go, purge.go         partial work; counts and results; removing finished items
//	lane.go, endings.go                       lanes of idempotency keys; telling a loop of lost leases
//	archive.go, uncounted.go                  answers about archiving, and about lines that did not count
//	loop.go                                   open, keepalive, close
//	note.go, receipt.go                       what refusals leave behind; who read what
//	manage.go, fork.go, restore.go            boards as a whole
//	phase.go, lock.go, members.go             what package phase needs of this one
//	read.go, past.go, content.go, diff.go     gets and lists; at a rev; as text; between two revs
//	leases.go, feed.go, trace.go              leases, events, what rests on what
//	stats.go, why.go                          numbers and advice; how a key stands
//	text.go                                   what a Result says in words
package board
