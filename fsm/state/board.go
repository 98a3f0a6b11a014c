package state

import (
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"slices"
	"strings"

	"raftboard/fsm/journal"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
)

// board is one board as the apply goroutine holds it: its records, and beside them the
// orders that are derived from the records and never stored.
type board struct {
	name     string
	head     head
	settings *boardpb.BoardSettings
	schema   *Schema
	settSum  Sum
	meter    *meter

	tables      [maxTables]any  // a *Table for each of the list
	indexes     *[maxTables]any // the Index that each published last, within that publication; nil before the first
	unpublished tableSet        // changed since then
	journal     *journal.Journal
	outputs     *journal.Journal // see noteOutput

	same    map[string]*sameIndex // by append key, as far as it was asked for
	seed    maphash.Seed
	wanted  waitOrder
	changes eventLog
	notes   eventLog
	traces  *traceIndex // nil unless something was erased lately
	sum     Sum         // of all of these
	counted Sum         // of the head, as it is in the state's sum
	surplus int         // the sum of surplusOfLease
	share               // as it is in the state's total

	leaseTotals  leaseTotals
	loading      loadProgress
	leasesExempt int // the sum of exemptOfLease
	unindexed    int // the price of loaded lease states, until recount has counted them

	counts    []*boardpb.NamespaceCounts // by namespace; Views hold them, see count
	uncounted []bool                     // by namespace: nobody was shown its counts yet; nil: all were shown
	last      struct {                   // the namespace that was asked for last: a command asks for it many times
		key   string
		space *Space
	}
	keys     *keyDirectory
	holdings holdingList
	current  order         // what the keys hold now, by rev
	authors  authors       // of those items
	old      replacedOrder // versions of set-like keys and earlier states
	named    replacedOrder // those versions that items name, which old leaves out
	aging    replacedOrder // what expires by age, with the time at which it is due in place of a rev
	citing   stringSet     // cited NUL citing: refs
	shared   *stringSet    // the copy of citing that Views hold; nil: it has changed
	idle     stringSet     // marks that nothing kept needs: see followMark
	said     stringSet     // places of messages, see deskOrder
	talked   *stringSet    // the copy of said that Views hold; nil: it has changed
	paths    numberMap     // of the files there are, to their numbers
	tombs    stringSet     // rev key: keys of which only numbers are left
	due      deadlineList  // of leases and delays of this board
	idem     idemOrder
	nonces   map[string]string // principal NUL nonce → loop that lives
	active   stringSet         // principal NUL loop, of those that are not silent either

	loopsByName links // see placeAmongLoops
	workers     links // their active loops

	endedLoops    stringSet     // check time, loop: the order in which they give way
	finished      stringMap     // the ready items with finished work, from the host and key to the key
	queues        []*readyQueue // by namespace; see queueOf
	patterns      patternQueues
	statuses      statusIndex
	rules         patternMap[*ruleIndex]
	fairRules     int    // how many of them are fair
	budgets       int    // how many they have in all
	groupBytes    int    // what the records of their groups count against the memory budget
	ruledKey      string // whose rules were asked for last: a grant asks several times
	ruledBy       []*ruleIndex
	triggers      triggerIndex
	firingBytes   int // what the firings count against the memory budget
	countsBytes   int // and the counts of items
	reviewBytes   int // and the reviews and pointers
	logs          logIndex
	day           daySize
	references    totals      // to files, by hash and size
	referredBytes uint64      // of those files
	store         *storeIndex // only the cluster's board has one
	after         afterIndex
	lineage       lineageIndex
	suspend       suspendIndex
	family        *stringMap // the children of jobs (see lineage_family.go)
	shownFamily   *stringMap // the copy of family that Views hold; nil after a change
	adopted       int        // how many of them a job has only taken over
	neededBy      links
	onceNeededBy  links      // the same for dependents that are done or cancelled
	wide          *wideIndex // what those two leave out (see queue_needs_index.go)
	doneFollowers links      // from the entries of after to the done items that have them
	followers     links
	locks         links           // on paths: by holder, then loop NUL item NUL key
	work          links           // see followWork
	workMemory    int             // its price
	sentBack      links           // by worker, then rev and key
	expiring      []expiringItems // by namespace
	retention     Deadline        // when the next of those goes; zero: never
	stallCheck    int64           // the time of its deadline for stalls, or 0

	taken           []*boardpb.Lease // ready items that have left the queues for earlier steps of the open Txn
	retentionPutOff bool             // see PutOffRetention
	isStale         bool
	claimedLast     *section // where Prefetch expects the next claims
}

// head holds the numbers of a board. A Txn works on a copy.
type head struct {
	rev                 uint64
	incarnation         string
	settingsVersion     uint64
	liveBytes           uint64
	large               values.Totals // of versions and steps; derived, so no digest or snapshot has it
	versionFloor        uint64
	generationFloor     uint64
	nextQueuePos        uint64
	compactedRev        uint64
	createdWall         int64
	forgottenRev        uint64
	closedRev           uint64
	restores            uint64
	oldestAudit         uint64
	nextAudit           uint64
	execution           string
	executionRev        uint64
	forgottenConflicts  uint64
	forgottenExecutions uint64
	trimmedChange       uint64
	trimmedNote         uint64
	noteSecond          uint64
	keys                uint64
	files               fileHead
	counters            Counters
}

