package board

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/question"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// These rows of `raftboard why` concern jobs that wait for other items (see suspend.go). A wait that is over keeps its answer
// for later runs of the job. That answer may lack some results, because items have failed or were late. Retrying or answering
// those items "mends" the wait. If the job is retried as well, it may then wait for them again.

// whySuspended says what the job of an item waits for.
func whySuspended(b *state.Board, l *boardpb.Lease) []WhyRow {
	w := b.JobWait(l.Key, l.Wait)
	row := WhyRow{What: "waiting", Since: w.GetWallMs(), EndsIn: FreeIn(b, l), Wording: hint.New("{waits $key}", l.Key),
		About: fmt.Sprintf("its job waits at %q for %d of %d items", l.Wait, w.GetPending(), w.GetPending()+w.GetDone()+w.GetFailed())}
	if w.GetAny() {
		row.About = fmt.Sprintf("its job waits at %q for the first of %d items", l.Wait, w.Pending)
	}
	if AwaitsBeyondScope(b, w) {
		row.About = fmt.Sprintf("its job waits at %q, also for items that this token does not cover", l.Wait)
	}
	if l.Sleeping {
		row.What, row.About, row.Wording = "sleeping", fmt.Sprintf("its job sleeps at %q", l.Wait), nil
	}
	if l.Status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED {
		row.Wording = hint.New("{retry-delayed $key}", l.Key)
	}
	rows := []WhyRow{row}
	b.AwaitedItems(l.Key, l.Wait, "", func(a *boardpb.Awaited) bool {
		if a.Status != boardpb.Awaited_STATUS_DONE && b.Scope().Reaches(a.Item) {
			rows = append(rows, whyAwaited(b, a))
		}
		return len(rows) <= whyWaiting
	})
	return rows
}

// AwaitsBeyondScope tells whether the counts of a wait include items that the reader may not see.
func AwaitsBeyondScope(b *state.Board, w *boardpb.JobWait) (beyond bool) {
	if b.Scope() == nil || w == nil {
		return false
	}
	if slices.ContainsFunc(w.Patterns, func(p string) bool { return !b.Scope().Covers(p) }) {
		return true
	}
	b.AwaitedItems(w.Key, w.Name, "", func(a *boardpb.Awaited) bool {
		beyond = !b.Scope().Reaches(a.Item)
		return !beyond
	})
	return beyond
}

func whyAwaited(b *state.Board, a *boardpb.Awaited) WhyRow {
	l := b.Lease(a.Item)
	switch {
	case a.Expected:
		return WhyRow{What: "awaits", About: a.Item + " has not been posted yet"}
	case !l.GetPosted():
		return WhyRow{What: "awaits", About: a.Item + " is not on the board"}
	case l.Assignee != "" && l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY:
		return WhyRow{What: "awaits", Who: cmp.Or(a.Assignee, l.Assignee), About: a.Item + " has no answer yet", Wording: hint.New("{why $key}", a.Item)}
	}
	return WhyRow{What: "awaits", Who: l.Owner, About: a.Item + " is " + marktext.StatusWord(l), Wording: hint.New("{why $key}", a.Item)}
}

// whyAnswers looks at the earlier waits of a job. It names the items that must be retried or finished before a retry of the job
// can help.
func whyAnswers(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	if l.State == done { // its waits are kept only in case it is redone
		return nil
	}
	b.JobWaits(l.Key, "", func(w *boardpb.JobWait) bool {
		if w.Name == l.Wait {
			return true
		}
		wait := earlierWaitOf(l, w)
		b.AwaitedItems(l.Key, w.Name, "", func(a *boardpb.Awaited) bool {
			row, ok := wait.whyItem(b, a)
			if ok {
				rows = append(rows, row)
			}
			return len(rows) < whyWaiting
		})
		return len(rows) < whyWaiting
	})
	return rows
}

// earlierWait says what retries would do to an earlier wait of a job.
type earlierWait struct {
	job          *boardpb.Lease
	keepsAnswer  bool // a retry of the job alone would get the same answer from this wait
	mayWaitAnew  bool // the job is parked, and retries can make the wait begin again
	needsMending bool // the wait begins again only if its missing items are mended first
}

