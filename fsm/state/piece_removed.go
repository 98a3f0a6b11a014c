package state

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// The events of a child go with it, although a reader of its run may not have got them yet. So the parent keeps the place of the
// last one beside the child's counts, and a reader who has not passed that place gets a gap there. The same happens if a job loses
// a child to another job.

// headsSearched bounds the search for the last piece of an item.
const headsSearched = 256

// lastEvents are the places behind which a reader has all events of some items. Readers have one mark among the endings, and
// another among the pieces. A zero place asks nothing of its mark.
type lastEvents struct {
	endRev, endPostedPos uint64
	outputPos, outputRev uint64
}

func lastEventsIn(r *boardpb.RemovedCounts) lastEvents {
	return lastEvents{r.EndRev, r.EndPostedPos, r.OutputPos, r.OutputRev}
}

// lastEventsOf runs when an item leaves a run. hidesOthers says that readers may have yet to get its descendants through it.
func (x *Txn) lastEventsOf(l *boardpb.Lease, hidesOthers bool) lastEvents {
	last := lastEvents{endRev: lineage.StatusRev(l), endPostedPos: l.PostedPos}
	heads, prefix := 0, pieceID(l.Key, l.PostedPos, headKind, "", 0)
	var joined *boardpb.StoredPiece
	if !isEmpty(x, pieceTable) {
		joined, _ = lookup(x, pieceTable, pieceID(l.Key, l.PostedPos, joinedKind, "", 0))
		pieceTable.on(x.b).index.Ascend(prefix, func(id string, r *Record[*boardpb.StoredPiece]) bool {
			if !strings.HasPrefix(id, prefix) {
				return false
			}
			x.s.budget.Spend(limits.ReadWork)
			if head := r.newest(); head.Rev >= last.endRev && head.Pos > last.outputPos { // all others come before the end
				last.outputPos, last.outputRev = head.Pos, head.Rev
			}
			heads++
			return heads < headsSearched
		})
	}
	// Readers get the past of an item that was taken over, and that of its descendants, later than its places say. Without the item,
	// nothing tells how far they have come.
	isShownLater := joined != nil && (joined.Rev >= last.endRev || hidesOthers)
	hasEnded := l.Status().Unclaimable() && l.Status() != boardpb.ItemStatus_ITEM_STATUS_BLOCKED
	if !hasEnded || isShownLater || heads == headsSearched {
		return x.beyondAllReaders()
	}
	return last
}

func (x *Txn) beyondAllReaders() lastEvents {
	return lastEvents{outputPos: x.takeQueuePos(), outputRev: x.Head()}
}

func noteLastEvents(run *boardpb.RunCounts, pattern string, last lastEvents) {
	r := removedUnder(run, pattern)
	if last.outputPos > r.OutputPos {
		r.OutputPos, r.OutputRev = last.outputPos, last.outputRev
	}
	if cmp.Or(cmp.Compare(last.endRev, r.EndRev), cmp.Compare(last.endPostedPos, r.EndPostedPos)) > 0 {
		r.EndRev, r.EndPostedPos = last.endRev, last.endPostedPos
	}
}

// patternBeside matches a key and the others of its folder.
func patternBeside(key string) string { return key[:strings.LastIndexByte(key, '/')+1] + "*" }

// noteLeaving runs when the readers of a job, whose record may be nil, no longer find a child that belongs to another job. They
// lose the child's descendants too, whose places are not known here.
func (x *Txn) noteLeaving(job *boardpb.ItemCounts, child *boardpb.Lease) {
	if job == nil {
		return
	}
	x.s.budget.Spend(limits.ReadWork * (1 + len(job.Run.Removed)))
	job = proto.CloneOf(job)
	if isParent := x.ownRunCounts(child) != nil; isParent {
		noteLastEvents(job.Run, patternBeside(child.Key), x.beyondAllReaders())
	} else {
		noteLastEvents(job.Run, patternBeside(child.Key), x.lastEventsOf(child, false))
	}
	x.PutItemCounts(job)
}

// noteUnmarking runs before a job drops its mark of a child. If another job has taken the child over, that mark was the last way to it.
func (x *Txn) noteUnmarking(key, item string) {
	if ChildrenStayUnlinked(x) || x.b.adopted == 0 {
		return
	}
	job, child := x.Lease(key), x.Lease(item)
	wasAdopted := child.GetPosted() && child.ChildOf == leaseinfo.Adopted
	if wasAdopted && job.GetPosted() && !IsParent(job, child) {
		x.noteLeaving(x.ownRunCounts(job), child)
	}
}

// noteRemovalOfShared runs when an item is removed, for the jobs other than its parent that have marked it as their child.
func (x *Txn) noteRemovalOfShared(l *boardpb.Lease) {
	if l.ChildOf != leaseinfo.Adopted {
		return
	}
	recordsOfItem(&x.b.suspend.waits.pairs, l.Key, func(key, wait string) bool {
		x.s.budget.Spend(limits.KeyWork)
		if isMark := wait == ""; isMark {
			if job := x.Lease(key); job.GetPosted() && !IsParent(job, l) {
				x.noteLeaving(x.ownRunCounts(job), l)
			}
		}
		return true
	})
}

// runCounts gives a fork the places of the events that its runs lack. A fork has no counts.
func (f *forking) runCounts() {
	countsTable.walk(f.then, func(v *boardpb.ItemCounts) bool {
		if v.Run == nil { // the records of runs come first
			return false
		}
		if l := f.b.lease(v.Key); !l.GetPosted() || l.PostedPos != v.Run.PostedPos {
			return true
		}
		v = proto.CloneOf(v)
		for _, r := range v.Run.Removed {
			v.Run.Incomplete = v.Run.Incomplete || len(r.Sums) > 0
			r.Sums, r.OutputRev, r.EndRev = nil, min(r.OutputRev, f.then.Rev()), min(r.EndRev, f.then.Rev())
		}
		return f.carry("item_counts", v, 0)
	})
}

// HandsUpChildren tells whether some children of a removed item have yet to get their new parent. No walk finds them until then.
func (b *Board) HandsUpChildren() (found bool) {
	followUpTable.in(b.published).ascend(followUpID(handUpLeft, ""), b.at, func(_ string, f *boardpb.FollowUp) bool {
		found = f.Kind == handUpLeft
		return false
	})
	return found
}
