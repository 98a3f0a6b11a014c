package query

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
	"raftboard/transport/internal/rank"
)

// This file lets a search use an index. It must select and order the same records as a scan does (records.go), so that both give
// the same answer. A source is a key, a message or a file, and a document is one version of a source. If a trigger has posted an
// item, the record that set the trigger off is called the item's cause.

// record reads the record of a document from the board. An entry comes without its value. The record is empty if the board no
// longer has it. searched says whether a search should look at the record.
func (x *index) record(all *records, d document) (r record, searched bool) {
	name := x.names.At(d.source)
	if id, is := strings.CutPrefix(name, messageNames); is {
		p := all.b.Message(binary.BigEndian.Uint64([]byte(id)))
		if p.GetErased() {
			return r, false
		}
		return record{message: p.GetMessage()}, p.GetArchived() == nil
	}
	if id, is := strings.CutPrefix(name, fileNames); is {
		if all.files == nil {
			all.files = all.b.Files()
		}
		byNumber := func(f *boardpb.File, n uint64) int { return cmp.Compare(f.Number, n) }
		if i, found := slices.BinarySearchFunc(all.files, binary.BigEndian.Uint64([]byte(id)), byNumber); found {
			return record{file: all.files[i]}, !all.files[i].Deleted
		}
	} else if e := all.b.HeaderAt(name, d.version); e != nil && !e.Erased {
		return all.recordOf(e, all.isCurrent(state.Ref{Key: name, Number: d.version}))
	}
	return r, false
}

// selection picks the documents that a scan would visit. Like a scan, it counts the archived messages in all.archived.
func (x *index) selection(all *records) *rank.Selection {
	keys := all.has(boardpb.Surface_SURFACE_KV)
	messages := all.has(boardpb.Surface_SURFACE_TRANSCRIPT)
	files := all.has(boardpb.Surface_SURFACE_FILE)
	// Only a search without a pattern and without a key scope covers all three, and the index keeps that selection ready.
	if keys && messages && files {
		all.archived += x.archived
		return &x.everything
	}
	within := make([]bool, len(x.sources)) // whether the search covers each source
	scope := all.b.Scope()
	for i := range uint32(len(x.sources)) {
		switch name := x.names.At(i); {
		case strings.HasPrefix(name, messageNames):
			within[i] = messages
		case strings.HasPrefix(name, fileNames):
			within[i] = files
		case keys:
			within[i] = all.pattern.Match(name) && (scope == nil || scope.Reaches(name))
		}
	}
	selected := new(rank.Selection)
	for id := range x.documents {
		switch d := &x.documents[id]; {
		// The search does not cover this document's source, so the document is skipped.
		case !within[d.source]:
		case d.isArchived():
			all.archived++
		default:
			causeWithheld := d.flags&docTriggered != 0 && x.withholds(scope, *d)
			selected.Set(&x.words, uint32(id), d.part(within[d.cause], causeWithheld))
		}
	}
	return selected
}

func (d *document) isArchived() bool { return d.flags&(docArchived|docRemoved) == docArchived }

// part says whether a search counts this document, and whether it ranks last. The caller has checked that the search covers the
// document's source. The arguments concern the cause of a triggered item: whether the search covers that too, and whether it is
// hidden from the reader.
func (d *document) part(causeSearched, causeWithheld bool) rank.Part {
	f := d.flags
	// The input of a triggered item has two documents. The first has what the trigger copied from the cause, and is gone once the
	// cause is deleted. The second (docWithheld) lacks that copy, and is for readers who may not see the cause.
	isGone := f&(docRemoved|docHidden) != 0 || f&(docCauseDeleted|docWithheld) == docCauseDeleted
	repeatsCause := f&docCopy != 0 && causeSearched
	isForOtherReaders := causeWithheld != (f&docWithheld != 0)
	switch {
	case isGone, repeatsCause, isForOtherReaders:
		return 0
	case f&docDemoted != 0:
		return rank.Searched | rank.Last
	}
	return rank.Searched
}

// withholds tells whether a reader with this key scope may not see the cause of the triggered item d. That reader gets the item's
// input without what was copied from the cause.
func (x *index) withholds(scope *state.KeyScope, d document) bool {
	return scope != nil && (strings.HasPrefix(x.names.At(d.cause), messageNames) || !scope.Reaches(x.names.At(d.cause)))
}

// walkOrder compares two documents by the order in which a scan visits them.
func (x *index) walkOrder(a, b int) int {
	first, second := x.documents[a], x.documents[b]
	if first.source != second.source {
		return strings.Compare(x.names.At(first.source), x.names.At(second.source))
	}
	// Both versions have left the key's history, and are retained for an item. A scan visits the newest of those first.
	if max(first.version, second.version) < x.sources[first.source].oldest {
		return cmp.Compare(second.version, first.version)
	}
	return cmp.Compare(first.version, second.version)
}

// rankByIndex gives a view a Ranker that uses the index and reads no entries. The Ranker must skip the entries that the view hides,
// so q.Hides is wrapped to note them. Those notes are complete in time: before it ranks, the view walks its entries to find the
// pinned keys, and calls Hides for each.
func (s *scan) rankByIndex(q *view.Request, scope *state.KeyScope) {
	x := s.index
	hides := q.Hides
	hidden := make([]bool, len(x.documents))
	q.Hides = func(cur *state.Current) bool {
		if !hides(cur) {
			return false
		}
		n, _ := x.names.Find(cur.Ref().Key)
		id, _ := x.find(x.sources[n].documents, cur.Ref().Number)
		hidden[id] = true
		return true
	}
	q.Ranker = func(entries func(func(*boardpb.Entry) bool), most int) (best []state.Ref, matches int) {
		defer x.release()
		within, selected := make([]bool, len(x.sources)), new(rank.Selection)
		// The subscribed keys are ranked, except for the pinned ones: their patterns come last, and set within to false again.
		for n, text := range slices.Concat(q.Subscribe, q.Pinned) {
			pattern, _ := state.ParsePattern(text) // the view has checked it
			for i := range uint32(len(x.sources)) {
				if pattern.Match(x.names.At(i)) {
					within[i] = n < len(q.Subscribe)
				}
			}
		}
		viewer, hasWritten := x.names.Find(q.Viewer)
		for id, d := range x.documents {
			isViewed := d.flags&(docViewed|docRemoved|docWithheld) == docViewed && within[d.source] && !hidden[id]
			isOwn := hasWritten && d.author == viewer
			if isViewed && (q.Mine || !isOwn) {
				if d.flags&docTriggered != 0 && x.withholds(scope, d) {
					id++ // the next document is the same input without the copy of its cause
				}
				selected.Set(&x.words, uint32(id), rank.Searched)
			}
		}
		newestFirst := func(a, b int) int {
			return cmp.Or(cmp.Compare(x.documents[b].rev, x.documents[a].rev), x.walkOrder(b, a))
		}
		var hits []rank.Hit
		hits, x.damage = s.Search(&x.words, selected, most, newestFirst)
		if x.damage != nil {
			return s.rankEntries(entries, most)
		}
		for _, hit := range hits {
			d := x.documents[hit.ID]
			best = append(best, state.Ref{Key: x.names.At(d.source), Number: d.version})
		}
		return best, s.Matches
	}
}
