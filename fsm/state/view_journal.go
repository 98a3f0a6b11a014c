package state

import "raftboard/fsm/journal"

// startJournal makes the tables that a search depends on note their changes in the board's journal. A search index reads
// that journal in order to catch up, instead of reading the whole board again.
func (b *board) startJournal(s *State) {
	b.journal = new(journal.Journal)
	hostFor := func(name journal.Table) *tableHost {
		return &tableHost{garbage: s.garbage, meter: s.meter, journal: b.journal, name: name}
	}
	entryTable.on(b).tableHost = hostFor(journal.Entries)
	leaseTable.on(b).tableHost = hostFor(journal.Leases)
	messageTable.on(b).tableHost = hostFor(journal.Messages)
	fileTable.on(b).tableHost = hostFor(journal.Files)
	sparedTable.on(b).tableHost = hostFor(journal.Spared)      // old versions of keys that are kept beyond their history
	markTable.on(b).tableHost = hostFor(journal.Invalidations) // the marks on records that were declared wrong
}

// Journal is the place in the board's journal up to which this View shows the changes.
func (b *Board) Journal() journal.Position { return b.journal }

// TextIDs calls each for all keys, messages and files, with the ids that they have in the journal. If each returns false, it
// skips the rest of that table.
func (b *Board) TextIDs(each func(table journal.Table, id string) bool) {
	listIDs(b, entryTable, journal.Entries, each)
	listIDs(b, messageTable, journal.Messages, each)
	listIDs(b, fileTable, journal.Files, each)
}

func listIDs[V any](b *Board, t *plainTable[V], name journal.Table, each func(journal.Table, string) bool) {
	t.in(b.published).ascend("", b.at, func(id string, _ V) bool { return each(name, id) })
}
