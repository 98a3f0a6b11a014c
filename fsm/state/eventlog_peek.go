package state

import boardpb "raftboard/fsm/pb"

// PeekChangesBack calls each for the changes that the board still has, newest first. It uses one message for all and
// allocates nothing else, so each must not keep the message. Its strings stay valid, but keep their block of the log in memory.
func (b *Board) PeekChangesBack(each func(*boardpb.Event) bool) {
	ev := new(boardpb.Event)
	for o := b.changes.next; o > b.changes.first; o-- {
		r := reader{b: b.changes.block(o - 1).textAt((o - 1) % blockSize), share: true}
		if r.event(ev); !each(ev) {
			return
		}
	}
}
