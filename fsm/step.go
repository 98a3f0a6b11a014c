package fsm

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/attempts"
	"raftboard/fsm/board"
	"raftboard/fsm/erase"
	"raftboard/fsm/files"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
	"raftboard/fsm/steer"
	"raftboard/fsm/transcript"
	"raftboard/fsm/trigger"
	"raftboard/internal/testing/planted"
)

// machine is the deterministic function: (state, stamp, command) → result. It knows no
// clock, no dice, no disk, no logger. What a command may answer depends on the state and
// on the command alone, so every node comes to the same state at the same index.
type machine struct {
	state *state.State
	rest  []string // leases that became free, for claims that wait: more than fit the command's commit
	room  int      // deadlines that this entry may still look at beside those its commands name
	scan  int      // and of items that a claim_next may be offered
	steps board.Steps
	ahead prepared // of the command that runs

	hasher state.BodyHasher

	alone  bool // nobody waits for what the commands answer
	traced bool // but a trace shows it

	commitsEachStep bool // tests set it, to compare steps that share a commit with those that do not
}

func newMachine(s *state.State) *machine {
	board.PrepareJob(s) // a snapshot says how far the job was, and does not hold the half-built board
	return &machine{state: s}
}

// begin opens an entry. Its commands share one time, and so one share of what else is due: with a
// share each, a batch behind an election would look at thousands of leases before it is answered.
func (m *machine) begin() {
	m.room, m.scan = state.ExpiriesPerEntry, state.ClaimScan
	m.state.Budget().Begin(!entriesAreUnbounded(m.state))
}

// step applies one command; its answer is nil if nobody waits for it. An error is not a refusal: it says
// that this binary does not understand the entry, and must stop instead of skipping it.
func (m *machine) step(stamp *boardpb.Stamp, c *boardpb.Command) (*boardpb.Result, error) {
	if c.Op == nil {
		if planted.Bug("M34a") { // the bug: what is not known is skipped
			return ok(), nil
		}
		return nil, fmt.Errorf("a command this binary (feature level %d) does not know: upgrade it", MaxLevel)
	}
	if level := c.GetLevel().GetLevel(); level > MaxLevel && !refusesUnknownLevels(m.state) && board.Permit(c) == nil {
		return nil, fmt.Errorf("the cluster rises to feature level %d, and this binary knows %d: upgrade it", level, MaxLevel)
	}
	wall := m.state.Wall()
	m.state.SetTime(stamp.TMs, stamp.WallMs)
	if m.state.Wall() < wall {
		m.state.RestartSweeps()
	}
	if o := c.GetUploadBegin(); o != nil {
		m.removeCrowdedOut(o)
	}
	r := m.run(stamp, c)
	m.removeCrowdedOut(nil)
	m.serveLocks()
	m.state.TrimLogs()
	return m.deliver(c, r), nil
}

// run takes a command through the stages that all commands share.
func (m *machine) run(stamp *boardpb.Stamp, c *boardpb.Command) *boardpb.Result {
	if lead := c.GetLead(); lead != nil {
		return m.lead(stamp.Term, c, lead) // nothing expires before the new leadership's grace is known
	}
	if r := CheckLevel(c, m.state.Cluster().Level); r != nil {
		return r
	}
	m.expire(c)
	m.expireByAge()
	if r := board.JobEnded(m.state, c.Actor); r != nil {
		return r
	}
	if c.Board == state.ClusterBoard {
		return m.onCluster(c)
	}
	rider := c.WithReport
	if rider != nil {
		rider = cmp.Or(board.RepeatedReport(m.state, c, rider), rider)
	}
	if rider != nil && m.state.HasBudgets(c.Board) { // the grants that the command causes must see what was spent
		if spent := attemptinfo.OnlyCounts(rider); spent != nil {
			m.state.AheadOfWholeReport(func() { m.report(c, spent) })
		}
	}
	r := m.onBoardOrReportAgain(c)
	if rider != nil {
		m.report(c, attempts.RiderOf(m.state, c, rider))
	}
	board.EraseOrphans(m.state, c)
	m.introduce(c, r)
	return r
}

// onBoardOrReportAgain is onBoard, except that a repeated report runs again in a harmless form. The board does not remember
// which of its attempts were refused, and finds that out anew.
func (m *machine) onBoardOrReportAgain(c *boardpb.Command) *boardpb.Result {
	if o := c.GetReport(); o != nil {
		if rest := board.RepeatedReport(m.state, c, o); rest != nil {
			return m.report(c, rest)
		}
	}
	return m.onBoard(c)
}

