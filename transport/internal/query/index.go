package query

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/journal"
	"raftboard/transport/internal/rank"
)

// The names of messages and files end with their ids in the state. They sort behind all keys, as a walk has them.
const messageNames, fileNames = "~1", "~2"

// What an index counts for its own records. For the share of removed documents, each weighs some words more than it has.
const bytesPerSource, bytesPerDocument, wordsPerDocument = 150, 48, 100

// An index has the words of one board at one log index, and what else a search must know of each record.
// It shares no memory with the records.
type index struct {
	origin    origin
	at        journal.Position
	words     *rank.Index
	documents []document // as words numbers them
	sources   []source
	byName    map[string]uint32

	everything rank.Selection // of the usual search, which has no pattern and no key scope
	archived   int            // the messages that it leaves out

	bytes, added, removed int
}

// An origin changes when a board is replaced, loaded or given other rules. The index is then built anew.
type origin struct {
	journal  *journal.Journal
	settings *boardpb.BoardSettings
	level    uint32
}

func originOf(b *state.Board) origin { return origin{b.Journal().Of, b.Settings(), b.Cluster().Level} }

// A source is a key, a message or a file. The name of an author has one too, only for its number.
type source struct {
	name       string
	oldest     uint64   // version in the key's history
	documents  []uint32 // by version
	dependents []uint32 // documents of other sources, whose flags depend on this one
}

// A document is one record. The input of a triggered item has a second one behind it, for readers who may not see its cause.
type document struct {
	version, rev          uint64
	source, cause, author uint32 // among the sources
	flags                 uint16
}

const (
	docDemoted = 1 << iota
	docHidden
	docRemoved
	docArchived
	docTriggered
	docWithheld
	docViewed       // current, and not invalidated
	docCopy         // see isCopy
	docCauseDeleted // see copiesDeleted
)

func messageName(n uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(messageNames), n))
}

func nameOfRef(text string) string {
	if n, is := state.MessageOf(text); is {
		return messageName(n)
	}
	ref, _ := state.ParseRef(text)
	return ref.Key
}

// An update brings an index to the state of a board. If its scan stops, the index is of no further use.
type update struct {
	*index
	all   *records
	scan  *scan
	entry boardpb.Entry
}

func (u *update) run() {
	b := u.all.b
	if u.origin == originOf(b) {
		u.scan.into = u.words.Read
		u.catchUp()
	}
	if u.origin != originOf(b) || u.removed > u.added/2 {
		*u.index = index{origin: originOf(b), words: rank.NewIndex(), byName: map[string]uint32{}}
		u.scan.into = u.words.Read
		b.TextIDs(u.follow)
	}
	u.at = b.Journal()
}

// catchUp follows each changed record once, in the order of a new index.
func (u *update) catchUp() {
	changed := map[string]bool{}
	u.at.Until(u.all.b.Journal(), func(table journal.Table, id []byte) {
		if u.scan.spend(0) {
			changed[string(rune(table))+string(id)] = true
		}
	})
	for _, record := range slices.Sorted(maps.Keys(changed)) {
		u.follow(journal.Table(record[0]), record[1:])
	}
}

// follow refreshes the source that a record belongs to, and tells whether the update goes on.
func (u *update) follow(table journal.Table, id string) bool {
	switch {
	case !u.scan.spend(0):
		return false
	case table == journal.Messages:
		u.refresh(messageNames+id, false)
	case table == journal.Files:
		u.refresh(fileNames+id, false)
	case table == journal.Invalidations:
		u.refresh(nameOfRef(id), false)
	default:
		key, _, _ := strings.Cut(id, "\x00") // a spared version has its number there
		u.refresh(key, table == journal.Entries)
	}
	return true
}

func (u *update) sourceOf(name string) uint32 {
	n, known := u.byName[name]
	if !known {
		n, name = uint32(len(u.sources)), strings.Clone(name)
		u.byName[name], u.sources = n, append(u.sources, source{name: name})
		u.bytes += bytesPerSource + len(name)
	}
	return n
}

