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
// # Subjects
//
// Each subject names the files to read first.
//
//   - Every command is described, checked, permitted and remembered: operation.go, check.go, permit.go, kept.go.
//   - Keys are written alone or together, with citations and files: entry.go, txn.go, cite.go, attachment.go.
//   - Loops hold leases, which fence writes and expire: loop.go, lease.go, fence.go, expire.go.
//   - Items are posted, claimed, steered and removed: queue_post.go, queue.go, steer.go, queue_purge.go.
//   - Workers wait for items, take batches and report: wait_serve.go, worker_batch.go, worker_report.go.
//   - Triggers post items, and reviews decide what lands: trigger.go, queue_review.go.
//   - Agents lock paths and read messages: lock_path.go, message_inbox.go.
//   - Phases, the transcript and shared files have their descriptors here: phase.go, message.go, file.go.
//   - Operators manage boards, nodes and credentials: manage.go, restore.go, cluster.go, credential.go.
//   - Reads return records and events, or explain them: read.go, feed.go, trace.go, why.go.
//   - A Result is put into words: text.go.
//
// # Tests
//
// The scripts and models of package fsm test most operations, so run both:
//
//	go test ./fsm/board ./fsm
package board