// report stores a report that came with a command.
func (m *machine) report(c *boardpb.Command, o *boardpb.Report) *boardpb.Result {
	return m.onBoard(&boardpb.Command{Board: c.Board, Actor: c.Actor, Incarnation: c.Incarnation, Entropy: c.Entropy, Op: &boardpb.Command_Report{Report: o}})
}

// deliver completes an answer for whoever waits for it, or returns nil if nobody does.
func (m *machine) deliver(c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if !m.heard() {
		m.state.ReuseResults()
		return nil
	}
	if m.explain(r); c.GetWorkBatch() != nil {
		for _, one := range r.Results {
			m.explain(one)
		}
	}
	if m.alone { // as without a trace, which has its own then
		r = proto.CloneOf(r)
		m.state.ReuseResults()
	} else {
		m.state.LeaveResults()
	}
	return r
}

// heard tells whether anybody reads the answers of this entry.
func (m *machine) heard() bool { return !m.alone || m.traced }

// explain gives an answer its time and its words.
func (m *machine) explain(r *boardpb.Result) {
	r.TMs, r.WallMs = m.state.T(), m.state.Wall()
	if r.Outcome == boardpb.Outcome_OUTCOME_HELD && !heldAnswersOmitGrace(m.state) {
		r.RetryAfterMs = state.GraceLeft(m.state.Cluster(), r.ExpiresTMs, r.TMs)
	}
	board.Explain(r)
}

// expire ends what is due: what the command names, then a bounded number of others in
// the order of time. The expiries of one board are one commit, before the command's own.
func (m *machine) expire(c *boardpb.Command) {
	s := m.state
	if !s.AnyDue() {
		return // nearly always
	}
	due := s.Due(m.room)
	if m.room -= len(due); s.AnyUnsettled() { // or each command of the entry would pass over the same waits
		m.room = 0
	}
	if planted.Bug("M10") { // the bug: the order of a map
		due = planted.Jumbled(due)
	}
	if c.Board != state.ClusterBoard && s.BoardExists(c.Board) && !s.Paused(c.Board) {
		x := s.BeginTxn(c.Board, nil)
		board.ExpireNamed(x, c)
		next := cmp.Or(c.GetClaimNext(), c.GetComplete().GetNext())
		if next != nil {
			candidates := s.DueLeases(c.Board, m.scan)
			m.scan -= len(candidates)
			board.ExpireCandidates(x, next.Pattern, candidates)
		}
		due = m.expireOn(x, c.Board, due)
		// Claims that wait are served first, so it may take several items until one is left for this claim.
		for more := next != nil && !claimsFreeItemsOnce(s); more && s.AnyDue(); {
			x = s.BeginTxn(c.Board, nil)
			more = board.FreeCandidateFor(x, next, leaseinfo.OnDiskOf(x, c.Loop, x.Claimant(state.Principal(c.Actor), c.TakesAttachments)))
			m.expireOn(x, c.Board, nil)
		}
	}
	for len(due) > 0 {
		name := due[0].Board
		due = m.expireOn(s.BeginTxn(name, nil), name, due)
	}
}

// expireOn ends what is due on one board, commits, and returns the rest.
func (m *machine) expireOn(x *state.Txn, name string, due []state.Deadline) (rest []state.Deadline) {
	for _, d := range due {
		if d.Board == name {
			board.Expire(x, d.Kind, d.ID)
		} else {
			rest = append(rest, d)
		}
	}
	trigger.Fire(x)
	trigger.NoticeStalls(x)
	free := board.ServeChanged(x)
	files.Wake(x)
	m.commit(x, free)
	return rest
}

// commit ends a Txn, and serves what it left for claims that wait in commits of their own: each
// wait ends in one of them, so there is an end.
func (m *machine) commit(x *state.Txn, free []string) {
	trigger.Record(x)
	name, aftermath, leavesFollowUps := x.BoardName(), steer.AftermathOf(x), x.LeavesFollowUps()
	board.CountIdle(x)
	x.Commit()
	free = append(free, aftermath.Settle(m.state, name, commitServed)...)
	if len(free) > 1 && m.state.BeginTxn(name, nil).TakeTurns(free) {
		m.serveAll(name)
	}
	for len(free) > 0 {
		x = m.state.BeginTxn(name, nil)
		free = board.Serve(x, free)
		commitServed(x)
	}
	if work := m.state.Budget(); leavesFollowUps && (!work.Spent() || !m.state.Unsettled(name)) {
		m.settle(name, work.Whole()/settleShare)
	}
	m.serveLocks()
}

