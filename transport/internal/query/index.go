package query

import (
	"encoding/binary"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/journal"
	"raftboard/transport/internal/rank"
)

// The names of messages and files end with their ids in the state. They sort behind all keys, as a walk has them.
const messageNames, fileNames = "~1", "~2"

// What an index counts for its own records.
const bytesPerSource, bytesPerDocument, bytesPerID, bytesPerDependents = 32, 33, 4, 64

// An index follows the journal while its unread part takes at most this share of the index's memory, or so many bytes.
const journalShare, shortJournalBytes = 16, 64 << 10

// An index has the words of one board at one log index, and what else a search must know of each record.
// It shares no memory with the records.
type index struct {
	origin  origin
	at      journal.Position // zero if it has let the journal go
	walking bool             // it has yet to look at the keys from nextKey on
	nextKey string

	words      rank.Index
	documents  []document // as words numbers them
	names      *rank.Names
	sources    []source            // as names numbers them
	dependents map[uint32][]uint32 // by source: documents of other sources, whose flags depend on it
	listed     int                 // the capacity of all lists of documents

	everything rank.Selection // of the usual search, which has no pattern and no key scope
	archived   int            // the messages that it leaves out

	added, removed weight
}

func (x *index) clear() {
	x.words.Close()
	*x = index{}
}

func (x *index) size() (memory, disk int) {
	memory, disk = x.words.Bytes()
	memory += x.names.Bytes() + bytesPerSource*cap(x.sources) + bytesPerDocument*cap(x.documents)
	return memory + bytesPerID*x.listed + bytesPerDependents*len(x.dependents), disk
}

func (x *index) shows(b *state.Board) bool {
	return x.at == b.Journal() && x.origin == originOf(b) && !x.walking
}

// journalBytes is how much of a board's journal the index keeps in memory. It takes nil.
func (x *index) journalBytes(b *state.Board) int {
	if b == nil || x.at.Of != b.Journal().Of {
		return 0
	}
	return int(b.Journal().Bytes - x.at.Bytes)
}

// trimJournal lets a long journal go. The next update then walks the board instead.
func (x *index) trimJournal(b *state.Board) {
	memory, _ := x.size()
	if x.journalBytes(b) > max(memory/journalShare, shortJournalBytes) {
		x.at = journal.Position{}
	}
}

// An origin has another journal when a board is replaced or loaded, and the index is then built anew. After a change of
// the rules, its documents are only judged again.
type origin struct {
	journal  *journal.Journal
	settings *boardpb.BoardSettings
	level    uint32
}

func originOf(b *state.Board) origin { return origin{b.Journal().Of, b.Settings(), b.Cluster().Level} }

// A source is a key, a message or a file. The name of an author has one too, only for its number.
type source struct {
	oldest    uint64   // version in the key's history
	documents []uint32 // by version
}

// A document is one record. The input of a triggered item has a second one behind it, for readers who may not see its cause.
type document struct {
	version, rev          uint64 // a message or a file has a hash of its text as its version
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
