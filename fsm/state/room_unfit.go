package state

import boardpb "raftboard/fsm/pb"

// When the board refuses a result or a job's step for lack of room, it leaves a note in its feed. This file finds those
// notes, so that no further job runs only to be refused in the same way.

// unfitNotesRead bounds the search. If later notes hide a refusal, one more job runs in vain and leaves a new note.
const unfitNotesRead = 1024

// UnfitWork lists the notes of recent results and steps that the board had no room for, newest first.
func (x *Txn) UnfitWork() []*boardpb.Event   { return x.b.notes.unfitWork() }
func (b *Board) UnfitWork() []*boardpb.Event { return b.notes.unfitWork() }

func (l *eventLog) unfitWork() (notes []*boardpb.Event) {
	for back := range min(l.len(), unfitNotesRead) {
		if note := l.at(l.next - 1 - back); note.UnfitBytes > 0 {
			notes = append(notes, note)
		}
	}
	return notes
}