// serveLocks tries the requests for locks that the last commits may have let through, each in a commit of its own.
// Only a request that ends can stir others, so there is an end.
func (m *machine) serveLocks() {
	for waits := m.state.TakeStirredLockWaits(); len(waits) > 0; waits = m.state.TakeStirredLockWaits() {
		for _, w := range waits {
			if m.state.BoardExists(w.Board) && !m.state.Paused(w.Board) && m.state.Steering(w.Board) == nil {
				x := m.state.BeginTxn(w.Board, nil)
				board.ServeLockWait(x, w.Number)
				commitServed(x)
			}
		}
	}
}

func commitServed(x *state.Txn) {
	trigger.Record(x)
	files.Wake(x)
	board.CountIdle(x)
	x.Commit()
}

// onBoard runs a command of a board through the checks of SPEC F-20.
func (m *machine) onBoard(c *boardpb.Command) *boardpb.Result {
	s := m.state
	if r := cmp.Or(board.MayAct(s.Cluster(), c), board.StrippedForAnother(s, c)); r != nil {
		return r
	}
	if s.Paused(c.Board) {
		return board.DisturbsJob(s, c)
	}
	if c.Seq > 0 && c.Loop == "" {
		return board.Check(c) // it refuses: without a loop there is no window to look into
	}
	if !s.BoardExists(c.Board) {
		if r := board.Check(c); r != nil {
			return r
		}
		board.FirstUse(s, c)
	}
	if !s.BoardExists(c.Board) {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + c.Board}
	}
	x := s.BeginTxn(c.Board, c)
	if c.Incarnation != "" && c.Incarnation != x.Incarnation() {
		r := &boardpb.Result{Code: boardpb.Code_CODE_RESET, Incarnation: x.Incarnation(), Rev: x.Head()}
		phase.Audit(x, c, r)
		x.Commit()
		return r
	}
	r := m.once(x, c)
	files.Tell(x, c, r)
	m.retain(c.Board)
	return r
}

// retain removes the done items that a board no longer keeps: at once, or each completion would need a tick behind it.
func (m *machine) retain(name string) {
	if m.state.RetentionDue(name) {
		m.expireOn(m.state.BeginTxn(name, nil), name, []state.Deadline{{Board: name, Kind: state.DeadlineRetention}})
	}
	if m.state.HasRoomForOwedItem(name) { // before a producer takes that room
		m.resumeTriggers(name)
	}
}

// once answers from the memory of what was done, or does it.
func (m *machine) once(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	hash := m.bodyHash(c)
	if r := identify(x, hash); r != nil {
		if r.Replayed {
			board.Touch(x, r)
		} else {
			r.Rev = x.Head()
			phase.Audit(x, c, r)
			board.CountLateHolder(x, r)
		}
		board.LeaveClosedUnchanged(x)
		m.commit(x, nil)
		return r
	}
	if r := board.StrippedAsRepeat(c); r != nil {
		x.Discard()
		return r
	}
	if !c.Hooked.GetLast() {
		if r := board.Outdated(x); r != nil { // whoever took the command in asks its hooks again
			board.LeaveClosedUnchanged(x)
			x.Commit()
			return r
		}
	}
	if r := cmp.Or(board.PutOff(x), trigger.PutOff(x)); r != nil && !steer.Continues(x) {
		board.LeaveClosedUnchanged(x)
		x.Commit()
		return r
	}
	r := m.try(x, c)
	if c.GetWorkBatch() != nil && board.Took(c, r) {
		return m.workBatch(x, c, r, hash)
	}
	r.Rev = x.PendingRev()
	phase.Audit(x, c, r)
	files.Count(x, c, r)
	if board.Keeps(c, r) {
		board.Remember(x, r, hash)
	}
	board.Touch(x, r)
	board.CountLateHolder(x, r)
	if hasErased := c.GetErase() != nil && board.Took(c, r); !hasErased {
		board.LeaveClosedUnchanged(x)
	}
	m.commit(x, m.rest)
	return r
}

// introduce tells who does not name the board's incarnation which one answered: the versions
// and generations of the answer are of that one (SPEC F-35).
func (m *machine) introduce(c *boardpb.Command, r *boardpb.Result) {
	if c.Incarnation == "" && r.Incarnation == "" {
		r.Incarnation = m.state.Incarnation(c.Board)
	}
}

// bodyHash is needed only where an identity will be remembered.
func (m *machine) bodyHash(c *boardpb.Command) (hash [16]byte) {
	m.hasher.Level = m.state.Cluster().Level
	switch {
	case m.ahead.command == c && m.ahead.level == m.hasher.Level:
		return m.ahead.hash
	case hasIdentity(c):
		return m.hasher.Hash(c)
	}
	return hash
}

