package state

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// In this file, a job is a long operation, and not a worker's job: a command whose work grows with a board, spread over many
// log entries. Only the job's record and its input are replicated. The input of a restore is the uploaded parts of the backup.
// That of a fork is the source board as it was when the fork began. That of a change of settings is the board itself, which is
// paused meanwhile. Each node prepares the new board from the input, in a scratch State that no View shows. The preparation is
// a coroutine, and each tick of the log resumes it for one step. So it never runs concurrently with a command. One last log
// entry puts the new board in place (see Adopt).

var jobTable = new(plainTable[*boardpb.Job]) // constant: one record at most, on the cluster's board

const jobKey = "job"

// preparation is this node's progress with the job.
type preparation struct {
	scratch *State
	resume  func() (struct{}, bool)
	stop    func()
	steps   uint64
	result  *boardpb.Result // nil until it is complete
}

// Job is the running job, or nil. Callers must not change it.
func (s *State) Job() *boardpb.Job {
	j, _ := jobTable.on(s.boards[ClusterBoard]).get(jobKey)
	return j
}

// PutJob starts the job, or records its progress.
func (s *State) PutJob(j *boardpb.Job) {
	x := s.BeginTxn(ClusterBoard, nil)
	const drop = false
	jobTable.put(x, jobKey, j, drop)
	x.Commit()
	s.pauseInput(true)
}

// EndJob removes the job, if there is one, and tells its result to the calls that wait for it.
func (s *State) EndJob(r *boardpb.Result) {
	c := s.Job().GetCommand()
	if c == nil {
		return
	}
	s.pauseInput(false)
	s.AbandonPreparation()
	s.forkSource = nil
	x := s.BeginTxn(ClusterBoard, nil)
	const drop = true
	jobTable.put(x, jobKey, nil, drop)
	x.Commit()
	s.served = append(s.served, Served{ClusterBoard, WaitID(Principal(c.Actor), "", 0, c.IdempotencyKey), r})
	if o := c.GetBoardSet(); o != nil && s.boards[o.Name].active.Len()+s.holdingsOf(s.boards[o.Name]).Len() > 0 {
		// The board has active sessions or held leases, which nobody could renew while it was paused. Give them time to do so.
		s.SetCluster(func(c *boardpb.ClusterRecord) {
			c.GraceUntilMs = max(c.GraceUntilMs, c.TMs+min(c.GraceMs, PauseGraceMs))
		})
	}
}

// pauseInput stops or restarts the deadlines of the board that the job reads, so that nothing expires there meanwhile. For a
// restore, that is the cluster's board, which holds the parts of the backup.
func (s *State) pauseInput(paused bool) {
	switch o := s.Job().GetCommand().GetOp().(type) {
	case *boardpb.Command_BoardRestore:
		s.deadlines.pause(ClusterBoard, paused)
	case *boardpb.Command_BoardSet:
		// Recent grants are not yet in the sorted orders of leases. Enter them now, because a copy of the board will replace this one.
		s.sortGrants()
		s.deadlines.pause(o.BoardSet.Name, paused)
		s.delays.pause(o.BoardSet.Name, paused)
		s.usedUpRates.pause(o.BoardSet.Name, paused)
	}
}

// Paused tells whether a board must not change, because the job is rebuilding its indexes for a new set of namespaces.
func (s *State) Paused(board string) bool { return s.delays.paused[board] }

// IsLarge tells whether work on a whole board must be a job.
func (s *State) IsLarge(board string) bool {
	if s.forkSource != nil && s.forkSource.name == board {
		// The source of a running fork stays large even if it has shrunk since. Otherwise the fork's last step would treat it
		// as a small board, and copy what is left of it now.
		return true
	}
	if treatsAllBoardsAsSmall(s) {
		return false
	}
	b := s.boards[board]
	// Some records are not in liveBytes: the tombstones of deleted keys, the floors from which a fork's keys count their
	// versions, and the records of groups, which outlast their items.
	uncounted := entryTable.on(b).len() + floorTable.on(b).len() + groupRuleTable.on(b).len()
	return b.head.liveBytes+entryOverhead*uint64(uncounted) > SmallBoardBytes
}

