package queuetext

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// Counted is an item with its own sums and those of its run, as in a row of results or the answer of why.
type Counted interface {
	GetSums() []*boardpb.Count
	GetRunSums() []*boardpb.Count
	GetRunPartial() string
}

// IsRun tells whether an item's own sums are not the whole cost. That a token is limited is not enough, since it holds for every item.
func IsRun(item Counted) bool {
	isSame := func(a, b *boardpb.Count) bool { return a.Name == b.Name && a.Value == b.Value }
	run := item.GetRunSums()
	return len(run) > 0 && (item.GetRunPartial() == "incomplete" || !slices.EqualFunc(run, item.GetSums(), isSame))
}

// AtLeast is the beginning of a text about the sums of a run, if they may be too low, or else "".
func AtLeast(item Counted) string {
	if item.GetRunPartial() == "" {
		return ""
	}
	return "at least "
}

// RunCounts words the sums of an item with its descendants.
func RunCounts(item Counted) string {
	return AtLeast(item) + Counts(item.GetRunSums()) + " with its descendants"
}
