package state

import (
	"math"
	"slices"
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A sweep walks over the records that have fallen due (see expiry_order.go). Nearly all of them go, and so leave the order. One that
// an unfinished item needs stays, and the board stores that the sweep is past it. From time to time the sweep starts again at the
// beginning, and so finds those that are no longer needed, whatever has released them.

var sweepTable = new(plainTable[*boardpb.ExpirySweep]) // constant: at most one record, under sweepKey

const (
	sweepKey = "sweep"

	// A sweep starts again after a tenth of the board's shortest keep_ms, within these bounds.
	minSweepPauseMs, maxSweepPauseMs = 1000, 3_600_000

	sweepPauseMsPerRecord = 1   // and later by this for each record that stayed, so that very many of those cost little
	sweptPerCommit        = 128 // because a watch gets all events of a commit in one message

	neverDue = math.MaxInt64
)

func (e *encoder) expirySweep(board string, v *boardpb.ExpirySweep) Sum {
	e.start('@', board)
	e.message(v, nil)
	return e.sum()
}

// behindSweep is the first place in the order that a sweep, which may be nil, has not passed.
func behindSweep(sweep *boardpb.ExpirySweep) replaced {
	if sweep == nil {
		return replaced{key: &noKey}
	}
	return replaced{sweep.DueWallMs, sweep.Version, new(sweep.Key + "\x00")}
}

var noKey string // constant: it sorts before all keys

// nextDue is when the first record behind the sweep falls due.
func (b *board) nextDue(sweep *boardpb.ExpirySweep) int64 {
	due := int64(neverDue)
	b.aging.Ascend(behindSweep(sweep), func(first replaced) bool {
		due = int64(first.by)
		return false
	})
	return due
}

// nextStart is when the sweep starts again.
func (b *board) nextStart(sweep *boardpb.ExpirySweep) int64 {
	if sweep == nil {
		return neverDue
	}
	pause := min(max(b.schema.shortestKeepMs/10, minSweepPauseMs), maxSweepPauseMs)
	if b.head.rev == sweep.BeganRev { // only time can have released a record, as when a producer gives up its backlog
		pause = maxSweepPauseMs
	}
	return sweep.BeganWallMs + pause + sweepPauseMsPerRecord*sweep.Stayed
}

// sweepSchedule says when each board is next swept. It is apart from the deadlines, which are in board time, and for which the
// leader proposes a tick every second.
type sweepSchedule struct {
	byBoard map[string]int64
	byTime  stringSet // the wall time, and then the board
}

func (s *sweepSchedule) set(board string, wallMs int64) {
	was, listed := s.byBoard[board]
	if listed && was == wallMs {
		return
	}
	if listed {
		s.byTime.Delete(revKey(uint64(was), board))
		delete(s.byBoard, board)
	}
	if wallMs != neverDue {
		s.byTime.Insert(revKey(uint64(wallMs), board))
		s.byBoard[board] = wallMs
	}
}

// earliest is the time of the next sweep, or 0.
func (s *sweepSchedule) earliest() int64 {
	at, found := s.byTime.Min()
	if !found {
		return 0
	}
	wallMs, _ := splitRevKey(at)
	return int64(wallMs)
}

// followSweep schedules a board's next sweep. A closed board stays as it is.
func (s *State) followSweep(b *board) {
	switch {
	case b.schema.ages() && b.head.closedRev == 0:
		sweep, _ := sweepTable.on(b).get(sweepKey)
		s.sweeps.set(b.name, min(b.nextDue(sweep), b.nextStart(sweep)))
	case len(s.sweeps.byBoard) > 0:
		s.sweeps.set(b.name, neverDue)
	}
}

// BoardToSweep names a board that has records which are due, or returns "". A board with follow-ups has to wait, because it may
// not know yet which of its items are needed.
func (s *State) BoardToSweep() (board string) {
	if len(s.sweeps.byBoard) == 0 {
		return ""
	}
	s.sweeps.byTime.Scan(func(at string) bool {
		wallMs, name := splitRevKey(at)
		isDue := int64(wallMs) <= s.Wall()
		if isDue && !s.Unsettled(name) && !s.Paused(name) {
			board = name
		}
		return isDue && board == ""
	})
	return board
}

// SweepWallMs is the wall time from which a log entry will make records expire, or 0 if there is none.
func (v *View) SweepWallMs() int64 { return v.sweepWallMs }

// RestartSweeps is for a clock that was set back. Otherwise a sweep would be past records that have yet to fall due.
func (s *State) RestartSweeps() {
	var names []string
	s.sweeps.byTime.Scan(func(at string) bool {
		_, name := splitRevKey(at)
		names = append(names, name)
		return true
	})
	for _, name := range slices.DeleteFunc(names, s.Paused) { // a paused board is getting new settings, which restart its sweep
		x := s.BeginTxn(name, nil)
		x.restartSweep()
		x.Commit()
	}
}

func (x *Txn) restartSweep() {
	if !isEmpty(x, sweepTable) {
		sweepTable.put(x, sweepKey, nil, true)
	}
}

// Due is a record that has reached its age. An item has no version, and an invalidation only a Mark.
type Due struct {
	Key     string
	Version uint64
	Mark    string // the ref that is invalidated
}

// Sweep calls expire for the next few records that are due, while the work budget lasts. expire tells whether its record has to
// stay. If it does not, it must remove the record, or the next sweep meets it again.
func (x *Txn) Sweep(expire func(Due) (stays bool)) {
	x.s.budget.Spend(limits.ChangeWork)
	sweep, _ := lookup(x, sweepTable, sweepKey)
	if x.b.nextDue(sweep) > x.Wall() { // so it is the time to start again
		x.restartSweep()
		sweep = nil
	}
	next := &boardpb.ExpirySweep{BeganWallMs: x.Wall(), BeganRev: x.Head()}
	if sweep != nil {
		next.BeganWallMs, next.BeganRev, next.Stayed = sweep.BeganWallMs, sweep.BeganRev, sweep.Stayed
	}
	left, metVersion := sweptPerCommit, false
	x.b.aging.Ascend(behindSweep(sweep), func(r replaced) bool {
		// An item waits for the next commit if its result may have gone in this one, or that loss would be counted twice.
		if int64(r.by) > x.Wall() || r.version == ofLease && metVersion {
			return false
		}
		metVersion = r.version != ofLease
		due := Due{Key: *r.key, Version: r.version}
		if r.version == ofMark {
			due = Due{Mark: *r.key}
		}
		x.s.budget.Spend(4 * limits.ReadWork)
		if expire(due) {
			next.DueWallMs, next.Version, next.Key = r.by, r.version, *r.key
			next.Stayed++
		}
		left--
		return left > 0 && !x.s.budget.Spent()
	})
	if next.Key != "" {
		next.Key = strings.Clone(next.Key)
		sweepTable.put(x, sweepKey, next, false)
	}
}
