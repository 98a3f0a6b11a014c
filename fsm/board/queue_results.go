package board

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/filelist"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// remedyBytes is the room in a page for the words about a result that no longer stands.
const remedyBytes = 256

// ResultsQuery selects the items of a pattern.
type ResultsQuery struct {
	Pattern, After string
	Limit          uint32
	Unfinished     bool     // also the items that are not done; they have no result
	Outdated       bool     // outdated and invalidated results are handed on too
	Keys           []string // if not empty, only these keys, which must be in ascending order
}

// Results returns a page of a pattern's done items, in the order of their keys. Pass next as after to get the next page. It is
// "" on the last page.
func Results(b *state.Board, pattern string, limit uint32, after string) (items []Finished, next string, r *boardpb.Result) {
	return SelectResults(b, ResultsQuery{Pattern: pattern, Limit: limit, After: after})
}

// SelectResults is Results with more ways to select the items. It lists a done item whose result is not handed on as Withheld.
func SelectResults(b *state.Board, q ResultsQuery) (items []Finished, next string, r *boardpb.Result) {
	p, _, r := itemPattern(b, q.Pattern)
	if r == nil && q.After != "" {
		r = checkAfter(state.CheckKey(q.After))
	}
	if r == nil && (len(q.Keys) > listMax || !slices.IsSorted(q.Keys)) {
		r = bad("keys", "give at most %d keys, in ascending order", listMax)
	}
	if r != nil {
		return nil, "", r
	}
	page := newPage(q.Limit, listDefault, listMax)
	last := "" // the last key that was visited
	scanned := 0
	// visit adds a wanted item to the page. If the page must end here, it sets next and returns false.
	visit := func(key string, l *boardpb.Lease) bool {
		isWanted := l.State == done || q.Unfinished && l.Status() != boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED
		if isWanted && p.Match(key) {
			item := anyStatus(b, l)
			if l.State == done && !q.Outdated && !HandsOn(b, l) {
				item.Result, item.ResultGone, item.Withheld = nil, false, true
			}
			files := filelist.Bytes(item.Input.GetAttachments()) + filelist.Bytes(item.Result.GetAttachments())
			texts := len(key) + len(l.ResultRef) + len(l.Reason) + len(l.RepeatedStep) + len(l.KeptWork) + len(l.DoubtfulWait) + noteBytes(b, key)
			texts += len(l.Lineage.GetGaps().GetDoubtfulSource())
			if by := lineage.OutdatedBy(l); by != "" { // the row's gaps, reason and remedy
				texts += 2*len(by) + len(key) + remedyBytes
			}
			if !page.fits(texts + files + len(item.Input.GetValue()) + len(item.Result.GetValue())) {
				next = last
				return false
			}
			items = append(items, item)
		}
		last = key
		scanned++
		if scanned == scanMost {
			next = key
		}
		return next == ""
	}
	if len(q.Keys) == 0 {
		b.Leases(start(p, q.After), func(key string, l *boardpb.Lease) bool { return strings.HasPrefix(key, p.Prefix()) && visit(key, l) })
	}
	for _, key := range q.Keys {
		// The comparison skips the keys of earlier pages, and a key that is given twice.
		if l := b.Lease(key); l != nil && key > max(q.After, last) && !visit(key, l) {
			break
		}
	}
	return items, next, nil
}

// anyStatus returns the input and the result of an item of any status. It leaves out the result unless the item is done,
// because that result may be from an earlier run.
func anyStatus(b *state.Board, l *boardpb.Lease) Finished {
	item := finished(b, l)
	if l.State != done {
		item.Result, item.ResultGone = nil, false
	}
	return item
}

// FailureOf says why the last attempt at an unfinished item did not finish it, or returns "". If that attempt only released the
// item, it reports the failure before that attempt, unless the input has been edited since.
func FailureOf(l *boardpb.Lease) string {
	reason := lastReason(l)
	// An attempt has an InputRef only if its input was replaced later.
	if p := leaseinfo.FailureBeforeReleases(l); reason == "" && p != nil && p.InputRef == "" {
		return leaseinfo.ReasonOf(p)
	}
	return leaseinfo.WithReplacedInput(l, reason)
}

func lastReason(l *boardpb.Lease) string {
	cause, reason := l.EndedBy, l.Reason
	if l.State == held && len(l.Previous) > 0 {
		cause, reason = l.Previous[0].EndedBy, l.Previous[0].Reason
	}
	switch {
	case l.State == done, cause == boardpb.EndedBy_ENDED_BY_RELEASED && l.State != parked:
		return ""
	case cause == boardpb.EndedBy_ENDED_BY_EXPIRED:
		return cmp.Or(reason, "the lease expired")
	case cause == boardpb.EndedBy_ENDED_BY_FAILED:
		return cmp.Or(reason, "the attempt failed without a reason")
	}
	return reason
}
