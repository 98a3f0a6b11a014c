package board

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// parkedShown bounds the examples in a Progress; its counts are complete.
const parkedShown = 10

// Progress is how far the items of a pattern have got.
type Progress struct {
	Counts    *boardpb.NamespaceCounts
	Stuck     uint64           // blocked items that cannot run until somebody acts
	Parked    []*boardpb.Lease // examples of parked items and of what stuck items wait for; if there are none, of cancelled items
	ForOthers uint64           // pending items that are not stuck, and are questions or assigned to somebody other than the caller

	assigned map[string]uint64 // how many of ForOthers are work for each assignee
}

// For returns the progress as the caller principal sees it. The copy has counts of its own, and shares the examples.
func (p *Progress) For(principal string) *Progress {
	return &Progress{Counts: proto.CloneOf(p.Counts), Stuck: p.Stuck, Parked: p.Parked, ForOthers: p.ForOthers - p.assigned[principal]}
}

// ProgressOf counts the items of a pattern for a caller to whom no item is assigned. It reads every item only if the pattern covers
// just a part of a namespace, or if some items are assigned. Otherwise it takes the namespaces' own counts, and reads only the blocked
// and parked items.
func ProgressOf(b *state.Board, pattern string) (*Progress, *boardpb.Result) {
	p, spaces, r := itemPattern(b, pattern)
	if r != nil {
		return nil, r
	}
	out := &Progress{Counts: &boardpb.NamespaceCounts{Pattern: pattern}, assigned: map[string]uint64{}}
	finder := newStuckFinder(b)
	for _, space := range spaces {
		addCounts(out.Counts, b.Counts()[space.Number])
	}
	// An item can be stuck only if the board has an item that comes after others (a follower), or a withdrawn, parked or cancelled one.
	mayBeStuck := b.HasFollowers() || b.HasWithdrawnItems() || slices.ContainsFunc(b.Counts(), func(c *boardpb.NamespaceCounts) bool { return c.Parked+c.Cancelled > 0 })
	judge := func(l *boardpb.Lease) bool {
		var cause *boardpb.Lease
		if mayBeStuck && !l.Cancelled {
			cause = finder.cause(l)
		}
		out.add(l, cause)
		return true
	}
	switch {
	// The namespaces' counts are not enough, so start again and count every item.
	case !state.CoversAll(p, spaces) || out.Counts.Assigned > 0:
		out.Counts = &boardpb.NamespaceCounts{Pattern: pattern}
		b.ItemsUnder(p, nil, func(l *boardpb.Lease) bool {
			state.CountItem(out.Counts, l, +1)
			return judge(l)
		})
	case mayBeStuck && out.Counts.Blocked+out.Counts.Parked > 0:
		b.ItemsUnder(p, func(s boardpb.ItemStatus) bool {
			return s == boardpb.ItemStatus_ITEM_STATUS_BLOCKED || s == boardpb.ItemStatus_ITEM_STATUS_PARKED && len(out.Parked) < parkedShown
		}, judge)
	}
	if len(out.Parked) == 0 && out.Counts.Cancelled > 0 { // older clients count cancelled items as parked, and expect examples
		b.ItemsUnder(p, func(s boardpb.ItemStatus) bool { return s == boardpb.ItemStatus_ITEM_STATUS_CANCELLED }, func(l *boardpb.Lease) bool {
			out.Parked = append(out.Parked, state.CloneLease(l))
			return len(out.Parked) < parkedShown
		})
	}
	return out, nil
}

// BehindAttachments counts the pending items of a valid pattern that have attached files, or that wait for an item with such
// files. A worker that does not support attachments cannot run those, and must add this number to ForOthers. On a board with
// attachments, the count reads all pending items.
func BehindAttachments(b *state.Board, pattern, principal string) (n uint64) {
	if !b.HasAttachments() {
		return 0
	}
	p, _ := state.ParsePattern(pattern)
	// stuck finds what blocks an item until somebody acts. behind does the same, but also takes an item with files for such a cause.
	stuck, behind := newStuckFinder(b), newStuckFinder(b)
	behind.also = (*boardpb.Lease).GetHasAttachments
	b.ItemsUnder(p, isPending, func(l *boardpb.Lease) bool {
		// Progress has already counted the items that are not the caller's own work, as ForOthers or Stuck.
		isOwnWork := l.Pending() && leaseinfo.IsWorkFor(l, principal) && stuck.cause(l) == nil
		if isOwnWork && (l.HasAttachments || behind.cause(l) != nil) {
			n++
		}
		return true
	})
	return n
}

// add counts the item l if it is stuck or meant for others. cause is the item that makes it stuck, or nil. A cause also becomes
// an example in Parked.
func (p *Progress) add(l, cause *boardpb.Lease) {
	switch {
	case !l.Pending():
	case cause != nil:
		p.Stuck++
	case !leaseinfo.IsWorkFor(l, ""):
		p.ForOthers++
		if leaseinfo.IsWorkFor(l, l.Assignee) {
			p.assigned[l.Assignee]++
		}
	}
	if cause != nil && len(p.Parked) < parkedShown && !slices.ContainsFunc(p.Parked, func(shown *boardpb.Lease) bool { return shown.Key == cause.Key }) {
		p.Parked = append(p.Parked, state.CloneLease(cause))
	}
}

// Finished is a done item with the versions that hold its input and its result. Either one is nil if
// there was none, or if it is gone.
type Finished struct {
	Lease                 *boardpb.Lease
	Input, Result         *boardpb.Entry
	InputGone, ResultGone bool // there was such a version, and its field is nil
	Withheld              bool // Result is nil, because it no longer stands; ResultGone is then false
}

func finished(b *state.Board, l *boardpb.Lease) Finished {
	item := Finished{Lease: l, Input: inputOf(b, l), Result: b.EntryByRef(l.ResultRef)}
	if ref := leaseinfo.ReplacedInput(l); ref != "" && l.State == done {
		item.Input = b.EntryByRef(ref)
	}
	item.InputGone = l.Posted && item.Input == nil
	item.ResultGone = l.ResultRef != "" && item.Result == nil
	if item.Input.GetKey() == item.Result.GetKey() && item.Input.GetVersion() == item.Result.GetVersion() {
		item.Input = nil // the key was claimed without having been posted, so what looks like its input is its result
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

// CountsOf counts the items of a valid pattern by status.
func CountsOf(b *state.Board, pattern string) *boardpb.NamespaceCounts {
	counts := &boardpb.NamespaceCounts{Pattern: pattern}
	p, spaces, _ := itemPattern(b, pattern)
	if state.CoversAll(p, spaces) {
		for _, space := range spaces {
			addCounts(counts, b.Counts()[space.Number])
		}
		return counts
	}
	b.ItemsUnder(p, nil, func(l *boardpb.Lease) bool {
		state.CountItem(counts, l, +1)
		return true
	})
	return counts
}
