package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

var loopTable = new(plainTable[*boardpb.Loop])              // constant: by id
var conflictTable = new(plainTable[*boardpb.ConflictCount]) // constant: by key
var rateTable = new(plainTable[*boardpb.NoteRate])          // constant: by principal

// Txn is the only mutator. It collects changes to one board and applies them at Commit;
// until then nothing is written, so a refused command leaves nothing behind.
type Txn struct {
	s    *State
	b    *board
	cmd  *boardpb.Command
	head head

	staged  [maxTables]interface{ reset() } // a *staged for each table of the list
	changed tableSet                        // those that hold something
	answers []answered
	events  []*boardpb.Event
	matched int // so many of them have been compared with the triggers
	earlier earlierSteps
	erased  []erasedRecord // whose traces go at Commit

	unpacked   unpackedLeases
	source     leasePeek       // see itemOf
	needsOf    *boardpb.Lease  // the item whose gaps were looked at last
	needs      []*boardpb.Need // and its needs then
	shortPast  [2]*packed      // room for storeLease
	doneHeader packed          // the same

	leaseChanges [32]leaseChange // room for commitLeases

	rules      []*ruleIndex  // those that it changed, or counts for
	turns      []*turnGroup  // the same for groups under fair rules
	groups     []*afterGroup // the same for entries of after
	groupsOf   *board        // which has those
	newLinks   newLinks
	relinked   int    // leases that are staged only for their count of dependents
	steering   bool   // see Steer
	settling   bool   // it advances follow-ups
	withdrawer string // the ownItem of the withdrawal that is being staged

	rechecked     bool     // see RecheckFeeders
	soughtCircles bool     // see followFeedingJobs
	addedTo       []string // the patterns that outdateEarlyFollowers has looked at
	batchWith     string   // see InBatchWith
	newlyOwed     []string // the prefixes of the triggers that owed no item before

	attaches      bool   // it has written a version with files
	attachedBytes uint64 // of those that did not count for the board before

	paths         *numberMap              // of the files that this Txn leaves; nil: as they were
	oldFrom       replaced                // up to where history was given up for room
	cited         []string                // refs that this Txn cites
	newPairs      int                     // of those staged
	modified      map[string][]string     // what new versions changed, by phase
	erasedPhases  []string                // whose earlier states lose their texts at Commit
	served        []Served                // told at Commit
	compactEvents uint64                  // events before this rev go at Commit
	lostStates    map[stateOf]int         // earlier states that go at Commit
	trimmedOnly   map[*boardpb.Lease]bool // leases that were staged for no other reason
	blanks        map[string][]*packed    // by key: what takes the place of erased versions in its history
}

func lookup[V any](x *Txn, t *plainTable[V], key string) (V, bool) {
	if at := t.staged(x).lookup(key); at != nil {
		return at.v, !at.drop
	}
	return t.on(x.b).get(key)
}

// BeginTxn opens the one Txn on a board, which must exist. The command names whom events
// are from; nil stands for the board itself (expiry).
func (s *State) BeginTxn(boardName string, cmd *boardpb.Command) *Txn {
	x := &s.txn
	x.s, x.b, x.cmd = s, s.boards[boardName], cmd
	x.Discard()
	clear(x.unpacked.list)
	x.unpacked.list, x.steering, x.settling, x.withdrawer = x.unpacked.list[:0], false, false, ""
	s.leases.release()
	s.loops.release()
	s.usages.release()
	s.attempts.release()
	return x
}

// Discard forgets everything staged. The Txn may go on.
func (x *Txn) Discard() {
	x.changed.each(func(t anyTable) { x.staged[t.describe().position].reset() })
	x.changed, x.relinked, x.matched = 0, 0, 0
	x.attaches, x.attachedBytes = false, 0
	x.soughtCircles, x.addedTo = false, nil
	x.rechecked, x.newlyOwed, x.needsOf, x.needs = false, nil, nil, nil
	x.discardRules()
	x.discardTurns()
	x.discardGroups()
	x.discardSteps()
	entryTable.staged(x).seen, leaseTable.staged(x).seen = stagedChange[*Key]{}, stagedChange[*boardpb.Lease]{}
	x.newLinks.reset()
	clear(x.answers)
	x.answers = x.answers[:0]
	x.served, x.trimmedOnly, x.erasedPhases = nil, nil, nil
	x.erased = nil
	x.modified, x.cited, x.oldFrom, x.paths = nil, nil, replaced{}, nil
	clear(x.events)
	x.events = x.events[:0]
	x.s.emitted.release()
	x.s.answer.release()
	x.blanks = nil
	x.head, x.newPairs, x.compactEvents, x.lostStates = x.b.head, 0, 0, nil
}

