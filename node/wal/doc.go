// Package wal is the log of a Raft member in files of its own: an append is one write and one
// fdatasync of blocks that are there already.
//
// # The model
//
// The log is one sequence of frames, each written once and never again, in segments of a fixed
// size that were filled with zeros beforehand. A frame is an entry, a cut (which entries are
// left from here on), or the end of its segment. What raft deletes is therefore never written
// over: an entry that was cut off stands before its cut for good, and comes back only if that
// is taken away. What one call of StoreLogs writes into a segment is one append; it is there as
// a whole or not at all, and its number follows that of the one before.
//
// A goroutine, the keeper, does what changes the directory: it fills the next segment while the
// newest one is written to, and removes the oldest when no entry of theirs is left. An append
// waits for it only when a whole segment was written faster than the next one was filled.
//
// A cut therefore removes no byte of the newest segment. For a scrub, Rotate ends that segment
// early, and AwaitRemoved waits for the keeper.
//
// Where each entry lies is in memory, 8 bytes for one. A read is one read of the file, checked
// against what was written, and waits for no disk but its own.
//
// The log takes gaps: raft leaves one when it goes on behind a snapshot that it was sent, and
// what was before the gap is of no use then and cut off. It does not call itself monotonic: raft
// would empty such a store after every install, also when the install came late, and the log
// held acknowledged entries behind that snapshot.
//
// # After a crash
//
// Open reads all that is there. Whatever is not as it was written is one of two things: left of
// the newest append, which the crash cut short before anybody was told that it is stored, or
// damage. The first is overwritten with zeros, the second is refused with its file and byte,
// and nothing is changed. They are told apart by what the disk can have done:
//
//   - An append begins when the one before is durable. So a frame of a later append, a later
//     segment, or the end of a segment behind the fault prove damage.
//   - A sector of 512 bytes is written as a whole, or still holds the zeros it had; a process
//     that is killed in a write leaves its first part. Every frame ends in a byte that is never
//     zero, and says how many sectors of it were written as zeros. So a frame from which nothing
//     is missing, and which does not read as written, is damage, also in the newest append.
//
// What cannot be told apart: a disk that said the newest append is durable and then has zeros in
// its place. It looks like one that never got there, and is dropped. Nothing but a disk that
// lies does that, and against one no log helps. A disk that writes a sector in part makes
// the node refuse what it could have dropped: it comes back as a new member, and nothing is lost.
//
// What was read may never have reached the disk, as after a process was killed between its write
// and its sync. Before Open answers, the newest append is written and synced once more; those
// before it were durable when it began.
//
// After an error of a write nothing is known of the disk, and the log takes nothing more. The way
// back is to open it again. A disk without room for the next segment is answered with its error
// when that is needed.
//
// # Files
//
//	0000000000000001.wal    a segment, by number: its head, then frames, then zeros
//
// frame.go has the format to the byte, reader.go what is told apart and how, open.go the start.
package wal