func earlierWaitOf(job *boardpb.Lease, w *boardpb.JobWait) earlierWait {
	keepsAnswer := leaseinfo.KeepsAnswer(w)
	mayWaitAnew := (!keepsAnswer || leaseinfo.MayBeginAnew(w)) && job.State == parked
	needsMending := mayWaitAnew && keepsAnswer && !w.Mended
	return earlierWait{job: job, keepsAnswer: keepsAnswer, mayWaitAnew: mayWaitAnew, needsMending: needsMending}
}

// whyItem makes the row about one item of the wait. ok is false if there is nothing to say.
func (w earlierWait) whyItem(b *state.Board, a *boardpb.Awaited) (row WhyRow, ok bool) {
	item := b.Lease(a.Item)
	// The item is gone, or the reader may not see it.
	if item == nil || !b.Scope().Reaches(a.Item) {
		return WhyRow{}, false
	}
	advice := ", so retry that first"
	if w.keepsAnswer {
		advice = ", and the job has gone on without it; to wait for it anew, retry that first"
	}
	wasSentBack := a.ResultRef != "" && a.ResultRef != item.GetResultRef()
	switch {
	case waitsKeepSentBackResults(b) && w.keepsAnswer && wasSentBack:
		return whyOldResult(w.job, a), true
	case w.mayWaitAnew && item.Cancelled:
		return WhyRow{What: "awaits", About: a.Item + " is cancelled" + advice, Wording: hint.New("{retry-cancelled $key}", a.Item)}, true
	case w.needsMending && item.Pending():
		about := a.Item + " is late, and the job has gone on without it; to wait for it anew, finish or answer that first"
		return WhyRow{What: "awaits", About: about, Wording: hint.New("{why $key}", a.Item)}, true
	case w.mayWaitAnew && item.State == parked:
		return WhyRow{What: "awaits", About: a.Item + " is parked" + advice, Wording: hint.New("{retry $key}", item.Key)}, true
	}
	return WhyRow{}, false
}

// whyKept is for a job that is parked or has just been retried. It says what the job's next run keeps from waits that ended
// with results missing: their answers, and the steps and children that the job made after them.
func whyKept(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	// The record without a name is about the job as a whole.
	job := b.JobWait(l.Key, "")
	mayRunAgain := l.State == free || l.State == parked && !l.Cancelled
	if job == nil || !mayRunAgain {
		return nil
	}
	afresh := hint.New("{retry-afresh $key}", l.Key)
	keptWork := job.KeptWork // names the last step or child that the next run keeps, although it was made without those results
	b.JobWaits(l.Key, "", func(w *boardpb.JobWait) bool {
		wentOnWithoutResults := leaseinfo.KeepsAnswer(w) && leaseinfo.LacksResults(w)
		isParkedOrRetried := l.State == parked || w.JobRetried
		if !wentOnWithoutResults || !isParkedOrRetried {
			return true
		}
		beginsAgain := w.Mended && leaseinfo.MayBeginAnew(w)
		// GoneOnAt is set if the job has continued after this wait failed.
		if beginsAgain && w.GoneOnAt > 0 && renewedWaitsKeepLaterWork(b) {
			keptWork = job.NewestWork
		}
		// Of the waits that will give the same answer again, only the first gets a row.
		if !beginsAgain && len(rows) == 0 {
			rows = append(rows, whySameAnswer(l, w))
		}
		return true
	})
	if keptWork != "" {
		about := "its next run keeps " + marktext.KeptWork(keptWork) + "; if they depend on that wait, start it afresh"
		rows = append(rows, WhyRow{What: leaseinfo.WhyKeeps, About: about, Wording: afresh})
	}
	// The board cannot tell whether a plain retry will help. Only the reason that the worker gave for the failure says so.
	if len(rows) == 0 && l.State == parked {
		rows = append(rows, WhyRow{What: "afresh", About: "a retry keeps its steps and children; if its reason asks for a fresh start, forget them", Wording: afresh})
	}
	return rows
}

