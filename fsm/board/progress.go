package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// parkedShown bounds the examples in a Progress; its counts are complete.
const parkedShown = 10

// Progress is how far the items of a pattern have got.
type Progress struct {
	Counts *boardpb.NamespaceCounts
	Stuck  uint64           // blocked items that need a parked one, directly or through others
	Parked []*boardpb.Lease // some parked items that match, or that stuck items need
}

// ProgressOf counts the items of a pattern. It looks at them one by one only if the pattern covers a part
// of a namespace, or if the board has parked items.
func ProgressOf(b *state.Board, pattern string) (*Progress, *boardpb.Result) {
	p, spaces, r := itemPattern(b, pattern)
	if r != nil {
		return nil, r
	}
	out := &Progress{Counts: &boardpb.NamespaceCounts{Pattern: pattern}}
	anyParked := slices.ContainsFunc(b.Counts(), func(c *boardpb.NamespaceCounts) bool { return c.Parked > 0 })
	if coversAll(p, spaces) && !anyParked {
		for _, space := range spaces {
			addCounts(out.Counts, b.Counts()[space.Number])
		}
		return out, nil
	}
	finder := newStuckFinder(b)
	b.PeekLeases(p.Prefix(), func(key string, l *boardpb.Lease) bool {
		if !p.Match(key) {
			return strings.HasPrefix(key, p.Prefix())
		}
		state.CountItem(out.Counts, l, +1)
		if !anyParked {
			return true
		}
		cause := finder.cause(l)
		if cause != nil && cause.Key != key {
			out.Stuck++
		}
		if cause != nil && len(out.Parked) < parkedShown && !slices.ContainsFunc(out.Parked, func(shown *boardpb.Lease) bool { return shown.Key == cause.Key }) {
			out.Parked = append(out.Parked, state.CloneLease(cause))
		}
		return true
	})
	return out, nil
}

// Finished is a done item with the versions that hold its input and its result. Either one is nil if
// there was none, or if it is gone.
type Finished struct {
	Lease                 *boardpb.Lease
	Input, Result         *boardpb.Entry
	InputGone, ResultGone bool
}

func finished(b *state.Board, l *boardpb.Lease) Finished {
	item := Finished{Lease: l, Input: inputOf(b, l), Result: b.EntryByRef(l.ResultRef)}
	item.InputGone, item.ResultGone = l.Posted && item.Input == nil, l.ResultRef != "" && item.Result == nil
	if item.Input.GetKey() == item.Result.GetKey() && item.Input.GetVersion() == item.Result.GetVersion() {
		item.Input = nil // it was claimed without having been posted
	}
	return item
}

// itemPattern parses the pattern of a read and finds its leased namespaces.
func itemPattern(b *state.Board, text string) (state.Pattern, []*state.Space, *boardpb.Result) {
	p, r := parsePattern("pattern", text)
	if r != nil {
		return p, nil, r
	}
	spaces, r := leasedSpaces(b.Schema(), p)
	if r != nil {
		return p, nil, Explain(r)
	}
	return p, spaces, nil
}
