package state

import (
	"github.com/tidwall/btree"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
	"raftboard/internal/testing/planted"
)

// ClusterBoard names the cluster where a board is expected.
const ClusterBoard = ""

// State is everything that is replicated. The apply goroutine owns it; readers get Views.
type State struct {
	*tableHost
	cluster *boardpb.ClusterRecord // replaced, never changed, so that Views may keep it
	boards  map[string]*board      // with "", which keeps the idempotency keys of cluster commands
	values  values.Store           // nil: all values stay in memory

	applied, term uint64
	share                // of all boards
	diskBudget    uint64 // as the cluster's record gives it; 0: there is none
	pricesWork    bool   // the memory budget counts board.work
	deadlines     *schedule
	grants        newGrants
	delays        *schedule  // those of the kinds DeadlineDelay, DeadlineWait and DeadlineRate once more
	usedUpRates   *schedule  // and those of the last kind that hold claims back
	digests       []digestAt // of the last entries, oldest first; Views share the array
	budget        limits.Budget
	sweeps        sweepSchedule
	unsettled     map[string]bool // the boards that have follow-ups
	owing         map[string]bool // the boards whose triggers have items to post
	sparing       map[string]bool // those whose retention has spared items
	logging       map[string]int  // what the logs of each board take of their share
	logMemory     int             // the sum of that
	preparation   *preparation    // of the job
	forkSource    *published      // what the job forks
	isScratch     bool
	reportFollows bool              // see AheadOfWholeReport
	touched       map[string]*board // since the last publication
	shown         *boardMap         // what was last published of each board; Views hold copies
	stale         []*board          // whose head changed since the last digest
	enc           encoder
	txn           Txn // reused: one command runs at a time
	unhashedLoops []unhashed[boardpb.Loop]
	unhashedUsage []unhashed[boardpb.Usage]
	lastSeries    openSeries
	loops         pool[boardpb.Loop]
	usages        pool[pooledUsage]
	results       pool[boardpb.Result]
	resultLists   pool[resultList]
	attempts      pool[onlyAttempt]
	texts         Texts
	claimed       claimedPattern
	leases        pool[boardpb.Lease]
	emitted       pool[boardpb.Event]
	answer        pool[pooledAnswer]
	recordSum     Sum               // of the cluster record but its time
	served        []Served          // waits that ended, to be told to whoever holds their calls
	stirred       map[LockWait]bool // empty between two commands
	sum           Sum               // of all records and heads; the cluster record is added when the digest is taken

	lastWorker workerName
}

type digestAt struct {
	index uint64
	sum   Sum
}

// New is the state before the first entry.
func New() *State { return NewWith(nil) }

func newState(g *garbage, m *meter, store values.Store) *State {
	s := &State{
		values:      store,
		tableHost:   &tableHost{garbage: g, meter: m},
		enc:         encoder{meter: m},
		cluster:     &boardpb.ClusterRecord{GraceMs: DefaultGraceMs, Level: 1},
		boards:      map[string]*board{},
		deadlines:   newSchedule(),
		grants:      newGrants{byRecord: map[*packed]newGrant{}},
		delays:      newSchedule(),
		usedUpRates: newSchedule(),
		sweeps:      sweepSchedule{byBoard: map[string]int64{}},
		unsettled:   map[string]bool{},
		logging:     map[string]int{},
		owing:       map[string]bool{},
		sparing:     map[string]bool{},
		touched:     map[string]*board{},
		shown:       newBoardMap(8),
	}
	for i, t := range tables {
		s.txn.staged[i] = t.newStaged()
	}
	settings := DefaultSettings()
	schema, bad := CompileSchema(settings.Namespaces)
	if bad != nil {
		panic("state: the default table does not compile: " + bad.Message)
	}
	s.CreateBoard(ClusterBoard, "", settings, schema)
	s.hashRecord()
	return s
}

// T is board time, Wall is wall time, both as of the newest stamp.
func (s *State) T() int64    { return s.cluster.TMs }
func (s *State) Wall() int64 { return s.cluster.WallMs }

// Applied is the index of the newest entry in the state.
func (s *State) Applied() uint64 { return s.applied }

// Cluster is the cluster's record. Callers must not change it.
func (s *State) Cluster() *boardpb.ClusterRecord { return s.cluster }

// SetCluster changes the cluster's record through a copy.
func (s *State) SetCluster(change func(c *boardpb.ClusterRecord)) {
	c := proto.CloneOf(s.cluster)
	change(c)
	s.cluster = c
	s.hashRecord()
	s.followPrices()
}

