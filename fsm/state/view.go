package state

import (
	"maps"
	"sort"

	"raftboard/fsm/journal"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// View is the whole state after one entry of the log. It never changes and may be held
// for any time: what it shows stays in memory while it is reachable.
type View struct {
	applied, term uint64
	memory        uint64
	disk          uint64 // what counts against the disk budget
	cluster       *boardpb.ClusterRecord
	boards        any        // see boardsOf
	digests       []digestAt // oldest first, by index
	next          int64
	rateDeadline  int64
	sweepWallMs   int64
	pending       bool
	overdue       bool
	unsettled     bool
	preparedJob   uint64
	forkSource    *published
}

// published is what a View holds of one board: copies of indexes, which share their
// records with the state, and the event blocks up to an ordinal.
type published struct {
	name     string
	at       uint64
	journal  journal.Position
	outputs  journal.Position
	head     head
	settings *boardpb.BoardSettings
	schema   *Schema
	sum      Sum // of its records
	settSum  Sum
	memory   uint64

	indexes [maxTables]any // an Index for each table of the list
	trees   any            // see treesOf
	changes eventLog
	notes   eventLog
	counts  []*boardpb.NamespaceCounts
}

// Publish makes the View of the state now. Boards that no entry touched since the last
// publication are shared with that one: it costs what was touched, however many boards there are.
func (s *State) Publish(last *View) *View {
	v := &View{applied: s.applied, term: s.term, memory: s.memory, disk: s.disk, cluster: s.cluster, digests: s.digests}
	if last == nil {
		maps.Copy(s.touched, s.boards)
	}
	for name, b := range s.touched {
		s.shown.Set(name, b.publish(s.applied))
	}
	clear(s.touched)
	v.boards = s.shown.Copy()
	v.overdue, v.sweepWallMs = s.AnyDue() || s.BoardToSweep() != "", s.sweeps.earliest()
	if d, ok := s.deadlines.Min(); ok {
		v.next, v.pending = d.T, true
	}
	if len(s.grants.byRecord) > 0 && (!v.pending || s.grants.earliest() < v.next) {
		v.next, v.pending = s.grants.earliest(), true
	}
	if d, ok := s.usedUpRates.Min(); ok {
		v.rateDeadline = d.T
	}
	if len(s.unsettled) > 0 {
		v.overdue, v.pending, v.unsettled = v.overdue || len(s.UnsettledBoards()) > 0, true, true
	}
	v.pending = v.pending || len(s.owing) > 0 // ticks look for room
	if _, key := s.CrowdedOut(nil); key != "" {
		v.overdue, v.pending = true, true
	}
	if j := s.Job(); j != nil {
		v.overdue, v.forkSource = true, s.forkSource
		if p := s.preparation; p != nil && p.result != nil {
			v.preparedJob = j.Id
		}
	}
	return v
}

func (b *board) publish(at uint64) *published {
	p := newPublished(published{
		name: b.name, at: at, journal: b.journal.End(), outputs: b.endOfOutputs(), head: b.head, settings: b.settings, schema: b.schema, sum: b.sum, settSum: b.settSum,
		changes: b.changes, notes: b.notes, counts: b.counts, memory: b.memory,
	}, publishedTrees{
		current: b.current.publish(), authors: b.authors.index.Copy(), citing: b.citations(), said: b.talk(),
		statuses: b.statuses.publish(), neededBy: b.neededBy.publish(), wide: b.publishWide(), followers: b.followers.publish(),
		locks: b.locks.publish(), sentBack: b.sentBack.publish(), loopsByName: b.loopsByName.publish(),
		references: b.references.publish(), storedBytes: b.publishStoredBytes(), erasedFiles: b.erasedFiles(),
		outdated: b.lineage.outdated.publish(), owed: b.lineage.owed.publish(), naming: b.lineage.ancestry.naming.publish(), shortcuts: b.publishShortcuts(),
		awaited: b.suspend.waits.publish(), asked: b.suspend.asked.publish(), family: b.publishFamily(),
		work: b.work.publish(), triggered: b.lineage.triggered.publish(),
	})
	if b.indexes != nil {
		p.indexes = *b.indexes
	}
	b.indexes = &p.indexes
	b.unpublished.each(func(t anyTable) { t.publish(b) })
	b.unpublished, b.uncounted = 0, nil
	return p
}

// citations are copied only when they changed: most boards cite nothing for long stretches.
func (b *board) citations() *stringSet {
	if b.shared == nil {
		b.shared = b.citing.Copy()
	}
	return b.shared
}

// Applied is the index of the newest entry the View shows, Term that entry's term.
func (v *View) Applied() uint64 { return v.applied }
func (v *View) Term() uint64    { return v.term }

// T is board time, Wall wall time, both of the newest stamp applied.
func (v *View) T() int64    { return v.cluster.TMs }
func (v *View) Wall() int64 { return v.cluster.WallMs }

// Cluster is the cluster's record. Callers must not change it.
func (v *View) Cluster() *boardpb.ClusterRecord { return v.cluster }

// Digest is the digest after the newest entry; DigestAt is known for the last 1,024.
func (v *View) Digest() [16]byte {
	sum, _ := v.DigestAt(v.applied)
	return sum
}

func (v *View) DigestAt(index uint64) ([16]byte, bool) {
	i := sort.Search(len(v.digests), func(i int) bool { return v.digests[i].index >= index })
	if i == len(v.digests) || v.digests[i].index != index {
		return [16]byte{}, false
	}
	return v.digests[i].sum.Bytes(), true
}

// Deadline is the earliest pending one, a lower bound in board time.
func (v *View) Deadline() (next int64, pending bool) { return v.next, v.pending }

// Overdue tells that deadlines are due which the bounded step left, or that a job is running: tick at once.
func (v *View) Overdue() bool { return v.overdue }

// BoardNames lists the boards in order, without the implicit default.
func (v *View) BoardNames() []string {
	var names []string
	boardsOf(v).Ascend("", func(name string, _ *published) bool {
		if name != ClusterBoard {
			names = append(names, name)
		}
		return true
	})
	return names
}

// StateBytes is the live state of all boards, as their caps count it.
func (v *View) StateBytes() uint64 {
	var n uint64
	boardsOf(v).Scan(func(_ string, b *published) bool {
		n += b.head.liveBytes
		return true
	})
	return n
}

// DefaultBoard is the board that exists by itself.
const DefaultBoard = "default"

// Board returns a board as the View shows it, or nil. Until its first write "default"
// reads as an empty board at rev 0 with the default table (SPEC F-33).
func (v *View) Board(name string) *Board {
	if p, _ := boardsOf(v).Get(name); p != nil && name != ClusterBoard {
		return &Board{published: p, view: v}
	}
	if name == DefaultBoard {
		p, _ := boardsOf(v).Get(ClusterBoard) // empty but for idempotency keys, with the default table
		settings, schema, counts := v.unwrittenDefault(p)
		empty := newPublished(published{name: name, at: p.at, settings: settings, schema: schema, head: head{settingsVersion: 1}, counts: counts},
			publishedTrees{current: &blockMap{}, authors: &authorMap{}, citing: &stringSet{}})
		return &Board{published: empty, view: v, implicit: true}
	}
	return nil
}

// Board is one board in a View. All methods are reads of one consistent state. One goroutine may
// use it: it remembers what it found out for the next read.
type Board struct {
	*published
	view      *View
	implicit  bool
	past      *past           // not nil: the board as it was at a rev
	execution string          // not "": only what was written in it
	scope     *executionScope // set together with execution
	rests     *ancestry       // nil until a mark is asked for
	meter     *meter          // set for the source of a fork
	reader    *KeyScope       // see For

	ruleStates *[]RuleState // nil until they are asked for
}

func (b *Board) Name() string                     { return b.name }
func (b *Board) Incarnation() string              { return b.head.incarnation }
func (b *Board) Implicit() bool                   { return b.implicit }
func (b *Board) Schema() *Schema                  { return b.schema }
func (b *Board) Settings() *boardpb.BoardSettings { return b.settings }
func (b *Board) T() int64                         { return b.view.T() }
func (b *Board) Wall() int64                      { return b.view.Wall() }

// Cluster is the cluster's record. Callers must not change it.
func (b *Board) Cluster() *boardpb.ClusterRecord { return b.view.cluster }

// Counts are those of the namespaces, in the order of the table. Callers must not change them.
func (b *Board) Counts() []*boardpb.NamespaceCounts { return b.counts }

// Key returns the versions of a key, or nil if it has no record.
func (b *Board) Key(key string) *Key {
	k, _ := entryTable.in(b.published).get(key, b.at)
	if b.past != nil {
		k = b.past.key(k)
	}
	return b.withholdKey(b.within(k))
}

// EntryAt returns one version of a key, from its history or spared, or nil. An erased one has only a header.
func (b *Board) EntryAt(key string, version uint64) *boardpb.Entry {
	return b.packedAt(key, version).withValue()
}

func (b *Board) packedAt(key string, version uint64) *packed {
	if k := b.Key(key); k.Retains(version) {
		return k.version(version)
	}
	if p := b.sparedVersion(key, version); p != nil && b.showsSpared(p) {
		return b.withhold(p)
	}
	return nil
}

// Keys calls each for the keys from `from` on, in order, tombstones included.
func (b *Board) Keys(from string, each func(key string, k *Key) bool) {
	if given := each; b.execution != "" || b.reader != nil {
		each = func(key string, k *Key) bool {
			k = b.withholdKey(b.within(k))
			return k == nil || given(key, k)
		}
	}
	if b.past != nil {
		each = b.past.keys(each)
	}
	entryTable.in(b.published).ascend(from, b.at, each)
}

// Lease returns a lease record, or nil; Leases walks those of keys, in their order. The lock
// of a phase is the lease of its PhaseKey.
func (b *Board) Lease(key string) *boardpb.Lease {
	rec, _ := leaseTable.in(b.published).get(key, b.at)
	if b.past != nil {
		return b.past.lease(rec).lease()
	}
	return rec.now.lease()
}

func (b *Board) Leases(from string, each func(key string, l *boardpb.Lease) bool) {
	b.LeasesAndLocks(from, func(key string, l *boardpb.Lease) bool {
		return IsLock(key) || each(key, l)
	})
}

// LeasesAndLocks walks the locks of phases and paths too.
func (b *Board) LeasesAndLocks(from string, each func(key string, l *boardpb.Lease) bool) {
	b.packedLeases(from, func(key string, l *packed) bool { return each(key, l.lease()) })
}

// PeekLeases is Leases for a walk that keeps few of them. It uses one message for all, so each must
// copy what it keeps, with CloneLease.
func (b *Board) PeekLeases(from string, each func(key string, l *boardpb.Lease) bool) {
	b.packedLeases(from, peeking(each, false))
}

// PeekLeasesAndLocks walks the locks of phases and paths too.
func (b *Board) PeekLeasesAndLocks(from string, each func(key string, l *boardpb.Lease) bool) {
	b.packedLeases(from, peeking(each, true))
}

func peeking(each func(key string, l *boardpb.Lease) bool, locks bool) func(string, *packed) bool {
	l := new(boardpb.Lease)
	return func(key string, p *packed) bool {
		if !locks && IsLock(key) {
			return true
		}
		p.readLease(l)
		return each(key, l)
	}
}

func (b *Board) packedLeases(from string, each func(key string, l *packed) bool) {
	if b.past != nil {
		b.past.miss(b.past.forgotten)
	}
	leaseTable.in(b.published).ascend(from, b.at, func(key string, rec storedLease) bool {
		l := rec.now
		if b.past != nil {
			l = b.past.lease(rec)
		}
		return l == nil || b.execution != "" && l.lease().Execution != b.execution || each(key, l)
	})
}

// Loop returns a loop, or nil; Loops walks them.
func (b *Board) Loop(id string) *boardpb.Loop {
	l, _ := loopTable.in(b.published).get(id, b.at)
	return l
}

// ConflictCount is who met conflicts on a key, or nil.
func (b *Board) ConflictCount(key string) *boardpb.ConflictCount {
	c, _ := conflictTable.in(b.published).get(key, b.at)
	return c
}

func (b *Board) Loops(each func(id string, l *boardpb.Loop) bool) {
	loopTable.in(b.published).ascend("", b.at, each)
}

// Closed tells whether the board takes no more writes.
func (b *Board) Closed() bool { return b.head.closedRev > 0 }

// OldestRev is the oldest rev a reader of changes may still start at.
func (b *Board) OldestRev() uint64 { return b.head.oldestRev() }

func (h *head) oldestRev() uint64 { return max(h.trimmedChange, h.compactedRevMinusOne()) + 1 }

func (h *head) compactedRevMinusOne() uint64 {
	if h.compactedRev == 0 {
		return 0
	}
	return h.compactedRev - 1
}

// Events calls each for the events at (rev, sub) and behind it, changes and notes merged
// in order. It tells the oldest rev from which the kinds asked for are complete.
func (b *Board) Events(rev uint64, sub uint32, withNotes bool, each func(*boardpb.Event) bool) (oldest uint64) {
	oldest = b.head.trimmedChange + 1
	if withNotes {
		oldest = max(oldest, b.head.trimmedNote+1)
	}
	if rev < oldest {
		return oldest
	}
	c, n := b.changes.seekOr(rev, sub), b.notes.seekOr(rev, sub)
	if planted.Bug("M18") { // the bug: nothing is told of what a snapshot brought
		restored, _ := planted.Noted(b.schema).(uint64)
		c = max(c, restored)
	}
	var change, note *boardpb.Event
	for {
		if change == nil && c < b.changes.next {
			change = b.changes.at(c)
		}
		if note == nil && withNotes && n < b.notes.next {
			note = b.notes.at(n)
		}
		switch {
		case change == nil && note == nil:
			return oldest
		case note == nil || change != nil && eventBefore(change, note):
			if !each(change) {
				return oldest
			}
			c, change = c+1, nil
		default:
			if !each(note) {
				return oldest
			}
			n, note = n+1, nil
		}
	}
}

func (l *eventLog) seekOr(rev uint64, sub uint32) uint64 {
	if l.len() == 0 {
		return l.next
	}
	return l.seek(rev, sub)
}

func eventBefore(a, b *boardpb.Event) bool {
	return a.Rev < b.Rev || a.Rev == b.Rev && a.Sub < b.Sub
}
