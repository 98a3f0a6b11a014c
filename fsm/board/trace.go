package board

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// The bounds of a trace: rows of a page, and how many records are looked through each way.
const (
	traceMost     = 200
	traceLookMost = 10_000
)

// TraceRow is one record that another cites or is cited by, directly or through others.
type TraceRow struct {
	Ref          string
	CitesIt      bool // it cites the record; else the record cites it
	Distance     uint32
	Entry        *boardpb.Entry // without its value; nil: no longer kept
	Invalidation *boardpb.Invalidation
}

// TraceOf says where a record comes from and what came of it (SPEC F-30): first what it cites,
// then what cites it, each nearest first. A ref without a version is the current one. next
// is the number of rows to skip for the page behind, or 0; truncated says that there is more
// than is looked through. It answers bad_request, not_found, or compacted.
func TraceOf(b *state.Board, text string, limit, after uint32) (
	e *boardpb.Entry, rows []TraceRow, next uint32, truncated bool, r *boardpb.Result) {
	ref, r := parseRef("ref", text)
	if r == nil && ref.Kind != state.RefKey && ref.Kind != state.RefMessage && ref.Kind != state.RefFile {
		r = hint.Set(bad("ref", "name a version of a key"), hint.New("{claims} shows who holds a lease, {phase-audit} what a phase went through"))
	}
	if r != nil {
		return nil, nil, 0, false, r
	}
	if e, r = entryOf(b, ref); r != nil {
		return nil, nil, 0, false, r
	}
	down, cut := around(b, state.EntryRef(e), false, func(ref string, each func(string) bool) {
		for _, cited := range b.CitesOf(ref) {
			if !each(cited) {
				return
			}
		}
	})
	up, cut2 := around(b, state.EntryRef(e), true, func(ref string, each func(string) bool) {
		b.CitedBy(ref, each)
	})
	all := append(down, up...)
	page := newPage(limit, traceMost, traceMost)
	for i := int(after); i < len(all); i++ {
		row := all[i]
		row.Entry, row.Invalidation = withoutValue(b.HeaderByRef(row.Ref)), b.Invalidation(row.Ref)
		if !page.fits(proto.Size(row.Entry)) {
			return withoutValue(e), rows, uint32(i), cut || cut2, nil
		}
		rows = append(rows, row)
	}
	return withoutValue(e), rows, 0, cut || cut2, nil
}

// around walks citations one way, nearest first, each record once.
func around(b *state.Board, from string, citesIt bool, neighbours func(ref string, each func(string) bool)) (rows []TraceRow, truncated bool) {
	seen := map[string]bool{from: true}
	level := []string{from}
	for distance := uint32(1); len(level) > 0 && !truncated; distance++ {
		var nextLevel []string
		for _, ref := range level {
			neighbours(ref, func(to string) bool {
				if seen[to] {
					return true
				}
				if truncated = len(rows) == traceLookMost; truncated {
					return false
				}
				seen[to] = true
				nextLevel = append(nextLevel, to)
				rows = append(rows, TraceRow{Ref: to, CitesIt: citesIt, Distance: distance})
				return true
			})
			if truncated {
				break
			}
		}
		level = nextLevel
	}
	return rows, truncated
}

// entryOf is the version of a key that a ref means, or why it cannot be shown.
func entryOf(b *state.Board, ref state.Ref) (*boardpb.Entry, *boardpb.Result) {
	if ref.Kind == state.RefFile {
		number, _ := state.ParseFileID(ref.Key)
		if f := b.Today().File(number); f.GetErased() && ref.Number <= f.Version { // what rests on it can still be traced
			return &boardpb.Entry{Key: state.FileKey(number), Version: cmp.Or(ref.Number, f.Version), Deleted: true, Erased: true}, nil
		}
		if _, oldest := b.FileByRef(ref); ref.Number > 0 && ref.Number < oldest {
			return nil, tooOld(state.Ref{Key: state.Ref{Kind: ref.Kind, Key: ref.Key}.String(), Number: ref.Number}, oldest)
		}
	}
	if ref.Kind == state.RefMessage || ref.Kind == state.RefFile {
		if e := b.EntryByRef(ref.String()); e != nil {
			return e, nil
		}
		return nil, Explain(missingRecord(b, ref))
	}
	if _, r := readSpace(b, ref.Key); r != nil {
		return nil, r
	}
	k := b.Key(ref.Key)
	if k == nil {
		return nil, missing(b, ref.Key, nil, nil)
	}
	e := k.Top(b.Schema().Find(ref.Key))
	if ref.Number > 0 {
		e = cmp.Or(b.EntryAt(ref.Key, ref.Number), b.HeaderAt(ref.Key, ref.Number))
	}
	oldest := k.OldestVersion()
	switch {
	case e.GetErased(): // what rests on it can still be traced
	case e == nil && ref.Number < oldest:
		return nil, tooOld(ref, oldest)
	case e == nil:
		return nil, Explain(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: ref.String(), Version: k.NewestVersion()})
	case e.Deleted:
		return nil, missing(b, ref.Key, k, nil)
	}
	return e, nil
}

// withoutValue is a version without what it says, or nil.
func withoutValue(e *boardpb.Entry) *boardpb.Entry {
	if e == nil {
		return nil
	}
	return &boardpb.Entry{Key: e.Key, Version: e.Version, Author: e.Author, ActingFor: e.ActingFor, Loop: e.Loop, TMs: e.TMs,
		WallMs: e.WallMs, Rev: e.Rev, Source: e.Source, Generation: e.Generation, Late: e.Late, ForClaim: e.ForClaim, Cites: e.Cites,
		Summary: e.Summary, Execution: e.Execution, Deleted: e.Erased, Erased: e.Erased}
}