// whySameAnswer makes the row about a wait that will give the job's next run the same answer, with results missing.
func whySameAnswer(l *boardpb.Lease, w *boardpb.JobWait) WhyRow {
	// Suggest mending where it is possible. Unlike a fresh start, it keeps the job's steps and children.
	if leaseinfo.MayBeginAnew(w) {
		about := fmt.Sprintf("its next run gets the same answer at %q, until the items that it lacks are answered or retried; see which", w.Name)
		return WhyRow{What: leaseinfo.WhyKeeps, About: about, Wording: hint.New("{waits $key}", l.Key)}
	}
	about := fmt.Sprintf("its next run gets the same answer at %q, with results missing; if that is why it has failed, start it afresh", w.Name)
	return WhyRow{What: leaseinfo.WhyKeeps, About: about, Wording: hint.New("{retry-afresh $key}", l.Key)}
}

// whyFamily makes the rows about an item's children, and about the jobs that have the item as a child or wait for it.
func whyFamily(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	children, unfinished, failed := 0, 0, 0
	const childrenWait = "" // the wait without a name lists the job's children
	b.AwaitedItems(l.Key, childrenWait, "", func(a *boardpb.Awaited) bool {
		if !b.Scope().Reaches(a.Item) {
			return true
		}
		children++
		if child := b.Lease(a.Item); child.Pending() {
			unfinished++
		} else if child.GetState() == parked {
			failed++
		}
		return true
	})
	if children > 0 {
		about := fmt.Sprintf("%d of %d have ended", children-unfinished, children)
		if failed > 0 {
			about += fmt.Sprintf(", %d of them parked or cancelled", failed)
		}
		rows = append(rows, WhyRow{What: "children", About: about, Wording: hint.New("{waits $key}", l.Key)})
	}
	// A job that is done keeps its records of this item, but they no longer keep the result.
	parents := slices.DeleteFunc(question.Parents(b, l.Key), func(key string) bool { return b.Lease(key).GetState() == done })
	if len(parents) > 0 {
		rows = append(rows, WhyRow{What: "parent", About: "its result is kept for the job of " + strings.Join(parents, ", "), Wording: hint.New("{why $key}", parents[0])})
	}
	if unawaited := question.WhyUnawaited(b, l); unawaited != nil {
		return append(rows, WhyRow{What: "asked", Who: l.Assignee, About: unawaited.Message, Wording: unawaited.HintWording})
	}
	isOpenQuestion := (l.Question || l.Assignee != "") && l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY
	if isOpenQuestion && len(parents) > 0 {
		row := WhyRow{What: "asked", Who: cmp.Or(l.FirstAssignee, l.Assignee), About: "the job takes an answer only from the name that it has asked",
			Wording: hint.New("{answer $key}", fmt.Sprintf("%s@%d", l.Key, l.PostedVersion))}
		if row.Who != l.Assignee {
			row.Wording = hint.New("{assign $key $name}", l.Key, row.Who)
		}
		rows = append(rows, row)
	}
	return rows
}

// awaitedScan bounds how many items stillAwaited looks at, because a listing calls it for each of its rows.
const awaitedScan = 1000

// stillAwaited lists up to limit items that a suspended job waits for. If it finds none among the first awaitedScan, it lists
// the wait's patterns instead, but only for a reader who may see all keys.
func stillAwaited(b *state.Board, l *boardpb.Lease, limit int) (keys []string) {
	if l.GetWait() == "" || limit == 0 {
		return nil
	}
	scanned := 0
	b.AwaitedItems(l.Key, l.Wait, "", func(a *boardpb.Awaited) bool {
		scanned++
		hasNotEnded := a.Status == boardpb.Awaited_STATUS_UNSPECIFIED
		if hasNotEnded && b.Scope().Reaches(a.Item) {
			keys = append(keys, a.Item)
		}
		return len(keys) < limit && scanned < awaitedScan
	})
	if patterns := b.JobWait(l.Key, l.Wait).GetPatterns(); len(keys) == 0 && b.Scope() == nil {
		return patterns[:min(limit, len(patterns))]
	}
	return keys
}