func hasIdentity(c *boardpb.Command) bool { return c.Seq > 0 || c.IdempotencyKey != "" }

// identify answers what was answered before. The answer may have come with a board from a file, and
// then it need not go with the command.
func identify(x *state.Txn, hash [16]byte) (r *boardpb.Result) {
	defer recovered(x, &r)
	return board.Identity(x, hash)
}

// recovered makes a refusal of a panic, of which nothing stays.
func recovered(x *state.Txn, r **boardpb.Result) {
	if p := recover(); p != nil {
		x.Discard()
		*r = &boardpb.Result{Code: boardpb.Code_CODE_INTERNAL, Message: fmt.Sprintf("the state machine failed on this command: %v", p),
			Hint: "nothing was changed; report it with the log of a node"}
	}
}

// try runs the operation. A refusal, and a panic in an operation, leave nothing of it
// behind; a refusal that the state decided is counted and noted.
func (m *machine) try(x *state.Txn, c *boardpb.Command) (r *boardpb.Result) {
	m.rest = nil
	defer recovered(x, &r)
	if m.ahead.command != c || !m.ahead.passed {
		if r := board.Check(c); r != nil {
			return r
		}
	}
	// These stages change nothing, and the first one that objects gives the answer.
	if r = cmp.Or(board.Offered(x), board.Permit(c), board.Open(x), board.Outdated(x)); r == nil {
		r = board.Hooked(c, board.Stripped(c, dispatch(x, c)))
	}
	return m.conclude(x, c, r, false)
}

// conclude does what follows from an operation's answer. full says that the answer has no room for a next item.
func (m *machine) conclude(x *state.Txn, c *boardpb.Command, r *boardpb.Result, full bool) *boardpb.Result {
	if x.HasTriggers() && board.Took(c, r) {
		r = cmp.Or(trigger.Fire(x), trigger.RoomForGrant(x, r), r)
	}
	if !board.Took(c, r) {
		if !planted.Bug("M36") || r.GetFailedOp() == 0 { // the bug: what came before the refused operation stays
			x.Discard()
		}
		board.Refused(x, r)
		steer.EndAwaited(x)
		return r
	}
	m.rest = board.ServeChanged(x)
	switch o := c.GetComplete(); {
	case o.GetNext() == nil:
	case full:
		board.DeclineAfterComplete(x, o, r)
	default:
		board.ClaimAfterComplete(x, o, r, len(m.rest) > 0 || x.Unsettled())
	}
	files.Wake(x)
	return r
}

// dispatch finds the package that has the operation's function, and runs it.
func dispatch(x *state.Txn, c *boardpb.Command) (r *boardpb.Result) {
	if o := c.GetTxn(); o != nil && !txnsAreUnboundedAnyway(x) && board.ReadsStatuses(x) { // it must see what its earlier operations did
		x.Budget().Unbounded(func() { r = board.Txn(x, o, inTxn) })
		return r
	} else if o != nil {
		return board.Txn(x, o, inTxn)
	}
	if r := firstAnswer(x, c, board.Run, phase.Apply, transcript.Apply, files.Apply, steer.Apply, trigger.Apply, erase.Apply); r != nil {
		return r
	}
	panic(fmt.Sprintf("fsm: no case for %T", c.Op))
}

// firstAnswer runs stages in order until one of them answers.
func firstAnswer(x *state.Txn, c *boardpb.Command, stages ...func(*state.Txn, *boardpb.Command) *boardpb.Result) *boardpb.Result {
	for _, stage := range stages {
		if r := stage(x, c); r != nil {
			return r
		}
	}
	return nil
}

// inTxn runs an operation of a txn that is not of keys and leases; it is nil for one that is.
func inTxn(x *state.Txn, op *boardpb.TxnOp) (r *boardpb.Result) {
	one := board.Alone(x.Command(), op)
	if one == nil {
		return phase.InTxn(x, op)
	}
	x.As(one, func() { r = firstAnswer(x, one, transcript.Apply, files.InTxn) })
	return r
}

// Check refuses what needs no state to be refused, by the function that applying uses
// too; and a command with fields this binary does not know, which an older node would
// apply differently. It is nil for what may be proposed.
func Check(c *boardpb.Command) *boardpb.Result {
	if at := board.Unknown(c); at != "" {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Field: at,
			Message: fmt.Sprintf("%s is unknown to this node (feature level %d)", at, MaxLevel),
			Hint:    "upgrade the nodes, or use an older client"}
	}
	if r := board.Check(c); r != nil {
		return board.Explain(r)
	}
	return nil
}