// Counters is boardpb.Counters by value: it changes with nearly every command.
type Counters struct {
	Sets, Appends, Deletes, Conflicts, PersistentConflicts, Claims, Reclaims, Expiries,
	FenceRejections, Refusals, NotesSuppressed, Completes, LateRenewals, CrossReads, ReadsDropped, ReadsUnpaired, Parks uint64
}

func newBoard(s *State, name string) *board {
	b := &board{
		meter:   s.meter,
		name:    name,
		seed:    maphash.MakeSeed(),
		head:    head{nextQueuePos: 1, oldestAudit: 1, nextAudit: 1, files: newFileHead()},
		idem:    newIdemOrder(),
		authors: newAuthors(),
		logs:    logIndex{lost: new(lostIndex)},
		keys:    &keyDirectory{all: map[string]*keyRecords{}, meter: s.meter},
	}
	for i, t := range tables {
		b.tables[i] = t.create(s)
	}
	b.startJournal(s) // which gives these two tables hosts of their own
	entryTable.on(b).keys, entryTable.on(b).part = b.keys, entriesOf
	leaseTable.on(b).keys, leaseTable.on(b).part = b.keys, leaseOf
	return b
}

func revKey(rev uint64, key string) string {
	var b strings.Builder
	b.Grow(8 + len(key))
	writeNumber(&b, rev)
	b.WriteString(key)
	return b.String()
}

func writeNumber(b *strings.Builder, n uint64) {
	var text [8]byte
	binary.BigEndian.PutUint64(text[:], n)
	b.Write(text[:])
}

// numberKey has the order of the numbers.
func numberKey(n uint64) string { return revKey(n, "") }

// replaced is a version that gave way to a newer one, placed by the rev that replaced it: what a
// compaction gives up first is what the fewest revs need. A txn may write one key several times at one
// rev. An earlier state has a kind where a version has its number.
type replaced struct {
	by      uint64 // a rev
	version uint64
	key     *string // see keyRef
}

func (r replaced) Before(o replaced) bool {
	if r.by != o.by {
		return r.by < o.by
	}
	return r.version < o.version || r.version == o.version && *r.key < *o.key
}

func splitRevKey(rk string) (uint64, string) {
	return binary.BigEndian.Uint64([]byte(rk[:8])), rk[8:]
}

// holding is a live lease among those of its loop, by its own expiry.
type holding struct {
	loop    string
	expires uint64
	key     string
}

func holdingOf(l *boardpb.Lease) holding { return holding{l.Loop, uint64(l.ExpiresTMs), l.Key} }

func (h holding) Before(o holding) bool {
	if order := strings.Compare(h.loop, o.loop); order != 0 {
		return order < 0
	}
	return h.expires < o.expires || h.expires == o.expires && h.key < o.key
}

func (b *board) setSettings(settings *boardpb.BoardSettings, schema *Schema, version uint64) {
	b.swapSettings(settings, schema, version)
	b.recount()
}

func (b *board) swapSettings(settings *boardpb.BoardSettings, schema *Schema, version uint64) {
	b.settings, b.schema = settings, schema
	b.last.key, b.last.space = "", nil
	b.head.settingsVersion = version
	var e encoder
	e.start('T', b.name)
	e.message(settings, nil)
	b.settSum = e.sum()
}

// count changes the counts of a key's namespace, through a copy if a View holds them.
func (b *board) count(key string, change func(c *boardpb.NamespaceCounts)) {
	space := b.space(key)
	if space == nil {
		return
	}
	if b.uncounted == nil {
		b.counts, b.uncounted = slices.Clone(b.counts), make([]bool, len(b.counts))
	}
	if !b.uncounted[space.Number] {
		b.counts[space.Number], b.uncounted[space.Number] = cloneCounts(b.counts[space.Number]), true
	}
	change(b.counts[space.Number])
}

// space is the namespace of a key, or nil.
func (b *board) space(key string) *Space {
	if b.last.key != key || key == "" {
		if b.last.key = key; b.last.space == nil || IsLock(key) || !b.last.space.Pattern.Match(key) { // namespaces do not overlap
			b.last.space = b.schema.Find(key)
		}
	}
	return b.last.space
}

func (b *board) headSum() Sum { return headSum(b.name, &b.head, &b.changes, &b.notes, b.settSum) }

