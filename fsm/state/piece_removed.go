package state

import (
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// The pieces of a child go with it, although a reader of its run may not have got them yet. So the parent keeps the place of the
// last one beside the child's counts, and a reader who has not passed that place gets a gap there.

// headsSearched bounds the search for the last piece of an item.
const headsSearched = 256

// outputEnd is a place behind which a reader has all output of an item. The zero value says that there was none.
type outputEnd struct{ pos, rev uint64 }

// outputEndOf runs when an item is removed. isParent says that its job has had children.
func (x *Txn) outputEndOf(l *boardpb.Lease, isParent bool) (end outputEnd) {
	if isEmpty(x, pieceTable) {
		return end
	}
	heads, prefix := 0, pieceID(l.Key, l.PostedPos, headKind, "", 0)
	pieceTable.on(x.b).index.Ascend(prefix, func(id string, r *Record[*boardpb.StoredPiece]) bool {
		if !strings.HasPrefix(id, prefix) {
			return false
		}
		x.s.budget.Spend(limits.ReadWork)
		if head := r.newest(); head.Pos > end.pos {
			end = outputEnd{head.Pos, head.Rev}
		}
		heads++
		return heads < headsSearched
	})
	// Readers get the past of an item that was taken over, and that of its descendants, later than its places say. Without the item,
	// nothing tells how far they have come.
	_, hasJoined := lookup(x, pieceTable, pieceID(l.Key, l.PostedPos, joinedKind, "", 0))
	if heads == headsSearched || hasJoined && (heads > 0 || isParent) {
		return outputEnd{x.takeQueuePos(), x.Head()}
	}
	return end
}

func noteRemovedOutput(run *boardpb.RunCounts, pattern string, end outputEnd) {
	if end.pos == 0 {
		return
	}
	if r := removedUnder(run, pattern); end.pos > r.OutputPos {
		r.OutputPos, r.OutputRev = end.pos, end.rev
	}
}

// HandsUpChildren tells whether some children of a removed item have yet to get their new parent. No walk finds them until then.
func (b *Board) HandsUpChildren() (found bool) {
	followUpTable.in(b.published).ascend(followUpID(handUpLeft, ""), b.at, func(_ string, f *boardpb.FollowUp) bool {
		found = f.Kind == handUpLeft
		return false
	})
	return found
}
