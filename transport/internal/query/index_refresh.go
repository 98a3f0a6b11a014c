package query

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"raftboard/fsm/journal"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file brings the documents of one source (a key, a message or a file) up to date in an index. It adds the new versions,
// flags those that have gone, and sets the flags again of documents that depend on the source.

// follow refreshes the source of a record that the board's journal lists as changed. It tells whether the update may go on.
func (u *update) follow(table journal.Table, id string) bool {
	switch {
	case !u.scan.spend(0): // counts one record without text, and fails once the scan has been stopped
		return false
	case table == journal.Messages:
		u.refresh(messageNames+id, false)
	case table == journal.Files:
		u.refresh(fileNames+id, false)
	case table == journal.Invalidations:
		u.refresh(nameOfRef(id), false)
	default:
		// If the record is an old version that is retained for an item, its id is the key, a zero byte and the version's number.
		key, _, _ := strings.Cut(id, "\x00")
		onlyVersions := table == journal.Entries
		u.refresh(key, onlyVersions)
	}
	return true
}

func (u *update) sourceOf(name string) uint32 {
	n, isNew := u.names.Add([]byte(name))
	if isNew {
		u.sources = append(u.sources, source{})
	}
	return n
}

func (x *index) addDependent(source, id uint32) {
	if x.dependents == nil {
		x.dependents = map[uint32][]uint32{}
	}
	x.listed -= cap(x.dependents[source])
	x.dependents[source] = append(x.dependents[source], id)
	x.listed += cap(x.dependents[source])
}

// refresh reads a source again. onlyVersions says that the journal reports a change of nothing but the key's versions. If all
// earlier versions are then still in place, refresh reads just the new ones.
func (u *update) refresh(name string, onlyVersions bool) {
	k := u.all.b.Key(name)
	isKey := !strings.HasPrefix(name, messageNames) && !strings.HasPrefix(name, fileNames)
	if _, known := u.names.Find(name); !known && isKey && !k.Live() {
		return
	}
	n := u.sourceOf(name)
	var now []uint32    // the source's documents after this refresh
	was := u.sources[n] // has the old documents that must be checked again
	dependents := u.dependents[n]
	from := uint64(0) // the first version to read
	keepsOldest := k.Live() && k.OldestVersion() == was.oldest
	if onlyVersions && keepsOldest && len(was.documents) > 0 {
		// If the last indexed version is still current, versions have only been appended, and the old documents need no check.
		if last := u.documents[was.documents[len(was.documents)-1]].version; u.all.isCurrent(state.Ref{Key: name, Number: last}) {
			now = was.documents
			from = last + 1
			was = source{}
			dependents = nil
		}
	}
	for _, id := range was.documents {
		u.setFlags(id, u.documents[id].flags|docRemoved) // judge clears this flag below if the version still exists
	}
	if kept := len(now); k.Live() {
		u.sources[n].oldest = k.OldestVersion()
		u.all.versions(name, k, from, &u.entry, func(r record, searched bool) bool {
			// A version that was written for an item is indexed even if no search finds it now, because it may yet become that
			// item's result.
			if e := r.entry; searched || e.ForClaim != nil {
				id, known := u.find(was.documents, e.Version)
				if !known {
					id = u.addEntry(n, r.whole())
				}
				now = append(now, id)
				u.judge(id, r, searched)
			}
			return u.scan.spend(0)
		})
		slices.SortFunc(now[kept:], func(a, b uint32) int { return cmp.Compare(u.documents[a].version, u.documents[b].version) })
	} else if !isKey {
		now = u.addOther(n, was.documents)
	}
	u.listed += cap(now) - cap(u.sources[n].documents)
	u.sources[n].documents = now
	u.tallyRemoved(was.documents)
	u.judgeAgain(dependents)
}

// tallyRemoved adds to u.removed those of the documents that are flagged as removed.
func (u *update) tallyRemoved(ids []uint32) {
	for _, id := range ids {
		if flags := u.documents[id].flags; flags&docRemoved != 0 {
			u.removed.add(u.words.Length(id))
			// The input of a triggered item has a second document at id+1, which is removed with it.
			if flags&docTriggered != 0 {
				u.setFlags(id+1, docRemoved)
				u.removed.add(u.words.Length(id + 1))
			}
		}
	}
}

