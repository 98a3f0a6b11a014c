package question

import (
	"cmp"
	"iter"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Open yields the items that a person is to answer, by key and behind the key after. Each comes once, in the form of a job's
// record of it. That record's Key, the job, is empty if the item has none.
//
// Two indexes have them, which this merges: the assigned items that a job is waiting for now, and the questions as such. A
// question needs an answer even if no job is waiting: it may have been retried, or other items may need it.
func Open(b *state.Board, after string) iter.Seq[*boardpb.Awaited] {
	return func(yield func(*boardpb.Awaited) bool) {
		awaited, other := nextAwaited(b, after), nextQuestion(b, after)
		for awaited != nil || other != nil {
			first := awaited
			if awaited == nil || other != nil && other.Item < awaited.Item {
				first = other
			}
			if !yield(first) {
				return
			}
			if awaited.GetItem() == first.Item {
				awaited = nextAwaited(b, first.Item)
			}
			if other.GetItem() == first.Item {
				other = nextQuestion(b, first.Item)
			}
		}
	}
}

func nextAwaited(b *state.Board, after string) (next *boardpb.Awaited) {
	// Each entry of the index begins with an item's key and a NUL, so this start lies past all entries of the item after.
	b.Asked(after+"\x01", func(a *boardpb.Awaited) bool {
		if b.Lease(a.Item).Status() == boardpb.ItemStatus_ITEM_STATUS_READY {
			next = a
		}
		return next == nil
	})
	return next
}

func nextQuestion(b *state.Board, after string) (next *boardpb.Awaited) {
	b.OpenQuestions(after+"\x00", func(key string, l *boardpb.Lease) bool {
		job := jobOf(b, key)
		isWorkersItem := !l.Question && job == nil
		// Whoever cancels a job withdraws its questions with it, until somebody retries either.
		wasRetried := l.EndedBy == boardpb.EndedBy_ENDED_BY_REOPENED
		isWithdrawn := job.GetCancelled() && !wasRetried && l.Dependents == 0
		if !isWorkersItem && !isWithdrawn {
			next = &boardpb.Awaited{Key: job.GetKey(), Item: strings.Clone(key), Assignee: strings.Clone(cmp.Or(l.FirstAssignee, l.Assignee))}
		}
		return next == nil
	})
	return next
}

// jobOf returns a job that has posted an item or has had a wait for it, or nil. It prefers one that is not cancelled.
func jobOf(b *state.Board, key string) (job *boardpb.Lease) {
	b.AllAwaited(key, func(a *boardpb.Awaited) bool {
		if a.Item != key {
			return false
		}
		job = b.Lease(a.Key)
		return job.GetCancelled()
	})
	if job == nil {
		return b.OutdatedJobWith(key)
	}
	return job
}