// SetTime moves board time forward, never backwards (SPEC F-3), and wall time as nextWall says.
func (s *State) SetTime(t, wall int64) {
	wall = s.nextWall(wall)
	if t <= s.cluster.TMs && wall == s.cluster.WallMs && !planted.Bug("M9") {
		return
	}
	c := cloneCluster(s.cluster)
	c.TMs, c.WallMs = max(t, c.TMs), wall
	if planted.Bug("M9") && t > 0 { // the bug: the leader's wall clock is taken as it is
		c.TMs = t
	}
	s.cluster = c
}

// LeaveResults and ReuseResults end the use of what NewResult gave: somebody goes on with it, or nobody
// has it.
func (s *State) LeaveResults() { s.results.leave(); s.resultLists.leave() }
func (s *State) ReuseResults() { s.results.release(); s.resultLists.release() }

// Begin opens an entry; floor is the lowest index a reader's View may have.
func (s *State) Begin(index, term, floor uint64) {
	s.applied, s.term = index, term
	s.garbage.collect(floor)
}

// End closes an entry: its digest is remembered.
func (s *State) End() {
	s.digests = append(s.digests, digestAt{s.applied, s.Digest()})
	s.pinForkSource()
	if len(s.digests) > 2*DigestsKept {
		s.digests = append([]digestAt(nil), s.digests[len(s.digests)-DigestsKept:]...)
	}
}

// Digest is the digest of the whole state now.
func (s *State) Digest() Sum {
	s.hashPutOff()
	for _, b := range s.stale {
		fresh := b.headSum()
		s.sum = s.sum.minus(b.counted).plus(fresh)
		b.counted, b.isStale = fresh, false
	}
	s.stale = s.stale[:0]
	return s.sum.plus(s.clusterSum())
}

// clusterSum is the digest of the cluster's record. Time moves with every entry and is
// hashed each time, the rest when it changes.
func (s *State) clusterSum() Sum {
	e := &s.enc
	e.start('S', "")
	e.i64(s.cluster.TMs)
	e.i64(s.cluster.WallMs)
	return e.sum().plus(s.recordSum)
}

func (s *State) hashRecord() { s.recordSum = s.enc.cluster(s.cluster) }

func (e *encoder) cluster(c *boardpb.ClusterRecord) Sum {
	e.start('R', "")
	e.message(c, func(field string) bool { return field == "t_ms" || field == "wall_ms" })
	return e.sum()
}

// BoardExists tells whether a board is there; "default" is from its first write on.
func (s *State) BoardExists(name string) bool { return s.boards[name] != nil }

// Incarnation is that of a board, or "" if it is not there.
func (s *State) Incarnation(board string) string {
	if b := s.boards[board]; b != nil {
		return b.head.incarnation
	}
	return ""
}

// BoardCount is how many boards there are.
func (s *State) BoardCount() int { return len(s.boards) - 1 } // without the cluster's

// Compile returns settings and their table, or the refusal that says what is wrong with it. Boards
// that are left to the defaults share both: they are most of many.
func (s *State) Compile(settings *boardpb.BoardSettings) (*boardpb.BoardSettings, *Schema, *boardpb.Result) {
	usual := s.boards[ClusterBoard]
	if proto.Equal(settings, usual.settings) && !planted.Bug("M18") { // which notes something of each table
		return usual.settings, usual.schema, nil
	}
	for _, shared := range [...]*boardpb.BoardSettings{newBoardSettings, level3BoardSettings} {
		if proto.Equal(settings, shared) && !planted.Bug("M18") {
			return shared, newBoardSchema, nil
		}
	}
	schema, bad := CompileSchema(settings.GetNamespaces())
	return settings, schema, bad
}

// CreateBoard makes an empty board. The schema must have been compiled from the settings.
func (s *State) CreateBoard(name, incarnation string, settings *boardpb.BoardSettings, schema *Schema) {
	b := newBoard(s, name)
	b.head.incarnation = incarnation
	b.head.createdWall = s.Wall()
	b.head.restores = s.recoveredRestores()
	b.setSettings(settings, schema, 1)
	s.boards[name] = b
	s.touch(b)
}

// DropBoard removes a board completely.
func (s *State) DropBoard(name string) {
	s.Digest() // counts every stale head, this board's too
	s.sortGrants()
	b := s.boards[name]
	s.sum = s.sum.minus(b.sum).minus(b.counted)
	s.share = s.minus(b.share)
	s.deadlines.replace(name, nil)
	s.delays.replace(name, nil)
	s.usedUpRates.replace(name, nil)
	for id := range b.wanted.ids {
		s.served = append(s.served, Served{name, id, nil})
	}
	delete(s.boards, name)
	delete(s.touched, name)
	delete(s.unsettled, name)
	delete(s.owing, name)
	delete(s.sparing, name)
	s.sweeps.set(name, neverDue)
	s.noteLogs(name, 0)
	s.shown.Delete(name)
}

