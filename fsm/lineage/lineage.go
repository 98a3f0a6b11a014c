package lineage

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// Link is the way in which an item comes from a source.
type Link uint8

// The links.
const (
	Needs Link = iota
	After
	Trigger
)

// Source is one thing that an item comes from.
type Source struct {
	Link Link
	Name string // the key of an item; with After it may be a pattern
}

// Sources lists what an item comes from. The item may be nil.
func Sources(l *boardpb.Lease) iter.Seq[Source] {
	return func(yield func(Source) bool) {
		if cause := l.GetLineage().GetCauseItem(); cause != "" && !yield(Source{Trigger, cause}) {
			return
		}
		for link, names := range [...][]string{Needs: l.GetNeeds(), After: l.GetAfter()} {
			for _, name := range names {
				if !yield(Source{Link(link), name}) {
					return
				}
			}
		}
	}
}

// IsPattern tells whether the source can stand for many items.
func (s Source) IsPattern() bool { return strings.Contains(s.Name, "*") }

// Includes tells whether item, which may be nil, is really what s refers to. dependent is the item that has s as a source. The
// caller has checked that the key matches.
func (s Source) Includes(dependent, item *boardpb.Lease) bool {
	switch s.Link {
	// The prerequisite must have been posted before dependent named it. A later item under that key is a different one.
	case Needs:
		return item.GetPosted() && item.PostedPos < max(dependent.PostedPos, dependent.NeedsPos)
	// An item that comes after the same key or pattern is left out, or the two would wait for each other.
	case After:
		return item.GetPosted() && !slices.Contains(item.After, s.Name)
	}
	// The link is Trigger. The item must still be at the attempt that fired the trigger.
	return item != nil && item.Generation == dependent.Lineage.GetCauseGeneration()
}

// Change replaces the lineage of l, which must be the caller's own copy of an item. It passes edit a copy of the lineage, in which
// Gaps is never nil. Gaps or a lineage that end up empty are stored as nil.
func Change(l *boardpb.Lease, edit func(*boardpb.Lineage)) {
	v := cmp.Or(proto.CloneOf(l.Lineage), &boardpb.Lineage{})
	v.Gaps = cmp.Or(v.Gaps, &boardpb.InputGaps{})
	edit(v)
	if proto.Size(v.Gaps) == 0 {
		v.Gaps = nil
	}
	l.Lineage = v
	if proto.Size(v) == 0 {
		l.Lineage = nil
	}
}

// OutdatedBy names a source whose result no longer stands, although the item's latest attempt has used it. It is "" if there is none.
func OutdatedBy(l *boardpb.Lease) string { return l.GetLineage().GetGaps().GetOutdatedBy() }

// Standing says whether an item's result may be handed on.
type Standing uint8

// The standings of a result.
const (
	NoResult    Standing = iota // the item is not done
	Good                        // it may be handed on
	Outdated                    // it was made from something that was withdrawn, and waits to be redone or accepted
	Invalidated                 // somebody has marked it as wrong
	Moot                        // a trigger or a job posted the item from something that was withdrawn, so it counts as cancelled
)

// StandingOf is the standing of an item's result. The item may be nil. All results but the good ones have an OutdatedBy.
func StandingOf(l *boardpb.Lease) Standing {
	switch {
	case l.GetState() != boardpb.LeaseState_LEASE_STATE_DONE:
		return NoResult
	case OutdatedBy(l) == "":
		return Good
	case l.Lineage.Withdrawn == boardpb.Lineage_WITHDRAWN_CAUSE:
		return Moot
	case l.Lineage.Withdrawn == boardpb.Lineage_WITHDRAWN_RESULT, l.Lineage.ResultErased:
		return Invalidated
	}
	return Outdated
}

// IsForgotten tells whether an item, which may be nil, is moot because the job that posted it has gone back or started afresh.
func IsForgotten(l *boardpb.Lease) bool {
	return l.GetChildOf() != 0 && l.Lineage.GetWithdrawn() == boardpb.Lineage_WITHDRAWN_CAUSE && l.Lineage.CauseItem == ""
}

// IsOutdated tells whether an item, which may be nil, waits to be redone or accepted. Either its result is outdated, or it is
// unfinished and its job has saved work that is.
func IsOutdated(l *boardpb.Lease) bool {
	return StandingOf(l) == Outdated || l != nil && l.Lineage.GetHeldUpBy() == l.Key
}

