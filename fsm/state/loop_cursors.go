package state

import (
	"slices"
	"sort"

	boardpb "raftboard/fsm/pb"
)

// A loop is a client's session on a board. When it waits for changes with the option Resume, the board remembers for each watched
// pattern up to which rev it has reported changes to the loop. That record is a cursor, and the next wait goes on from it.

// maxCursors bounds the cursors of one loop. A wait for a pattern whose cursor was dropped begins at the loop's start again, so a
// change may be reported twice but is never skipped.
const maxCursors = 2 * MaxWatched

// Cursors are the ranges of revs that a wait with resume must look through now, one for each pattern.
func (x *Txn) Cursors(loop string, o *boardpb.FileWait) (spans []*boardpb.WatchCursor) {
	for _, pattern := range o.Watch {
		// A pattern without a type such as kv: is the path or id of a file, and has no cursor.
		if _, typed, _ := ParseWatched(pattern); !typed {
			continue
		}
		var after uint64
		switch last := x.Cursor(loop, pattern); {
		case o.AfterRev != 0: // the wait itself says where to begin
			after = o.AfterRev
		case last != nil:
			after = last.ToRev
		default:
			after = x.openingRev(loop)
		}
		spans = append(spans, &boardpb.WatchCursor{Pattern: pattern, AfterRev: after, ToRev: x.Head()})
	}
	return spans
}

// Cursor is the range of revs that a loop's last wait for a pattern covered, or nil.
func (x *Txn) Cursor(loop, pattern string) *boardpb.WatchCursor {
	for _, c := range x.FileSeen(loop).GetCursors() {
		if c.Pattern == pattern {
			return c
		}
	}
	return nil
}

// PutCursor stores a cursor of a loop, unless the loop has ended.
func (x *Txn) PutCursor(loop string, c *boardpb.WatchCursor) {
	if l := x.Loop(loop); l == nil || l.State == boardpb.LoopState_LOOP_STATE_ENDED {
		return
	}
	// The cursors are part of the loop's FileSeen record, the oldest first. The rest of that record stays as it is.
	old := x.FileSeen(loop)
	others := slices.DeleteFunc(slices.Clone(old.GetCursors()), func(o *boardpb.WatchCursor) bool { return o.Pattern == c.Pattern })
	cursors := append(others, c)
	cursors = cursors[max(0, len(cursors)-maxCursors):]
	const drop = false
	seenTable.put(x, loop, &boardpb.FileSeen{Loop: loop, Files: old.GetFiles(), Versions: old.GetVersions(), EndedRev: old.GetEndedRev(),
		Cursors: cursors, Parts: old.GetParts()}, drop)
}

// openingRev is the rev of the last change before the millisecond in which a loop was opened, or 0
// if the feed no longer reaches that far.
func (x *Txn) openingRev(loop string) uint64 {
	log, opened := &x.b.changes, x.Loop(loop).GetOpenedTMs()
	first := log.seekOr(0, 0) // the position of the oldest change that the feed still has
	n := sort.Search(int(log.next-first), func(i int) bool { return log.at(first+uint64(i)).TMs >= opened })
	if n == 0 {
		return 0
	}
	return log.at(first + uint64(n) - 1).Rev
}

// ChangesIn lists the refs of what others have changed within the spans that Cursors returned. all is false if the list is
// incomplete.
func (x *Txn) ChangesIn(spans []*boardpb.WatchCursor, o *boardpb.FileWait, loop string) (refs []string, all bool) {
	all = true
	for _, span := range spans {
		skipRead := o.AfterRev == 0 // with Resume, Changes leaves out what the loop has read since
		found, whole := x.Changes(&boardpb.FileWait{Watch: []string{span.Pattern}, Resume: skipRead}, loop, span.AfterRev, span.ToRev)
		unlisted := slices.DeleteFunc(found, func(ref string) bool { return slices.Contains(refs, ref) })
		refs = append(refs, unlisted...)
		all = all && whole
	}
	return refs[:min(len(refs), ListedFiles)], all && len(refs) <= ListedFiles
}

// hasRead tells whether a loop has already read the version that an event wrote, or a newer one. changed is the ref of that
// version. The answer comes from the board's records of who has read what.
func (x *Txn) hasRead(loop string, ev *boardpb.Event, changed string) bool {
	switch ev.Kind {
	case boardpb.Kind_KIND_SET, boardpb.Kind_KIND_APPEND, boardpb.Kind_KIND_PHASE_WRITE, boardpb.Kind_KIND_MESSAGE:
		ref, _ := ParseRef(changed)
		return slices.ContainsFunc(x.Readers(Ref{Kind: ref.Kind, Key: ref.Key}.String()).GetReaders(), func(r *boardpb.Reader) bool {
			return r.Loop == loop && r.HighestVersion >= ref.Number && r.Rev > ev.Rev
		})
	}
	return false
}
