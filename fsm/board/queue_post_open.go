package board

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// An unfinished list keeps its queue open (see fsm/state/queue_lists.go). This file decides when that begins and ends.

// opensQueue tells whether an Enqueue, which may be nil, is one of several parts of a list. Children do not count: a job that is
// interrupted posts them again, and an item that starts between two of its posts becomes outdated.
func opensQueue(x *state.Txn, o *boardpb.Enqueue) bool {
	isPart := o.GetBacklog().GetTotal() > uint64(len(o.GetItems()))
	return isPart && !o.Children && !state.ListsCountAsComplete(x)
}

// keepQueueOpen gives the new record of a list its queues, after the part o. known is the old record, or nil.
func keepQueueOpen(x *state.Txn, record, known *boardpb.Backlog, o *boardpb.Enqueue) {
	if isComplete(record) || !opensQueue(x, o) {
		return
	}
	record.Queues, record.LastKey = state.QueuesWith(known.GetQueues(), o.Items), known.GetLastKey()
	if isFurthest := o.Backlog.Offset+uint64(len(o.Items)) >= max(record.Offset, record.Sent); isFurthest || record.LastKey == "" {
		record.LastKey = strings.Clone(o.Items[len(o.Items)-1].Key)
	}
}

// markAsRow notes in l, which must be a copy of a new item, the list that posts it, if it could otherwise wait for that list.
func markAsRow(x *state.Txn, l *boardpb.Lease) {
	if o := x.Command().GetEnqueue(); len(l.After) > 0 && opensQueue(x, o) {
		lineage.Change(l, func(v *boardpb.Lineage) { v.ListMark = state.ListMark(backlogID(x, o.Backlog)) })
	}
}

// giveUpReplacedLists closes the queues of the other lists that stopped at a key which o has. That is how a corrected file, or the
// same one from another user, takes the place of an interrupted list. The first key would not do, because many lists may begin with
// the same prerequisite.
func giveUpReplacedLists(x *state.Txn, o *boardpb.Enqueue) {
	isList := o.Backlog != nil || o.SkipExisting
	if !isList || !slices.ContainsFunc(x.Backlogs(), state.KeepsQueueOpen) {
		return
	}
	own := ""
	if o.Backlog != nil {
		own = backlogID(x, o.Backlog)
	}
	x.GiveUpLists(func(list *boardpb.Backlog, _ state.Pattern) bool {
		return list.Id != own && slices.ContainsFunc(o.Items, func(item *boardpb.Item) bool { return item.Key == list.LastKey })
	})
}

// GiveUpListsWithin closes the queues within a pattern that lists keep open, and tells whether there was one. A caller who may not
// finish a queue gives up only its own lists.
func GiveUpListsWithin(x *state.Txn, p state.Pattern) bool {
	actor := x.Command().Actor
	return x.GiveUpLists(func(list *boardpb.Backlog, queue state.Pattern) bool {
		return p.Covers(queue) && (queueAdmins.allows(actor) || strings.HasPrefix(list.Id, state.Requester(actor)+"!"))
	})
}

// UnfinishedPostText says why a list keeps its queue open. It has the numbers only for a reader who sees the whole queue.
func UnfinishedPostText(b *state.Board, list state.OpenList) string {
	if list.Sent == 0 || !b.Scope().Covers(list.Queue.String()) {
		return "a post of many items is unfinished"
	}
	return fmt.Sprintf("a post has sent only %d of its %d items", list.Sent, list.Total)
}

// awaitedLists returns the unfinished lists that block l.
func awaitedLists(b *state.Board, l *boardpb.Lease) (lists []state.OpenList) {
	if !l.Awaiting {
		return nil
	}
	state.Patterns(l.After, func(entry string, _ uint32) {
		p, _ := state.ParsePattern(entry)
		lists = append(lists, b.AwaitedLists(l, p)...)
	})
	return lists
}

// awaitsStalledList tells whether l is blocked until somebody resumes a post or gives it up.
func awaitsStalledList(b *state.Board, l *boardpb.Lease) bool {
	return slices.ContainsFunc(awaitedLists(b, l), func(list state.OpenList) bool { return list.HasStalled })
}

// whyUnfinishedPosts makes the rows of `raftboard why` about the lists that block l.
func whyUnfinishedPosts(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	for _, list := range awaitedLists(b, l) {
		about := UnfinishedPostText(b, list) + "; if it was interrupted, run it again, or give up the rest"
		if b.Scope().Overlaps(list.Queue) && !slices.ContainsFunc(rows, func(row WhyRow) bool { return row.About == about }) {
			rows = append(rows, WhyRow{What: "after", About: about, Wording: hint.New("{queue-finish $pattern}", list.Queue.String())})
		}
	}
	return rows
}
