package board

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/lineage"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// This file tells readers which results no longer stand. lineage.Standing explains the kinds.

// HandsOn tells whether an item, which may be nil, has a result that readers and jobs get.
func HandsOn(b *state.Board, l *boardpb.Lease) bool {
	return l.GetState() == done && (handsOnOutdatedResults(b) || lineage.StandingOf(l) == lineage.Good)
}

// WithinScope returns l, or a copy that does not say which key beyond the reader's scope has made it outdated. The copy names the
// item's own key there, and so keeps its standing. l may be nil.
func WithinScope(b *state.Board, l *boardpb.Lease) *boardpb.Lease {
	source, _, _ := strings.Cut(strings.TrimPrefix(lineage.OutdatedBy(l), "kv:"), "@")
	if source == "" || b.Scope().Covers(source) {
		return l
	}
	l = proto.CloneOf(l)
	l.Lineage.Gaps.OutdatedBy = l.Key
	return l
}

// Withdrawn counts the items of a pattern whose results or saved work no longer stand. An item is in at most one count.
type Withdrawn struct {
	Outdated, Invalidated   uint64 // done items
	MootDone, MootCancelled uint64
	OutdatedJobs            uint64           // unfinished items
	Remedy                  *boardpb.Wording // for the outdated and invalidated ones; nil if there are none

	Erased       uint64 // a part of Invalidated
	WithoutInput uint64 // those of Outdated and Invalidated that need a new input
}

// NeedsNewInput tells whether an item's result no longer stands, and it can run again only after an edit has replaced its input.
func NeedsNewInput(b *state.Board, l *boardpb.Lease) bool {
	standing := lineage.StandingOf(l)
	canBeRedone := standing == lineage.Outdated || standing == lineage.Invalidated
	return canBeRedone && (marktext.NeedsNewInput(l) || inputHeader(b, l).GetErased())
}

// RemedyOf is marktext.Remedy for a caller that can look at the item's input.
func RemedyOf(b *state.Board, l *boardpb.Lease) *boardpb.Wording {
	if NeedsNewInput(b, l) {
		return marktext.RemedyByEdit(l)
	}
	return marktext.Remedy(l)
}

// WithdrawnOf reads only the items that it counts. If the pattern is a key, the reader wants that very item, so it is never moot.
func WithdrawnOf(b *state.Board, p state.Pattern) (w Withdrawn) {
	if handsOnOutdatedResults(b) {
		return w
	}
	var outdated, invalidated, withoutInput *boardpb.Lease // the first of each
	b.WithdrawnItems(p.Prefix(), func(key string, l *boardpb.Lease) bool {
		if p.Match(key) && NeedsNewInput(b, l) {
			w.WithoutInput++
			withoutInput = cmp.Or(withoutInput, l)
		}
		switch standing := lineage.StandingOf(l); {
		case !p.Match(key):
		case standing == lineage.Invalidated:
			w.Invalidated++
			if l.Lineage.ResultErased {
				w.Erased++
			}
			invalidated = cmp.Or(invalidated, l)
		case standing == lineage.Outdated, standing == lineage.Moot && p.Literal():
			w.Outdated++
			outdated = cmp.Or(outdated, l)
		case standing == lineage.Moot:
			w.MootDone++
		case lineage.IsOutdated(l):
			w.OutdatedJobs++
			outdated = cmp.Or(outdated, l)
		case marktext.IsMoot(l) && !p.Literal():
			w.MootCancelled++
		}
		return strings.HasPrefix(key, p.Prefix())
	})
	// These go first, because the outdated ones may be made from them, and a retry of all that is outdated does not mend them.
	cause := cmp.Or(withoutInput, invalidated)
	if first := cmp.Or(cause, outdated); first != nil {
		w.Remedy = RemedyOf(b, first)
	}
	if cause == nil && w.Outdated+w.OutdatedJobs > 1 {
		w.Remedy = hint.New("to redo the outdated items: {retry-all-outdated $pattern}; to use them as they are: {accept-all $pattern}", p.String())
	}
	return w
}
