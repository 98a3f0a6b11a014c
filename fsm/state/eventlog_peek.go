package state

import boardpb "raftboard/fsm/pb"

// PeekChangesBack calls each for the events of changes that the board still has, newest first. It reuses one Event and
// allocates nothing else, so the callback must not keep the Event. The Event's strings stay valid, but they point into a block
// of the log, and keep that block in memory.
func (b *Board) PeekChangesBack(each func(*boardpb.Event) bool) {
	ev := new(boardpb.Event)
	for o := b.changes.next; o > b.changes.first; o-- {
		r := reader{b: b.changes.block(o - 1).textAt((o - 1) % blockSize), share: true}
		r.event(ev)
		if !each(ev) {
			return
		}
	}
}
