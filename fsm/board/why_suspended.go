package board

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/hint"
	"raftboard/internal/format/marktext"
	"raftboard/internal/fsm/leaseinfo"
	"raftboard/internal/fsm/question"
)

// These rows of `raftboard why` concern jobs that wait for other items (see suspend.go). A wait that is over keeps its
// answer for later runs of the job. If results were missing, retrying or answering those items "mends" the wait, and a
// retry of the job may then wait again.

// whySuspended says what the job of an item waits for.
func whySuspended(b *state.Board, l *boardpb.Lease) []WhyRow {
	w := b.JobWait(l.Key, l.Wait)
	row := WhyRow{What: "waiting", Since: w.GetWallMs(), EndsIn: FreeIn(b, l), Wording: hint.New("{waits $key}", l.Key),
		About: fmt.Sprintf("its job waits at %q for %d of %d items", l.Wait, w.GetPending(), w.GetPending()+w.GetDone()+w.GetFailed())}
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

func whyAwaited(b *state.Board, a *boardpb.Awaited) WhyRow {
	l := b.Lease(a.Item)
	switch {
	case !l.GetPosted():
		return WhyRow{What: "awaits", About: a.Item + " is not on the board"}
	case l.Assignee != "" && l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY:
		return WhyRow{What: "awaits", Who: cmp.Or(a.Assignee, l.Assignee), About: a.Item + " has no answer yet", Wording: hint.New("{why $key}", a.Item)}
	}
	return WhyRow{What: "awaits", Who: l.Owner, About: a.Item + " is " + l.Status().Word(), Wording: hint.New("{why $key}", a.Item)}
}

// whyAnswers names the items that a job needs back before a retry can help it, and those whose old results it keeps.
func whyAnswers(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	b.JobWaits(l.Key, "", func(w *boardpb.JobWait) bool {
		if w.Name == l.Wait {
			return true
		}
		keepsAnswer := leaseinfo.KeepsAnswer(w)
		mayWaitAnew := (!keepsAnswer || leaseinfo.MayBeginAnew(w)) && l.State == parked
		needsMending := mayWaitAnew && keepsAnswer && !w.Mended // a retry of the job alone would give it the same answer
		advice := ", so retry that first"
		if keepsAnswer {
			advice = ", and the job has gone on without it; to wait for it anew, retry that first"
		}
		b.AwaitedItems(l.Key, w.Name, "", func(a *boardpb.Awaited) bool {
			item := b.Lease(a.Item)
			wasSentBack := a.ResultRef != "" && a.ResultRef != item.GetResultRef()
			switch {
			case item == nil || !b.Scope().Reaches(a.Item):
			case keepsAnswer && wasSentBack:
				rows = append(rows, whyOldResult(l, a))
			case mayWaitAnew && item.Cancelled:
				rows = append(rows, WhyRow{What: "awaits", About: a.Item + " is cancelled" + advice, Wording: hint.New("{retry-cancelled $key}", a.Item)})
			case needsMending && item.Pending():
				rows = append(rows, WhyRow{What: "awaits", About: a.Item + " is late, and the job has gone on without it; to wait for it anew, finish or answer that first",
					Wording: hint.New("{why $key}", a.Item)})
			case mayWaitAnew && item.State == parked:
				rows = append(rows, WhyRow{What: "awaits", About: a.Item + " is parked" + advice, Wording: bringBack(b, item)})
			}
			return len(rows) < whyWaiting
		})
		return len(rows) < whyWaiting
	})
	return rows
}

// whyKept says what a job that is parked, or has just been retried, keeps of its failed waits.
func whyKept(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	job := b.JobWait(l.Key, "")
	if job == nil || l.State == held || l.Cancelled {
		return nil
	}
	afresh, keptWork := hint.New("{retry-afresh $key}", l.Key), job.KeptWork
	b.JobWaits(l.Key, "", func(w *boardpb.JobWait) bool {
		hasGoneOn := leaseinfo.KeepsAnswer(w) && leaseinfo.LacksResults(w)
		switch {
		case !hasGoneOn, l.State != parked && !w.JobRetried:
		case w.Mended && leaseinfo.MayBeginAnew(w):
			if w.GoneOnAt > 0 {
				keptWork = job.NewestWork
			}
		case len(rows) == 0:
			about := fmt.Sprintf("its next run gets the same answer at %q, with results missing; if that is why it has failed, start it afresh", w.Name)
			row := WhyRow{What: leaseinfo.WhyKeeps, About: about, Wording: afresh}
			if leaseinfo.MayBeginAnew(w) { // unlike a fresh start, mending keeps its steps and children
				row.About = fmt.Sprintf("its next run gets the same answer at %q, until the items that it lacks are answered or retried; see which", w.Name)
				row.Wording = hint.New("{waits $key}", l.Key)
			}
			rows = append(rows, row)
		}
		return true
	})
	if keptWork != "" {
		about := "its next run keeps " + marktext.KeptWork(keptWork) + "; if they depend on that wait, start it afresh"
		rows = append(rows, WhyRow{What: leaseinfo.WhyKeeps, About: about, Wording: afresh})
	}
	return rows
}

func whyOldResult(l *boardpb.Lease, a *boardpb.Awaited) WhyRow {
	row := WhyRow{What: "outdated", About: fmt.Sprintf("its wait %q keeps a result of %s that was sent back", a.Name, a.Item)}
	if l.State != held && !l.Cancelled { // the command would be refused
		row.Wording = hint.New("{retry-afresh $key}", l.Key)
	}
	return row
}

// whyFamily leads from an item to its children, and to the jobs that have it as a child or in a wait.
func whyFamily(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	children, unfinished, failed := 0, 0, 0
	b.AwaitedItems(l.Key, "", "", func(mark *boardpb.Awaited) bool {
		children++
		if child := b.Lease(mark.Item); child.Pending() {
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
	parents := Parents(b, l.Key)
	if len(parents) > 0 {
		rows = append(rows, WhyRow{What: "parent", About: "its result is kept for the job of " + strings.Join(parents, ", "), Wording: hint.New("{why $key}", parents[0])})
	}
	if unawaited := question.WhyUnawaited(b, l); unawaited != nil {
		return append(rows, WhyRow{What: "asked", Who: l.Assignee, About: unawaited.Message, Wording: unawaited.HintWording})
	}
	isOpenQuestion := (l.Question || l.Assignee != "") && l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY
	if isOpenQuestion && len(parents) > 0 {
		row := WhyRow{What: "asked", Who: cmp.Or(l.FirstAssignee, l.Assignee), About: "the job takes an answer only from the name that it has asked",
			Wording: hint.New("{answer $key}", l.Key)}
		if row.Who != l.Assignee {
			row.Wording = hint.New("{assign $key $name}", l.Key, row.Who)
		}
		rows = append(rows, row)
	}
	return rows
}

const parentsShown = 10

// Parents lists the first few items that have a key as a child or in a wait, as far as the reader may see them.
func Parents(b *state.Board, key string) (parents []string) {
	b.AllAwaited(key, func(a *boardpb.Awaited) bool {
		if a.Item == key && b.Scope().Reaches(a.Key) && !slices.Contains(parents, a.Key) {
			parents = append(parents, a.Key)
		}
		return a.Item == key && len(parents) < parentsShown
	})
	return parents
}

// awaitedScan bounds stillAwaited, which a listing asks for each of its rows.
const awaitedScan = 1000

// stillAwaited lists up to limit items that a suspended job waits for. If it finds none in time, it lists the wait's patterns.
func stillAwaited(b *state.Board, l *boardpb.Lease, limit int) (keys []string) {
	if l.GetWait() == "" || limit == 0 {
		return nil
	}
	scanned := 0
	b.AwaitedItems(l.Key, l.Wait, "", func(a *boardpb.Awaited) bool {
		if scanned++; a.Status == boardpb.Awaited_STATUS_UNSPECIFIED && b.Scope().Reaches(a.Item) {
			keys = append(keys, a.Item)
		}
		return len(keys) < limit && scanned < awaitedScan
	})
	if patterns := b.JobWait(l.Key, l.Wait).GetPatterns(); len(keys) == 0 && b.Scope() == nil {
		return patterns[:min(limit, len(patterns))]
	}
	return keys
}
