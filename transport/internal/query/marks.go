package query

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A mark is a warning that travels with a value: the record was invalidated, or it cites one that was, directly or through
// others, or it is an outdated result. This file adds marks to answers, and gathers what else the holder of an item must know about its input.

const (
	restsOnNamed    = 4 // the invalidated sources that one mark lists; few, so that a full page of marks fits into an answer
	inputMarksNamed = 5
	pageMarkBytes   = 1 << 20
)

// MarkOf is the mark that travels with a value, or nil. The entry may be nil.
func MarkOf(b *state.Board, e *boardpb.Entry) *boardpb.Mark { return shownMark(b, e, b.ValueMark(e)) }

// markInItem is MarkOf for an answer that says in another way whether an item is outdated.
func markInItem(b *state.Board, e *boardpb.Entry) *boardpb.Mark { return shownMark(b, e, b.Mark(e)) }

func shownMark(b *state.Board, e *boardpb.Entry, m *boardpb.Mark) *boardpb.Mark {
	if len(m.GetRestsOn()) > restsOnNamed {
		m.RestsOn, m.More = m.RestsOn[:restsOnNamed], true
	}
	if m.GetInvalidation() != nil && !b.Scope().Reaches(e.Key) { // the reason may quote the value
		m.Invalidation = proto.CloneOf(m.Invalidation)
		m.Invalidation.Reason = ""
	}
	return m
}

// markOfRef is MarkOf for a record that is not loaded yet.
func markOfRef(b *state.Board, ref string) *boardpb.Mark {
	if !b.HasMarks() || ref == "" {
		return nil
	}
	return MarkOf(b, b.HeaderByRef(ref))
}

// InputNotes is what the holder of an item must know about the values that it starts from, or nil.
func InputNotes(b *state.Board, l *boardpb.Lease) *boardpb.InputNotes {
	var wrong, unknown []*boardpb.Mark
	count := 0
	eachInputMark(b, l, func(m *boardpb.Mark) {
		list := &wrong
		if state.MarkUnknown(m) { // a mark of unknown validity must not crowd out one of a value that is known to be wrong
			list = &unknown
		}
		count++
		if len(*list) < inputMarksNamed {
			*list = append(*list, m)
		}
	})
	input := b.HeaderAt(l.GetKey(), l.GetPostedVersion())
	job := b.JobWait(l.GetKey(), "")
	notes := &boardpb.InputNotes{Gaps: gapsWithFeeders(b, l), ForOwnPoster: isHeldByItsPoster(l, input),
		KeptWork: job.GetKeptWork(), DoubtfulWait: job.GetDoubtfulWait()}
	cause, isCauseDeleted := deletedCause(b, input)
	if isCauseDeleted {
		notes.DeletedCause = versionRef(cause.Key, cause.Number)
	}
	isAboutWaits := notes.ForOwnPoster || notes.KeptWork != "" || notes.DoubtfulWait != ""
	isAboutInput := count > 0 || notes.Gaps != nil || isCauseDeleted
	if !isAboutInput && !isAboutWaits {
		return nil
	}
	named := min(count, inputMarksNamed)
	notes.Marks, notes.MoreMarks = append(wrong, unknown...)[:named], uint64(count-named)
	return notes
}

// isHeldByItsPoster tells whether a job has assigned a child item to the name under which the job itself runs, and somebody with
// that name now holds the item. The holder is told so, because the job may have meant the item for the person who runs its worker.
// The board cannot tell that person from the worker.
func isHeldByItsPoster(l *boardpb.Lease, input *boardpb.Entry) bool {
	return leaseinfo.IsAssignedChild(l) && l.State == boardpb.LeaseState_LEASE_STATE_HELD && l.Assignee == input.GetAuthor()
}

// deletedCause tells whether e, which may be nil, is a trigger's copy of a version that has been deleted.
func deletedCause(b *state.Board, e *boardpb.Entry) (cause state.Ref, deleted bool) {
	if !e.GetTriggered() {
		return cause, false
	}
	cause, _ = state.ParseRef(e.Cites[0])
	return cause, cause.Kind == state.RefKey && board.CauseWasDeleted(b.Key(cause.Key), b.Schema().Find(cause.Key), cause.Number)
}

