package state

import (
	"slices"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/tracecontext"
)

// The lineage of an item says which items it comes from (see lineage.go). This file encodes and decodes it, for the item's digest
// and stored form, and gives its price in the memory budget. The flags Stopped, BlamesItem and Forgotten of the item's
// earlier attempts are encoded with it.

// These tags mark optional fields in the encoding of a lease. attemptInputTag explains how fields of nested messages get theirs.
const lineageTag, stoppedAttemptTag, blamingAttemptTag, forgottenAttemptTag = 52, 12, 13, 16

// The numbers of fields in InputGaps and Lineage; see attemptInputTag.
const (
	doubtfulSourceTag, invalidatedTag            = 6, 7
	withdrawnTag, heldUpByTag, lacksInputTag     = 15, 16, 17
	acceptsGapsTag, acceptedRevTag, parentPosTag = 18, 19, 20
	parentSumTag, sentCauseBackTag               = 21, 22
	outdatedJobTag, hasChildrenTag               = 23, 24
	feedsTag, feedsDepthTag, beganEarlyTag       = 25, 26, 27
	resultErasedTag                              = 28
	traceParentTag, traceStateTag                = 29, 30
	listMarkTag                                  = 31
)

func (e *encoder) writeLineage(l *boardpb.Lease) {
	for i, p := range l.Previous {
		if p.Stopped {
			e.added(stoppedAttemptTag, uint64(i+1))
		}
		if p.BlamesItem {
			e.added(blamingAttemptTag, uint64(i+1))
		}
		if p.Forgotten {
			e.added(forgottenAttemptTag, uint64(i+1))
		}
	}
	v := l.Lineage
	if v == nil {
		return
	}
	for _, n := range [...]uint64{lineageTag, uint64(v.Event), v.CauseGeneration, v.RootPos, uint64(v.Depth), v.AfterPos, v.StatusRev, v.OutdatedRev} {
		e.u64(n)
	}
	for _, text := range [...]string{v.CauseItem, v.Chain, v.ParentPoster, v.Feeder, v.SparedFor} {
		e.str(text)
	}
	e.flag(v.NoFeeder)
	e.flag(v.Gaps != nil)
	if v.Gaps != nil {
		for _, n := range [...]uint64{v.Gaps.Gone, v.Gaps.PerhapsGone, v.Gaps.Parked, v.Gaps.Feeders} {
			e.u64(n)
		}
		e.str(v.Gaps.OutdatedBy)
		e.textField(doubtfulSourceTag, v.Gaps.DoubtfulSource)
		e.added(invalidatedTag, v.Gaps.Invalidated)
	}
	e.added(withdrawnTag, uint64(v.Withdrawn))
	e.textField(heldUpByTag, v.HeldUpBy)
	e.flagField(lacksInputTag, v.LacksInput)
	e.flagField(acceptsGapsTag, v.AcceptsGaps)
	e.added(acceptedRevTag, v.AcceptedRev)
	e.added(parentPosTag, v.ParentPos)
	e.added(parentSumTag, v.ParentSum)
	e.flagField(sentCauseBackTag, v.SentCauseBack)
	e.textField(outdatedJobTag, v.OutdatedJob)
	e.flagField(hasChildrenTag, v.HasChildren)
	for _, entry := range v.Feeds {
		e.textField(feedsTag, entry)
	}
	e.added(feedsDepthTag, uint64(v.FeedsDepth))
	e.flagField(beganEarlyTag, v.BeganEarly)
	e.flagField(resultErasedTag, v.ResultErased)
	e.textField(traceParentTag, v.TraceParent)
	e.textField(traceStateTag, v.TraceState)
	e.added(listMarkTag, uint64(v.ListMark))
}

