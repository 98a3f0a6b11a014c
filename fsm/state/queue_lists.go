package state

import (
	"hash/crc32"
	"slices"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A long list of items is posted in parts, and between two parts its queue may have nothing left to do. So an unfinished list keeps
// its queue open, as a queue rule can. That queue is the narrowest pattern of the keys that the list has sent (Backlog.Queue).
//
// Two exceptions let a list pass through a board that is smaller than the list. Its own rows do not wait for it, because producers
// send a row after those that it comes after. And a worker does not wait for a list that has stalled, because the producer may in
// turn wait for the worker to end, so that it can make room.

// listStallsAfterMs is well above the longest pause of a producer that waits for room.
const listStallsAfterMs = 15_000

// OpenList is an unfinished list that keeps a queue open.
type OpenList struct {
	Queue       Pattern
	Sent, Total uint64 // a fork does not know how many were sent, and has 0
	HasStalled  bool   // no part has arrived for some time
	mark        uint32
}

// ListMark identifies a list in the Lineage of its rows. It is never 0.
func ListMark(id string) uint32 { return max(1, crc32.ChecksumIEEE([]byte(id))) }

// KeepsQueueOpen tells whether the record of a list has a queue.
func KeepsQueueOpen(list *boardpb.Backlog) bool { return list.GetQueue() != "" }

func queueOfList(list *boardpb.Backlog) Pattern {
	p, _ := ParsePattern(list.Queue) // made by WidenPattern, or checked on import
	return p
}

// awaitsList tells whether a list may still add items to a pattern that l comes after or waits for. l may be nil.
func (x *Txn) awaitsList(l *boardpb.Lease, p Pattern) bool {
	return slices.ContainsFunc(x.Backlogs(), func(list *boardpb.Backlog) bool {
		if !KeepsQueueOpen(list) {
			return false
		}
		x.s.budget.Spend(limits.KeyWork)
		return queueOfList(list).Overlaps(p) && ListMark(list.Id) != l.GetLineage().GetListMark()
	})
}

// ReplaceLists stages the records of the board's lists, and blocks or unblocks the items that come after their queues.
func (x *Txn) ReplaceLists(lists []*boardpb.Backlog) {
	old := x.Backlogs()
	x.PutBacklogs(lists)
	changed := slices.Concat(queuesMissingFrom(lists, old), queuesMissingFrom(old, lists))
	if len(changed) == 0 || x.b.after.followed == 0 {
		return
	}
	// A follower may change its status, for which the commit needs a rev.
	if x.PendingRev() == x.Head() {
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_QUEUE_SET, Surface: boardpb.Surface_SURFACE_BOARD, Key: changed[0].String(),
			Reason: "a post of many items began or ended"})
	}
	const isFinished = false // a pattern that the list has not matched may yet get its first item from elsewhere
	for _, queue := range changed {
		x.followQueue(queue, isFinished)
	}
}

// queuesMissingFrom returns the queues that lists keep open, unless the same list does so in others.
func queuesMissingFrom(others, lists []*boardpb.Backlog) (queues []Pattern) {
	kept := map[[2]string]bool{}
	for _, list := range others {
		kept[[2]string{list.Id, list.Queue}] = true
	}
	for _, list := range lists {
		if KeepsQueueOpen(list) && !kept[[2]string{list.Id, list.Queue}] {
			queues = append(queues, queueOfList(list))
		}
	}
	return queues
}

// GiveUpLists closes the queues of the lists that isGivenUp accepts, and tells whether there was one. Their progress stays, and a
// further part opens the queue again.
func (x *Txn) GiveUpLists(isGivenUp func(list *boardpb.Backlog, queue Pattern) bool) (found bool) {
	lists := x.Backlogs()
	for i, list := range lists {
		if KeepsQueueOpen(list) && isGivenUp(list, queueOfList(list)) {
			if !found {
				lists = slices.Clone(lists)
			}
			found = true
			lists[i] = &boardpb.Backlog{Id: list.Id, Offset: list.Offset, Total: list.Total, UntilTMs: list.UntilTMs, Sent: list.Sent,
				Skipped: list.Skipped, SkippedAreMerged: list.SkippedAreMerged}
		}
	}
	if found {
		x.ReplaceLists(lists)
	}
	return found
}

// OpenLists returns the lists that may still add items to a pattern.
func (b *Board) OpenLists(p Pattern) (lists []OpenList) {
	for _, list := range b.Backlogs() {
		if KeepsQueueOpen(list) && queueOfList(list).Overlaps(p) {
			lastPartTMs := list.UntilTMs - BacklogIdleMs
			isRecent := list.UntilTMs > 0 && lastPartTMs <= b.T() && b.T() < lastPartTMs+listStallsAfterMs
			lists = append(lists, OpenList{queueOfList(list), max(list.Offset, list.Sent), list.Total, !isRecent, ListMark(list.Id)})
		}
	}
	return lists
}

// AwaitedLists is OpenLists for a pattern that l comes after.
func (b *Board) AwaitedLists(l *boardpb.Lease, p Pattern) []OpenList {
	return slices.DeleteFunc(b.OpenLists(p), func(list OpenList) bool { return list.mark == l.GetLineage().GetListMark() })
}

// openLists keeps in a fork the queues open that are so in its source. The fork gets no progress, because it may lack the newer rows.
func (f *forking) openLists() {
	var lists []*boardpb.Backlog
	usageTable.walk(f.then, func(u *boardpb.Usage) bool {
		for _, list := range u.Backlogs {
			if KeepsQueueOpen(list) {
				lists = append(lists, &boardpb.Backlog{Id: list.Id, Total: list.Total, Queue: list.Queue, LastKey: list.LastKey})
			}
		}
		return false // backlogsRecord is the first, if it exists
	})
	if len(lists) > 0 {
		f.carry("usage", &boardpb.Usage{Backlogs: lists}, 0)
	}
}

func (s *soundness) lists() {
	u, _ := usageTable.on(s.b).get(backlogsRecord)
	for _, list := range u.GetBacklogs() {
		s.must(isPatternOrEmpty(list.Queue), "the queue of the list %q is not valid", list.Id)
	}
}