// gapsWithFeeders returns what the input of item l lacks: the gaps that are stored with the item, and the number of its feeders.
// l.After has the patterns whose items l waits for. A feeder is an unfinished item whose completion will make a trigger post
// another item into one of those patterns. l may be nil.
func gapsWithFeeders(b *state.Board, l *boardpb.Lease) *boardpb.InputGaps {
	var fed []state.Pattern
	state.Patterns(l.GetAfter(), func(entry string, _ uint32) {
		p, _ := state.ParsePattern(entry)
		fed = append(fed, p)
	})
	// CountFeeders counts as Later the feeders that were posted from a given position on. From the first position on, those are all
	// but the parked ones.
	const firstPosition = 0
	n := board.CountFeeders(b, firstPosition, l.GetKey(), fed...)
	gaps := lineage.Gaps(l)
	if n.Later+n.Parked > 0 {
		gaps = cmp.Or(proto.CloneOf(gaps), &boardpb.InputGaps{})
		gaps.Feeders = n.Later + n.Parked
	}
	return gaps
}

// eachInputMark visits the marks of an item's input, of the work that earlier attempts left, and of the results of its prerequisites.
func eachInputMark(b *state.Board, l *boardpb.Lease, each func(*boardpb.Mark)) {
	if l == nil || b.Invalidations() == 0 {
		return
	}
	visit := func(ref string) {
		if m := markInItem(b, b.HeaderByRef(ref)); m != nil {
			each(m)
		}
	}
	var own []string
	if k := b.Key(l.Key); k.Live() {
		newest := k.NewestHeader()
		// The input is always checked. The key's newest version is checked too, unless the current attempt wrote it.
		own = append(own, versionRef(l.Key, cmp.Or(l.PostedVersion, newest.Version)))
		if newest.Generation != l.Generation {
			own = append(own, refOf(newest))
		}
	}
	for _, p := range l.Previous {
		own = append(own, p.PartialRefs...)
	}
	for i, ref := range own {
		// Skip repeats. Also skip a result that was sent back for another try: the claim reports that already, and the job will
		// replace the result.
		if slices.Contains(own[:i], ref) || ref == l.Retried.GetResultRef() {
			continue
		}
		visit(ref)
	}
	for keys := donePrerequisites(b, l, ""); len(keys) > 0; keys = donePrerequisites(b, l, keys[len(keys)-1]) {
		// Only the first filesPageItems keys are sure to have no gaps. The next pass reads on behind them.
		keys = keys[:min(len(keys), filesPageItems)]
		for _, key := range keys {
			visit(b.Lease(key).ResultRef)
		}
	}
}

// NeedsMarks tells whether the state machine has left the marks of an answer to its node.
func NeedsMarks(r *boardpb.Result) bool {
	return r.GetNeedsMarks() || slices.ContainsFunc(r.GetResults(), NeedsMarks)
}

// AddMarks fills in the marks that NeedsMarks asks for. If b is nil, they say that the validity is not known.
func AddMarks(b *state.Board, r *boardpb.Result) {
	for _, inner := range r.Results {
		AddMarks(b, inner)
	}
	if !r.NeedsMarks {
		return
	}
	r.NeedsMarks = false
	ref := state.Ref{Kind: state.RefKey, Key: r.Key, Number: cmp.Or(r.PostedVersion, r.Version)}.String()
	unknown := &boardpb.Mark{Ref: ref, More: true}
	// For a granted claim, the marks go into the notes on the item's input. Any other result gets the mark of the value that it
	// shows.
	switch isGrant := r.Outcome == boardpb.Outcome_OUTCOME_OK; {
	case isGrant && b == nil:
		r.InputNotes = &boardpb.InputNotes{Marks: []*boardpb.Mark{unknown}, Gaps: r.InputNotes.GetGaps(), DeletedCause: r.InputNotes.GetDeletedCause()}
	case isGrant:
		r.InputNotes = InputNotes(b, b.Lease(r.Key))
	case b == nil:
		r.Mark = unknown
	default:
		r.Mark = markOfRef(b, ref)
	}
}

// markRoom counts the bytes of the marks on a page, so that the page ends before it is too large to send.
type markRoom struct{ bytes int }

func (r *markRoom) isFullAfter(first, second *boardpb.Mark) bool {
	r.bytes += proto.Size(first) + proto.Size(second)
	return r.bytes > pageMarkBytes
}