// T is board time, Wall wall time; Passed and When are the rule of expiry.
func (x *Txn) T() int64            { return x.s.T() }
func (x *Txn) Wall() int64         { return x.s.Wall() }
func (x *Txn) Passed(e int64) bool { return x.s.Passed(e) }
func (x *Txn) When(e int64) int64  { return x.s.When(e) }

// Cluster is the cluster's record. Callers must not change it.
func (x *Txn) Cluster() *boardpb.ClusterRecord { return x.s.cluster }

// AnyDue tells whether a deadline has passed, of whatever board.
func (x *Txn) AnyDue() bool { return x.s.AnyDue() }

// Rev is the revision this commit takes if it emits an event; Head is the one before.
func (x *Txn) Rev() uint64  { return x.head.rev + 1 }
func (x *Txn) Head() uint64 { return x.head.rev }

// BoardName, Incarnation, Settings and Schema describe the board.
func (x *Txn) BoardName() string                        { return x.b.name }
func (x *Txn) Incarnation() string                      { return x.b.head.incarnation }
func (x *Txn) Settings() *boardpb.BoardSettings         { return x.b.settings }
func (x *Txn) SettingsVersion() uint64                  { return x.b.head.settingsVersion }
func (x *Txn) Schema() *Schema                          { return x.b.schema }
func (x *Txn) Space(key string) *Space                  { return x.b.space(key) }
func (x *Txn) Command() *boardpb.Command                { return x.cmd }
func (x *Txn) Counters() *Counters                      { return &x.head.counters }
func (x *Txn) Counts(s *Space) *boardpb.NamespaceCounts { return x.b.counts[s.Number] }
func (x *Txn) LiveBytes() uint64                        { return x.head.liveBytes }
func (x *Txn) OldestRev() uint64                        { return x.head.oldestRev() }
func (x *Txn) ClosedRev() uint64                        { return x.head.closedRev }

// Close makes this commit the one that closed the board.
func (x *Txn) Close() { x.head.closedRev = x.Rev() }

// Key returns the versions of a key, or nil if it has no record.
func (x *Txn) Key(key string) *Key { return entryTable.staged(x).orStored(key, x.b.key) }

// Entry returns the version at which a key stands (see Key.Top), which may be a tombstone, or nil.
func (x *Txn) Entry(key string) *boardpb.Entry {
	if k := x.Key(key); k != nil {
		return k.Top(x.Space(key))
	}
	return nil
}

// NextVersion is the version a write to the key gets. A key without a record starts
// above the floor that dropped tombstones left, one of a fork above what it was in the source.
func (x *Txn) NextVersion(key string) uint64 {
	from := x.floor(key).GetVersion()
	if k := x.Key(key); k != nil {
		return max(k.newest().Version, from) + 1
	}
	return max(x.head.versionFloor, from) + 1
}

// FirstGeneration is what the first grant of a key without a lease record exceeds.
func (x *Txn) FirstGeneration(key string) uint64 {
	return max(x.head.generationFloor, x.floor(key).GetGeneration(), x.liftedGeneration())
}

// NextGeneration is the one after a generation of a key, and above what a fork or a restore
// asks for.
func (x *Txn) NextGeneration(key string, after uint64) uint64 {
	return max(after, x.floor(key).GetGeneration(), x.liftedGeneration()) + 1
}

// PutEntry appends a version. The caller fills in what was written; who, when and the
// numbers are filled in here.
func (x *Txn) PutEntry(e *boardpb.Entry, keepAll bool) {
	e.Version = x.NextVersion(e.Key)
	e.Rev, e.TMs, e.WallMs = x.Rev(), x.T(), x.Wall()
	e.ActingFor, e.Execution = x.actingBy(), x.head.execution
	e.Author, e.Loop = x.authorOfEntry()
	k := x.Key(e.Key)
	e.First = k == nil
	wasLive := k.Live()
	next := newKey(k)
	stored := x.s.ownValue(x.s.enc.packEntry(x.b.name, e))
	if len(e.Attachments) > 0 {
		x.noteAttached(e.Attachments)
	}
	next.add(stored)
	x.head.addVersion(e)
	for !keepAll && !next.HasAppended() && len(next.versions) > x.b.maxHistory() {
		x.dropOldest(e.Key, next)
	}
	switch {
	case wasLive && stored.Deleted:
		x.head.keys--
	case !wasLive && !stored.Deleted:
		x.head.keys++
	}
	entryTable.put(x, e.Key, next, false)
}

