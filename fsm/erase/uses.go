package erase

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file deals with what was made from the records of an erasure. It goes through the used refs in their order (see
// state.NextUsed). For each it erases the copies of triggers, and then sets the mark that flags the rest. So a ref with such a mark
// needs no second visit.

// usesWalk is how far an erasure has got with that. It is the second part of the cursor.
type usesWalk struct {
	beganRev uint64 // the board's rev before the first step
	changes  uint64 // the copies and marks of this step
	hasMoved bool   // this step has visited a use

	resumed, stopped usesPlace // where the step before has stopped, and where this one does
}

// A usesPlace lies among the uses of a selection. Its zero value stands for none.
type usesPlace struct {
	selection   string
	ref, citing string // to go on with; ref is "" at the end
	rev         uint64 // of the board, before the step that has stopped here
}

func (w *usesWalk) String() string {
	at := w.stopped
	return fmt.Sprintf("%d,%d,%s,%s,%s", w.beganRev, at.rev, at.selection, at.ref, at.citing)
}

// resume reads what String has returned, or "" for the first step.
func (w *usesWalk) resume(text string, head uint64) (ok bool) {
	if text == "" {
		w.beganRev = head
		return true
	}
	var names string
	_, err := fmt.Sscanf(text, "%d,%d,%s", &w.beganRev, &w.resumed.rev, &names)
	parts := strings.Split(names, ",")
	if err != nil || len(parts) != 3 {
		return false
	}
	w.resumed.selection, w.resumed.ref, w.resumed.citing = parts[0], parts[1], parts[2]
	return true
}

// uses deals with all that was made from a record: it erases the copies that triggers have made or still owe, flags what rests
// on the record, and removes the reasons of its invalidations. It counts the copies and their stopped attempts. A ref without
// a number stands for all versions of a key, a file or a phase, and for all attempts at the key's item.
//
// Call it before the record is removed or changed. If it has not finished, the record must stay, the step must end, and the next
// step must begin with the same record.
func (e *eraser) uses(ref state.Ref) (finished bool) {
	if !e.usesOf(selectRecord(ref)) {
		return false
	}
	if isWholeKey := ref.Kind == state.RefKey && ref.Number == 0; !isWholeKey {
		return true
	}
	if e.x.WithdrawFromRunningUsers(ref.Key, func(job string) bool { return !matchesAny(e.patterns, job) }) {
		return false
	}
	e.x.FlagUsersOfItem(ref.Key)
	return true
}

// usesOfGoneKeys ends a pass through the keys. It is uses for the keys of the patterns that the board had lost before, since
// a trigger's copy outlasts a purge, and retention.
func (e *eraser) usesOfGoneKeys() (finished bool) {
	for ; e.at.target < len(e.patterns); e.at.target++ {
		if !e.usesOf(selectKeys(e.patterns[e.at.target])) {
			return false
		}
	}
	return true
}

// hasUsesUnder tells whether usesOfGoneKeys would find anything for a pattern.
func hasUsesUnder(x *state.Txn, p state.Pattern) bool {
	s := selectKeys(p)
	for ref := s.next(x, ""); ref != ""; ref = s.next(x, ref) {
		if s.has(ref) && !x.IsFlaggedErased(ref) {
			return true
		}
	}
	return false
}

func (e *eraser) usesOf(s selection) (finished bool) {
	ref, citing := s.next(e.x, ""), ""
	if at := e.walk.resumed; at.selection == s.name() {
		e.walk.resumed = usesPlace{}
		if e.usesSince(at, s) {
			ref, citing = at.ref, at.citing
		}
	}
	for ref != "" && !e.usesMustEnd() {
		if s.has(ref) {
			citing = e.usesOfRef(ref, citing, e.usesMustEnd)
		}
		if citing != "" {
			break
		}
		ref, e.walk.hasMoved = s.next(e.x, ref), true
	}
	// The end is a place too, because the removal of a large record takes further steps.
	e.walk.stopped = usesPlace{selection: s.name(), ref: ref, citing: citing, rev: e.x.Head()}
	return ref == ""
}

// usesMustEnd is mustEnd, but only once the walk itself has got on.
func (e *eraser) usesMustEnd() bool {
	e.hasMoved = e.hasMoved || e.walk.hasMoved
	return e.walk.hasMoved && e.mustEnd()
}

// usesSince catches up with what was written between two steps, which may lie behind the walk. It returns false if the board no
// longer knows all of that, and the walk has to start again.
func (e *eraser) usesSince(at usesPlace, s selection) (complete bool) {
	e.tally.Withdrawn += e.x.DropFiringsSince(at.rev, s.has)
	return e.x.CitedSince(at.rev, func(cited string, by *boardpb.Entry) {
		if !s.has(cited) {
			return
		}
		e.copy(cited, by)
		if isBehind := at.ref == "" || cited < at.ref; isBehind {
			e.usesOfRef(cited, "", never)
		}
	})
}

func never() bool { return false }

// usesOfRef deals with the uses of one ref, beginning at the citing record from. If mustStop ends it early, it returns the citing
// record at which to go on.
func (e *eraser) usesOfRef(ref, from string, mustStop func() bool) (next string) {
	x := e.x
	if x.IsFlaggedErased(ref) {
		return ""
	}
	e.tally.Withdrawn += x.DropFirings(ref)
	next = x.Citing(ref, from, func(citing string) bool {
		if mustStop() {
			return false
		}
		e.walk.hasMoved = true
		x.Budget().Spend(limits.ReadWork)
		e.copy(ref, headerOf(x, citing))
		return true
	})
	if next == "" {
		x.FlagErased(ref)
		e.walk.changes++
	}
	return next
}

// headerOf is the header of a citing record if that is a version of a key, and else nil.
func headerOf(keys keyStore, citing string) *boardpb.Entry {
	if ref, _ := state.ParseRef(citing); ref.Kind == state.RefKey {
		return keys.HeaderAt(ref.Key, ref.Number)
	}
	return nil
}

// isCopyOf tells whether a version, which may be nil, is the input that a trigger has posted for a ref.
func isCopyOf(ref string, header *boardpb.Entry) bool {
	return hasText(header) && header.Triggered && header.Cites[0] == ref
}

func refOf(header *boardpb.Entry) state.Ref {
	return state.Ref{Kind: state.RefKey, Key: strings.Clone(header.Key), Number: header.Version}
}

// copy erases a version that cites ref, if it is a trigger's copy. Its own copies go in the same step: the triggers on one key and
// the length of their chains are bounded.
func (e *eraser) copy(ref string, header *boardpb.Entry) {
	if !isCopyOf(ref, header) {
		return
	}
	input := refOf(header)
	isTarget := matchesAny(e.patterns, input.Key) || slices.ContainsFunc(e.records, func(r record) bool { return r.ref == input })
	// A target has yet to reach this one, and counts it. That is not certain of one which was posted during the erasure.
	if isTarget && header.Rev <= e.walk.beganRev {
		return
	}
	e.blank(input)
	e.tally.Withdrawn++
	e.walk.changes++
	e.copiesOfCopy(input.String())
}

// copiesOfCopy runs when the copy has been erased, so it ends even if an imported board has a circle of citations.
func (e *eraser) copiesOfCopy(ref string) {
	e.tally.Withdrawn += e.x.DropFirings(ref)
	e.x.Citing(ref, "", func(citing string) bool {
		e.x.Budget().Spend(limits.ReadWork)
		e.copy(ref, headerOf(e.x, citing))
		return true
	})
}