func (s *State) touch(b *board) {
	s.touched[b.name] = b
	s.followRetention(b)
	s.followSweep(b)
	s.followStalls(b)
	s.noteFollowUps(b)
	s.noteOwedItems(b)
	s.noteSparedItems(b)
	s.noteLogs(b.name, b.logs.memory-b.closedLogMemory())
	s.reprice(b)
	if !b.isStale {
		b.isStale = true
		s.stale = append(s.stale, b)
	}
}

// Deadline is something that may be due at a board time. Its time is a lower bound: what
// it names is looked at then, and may turn out to live longer.
type Deadline struct {
	T     int64
	Board string
	Kind  DeadlineKind
	ID    string
}

// smallNodes is the degree of trees that lose an item for each that they get: a deletion shifts a whole node.
const smallNodes = 8

func newDeadlines() *deadlineTree {
	return (*deadlineTree)(btree.NewBTreeGOptions(Deadline.Before, btree.Options{NoLocks: true, Degree: smallNodes}))
}

// DeadlineKind says what a deadline is about.
type DeadlineKind uint8

// The kinds, in the order in which they expire at one time.
const (
	DeadlineLease     DeadlineKind = iota + 1 // a lease's own expiry; ID is the key
	DeadlineDelay                             // a failed item may be claimed again; ID is the key
	DeadlineLoop                              // a loop's silence, or the end of its window
	DeadlineParts                             // a restore that nobody goes on with
	DeadlineWait                              // the end of a claim's wait; ID is its number
	DeadlineRetention                         // done items that their namespace no longer keeps
	DeadlineRate                              // grants that stop counting against a rate; ID is the pattern of the rule
	deadlineStall                             // the earliest clock of the triggers on stalls
)

// Before tells whether d is handled earlier than o.
func (d Deadline) Before(o Deadline) bool {
	switch {
	case d.T != o.T:
		return d.T < o.T
	case d.Board != o.Board:
		return d.Board < o.Board
	case d.Kind != o.Kind:
		return d.Kind < o.Kind
	}
	return d.ID < o.ID
}

// Passed is the one rule of expiry (SPEC F-4): a deadline has passed when board time has
// reached it and the grace of the newest leadership, which delays it by a minute at most.
func (s *State) Passed(e int64) bool {
	if planted.Bug("M8") { // the bug: this machine's clock says how late it is
		return s.T()+planted.WallMs()-s.Wall() >= s.When(e)
	}
	return s.T() >= s.When(e)
}

// When is the board time at which a deadline has passed, if no other leadership begins.
func (s *State) When(e int64) int64 { return when(s.cluster, e) }

func when(c *boardpb.ClusterRecord, e int64) int64 { return max(e, min(c.GraceUntilMs, e+GraceCapMs)) }

// AnyDue tells whether a deadline has passed, of whatever board.
func (s *State) AnyDue() bool {
	s.sortDueGrants()
	due := s.Passed(s.deadlines.floor) // nearly always false, and cheaper than Min
	if due {
		d, any := s.deadlines.Min()
		due = any && s.Passed(d.T)
	}
	s.delaysInGrace(func(Deadline) bool { due = true; return false })
	return due
}

// Due lists up to limit deadlines that have come, in their order.
func (s *State) Due(limit int) []Deadline {
	s.sortDueGrants()
	due := s.dueOf(s.deadlines.Scan, limit)
	s.delaysInGrace(func(d Deadline) bool {
		if len(due) < limit && !s.waitsToSettle(d) {
			due = append(due, d)
		}
		return len(due) < limit
	})
	return due
}

// DueLeases lists up to limit leases and delays of one board whose deadline has come.
func (s *State) DueLeases(board string, limit int) []Deadline {
	s.sortDueGrants()
	return s.dueOf(s.boards[board].due.Scan, limit)
}

func (s *State) dueOf(scan func(func(Deadline) bool), limit int) (due []Deadline) {
	scan(func(d Deadline) bool {
		// Passed falls as T rises, so the first that has not passed ends the scan.
		if len(due) == limit || !s.Passed(d.T) {
			return false
		}
		if !s.waitsToSettle(d) {
			due = append(due, d)
		}
		return true
	})
	return due
}

// Term is the term of the newest entry.
func (s *State) Term() uint64 { return s.term }