// CauseIsOutdated tells whether a trigger posted an item for a result that has since been sent back. No retry mends that,
// because the item's input is a copy of the old result.
func CauseIsOutdated(v *boardpb.Lineage) bool {
	return v.GetCauseItem() != "" && v.CauseItem == v.Gaps.GetOutdatedBy()
}

// OutdatedOrigin names the item from whose outdated result or work a trigger or a job has posted l, or is "". To redo l would not
// mend that.
func OutdatedOrigin(l *boardpb.Lease) string {
	if CauseIsOutdated(l.Lineage) {
		return l.Lineage.CauseItem
	}
	return l.Lineage.GetOutdatedJob()
}

// MayBeOrigin tells whether an item, which may be nil, is the one that OutdatedOrigin names for l, and not a later one under its key.
func MayBeOrigin(origin, l *boardpb.Lease) bool {
	// A child that another job has posted again keeps its own place, but links to that job.
	return origin.GetPosted() && origin.PostedPos <= max(l.PostedPos, l.Lineage.GetParentPos())
}

// CauseIsDoubtful tells whether a trigger posted an item for a result that had a warning. The item's input is a copy of that
// result, so the warning stays whatever happens to the item that made the result.
func CauseIsDoubtful(l *boardpb.Lease) bool {
	source := l.GetLineage().GetGaps().GetDoubtfulSource()
	if source == "" || l.Lineage.CauseItem == "" {
		return false
	}
	// The source need not equal CauseItem: when a cause is removed, CauseItem moves on to the cause of that cause.
	return !slices.Contains(l.Needs, source) && !slices.Contains(l.After, source)
}

// Gaps says what was missing or outdated in the input of an item's latest attempt, or returns nil. An item that waits for
// its next attempt will read its sources again, so only an outdated or doubtful cause still counts for it.
func Gaps(l *boardpb.Lease) *boardpb.InputGaps {
	switch {
	case IsForgotten(l) && l.Cancelled: // its mark is about no input
		return nil
	case l.GetState() != boardpb.LeaseState_LEASE_STATE_FREE:
		return l.GetLineage().GetGaps()
	case CauseIsOutdated(l.Lineage):
		return &boardpb.InputGaps{OutdatedBy: l.Lineage.CauseItem}
	case CauseIsDoubtful(l):
		return &boardpb.InputGaps{DoubtfulSource: l.Lineage.Gaps.DoubtfulSource}
	}
	return nil
}

// HasDoubtfulResult tells whether an item, which may be nil, is done and has a warning about its input, steps or waits.
// An outdated input does not count, because that has a mark of its own, which already passes from item to item.
func HasDoubtfulResult(l *boardpb.Lease) bool {
	if standing := StandingOf(l); standing != Good && standing != Outdated { // the others are nobody's input
		return false
	}
	gaps := l.Lineage.GetGaps()
	lackedInput := gaps.GetGone()+gaps.GetPerhapsGone()+gaps.GetParked()+gaps.GetFeeders()+gaps.GetInvalidated() > 0
	return lackedInput || cmp.Or(gaps.GetDoubtfulSource(), l.RepeatedStep, l.KeptWork, l.DoubtfulWait) != ""
}

// RootPos is an item's place in the order of posting. If a chain of triggers has led to the item, it is the place of the item
// that began the chain.
func RootPos(l *boardpb.Lease) uint64 { return cmp.Or(l.GetLineage().GetRootPos(), l.GetPostedPos()) }

// StatusRev is the rev at which a done, parked or cancelled item ended. For a held item that has Needs or After, it is the rev
// of the grant.
func StatusRev(l *boardpb.Lease) uint64 { return cmp.Or(l.Lineage.GetStatusRev(), l.Rev) }

// FeederCounts counts the feeders of a pattern: unfinished items whose completion would make triggers post items into
// that pattern. A wait for the pattern includes the Awaited ones. The other fields say why it leaves a feeder out.
// A feeder counts only once, in the first of Parked, Later, Paused and Stuck that applies, or else in Awaited.
type FeederCounts struct{ Awaited, Later, Paused, Parked, Stuck uint64 }