// author is the principal and the loop of the command.
func (x *Txn) author() (principal, loop string) { return Principal(x.cmd.GetActor()), x.cmd.GetLoop() }

// actingBy is the operator behind a command that acts for somebody.
func (x *Txn) actingBy() string {
	if a := x.cmd.GetActor(); a.GetActingFor() != "" {
		return a.Principal
	}
	return ""
}

// Lease returns the lease record of a key, or nil. Callers must not change it: they put
// a changed copy. It is valid until the next Txn begins.
func (x *Txn) Lease(key string) *boardpb.Lease {
	return leaseTable.staged(x).orStored(key, x.LeaseBefore)
}

// PutLease replaces a lease record. Its place in the queue follows from its state, and
// the number of live leases of the loops concerned is kept.
func (x *Txn) PutLease(l *boardpb.Lease) {
	x.s.meter.spend(leaseWork)
	old := x.Lease(l.Key)
	if isDone(old) && !isDone(l) {
		x.s.attempts.leave() // its attempt may be from AddPrevious, and answers and later states will keep it now
	}
	x.notePosting(old, l)
	x.endSpending(old, l)
	x.endLeaseScopes(old, l)
	x.forgetAttempts(old, l)
	x.followOwnWait(old, l)
	x.noteFirstAssignee(old, l)
	x.countReplacedLists(old, l)
	x.updateLineage(old, l)
	x.linkNeeds(old, l)
	flipped := x.linkAfter(old, l)
	x.checkStart(old, l)
	x.countForRules(old, l)
	forgetDiskLimits(old, l)
	x.placeInQueue(l)
	x.countForTurns(old, l)
	if old == nil {
		x.head.liveBytes += leaseOverhead + lockKeyBytes(l.Key)
	}
	l.First = old == nil || old.First && old.Rev == l.Rev
	if l.Rev == x.changeRev() {
		l.Execution = x.head.execution
	}
	if was, is := holder(old), holder(l); was != is {
		x.addHold(was, l.Key, -1)
		x.addHold(is, l.Key, +1)
	}
	leaseTable.put(x, l.Key, l, false)
	x.updateDependents(old, l)
	x.updateFollowers(flipped)
	x.tellDescendants(old, l)
	x.tellWaits(old, l)
}

func holder(l *boardpb.Lease) string {
	if l != nil && l.State == boardpb.LeaseState_LEASE_STATE_HELD {
		return l.Loop
	}
	return ""
}

func (x *Txn) addHold(loop, key string, n int) {
	if old := x.Loop(loop); old != nil {
		l := x.CloneLoop(old)
		if n > 0 {
			x.noteHeldTogether(l, key)
		}
		l.Holds = uint32(int(l.Holds) + n)
		x.PutLoop(l)
	}
}

// Loop returns a loop, or nil; PutLoop replaces it; DropLoop forgets it and its window.
func (x *Txn) Loop(id string) *boardpb.Loop {
	l, _ := lookup(x, loopTable, id)
	return l
}

func (x *Txn) PutLoop(l *boardpb.Loop) {
	loopTable.put(x, l.Id, l, false)
	if l.State == boardpb.LoopState_LOOP_STATE_ENDED && x.FileSeen(l.Id) != nil {
		seenTable.put(x, l.Id, nil, true)
	}
}

func (x *Txn) DropLoop(id string) {
	loopTable.put(x, id, nil, true)
	x.dropAnswers(id)
}

// KeepOnlyNewest gives up the history of a key that this Txn wrote, but for the versions that items name.
func (x *Txn) KeepOnlyNewest(key string) {
	next := newKey(x.Key(key))
	for len(next.versions) > 1 {
		x.dropOldest(key, next)
	}
	entryTable.put(x, key, next, false)
}

// ShrinkTo gives up the oldest versions of a key that this Txn wrote, until the board has at most so many
// live bytes. The newest version stays, and so do those that items name.
func (x *Txn) ShrinkTo(key string, liveBytes uint64) {
	next := newKey(x.Key(key))
	for len(next.versions) > 1 && x.head.liveBytes > liveBytes {
		x.dropOldest(key, next)
	}
	entryTable.put(x, key, next, false)
}

// LoopCount is how many loops the board remembers.
func (x *Txn) LoopCount() int { return loopTable.on(x.b).len() }

// OldestEndedLoop is the id of the loop that ended longest ago, or "". What this Txn staged does not show.
func (x *Txn) OldestEndedLoop() (id string) {
	if at, found := x.b.endedLoops.Min(); found {
		_, id = splitRevKey(at)
	}
	return id
}

