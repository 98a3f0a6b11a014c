package query

import (
	"encoding/binary"

	"raftboard/fsm/journal"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/rank"
)

// In an index, the name of a message or a file is one of these prefixes followed by its id. These names sort behind all keys, so
// the order of names is the order in which a scan (records.walk) visits the records.
const messageNames, fileNames = "~1", "~2"

// The memory that an index counts for each of its own records.
const bytesPerSource, bytesPerDocument, bytesPerID, bytesPerDependents = 32, 33, 4, 64

// The journal is a board's list of changed records, from which an index catches up. The part that an index has not read yet stays
// in memory. The index gives that part up when the part exceeds both shortJournalBytes and 1/journalShare of the index's own memory.
const journalShare, shortJournalBytes = 16, 64 << 10

// An index has the words of one board at one log index, and what else a search must know of each record.
// It shares no memory with the records.
type index struct {
	origin  origin
	at      journal.Position // how far the index has read the journal; zero if it has given the journal up
	walking bool             // the index has yet to be compared with the board's keys from nextKey on
	nextKey string

	scrubbing bool // the walk ends with a compaction, however little has been removed

	words      rank.Index
	documents  []document // by the ids that words gives them
	names      *rank.Names
	sources    []source            // by the numbers that names gives them
	dependents map[uint32][]uint32 // maps a source to the documents of other sources whose flags depend on that source
	listed     int                 // the capacity of all lists of documents

	everything rank.Selection // the documents of the usual search, which has no pattern and no key scope
	archived   int            // the number of archived messages, which that search leaves out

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

// journalBytes is how much of a board's journal the index keeps in memory. b may be nil.
func (x *index) journalBytes(b *state.Board) int {
	if b == nil || x.at.Of != b.Journal().Of {
		return 0
	}
	return int(b.Journal().Bytes - x.at.Bytes)
}

// trimJournal gives up the unread part of the journal if it is long. The next update then walks the whole board instead.
func (x *index) trimJournal(b *state.Board) {
	memory, _ := x.size()
	if x.journalBytes(b) > max(memory/journalShare, shortJournalBytes) {
		x.at = journal.Position{}
	}
}

// An origin is what an index was built from. A board gets a new journal when it is replaced or loaded, and the index is then
// built anew. After a change of the settings or the level, only the flags of its documents are set again.
type origin struct {
	journal  *journal.Journal
	settings *boardpb.BoardSettings
	level    uint32
}

func originOf(b *state.Board) origin { return origin{b.Journal().Of, b.Settings(), b.Cluster().Level} }

// A source is a key, a message or a file. The name of an author is stored as a source too, only to give it a number.
type source struct {
	oldest    uint64   // the oldest version in the key's history
	documents []uint32 // by version
}

// A document is one version of a source.
//
// An item that a trigger has posted has a cause: the record that set the trigger off. The input of such an item takes two
// consecutive documents. The second lacks what the trigger copied from the cause, and is for readers who may not see the cause.
type document struct {
	version, rev          uint64 // a message or a file has a hash of its text as its version
	source, cause, author uint32 // indexes into index.sources
	flags                 uint16
}

const (
	docDemoted      = 1 << iota // ranks behind all others; see isDemoted
	docHidden                   // no search finds it at present
	docRemoved                  // gone from the board; compact frees it
	docArchived                 // an archived message
	docTriggered                // the input of a triggered item
	docWithheld                 // the second document of a triggered item's input
	docViewed                   // a view may show it: it is current, and not invalidated
	docCopy                     // a triggered item's input that only repeats its cause
	docCauseDeleted             // a triggered item's input whose cause has been deleted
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