// refresh reads a source again. If only its versions have changed, and only by appending, it reads just the new ones.
func (u *update) refresh(name string, onlyVersions bool) {
	k, isKey := u.all.b.Key(name), !strings.HasPrefix(name, messageNames) && !strings.HasPrefix(name, fileNames)
	if _, known := u.byName[name]; !known && isKey && !k.Live() {
		return
	}
	n := u.sourceOf(name)
	var now []uint32
	was, from := u.sources[n], uint64(0)
	if onlyVersions && k.Live() && k.OldestVersion() == was.oldest && len(was.documents) > 0 {
		if last := u.documents[was.documents[len(was.documents)-1]].version; u.all.isCurrent(state.Ref{Key: name, Number: last}) {
			now, from, was = was.documents, last+1, source{}
		}
	}
	for _, id := range was.documents {
		u.setFlags(id, u.documents[id].flags|docRemoved) // unless it is judged below
	}
	if kept := len(now); k.Live() {
		u.sources[n].oldest = k.OldestVersion()
		u.all.versions(name, k, from, &u.entry, func(e *boardpb.Entry, current bool) bool {
			if r, searched := u.all.recordOf(e, current); searched || e.ForClaim != nil { // its item may yet name it
				id, known := u.find(was.documents, e.Version)
				if !known {
					id = u.addEntry(n, e)
				}
				now = append(now, id)
				u.judge(id, r, searched)
			}
			return u.scan.spend(0)
		})
		slices.SortFunc(now[kept:], func(a, b uint32) int { return cmp.Compare(u.documents[a].version, u.documents[b].version) })
	} else if !isKey {
		now = u.addOther(n)
	}
	u.sources[n].documents = now
	for _, id := range was.documents {
		if flags := u.documents[id].flags; flags&docRemoved != 0 {
			if u.removed += wordsPerDocument + u.words.Length(id); flags&docTriggered != 0 {
				u.setFlags(id+1, docRemoved)
				u.removed += wordsPerDocument + u.words.Length(id+1)
			}
		}
	}
	u.judgeAgain(was.dependents)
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
	u.words.End()
	u.documents = append(u.documents, d)
	u.bytes, u.added = u.bytes+bytesPerDocument, u.added+wordsPerDocument+u.words.Length(id)
	return id
}

// addEntry also notes which other sources judge looks at for this entry.
func (u *update) addEntry(n uint32, e *boardpb.Entry) uint32 {
	id := u.add(document{version: e.Version, rev: e.Rev, source: n, author: u.sourceOf(e.Author)}, record{entry: e})
	others := []string{e.ForClaim.GetKey()}
	if e.Triggered {
		others = append(others, nameOfRef(e.Cites[0]), u.all.b.EntryByRef(e.Cites[0]).GetForClaim().GetKey())
		u.documents[id].cause = u.sourceOf(others[1])
		u.add(u.documents[id], record{entry: new(state.KeyScope).Shown(e)})
	}
	for _, name := range others {
		if name != "" {
			other := u.sourceOf(name)
			u.sources[other].dependents = append(u.sources[other].dependents, id)
		}
	}
	return id
}

// addOther adds a message or a file, if the board has it.
func (u *update) addOther(n uint32) []uint32 {
	d := document{source: n}
	r, searched := u.record(u.all, d)
	if r == (record{}) {
		return nil
	}
	id := u.add(d, r)
	if u.judge(id, r, searched); r.message != nil {
		state.EachSuperseded(u.all.b.Message(r.message.Sequence), func(earlier uint64) {
			if other, known := u.byName[messageName(earlier)]; known {
				u.judgeAgain(u.sources[other].documents)
			}
		})
	}
	return []uint32{id}
}

func (u *update) judgeAgain(ids []uint32) {
	for _, id := range ids {
		if d := u.documents[id]; d.flags&docRemoved == 0 && u.scan.spend(0) {
			if r, searched := u.record(u.all, d); r != (record{}) { // otherwise this update will remove it
				u.judge(id, r, searched)
			}
		}
	}
}

// judge sets the flags of a document, by the rules of the scan.
func (u *update) judge(id uint32, r record, searched bool) {
	flags := flagIf(!searched, docHidden) | flagIf(!searched && r.message != nil, docArchived)
	flags |= flagIf(r.current && (u.all.b.Invalidations() == 0 || u.all.b.Invalidation(state.EntryRef(r.entry)) == nil), docViewed)
	if e := r.entry; e.GetTriggered() {
		flags |= docTriggered | flagIf(u.all.isCopy(e), docCopy) | flagIf(u.all.copiesDeleted(e), docCauseDeleted)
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
	if d.flags = flags; d.isArchived() {
		u.archived++
	}
	u.everything.Set(u.words, id, d.part(true, false))
}

func flagIf(is bool, flag uint16) uint16 {
	if is {
		return flag
	}
	return 0
}