// Prepare resumes build until it has run for the given number of steps, counting those of earlier calls. It returns the
// scratch State, and the result once there is one. Only the build function of the first call is used.
func (s *State) Prepare(steps uint64, build func(scratch *State) *boardpb.Result) (*State, *boardpb.Result) {
	p := s.preparation
	if p == nil {
		p = &preparation{scratch: s.newScratch()}
		p.resume, p.stop = iter.Pull(func(yield func(struct{}) bool) {
			defer func() {
				if cause := recover(); cause != nil {
					p.result = &boardpb.Result{Code: boardpb.Code_CODE_INTERNAL, Message: fmt.Sprintf("the state machine failed on this command: %v", cause),
						Hint: "nothing was changed; report it with the log of a node"}
				}
			}()
			s.meter.yield = yield
			r := build(p.scratch)
			p.scratch.Digest() // do the hashing that commits have put off, while the work still counts toward steps
			p.result = r
		})
		s.preparation = p
	}
	for ; p.result == nil && p.steps < steps; p.steps++ {
		s.meter.until = s.meter.spent + WorkPerStep
		p.resume()
		s.meter.until = 0
	}
	return p.scratch, p.result
}

// AbandonPreparation ends the coroutine, which the garbage collector would never free.
func (s *State) AbandonPreparation() {
	if s.preparation != nil {
		s.preparation.stop()
		s.preparation, s.meter.yield = nil, nil
	}
}

// newScratch makes the State in which the job is prepared. That State holds the job's input and nothing that can change, so it
// is the same whenever a node makes it.
func (s *State) newScratch() *State {
	j := s.Job()
	scratch := newState(s.garbage, s.meter, s.values)
	scratch.isScratch = true
	scratch.cluster = j.Cluster
	scratch.forkSource = s.forkSource
	scratch.followPrices()
	from, to := s.boards[ClusterBoard], scratch.boards[ClusterBoard]
	to.head.generationFloor = from.head.generationFloor
	to.tables[partTable.position] = partTable.on(from) // the uploaded parts, which are the input of a restore
	if o := j.Command.GetBoardSet(); o != nil {
		// Publish before copying, so that the copy knows which of its trees are shared with Views.
		s.boards[o.Name].publish(s.applied)
		scratch.boards[o.Name] = new(*s.boards[o.Name])
	}
	return scratch
}

// Adopt puts the prepared board in the place of the one of its name.
func (s *State) Adopt(name string) {
	scratch := s.preparation.scratch
	b := scratch.boards[name]
	// A board that was paused has only been reindexed, and keeps its records and deadlines. Any other board brings new ones.
	if !s.Paused(name) {
		if s.BoardExists(name) {
			s.DropBoard(name)
		}
		s.sum = s.sum.plus(b.sum).plus(b.counted)
		s.share = s.plus(b.share) // add the board's share of the budgets to the total of all boards
		s.deadlines.replace(name, scratch.deadlines.boards[name])
		s.delays.replace(name, scratch.delays.boards[name])
		s.usedUpRates.replace(name, scratch.usedUpRates.boards[name])
		s.SetCluster(func(c *boardpb.ClusterRecord) { c.Restores = max(c.Restores, scratch.cluster.Restores) })
	} else {
		b.share = s.boards[name].share // its share of the memory budget may have been repriced since it was copied
	}
	s.boards[name] = b
	s.touch(b)
}

// Reindex rebuilds the indexes of a scratch board for a new set of namespaces. It changes no record.
func (x *Txn) Reindex(schema *Schema) {
	x.b.schema = schema
	x.b.recount()
}

// KeepsIndexes tells whether the board is large, and its indexes stay valid under a new schema, so that it needs no Reindex.
func (x *Txn) KeepsIndexes(schema *Schema) bool {
	return x.s.IsLarge(x.b.name) && slices.EqualFunc(x.b.schema.spaces, schema.spaces, func(a, b *Space) bool {
		removesAlike := a.retains() == b.retains() && a.GetKeepMs() == b.GetKeepMs()
		return a.Pattern.text == b.Pattern.text && a.Mode == b.Mode && removesAlike
	})
}

