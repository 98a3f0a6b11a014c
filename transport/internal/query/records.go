package query

import (
	"strconv"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file defines which records a search looks at, and which of them rank last. A scan applies these rules directly, and an
// index stores their results as flags.

// A record is what a search ranks. Exactly one of the first three fields is set, and is valid until the walk goes on.
type record struct {
	entry    *boardpb.Entry
	message  *boardpb.Message
	file     *boardpb.File
	replaced bool // the entry was appended to a key that has been set since
	current  bool // the entry is part of its key's present value

	// A walk reads only the header of an entry, which lacks the value. These two fields say where the method whole finds the value:
	// in which list of entries, and at which index.
	among state.Entries
	place int
}

func (r record) isEmpty() bool { return r.entry == nil && r.message == nil && r.file == nil }

// whole returns the entry with its value, or nil.
func (r record) whole() *boardpb.Entry {
	if r.among.Len() > 0 && r.entry.Value == nil {
		r.among.Read(r.place, r.entry)
	}
	return r.entry
}

// records are those of a board that a search may look at. Each walk has the same order: keys, messages, files.
type records struct {
	b        *state.Board
	pattern  state.Pattern
	keysOnly bool            // leave out messages and files, as a view does
	archived int             // the number of archived messages that the last walk skipped
	files    []*boardpb.File // of the board, once an index has asked for one
}

func (s *records) isEverything() bool { return s.pattern.String() == "**" }

func (s *records) hasKey(key string) bool { return s.pattern.Match(key) && s.b.Scope().Reaches(key) }

// has tells whether the search covers a surface, which is a part of the board such as its keys, its messages or its files.
func (s *records) has(surface boardpb.Surface) bool {
	if turnedOff := board.Has(s.b.Settings(), surface) != nil; turnedOff {
		return false
	}
	if surface == boardpb.Surface_SURFACE_KV {
		return true
	}
	// Messages and files have no key, so a pattern or a credential with a key scope leaves them out.
	return !s.keysOnly && s.isEverything() && s.b.Scope() == nil
}

// walk visits the records, beginning at the key from, until each returns false.
func (s *records) walk(from string, each func(record) bool) {
	more := true
	prefix := s.pattern.Prefix()
	e := new(boardpb.Entry) // reused for every entry
	if s.has(boardpb.Surface_SURFACE_KV) {
		s.b.ReachedKeys(max(prefix, from), func(key string, k *state.Key) bool {
			isLeftOut := !s.hasKey(key) || !k.Live()
			more = isLeftOut || s.walkKey(key, k, e, each)
			return more && strings.HasPrefix(key, prefix)
		})
	}
	s.archived = 0
	if more && s.has(boardpb.Surface_SURFACE_TRANSCRIPT) {
		s.b.Messages(func(p *boardpb.Posted) bool {
			switch {
			case p.Erased:
			case p.Archived != nil:
				s.archived++
			default:
				more = each(record{message: p.Message})
			}
			return more
		})
	}
	if s.has(boardpb.Surface_SURFACE_FILE) {
		for _, f := range s.b.Files() {
			if more && !f.Deleted {
				more = each(record{file: f})
			}
		}
	}
}

// prefetched is how many versions of a key are fetched from memory together.
const prefetched = 16

// walkKey visits the current entries of a key. It also visits the older versions that were appended, or that are the input or the
// result of an item.
func (s *records) walkKey(key string, k *state.Key, e *boardpb.Entry, each func(record) bool) (more bool) {
	return s.versions(key, k, 0, e, func(r record, searched bool) bool {
		isLeftOut := !searched || s.isCopy(e) || s.copiesDeleted(e)
		return isLeftOut || each(r)
	})
}

// recordOf tells whether a search looks at an entry. It does if the entry is current, is an item's input or result, or was
// appended.
func (s *records) recordOf(e *boardpb.Entry, current bool) (r record, searched bool) {
	wanted := current || s.roleOf(e) != kindEntry
	return record{entry: e, replaced: !wanted, current: current}, wanted || e.Appended
}

// versions visits the versions of a key since it was last deleted, beginning with version from. If from is 0, it first visits the
// spared versions: those that have left the key's history, but are kept because an item refers to them.
func (s *records) versions(key string, k *state.Key, from uint64, e *boardpb.Entry, each func(r record, searched bool) bool) (more bool) {
	visit := func(among state.Entries, place int, current bool) bool {
		if among.ReadHeader(place, e); e.Erased {
			return true
		}
		r, searched := s.recordOf(e, current)
		r.among, r.place = among, place
		return each(r, searched)
	}
	space, versions := s.b.Schema().Find(key), k.SinceDelete()
	firstCurrent := versions.Len()
	if items := k.Items(space); items.Len() > 0 {
		firstCurrent = versions.Find(items.Version(0))
	}
	more = true
	if from == 0 && (space == nil || space.Mode != boardpb.Mode_MODE_APPEND) {
		spared := s.b.SparedVersions(key, k.NewestVersion())
		for i := 0; more && i < spared.Len(); i++ {
			const current = false
			more = visit(spared, i, current)
		}
	}
	for i := versions.Find(from); more && i < versions.Len(); i++ {
		if i%prefetched == 0 {
			versions.Slice(i, min(i+prefetched, versions.Len())).Prefetch()
		}
		more = visit(versions, i, i >= firstCurrent)
	}
	return more
}

// isCopy tells whether e is the input of a triggered item that only repeats its cause, and the search covers that cause too. The
// cause is the record that made a trigger post the item. A search skips such copies, or it would return each such text twice.
func (s *records) isCopy(e *boardpb.Entry) bool {
	if !e.Triggered {
		return false
	}
	if number, isQuestion := state.MessageOf(e.Cites[0]); isQuestion {
		return s.has(boardpb.Surface_SURFACE_TRANSCRIPT) && s.b.Message(number) != nil && s.b.Message(number).Archived == nil
	}
	cause, _ := state.ParseRef(e.Cites[0])
	if cause.Kind != state.RefKey || !s.hasKey(cause.Key) || !s.isCurrent(cause) {
		return false
	}
	hasReason, _ := s.b.Copied(e) // an input with the reason of the event says more than its cause
	return !hasReason
}

// isCurrent tells whether a version is part of its key's present value.
func (s *records) isCurrent(ref state.Ref) bool {
	items := s.b.Key(ref.Key).Items(s.b.Schema().Find(ref.Key))
	return items.Find(ref.Number) < items.Find(ref.Number+1) // Find returns the first index at or above a version
}

// copiesDeleted tells whether e is the input of a triggered item whose cause has been deleted. It is false for a reader who may
// not see the cause, because that reader gets the input without the copy.
func (s *records) copiesDeleted(e *boardpb.Entry) bool {
	cause, deleted := deletedCause(s.b, e)
	return deleted && s.b.Scope().Reaches(cause.Key)
}

// copiesReplaced tells whether e is the input of a triggered item, and copies a value that has been replaced since.
func (s *records) copiesReplaced(e *boardpb.Entry) bool {
	if !e.Triggered {
		return false
	}
	cause, _ := state.ParseRef(e.Cites[0])
	if cause.Kind != state.RefKey || s.b.Key(cause.Key) == nil || s.isCurrent(cause) {
		return false
	}
	if _, hasValue := s.b.Copied(e); !hasValue {
		return false
	}
	original := s.b.HeaderAt(cause.Key, cause.Number)
	// The input or result of an item is still searched when it is no longer current, so it does not count as replaced.
	return original == nil || s.roleOf(original) == kindEntry
}

// The kinds of entries.
const (
	kindEntry  = "entry"
	kindInput  = "input"
	kindResult = "result"
)

func (s *records) roleOf(e *boardpb.Entry) string {
	if l := s.itemOf(e); l != nil && (l.ResultRef == refOf(e) || l.Retried.GetResultRef() == refOf(e)) {
		return kindResult
	}
	if space := s.b.Schema().Find(e.Key); space != nil && space.Mode == boardpb.Mode_MODE_LEASED &&
		state.PostedVersion(s.b.Lease(e.Key), s.b.Key(e.Key)) == e.Version {
		return kindInput
	}
	return kindEntry
}

// itemOf is the item whose holder wrote an entry, or nil.
func (s *records) itemOf(e *boardpb.Entry) *boardpb.Lease {
	switch {
	case e.ForClaim != nil:
		return s.b.Lease(e.ForClaim.Key)
	case e.Generation > 0:
		return s.b.Lease(e.Key)
	}
	return nil
}

func refOf(e *boardpb.Entry) string { return e.Key + "@" + strconv.FormatUint(e.Version, 10) }

// isDemoted tells whether a record ranks behind all others.
//
// If a rule in this file looks at another table or another key, the index must learn when that changes: from the board's
// journal, or as a dependency that addEntry registers.
func (s *records) isDemoted(r record) bool { return s.isInvalidated(r) || s.isSuperseded(r) }

func (s *records) isSuperseded(r record) bool {
	if r.entry == nil {
		return r.message != nil && s.b.SupersededBy(r.message.Sequence) > 0
	}
	if r.replaced || s.copiesReplaced(r.entry) {
		return true
	}
	l := s.itemOf(r.entry)
	return l.GetRetried() != nil && l.Retried.ResultRef == refOf(r.entry) // a result that was sent back
}

func (s *records) isInvalidated(r record) bool {
	switch {
	case s.b.Invalidations() == 0 || r.file != nil:
		return false
	case r.message != nil:
		return s.b.Invalidation(state.MessageKey(r.message.Sequence)) != nil
	}
	return s.b.Invalidation(state.EntryRef(r.entry)) != nil || r.entry.Triggered && s.b.Invalidation(r.entry.Cites[0]) != nil
}

// leftOut describes what the last whole walk did not look at, although the search's pattern did not exclude it. withinScope says
// that the caller's credential covers the whole pattern.
func (s *records) leftOut(withinScope bool) (what []string) {
	switch {
	case !withinScope && s.isEverything():
		what = append(what, "messages, files and the keys that your credential does not reach")
	case !withinScope:
		what = append(what, "the keys that your credential does not reach")
	case s.has(boardpb.Surface_SURFACE_PHASE):
		s.b.Phases("", func(string, *boardpb.Phase) bool { what = append(what, "the data of phases"); return false })
	}
	if s.archived > 0 {
		what = append(what, "archived messages, but not their digests")
	}
	return what
}
