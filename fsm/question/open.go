package question

import (
	"cmp"
	"iter"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Awaited yields the ready items with an assignee that a job is waiting for now, by key and behind the key after. Each comes
// once, in the form of a job's record of it.
func Awaited(b *state.Board, after string) iter.Seq[*boardpb.Awaited] {
	return func(yield func(*boardpb.Awaited) bool) {
		for a := nextAwaited(b, after); a != nil; a = nextAwaited(b, a.Item) {
			if !yield(a) {
				return
			}
		}
	}
}

// Open is Awaited for all items that a person is to answer. A record's Key, the job, is empty if the item has none.
//
// It merges in the questions as such, which have an index of their own. A question needs an answer even if no job is waiting:
// it may have been retried, or other items may need it.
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

// IsOpen tells whether Open yields a ready item.
func IsOpen(b *state.Board, l *boardpb.Lease) bool {
	return IsAwaited(b, l) || state.MayNeedPerson(l) && needsPerson(l, jobOf(b, l.Key))
}

// IsAwaited tells whether Awaited yields a ready item.
func IsAwaited(b *state.Board, l *boardpb.Lease) (isAwaited bool) {
	b.Asked(l.Key, func(a *boardpb.Awaited) bool {
		isAwaited = a.Item == l.Key
		return false
	})
	return isAwaited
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
		if job := jobOf(b, key); needsPerson(l, job) {
			next = &boardpb.Awaited{Key: job.GetKey(), Item: strings.Clone(key), Assignee: strings.Clone(cmp.Or(l.FirstAssignee, l.Assignee))}
		}
		return next == nil
	})
	return next
}

// needsPerson decides about an item that state.MayNeedPerson has let through. Its job may be nil.
func needsPerson(l, job *boardpb.Lease) bool {
	isWorkersItem := !l.Question && job == nil
	// Whoever cancels a job withdraws its questions with it, until somebody retries either.
	wasRetried := l.EndedBy == boardpb.EndedBy_ENDED_BY_REOPENED
	isWithdrawn := job.GetCancelled() && !wasRetried && l.Dependents == 0
	return !isWorkersItem && !isWithdrawn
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