// PreparedJob is the id of the job that this node could finish without further work, or 0.
func (v *View) PreparedJob() uint64 { return v.preparedJob }

// OldestIndex is the lowest log index at which the View reads records.
func (v *View) OldestIndex() uint64 {
	if v.forkSource != nil {
		return v.forkSource.at
	}
	return v.applied
}

// pinForkSource keeps the present state of the source board for a fork that has just begun. It runs at the end of a log entry,
// because records change in place during one.
func (s *State) pinForkSource() {
	if o := s.Job().GetCommand().GetBoardFork(); o != nil && s.forkSource == nil {
		s.forkSource = s.boards[o.From].publish(s.applied)
	}
}

// exportForkSource adds the source of a running fork to a snapshot. The live board may have lost that state.
func (v *View) exportForkSource(each func(*boardpb.SnapshotRecord) error) error {
	if v.forkSource == nil {
		return nil
	}
	return v.forkSource.export(func(r *boardpb.SnapshotRecord) error {
		data, err := proto.Marshal(r)
		if err != nil {
			return err
		}
		return each(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_ForkSource{ForkSource: data}})
	})
}

func (l *Loader) loadForkSource(data []byte) error {
	r := new(boardpb.SnapshotRecord)
	if err := proto.Unmarshal(data, r); err != nil || isOfJob(r) {
		return errors.Join(errors.New("a damaged record of the source of a fork"), err)
	}
	if l.forkSource == nil {
		l.forkSource = newLoader(NewWith(l.s.values))
		l.forkSource.shared = l.shared
	}
	return l.forkSource.Load(r)
}

// restoreJobInput sets up the input of a job that was running when the loaded snapshot was taken.
func (l *Loader) restoreJobInput() error {
	l.s.pauseInput(true)
	if o := l.s.Job().GetCommand().GetBoardFork(); o != nil {
		if l.forkSource == nil || !l.forkSource.seen[o.From] {
			return fmt.Errorf("the snapshot lacks the source of the running fork of board %s", o.From)
		}
		l.forkSource.settle()
		l.s.forkSource = l.forkSource.s.boards[o.From].publish(l.s.applied)
	}
	return nil
}

func isOfJob(r *boardpb.SnapshotRecord) bool { return r.GetJob() != nil || r.GetForkSource() != nil }

func (e *encoder) job(board string, j *boardpb.Job) Sum {
	e.start('j', board)
	e.message(j, nil)
	return e.sum()
}

// WorkPerStep is how much of a job one log entry prepares. A unit is a record that was looked at, or
// bytesPerWork bytes that were hashed or decoded. No result depends on these numbers.
const (
	WorkPerStep  = 12_288
	bytesPerWork = 128
	leaseWork    = 16 // the extra units for a lease, which is copied, and moves in several indexes
)

// meter counts work, and suspends the preparation of a job when its step is used up. Every loop that a job runs over a whole
// board must call spend, directly or not. Hashing a record and accessing a Table both call it.
type meter struct {
	spent uint64
	until uint64              // the end of the step; 0 outside a step
	yield func(struct{}) bool // of the job's coroutine
}

// errAbandoned unwinds the coroutine of a job whose result nobody needs.
var errAbandoned = errors.New("the job was abandoned")

// spend counts work. The meter of a reader is nil, and spend then does nothing.
func (m *meter) spend(units int) {
	if m != nil {
		m.spent += uint64(units)
		if m.until != 0 {
			m.suspendIfUsedUp()
		}
	}
}

// spendLittle is spend for iteration i of a loop that only moves a few words of memory.
func (m *meter) spendLittle(i int) {
	if i%32 == 0 {
		m.spend(1)
	}
}

func (m *meter) suspendIfUsedUp() {
	if m.spent >= m.until && !m.yield(struct{}{}) {
		panic(errAbandoned)
	}
}

// Work is how many units of work this State has done. It is not replicated.
func (s *State) Work() uint64 { return s.meter.spent }
