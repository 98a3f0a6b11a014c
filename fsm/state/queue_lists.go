package state

import (
	"hash/crc32"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A long list of items is posted in parts, and between two parts its queue may have nothing left to do. So an unfinished list keeps
// its queue open, as a queue rule can. It has one for each folder of the keys that it has sent: their narrowest pattern (Backlog.Queues).
// One pattern for all of them would also hold up the other folders, which have nothing to do with the list.
//
// Two exceptions let a list pass through a board that is smaller than the list. Its own rows do not wait for it, because producers
// send a row after those that it comes after. And a worker does not wait for a list that has stalled, because the producer may in
// turn wait for the worker to end, so that it can make room.

// listStallsAfterMs is well above the longest pause of a producer that waits for room.
const listStallsAfterMs = 15_000

// maxQueuesOfList bounds the record of a list. The last of its queues is widened to match the keys of all further folders.
const maxQueuesOfList = 8

// OpenList is an unfinished list with one of the queues that it keeps open.
type OpenList struct {
	Queue       Pattern
	Sent, Total uint64 // a fork does not know how many were sent, and has 0
	HasStalled  bool   // no part has arrived for some time
	mark        uint32
}

// ListMark identifies a list in the Lineage of its rows. It is never 0.
func ListMark(id string) uint32 { return max(1, crc32.ChecksumIEEE([]byte(id))) }

// KeepsQueueOpen tells whether the record of a list has a queue.
func KeepsQueueOpen(list *boardpb.Backlog) bool { return len(list.GetQueues()) > 0 }

func parseQueue(queue string) Pattern {
	p, _ := ParsePattern(queue) // made by WidenPattern, or checked on import
	return p
}

// QueuesWith returns a copy of a list's queues that also matches the keys of items.
func QueuesWith(queues []string, items []*boardpb.Item) []string {
	queues = slices.Clone(queues)
	patterns := make([]Pattern, len(queues))
	for i, queue := range queues {
		patterns[i] = parseQueue(queue)
	}
	for _, item := range items {
		if slices.ContainsFunc(patterns, func(p Pattern) bool { return p.Match(item.Key) }) {
			continue
		}
		i := slices.IndexFunc(queues, func(queue string) bool { return folderOf(queue) == folderOf(item.Key) })
		if isNewFolder := i < 0; isNewFolder {
			if len(queues) < maxQueuesOfList {
				queues, patterns = append(queues, ""), append(patterns, Pattern{})
			}
			i = len(queues) - 1
		}
		queues[i] = WidenPattern(queues[i], item.Key)
		patterns[i] = parseQueue(queues[i])
	}
	return queues
}

// awaitsList tells whether a list may still add items to a pattern that l comes after or waits for. l may be nil.
func (x *Txn) awaitsList(l *boardpb.Lease, p Pattern) bool {
	return slices.ContainsFunc(x.Backlogs(), func(list *boardpb.Backlog) bool {
		x.s.budget.Spend(limits.KeyWork * len(list.Queues))
		overlaps := func(queue string) bool { return parseQueue(queue).Overlaps(p) }
		return slices.ContainsFunc(list.Queues, overlaps) && ListMark(list.Id) != l.GetLineage().GetListMark()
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
		for _, queue := range list.Queues {
			kept[[2]string{list.Id, queue}] = true
		}
	}
	for _, list := range lists {
		for _, queue := range list.Queues {
			if !kept[[2]string{list.Id, queue}] {
				queues = append(queues, parseQueue(queue))
			}
		}
	}
	return queues
}

// GiveUpLists closes the queues of lists that isGivenUp accepts, and tells whether there was one. A list's progress stays, and a
// further part opens its queues again.
func (x *Txn) GiveUpLists(isGivenUp func(list *boardpb.Backlog, queue Pattern) bool) (found bool) {
	lists := slices.Clone(x.Backlogs())
	for i, list := range lists {
		left := slices.DeleteFunc(slices.Clone(list.Queues), func(queue string) bool { return isGivenUp(list, parseQueue(queue)) })
		if len(left) == len(list.Queues) {
			continue
		}
		found = true
		lists[i] = proto.CloneOf(list)
		lists[i].Queues = left
		if len(left) == 0 {
			lists[i].LastKey = ""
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
		lastPartTMs := list.UntilTMs - BacklogIdleMs
		isRecent := list.UntilTMs > 0 && lastPartTMs <= b.T() && b.T() < lastPartTMs+listStallsAfterMs
		for _, text := range list.Queues {
			if queue := parseQueue(text); queue.Overlaps(p) {
				lists = append(lists, OpenList{queue, max(list.Offset, list.Sent), list.Total, !isRecent, ListMark(list.Id)})
			}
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
				lists = append(lists, &boardpb.Backlog{Id: list.Id, Total: list.Total, Queues: list.Queues, LastKey: list.LastKey})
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
		for _, queue := range list.Queues {
			s.must(queue != "" && isPatternOrEmpty(queue), "a queue of the list %q is not valid", list.Id)
		}
	}
}