func (r *reader) lineage(l *boardpb.Lease) {
	// Each flag is stored as its tag and the attempt's index plus 1. r.has consumes the tag if it comes next.
	for {
		stopped := r.has(stoppedAttemptTag)
		blames := !stopped && r.has(blamingAttemptTag)
		if !stopped && !blames && !r.has(forgottenAttemptTag) {
			break
		}
		switch i := r.u64() - 1; {
		case i >= uint64(len(l.Previous)):
			r.fail()
		case stopped:
			l.Previous[i].Stopped = true
		case blames:
			l.Previous[i].BlamesItem = true
		default:
			l.Previous[i].Forgotten = true
		}
	}
	l.Lineage = nil
	if !r.has(lineageTag) {
		return
	}
	l.Lineage = &boardpb.Lineage{Event: boardpb.TriggerEvent(r.u64()), CauseGeneration: r.u64(), RootPos: r.u64(), Depth: r.u32(), AfterPos: r.u64(),
		StatusRev: r.u64(), OutdatedRev: r.u64(), CauseItem: r.str(), Chain: r.str(), ParentPoster: r.str(), Feeder: r.str(), SparedFor: r.str(), NoFeeder: r.flag()}
	if r.flag() {
		l.Lineage.Gaps = &boardpb.InputGaps{Gone: r.u64(), PerhapsGone: r.u64(), Parked: r.u64(), Feeders: r.u64(), OutdatedBy: r.str()}
		if r.has(doubtfulSourceTag) {
			l.Lineage.Gaps.DoubtfulSource = r.str()
		}
		l.Lineage.Gaps.Invalidated = r.added(invalidatedTag)
	}
	v := l.Lineage
	v.Withdrawn = boardpb.Lineage_Withdrawn(r.added(withdrawnTag))
	if r.has(heldUpByTag) {
		v.HeldUpBy = r.str()
	}
	v.LacksInput = r.added(lacksInputTag) != 0
	v.AcceptsGaps = r.added(acceptsGapsTag) != 0
	v.AcceptedRev = r.added(acceptedRevTag)
	v.ParentPos = r.added(parentPosTag)
	v.ParentSum = r.added(parentSumTag)
	v.SentCauseBack = r.added(sentCauseBackTag) != 0
	if r.has(outdatedJobTag) {
		v.OutdatedJob = r.str()
	}
	v.HasChildren = r.added(hasChildrenTag) != 0
	for r.has(feedsTag) {
		v.Feeds = append(v.Feeds, r.str())
	}
	v.FeedsDepth = uint32(r.added(feedsDepthTag))
	v.BeganEarly = r.added(beganEarlyTag) != 0
	v.ResultErased = r.added(resultErasedTag) != 0
	if r.has(traceParentTag) {
		v.TraceParent = r.str()
	}
	if r.has(traceStateTag) {
		v.TraceState = r.str()
	}
	v.ListMark = uint32(r.added(listMarkTag))
}

// linkMemory is the price of a pair in an index, beside its texts.
const linkMemory = 48

// lineageMemory is what the lineage of an item, which may be nil, costs in its states and in the indexes.
func lineageMemory(l *boardpb.Lease) (memory int) {
	if v := l.GetLineage(); v != nil {
		for _, head := range append([]string{v.CauseItem, v.Feeder, v.SparedFor}, v.Feeds...) {
			if head != "" {
				memory += linkMemory + len(l.Key) + 2*len(head)
			}
		}
		if v.ParentSum != 0 {
			memory += familyMemory
		}
		memory += len(v.Chain) + len(v.ParentPoster) + len(v.HeldUpBy) + len(v.OutdatedJob) + len(v.TraceParent) + len(v.TraceState)
		memory += len(v.Gaps.GetOutdatedBy()) + len(v.Gaps.GetDoubtfulSource())
	}
	return memory
}

func isPatternOrEmpty(text string) bool {
	_, why := ParsePattern(text)
	return text == "" || why == ""
}

func isKeyOrEmpty(text string) bool { return text == "" || CheckKey(text) == "" }

func isSoundLineage(v *boardpb.Lineage) bool {
	if v == nil {
		return true
	}
	hasSoundCause := isKeyOrEmpty(v.CauseItem) && isKeyOrEmpty(v.OutdatedJob)
	textsFit := len(v.Chain) <= limits.MaxChainBytes && len(v.ParentPoster) <= MaxPrincipal
	hasSoundPatterns := isPatternOrEmpty(v.Feeder) && isPatternOrEmpty(v.SparedFor) && isPatternOrEmpty(v.HeldUpBy)
	hasSoundGaps := isPatternOrEmpty(v.Gaps.GetOutdatedBy()) && isPatternOrEmpty(v.Gaps.GetDoubtfulSource())
	hasSoundNames := hasSoundCause && hasSoundPatterns && hasSoundGaps
	isUnsound := func(entry string) bool { return entry == "" || !isPatternOrEmpty(entry) }
	hasSoundFeeds := len(v.Feeds) <= maxFeeds && v.FeedsDepth <= maxFeedsDepth && !slices.ContainsFunc(v.Feeds, isUnsound)
	hasSoundTexts := textsFit && hasSoundNames && hasSoundFeeds
	hasSoundTrace := (v.TraceParent == "" || tracecontext.IsParent(v.TraceParent)) && tracecontext.IsState(v.TraceState)
	return hasSoundTexts && hasSoundTrace && v.Withdrawn <= resultWithdrawn
}