// LoopByNonce finds the live loop a nonce of a principal opened.
func (x *Txn) LoopByNonce(principal, nonce string) *boardpb.Loop {
	return x.Loop(x.b.nonces[principal+"\x00"+nonce])
}

// Holdings lists up to limit leases a loop holds, those whose own expiry is next first;
// due asks only for those whose own expiry has passed. What this Txn staged does not show.
func (x *Txn) Holdings(loop string, limit int, due bool) []string {
	var keys []string
	x.s.holdingsOf(x.b).Ascend(holding{loop: loop}, func(h holding) bool {
		if h.loop != loop || len(keys) == limit || due && !x.Passed(int64(h.expires)) {
			return false
		}
		keys = append(keys, h.key)
		return true
	})
	return keys
}

// Kept returns what was answered to an idempotency key, or nil; PutKept and DropKept change the memory.
func (x *Txn) Kept(id string) *boardpb.Kept {
	if at := keptTable.staged(x).lookup(id); at != nil {
		return at.v
	}
	k, _ := keptTable.on(x.b).get(id)
	return k.kept()
}
func (x *Txn) PutKept(k *boardpb.Kept) { keptTable.put(x, k.Id, k, false) }
func (x *Txn) DropKept(id string)      { keptTable.put(x, id, nil, true) }

// IdemCount is how many idempotency keys the board and the principal have.
func (x *Txn) IdemCount(principal string) (board, own int) {
	return x.b.idem.byTime.Len(), x.b.idem.count[principal]
}

// AnyIdemLapsed tells whether the board's oldest idempotency key has had its time.
func (x *Txn) AnyIdemLapsed() bool {
	at, _, found := x.b.idem.byTime.Min()
	if !found {
		return false
	}
	keptTMs, _ := splitRevKey(at)
	return x.T() >= int64(keptTMs)+IdemKeptMs
}

// OldestIdem lists up to limit idempotency keys of the board, the oldest first, and up to
// limit of the principal.
func (x *Txn) OldestIdem(principal string, limit int) (board, own []*boardpb.Kept) {
	x.b.idem.byTime.Scan(func(_, id string) bool {
		board = append(board, x.Kept(id))
		return len(board) < limit
	})
	x.b.idem.byOwner.Ascend(principal+"\x00", func(at, id string) bool {
		if !strings.HasPrefix(at, principal+"\x00") {
			return false
		}
		own = append(own, x.Kept(id))
		return len(own) < limit
	})
	return board, own
}

// Conflicts returns the running conflicts on a key, or nil; PutConflicts replaces them
// and drops an empty list.
func (x *Txn) Conflicts(key string) *boardpb.ConflictCount {
	c, _ := lookup(x, conflictTable, key)
	return c
}
func (x *Txn) PutConflicts(c *boardpb.ConflictCount) { conflictTable.put(x, c.Key, c, len(c.By) == 0) }

// NoteAllowed counts one refusal note of a principal, and tells whether it may be kept.
func (x *Txn) NoteAllowed(principal string) bool {
	r := x.rate(principal)
	if r.Count >= NotesPerSecond {
		return false
	}
	r.Count++
	rateTable.put(x, principal, r, false)
	return true
}

// rate is what a principal was refused within the running second, to be changed and put.
func (x *Txn) rate(principal string) *boardpb.NoteRate {
	if second := uint64(x.T() / 1000); second != x.head.noteSecond {
		x.head.noteSecond = second
		rateTable.on(x.b).index.Scan(func(name string, _ *Record[*boardpb.NoteRate]) bool {
			rateTable.put(x, name, nil, true)
			return true
		})
	}
	r, _ := lookup(x, rateTable, principal)
	return &boardpb.NoteRate{Principal: principal, Count: r.GetCount(), Audited: r.GetAudited(), Summed: r.GetSummed()}
}

// Emit stages an event: who, when and the number are filled in here.
func (x *Txn) Emit(ev *boardpb.Event) {
	ev.Rev, ev.Sub, ev.TMs, ev.WallMs = x.Rev(), uint32(len(x.events)-x.earlier.events), x.T(), x.Wall()
	ev.Execution = x.head.execution
	if c := x.cmd; c != nil {
		author, loop := x.author()
		ev.Author, ev.ActingFor = author, x.actingBy()
		if ev.Loop == "" {
			ev.Loop = loop
		}
		ev.Seq, ev.IdempotencyKey, ev.CallId = c.Seq, c.IdempotencyKey, c.CallId
		if l := x.Loop(c.Loop); l != nil {
			ev.Label = l.Label
		}
	}
	x.events = append(x.events, ev)
}