// find looks for a version among the documents of a source.
func (x *index) find(ids []uint32, version uint64) (id uint32, found bool) {
	i, found := slices.BinarySearchFunc(ids, version, func(id uint32, v uint64) int { return cmp.Compare(x.documents[id].version, v) })
	if !found {
		return 0, false
	}
	return ids[i], true
}

func (u *update) add(d document, r record) uint32 {
	id := uint32(len(u.documents))
	u.scan.read(r)
	u.read += len(r.entry.GetValue())
	u.check(u.writer.End())
	u.documents = append(u.documents, d)
	u.added.add(u.words.Length(id))
	return id
}

// addEntry adds the document of an entry. It registers the document as a dependent of the other sources that its flags depend
// on: the item that it was written for, and the cause of a triggered item.
func (u *update) addEntry(n uint32, e *boardpb.Entry) uint32 {
	id := u.add(document{version: e.Version, rev: e.Rev, source: n, author: u.sourceOf(e.Author)}, record{entry: e})
	others := []string{e.ForClaim.GetKey()}
	if e.Triggered {
		cause := nameOfRef(e.Cites[0])
		itemOfCause := u.all.b.HeaderByRef(e.Cites[0]).GetForClaim().GetKey()
		others = append(others, cause, itemOfCause)
		u.documents[id].cause = u.sourceOf(cause)
		// A second document, at id+1, has the input as it is shown to a reader who may not read the cause.
		u.add(u.documents[id], record{entry: new(state.KeyScope).Shown(e)})
	}
	for _, name := range others {
		if name != "" && name != e.Key {
			u.addDependent(u.sourceOf(name), id)
		}
	}
	return id
}

// addOther indexes the message or file that is source n, if the board has it. was lists the source's earlier documents, and the
// result lists its present ones. If the text has not changed, the earlier document is kept.
func (u *update) addOther(n uint32, was []uint32) []uint32 {
	d := document{source: n}
	r, searched := u.record(u.all, d)
	if r.isEmpty() {
		return nil
	}
	sum := sha256.Sum256([]byte(r.file.GetPath() + "\x00" + r.file.GetText() + r.message.GetContent()))
	d.version = binary.BigEndian.Uint64(sum[:]) // a hash of the text serves as the version
	id, known := u.find(was, d.version)
	if !known {
		id = u.add(d, r)
	}
	u.judge(id, r, searched)
	if r.message != nil {
		state.EachSuperseded(u.all.b.Message(r.message.Sequence), func(earlier uint64) {
			if other, known := u.names.Find(messageName(earlier)); known {
				u.judgeAgain(u.sources[other].documents)
			}
		})
	}
	return []uint32{id}
}

func (u *update) judgeAgain(ids []uint32) {
	for _, id := range ids {
		if d := u.documents[id]; d.flags&docRemoved == 0 && u.scan.spend(0) {
			// An empty record has left the board. This update removes its document when it reaches that source.
			if r, searched := u.record(u.all, d); !r.isEmpty() {
				u.judge(id, r, searched)
			}
		}
	}
}

// judge sets the flags of a document, so that the index finds and ranks it as a scan would.
func (u *update) judge(id uint32, r record, searched bool) {
	flags := flagIf(!searched, docHidden) | flagIf(!searched && r.message != nil, docArchived)
	flags |= flagIf(r.current && (u.all.b.Invalidations() == 0 || u.all.b.Invalidation(state.EntryRef(r.entry)) == nil), docViewed)
	if e := r.entry; e.GetTriggered() {
		flags |= docTriggered | flagIf(u.all.isCopy(e), docCopy) | flagIf(u.all.copiesDeleted(e), docCauseDeleted)
		// The second document of a triggered item's input is what a reader sees who may not read the item's cause.
		withheld := record{entry: new(state.KeyScope).Shown(e), replaced: r.replaced}
		u.setFlags(id+1, flags|docWithheld|flagIf(u.all.isDemoted(withheld), docDemoted))
	}
	u.setFlags(id, flags|flagIf(u.all.isDemoted(r), docDemoted))
}

func (u *update) setFlags(id uint32, flags uint16) {
	d := &u.documents[id]
	if d.isArchived() {
		u.archived--
	}
	d.flags = flags
	if d.isArchived() {
		u.archived++
	}
	const causeSearched, causeWithheld = true, false // as in a search of everything, by a reader who may see everything
	u.everything.Set(&u.words, id, d.part(causeSearched, causeWithheld))
}

func flagIf(is bool, flag uint16) uint16 {
	if is {
		return flag
	}
	return 0
}
