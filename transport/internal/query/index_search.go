package query

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/rank"
)

// record reads a document from the board. It is empty if the board no longer has it.
func (x *index) record(all *records, d document) (r record, searched bool) {
	name := x.sources[d.source].name
	if id, is := strings.CutPrefix(name, messageNames); is {
		p := all.b.Message(binary.BigEndian.Uint64([]byte(id)))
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
	} else if e := all.b.EntryAt(name, d.version); e != nil {
		return all.recordOf(e, all.isCurrent(state.Ref{Key: name, Number: d.version}))
	}
	return r, false
}

// parts picks the documents that a walk would visit, and counts archived messages as it does.
func (x *index) parts(all *records) []rank.Part {
	keys, messages, files := all.has(boardpb.Surface_SURFACE_KV), all.has(boardpb.Surface_SURFACE_TRANSCRIPT), all.has(boardpb.Surface_SURFACE_FILE)
	within, scope := make([]bool, len(x.sources)), all.b.Scope()
	prefix := all.pattern.Prefix() // the usual patterns need only this, which is several times faster than Match
	anyDepth, oneLevel := all.isEverything() || all.pattern.String() == strings.TrimSuffix(prefix, "/")+"/**", all.pattern.String() == prefix+"*"
	for i := range x.sources {
		switch name := x.sources[i].name; {
		case strings.HasPrefix(name, messageNames):
			within[i] = messages
		case strings.HasPrefix(name, fileNames):
			within[i] = files
		case keys && strings.HasPrefix(name, prefix):
			within[i] = (anyDepth || oneLevel && strings.IndexByte(name[len(prefix):], '/') < 0 || all.pattern.Match(name)) && (scope == nil || scope.Reaches(name))
		}
	}
	parts := make([]rank.Part, len(x.documents))
	for id, d := range x.documents {
		switch {
		case !within[d.source] || d.flags&docRemoved != 0:
		case d.flags&docArchived != 0:
			all.archived++
		case d.flags&docHidden != 0, d.flags&docCopy != 0 && within[d.cause]:
		case d.flags&docTriggered != 0 && (x.withholds(scope, d) != (d.flags&docWithheld != 0) || d.flags&(docCauseDeleted|docWithheld) == docCauseDeleted):
		case d.flags&docDemoted != 0:
			parts[id] = rank.Searched | rank.Last
		default:
			parts[id] = rank.Searched
		}
	}
	return parts
}

// withholds tells whether a reader gets the input of a triggered item without what its cause says.
func (x *index) withholds(scope *state.KeyScope, d document) bool {
	return scope != nil && (strings.HasPrefix(x.sources[d.cause].name, messageNames) || !scope.Reaches(x.sources[d.cause].name))
}

// walkOrder compares two documents as a walk orders them.
func (x *index) walkOrder(a, b int) int {
	first, second := x.documents[a], x.documents[b]
	if first.source != second.source {
		return strings.Compare(x.sources[first.source].name, x.sources[second.source].name)
	}
	if max(first.version, second.version) < x.sources[first.source].oldest { // of spared versions, the newest comes first
		return cmp.Compare(second.version, first.version)
	}
	return cmp.Compare(first.version, second.version)
}

// rankIndexed is rankEntries for a scan that has an index. The view still says which entries count.
func (s *scan) rankIndexed(entries func(each func(*boardpb.Entry) bool), most int) (best []state.Ref, matches int) {
	x := s.index
	defer x.release()
	parts, places, place := make([]rank.Part, len(x.documents)), make([]uint32, len(x.documents)), uint32(0)
	entries(func(e *boardpb.Entry) bool {
		id, _ := x.find(x.sources[x.byName[e.Key]].documents, e.Version)
		if e.Triggered && x.withholds(x.scope, x.documents[id]) {
			id++
		}
		parts[id], places[id], place = rank.Searched, place, place+1
		return s.spend(0)
	})
	for _, hit := range s.Search(x.words, parts, most, func(a, b int) int { return cmp.Compare(places[a], places[b]) }) {
		d := x.documents[hit.ID]
		best = append(best, state.Ref{Key: x.sources[d.source].name, Number: d.version})
	}
	return best, s.Matches
}