func headSum(board string, h *head, changes, notes *eventLog, settSum Sum) Sum {
	var e encoder
	e.start('H', board)
	e.str(h.incarnation)
	e.str(h.execution)
	e.u64(h.executionRev)
	e.u64s([]uint64{h.rev, h.settingsVersion, h.liveBytes, h.versionFloor, h.generationFloor,
		h.nextQueuePos, h.compactedRev, h.forgottenRev, h.trimmedChange, h.trimmedNote, h.noteSecond, h.keys,
		h.closedRev, h.restores, h.oldestAudit, h.nextAudit, h.forgottenConflicts, h.forgottenExecutions})
	e.i64(h.createdWall)
	c := &h.counters
	e.u64s([]uint64{c.Sets, c.Appends, c.Deletes, c.Conflicts, c.PersistentConflicts, c.Claims, c.Reclaims,
		c.Expiries, c.FenceRejections, c.Refusals, c.NotesSuppressed, c.Completes, c.LateRenewals, c.CrossReads,
		c.ReadsDropped, c.ReadsUnpaired, c.Parks})
	e.u64s([]uint64{changes.first, changes.next, notes.first, notes.next})
	f := &h.files
	e.u64s([]uint64{f.next, f.count, f.bytes, f.oldestChange, f.nextChange, f.changeBytes, f.trimmed})
	return e.sum().plus(settSum)
}

func (b *board) maxHistory() int {
	return int(cmp.Or(b.settings.GetHistoryVersions(), DefaultHistoryVersions))
}

func (b *board) maxTombstones() int {
	return int(cmp.Or(b.settings.GetMaxTombstones(), DefaultTombstones))
}

func (b *board) maxAudit() uint64 { return uint64(cmp.Or(b.settings.GetMaxAudit(), DefaultAudit)) }

func (b *board) leaseStates() int {
	return int(cmp.Or(b.settings.GetLeaseStates(), DefaultLeaseStates))
}

// Retention is how many changes and notes a feed keeps by its settings, and how old in board
// time a change may get (SPEC F-32).
func Retention(s *boardpb.BoardSettings) (changes, notes uint64, ageMs int64) {
	return cmp.Or(s.GetMaxChanges(), DefaultChanges), cmp.Or(s.GetMaxNotes(), DefaultNotes), cmp.Or(s.GetMaxChangeAgeMs(), DefaultChangeAgeMs)
}

// Hoards tells whether a board is set to keep more events than one is by default. Only what such
// boards keep is counted together: the others may be as many as there can be boards.
func Hoards(s *boardpb.BoardSettings) bool {
	changes, notes, _ := Retention(s)
	return changes > DefaultChanges || notes > DefaultNotes
}

// EventRoom is how many events a board may be set to keep beside those that hoard. Linear in the
// number of boards: an operator's act.
func (s *State) EventRoom(beside string) uint64 {
	room := uint64(MaxEvents)
	for name, b := range s.boards {
		if name != beside && Hoards(b.settings) {
			changes, notes, _ := Retention(b.settings)
			room -= min(room, changes+notes)
		}
	}
	return room
}

func (b *board) maxBytes() uint64 { return cmp.Or(b.settings.GetMaxBoardBytes(), DefaultBoardBytes) }

// idemOrder finds the idempotency keys that lapse first, and counts them per principal.
type idemOrder struct {
	byTime  *stringMap     // time id → id
	byOwner *stringMap     // principal NUL time id → id
	count   map[string]int // by principal

	stepBytes int // of the remembered answers to work batches, also those in windows
}

func newIdemOrder() idemOrder {
	// Each write of a lane deletes a key and adds one. If the keys just fill a node, that merges and
	// splits it every time, so the nodes are small.
	const degree = 6
	return idemOrder{byTime: newStringMap(degree), byOwner: newStringMap(degree), count: map[string]int{}}
}

// Stranded counts the keys with a live entry, or a lease that is not free, which a new
// table would leave without a namespace or under another mode. Linear in the board: an
// operator's act.
func (x *Txn) Stranded(schema *Schema) (first string, n int) {
	if x.KeepsIndexes(schema) {
		return "", 0
	}
	check := func(key string) {
		old, next := x.b.schema.Find(key), schema.Find(key)
		if next == nil || old != nil && old.Mode != next.Mode {
			if n++; first == "" {
				first = key
			}
		}
	}
	entryTable.on(x.b).scan(func(key string, r *Record[*Key]) bool {
		if !r.newest().newest().Deleted {
			check(key)
		}
		return true
	})
	leaseTable.on(x.b).scan(func(key string, r *Record[storedLease]) bool {
		l := r.newest().now.lease()
		if IsLock(key) {
			return true // a lock is in no namespace
		}
		if l.State != boardpb.LeaseState_LEASE_STATE_FREE && !l.Posted {
			check(key)
		}
		return true
	})
	return first, n
}

// SetSettings replaces the settings; the Txn must commit.
func (x *Txn) SetSettings(settings *boardpb.BoardSettings, schema *Schema) uint64 {
	version := x.head.settingsVersion + 1
	x.forgetUsage(schema)
	x.restartSweep()
	if x.KeepsIndexes(schema) {
		x.b.swapSettings(settings, schema, version)
	} else {
		x.b.setSettings(settings, schema, version)
	}
	x.head.settingsVersion = version
	return version
}
