package query

import (
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/journal"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/rank"
)

// An update is one round of work that brings an index towards the state of a board: a part of a build, or all of a short catch-up.
// Each round gets the newest View, because holding an old View would keep all records that have been replaced since, in memory and
// on disk. If the update's scan stops, the index is of no further use.
type update struct {
	*index
	all    *records
	scan   *scan // its method spend counts one record and so many bytes as work, and tells whether to go on
	writer *rank.Writer
	entry  boardpb.Entry

	roundBytes int // after reading this many bytes of values, the round ends with the current key
	read       int
	err        error // of the writer, or of reading a value from disk
}

// mergeSpeed is how many bytes are merged in the time that one byte of text is indexed.
const mergeSpeed = 2

func (u *update) run(storage rank.Storage) {
	b := u.all.b
	if u.origin.journal != b.Journal().Of {
		u.clear()
		u.names = new(rank.Names)
	}
	u.writer = u.words.Writer(storage, func(bytes int) bool { return u.scan.spend(bytes / mergeSpeed) })
	u.scan.into = u.writer.Read
	u.trimJournal(b)
	// The journal lists the board's changed records. It is not enough if the index is new, if the board's settings or feature
	// level have changed, or if the index has given up its place in the journal. The whole board must then be walked.
	lostPlace := u.at.Of == nil && !u.walking
	if u.origin != originOf(b) || lostPlace {
		u.beginWalk()
	}
	if u.walking {
		u.walk()
	} else {
		u.catchUp()
	}
	u.compact()
	if !u.scan.stopped {
		u.check(u.writer.Flush())
	}
}

func (u *update) check(err error) {
	if err != nil && u.err == nil {
		u.err, u.scan.stopped = err, true
	}
}

// beginWalk prepares to compare the index with the whole board. That walk reads only the values that the index lacks. Records that
// have left the board are removed from the index first, to make room for the new ones.
func (u *update) beginWalk() {
	b := u.all.b
	u.origin = originOf(b)
	u.at = b.Journal()
	u.walking, u.nextKey = true, ""
	const onlyVersions = false // anything about a record may have changed
	for n := 0; n < len(u.sources) && u.scan.spend(0); n++ {
		if name := u.names.At(uint32(n)); !b.Key(name).Live() {
			u.refresh(name, onlyVersions)
		}
	}
	u.compact()
}

// walk compares the next keys with the index, and after the last key the messages and files. A key that changes between two
// rounds is in the journal, or is found by another walk.
func (u *update) walk() {
	const onlyVersions = false // anything about a record may have changed
	u.walking = false
	u.all.b.Keys(u.nextKey, func(key string, _ *state.Key) bool {
		if u.read >= u.roundBytes {
			u.walking, u.nextKey = true, strings.Clone(key)
			return false
		}
		u.refresh(key, onlyVersions)
		return u.scan.spend(0)
	})
	if !u.walking {
		// TextIDs lists keys, messages and files. Returning false for the table of entries skips the keys, which are done.
		u.all.b.TextIDs(func(table journal.Table, id string) bool { return table != journal.Entries && u.follow(table, id) })
	}
}

// catchUp refreshes each record that the journal lists as changed, once, and in the order in which a new index would add them.
// If that is too much for one round, a walk does the rest.
func (u *update) catchUp() {
	changed := map[string]bool{} // each key is one byte for the table, and then the record's id
	u.at.Until(u.all.b.Journal(), func(table journal.Table, id []byte) {
		if u.scan.spend(0) {
			changed[string(rune(table))+string(id)] = true
		}
	})
	u.at = u.all.b.Journal()
	for _, record := range slices.Sorted(maps.Keys(changed)) {
		if u.read >= u.roundBytes {
			u.at = journal.Position{} // without a place in the journal, the next round begins a walk
			return
		}
		u.follow(journal.Table(record[0]), record[1:])
	}
}
