package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A worker is a process that runs jobs, and has one or more loops, which are its sessions on the board. Each of its slots
// runs one job at a time. This file indexes the workers, and stores their streaks: the records of their failures in a row.

var streakTable = new(plainTable[*boardpb.FailureStreak]) // constant: the table, indexed by worker; a streak is dropped with its worker's last loop

func (e *encoder) failureStreak(board string, v *boardpb.FailureStreak) Sum {
	e.start('k', board)
	e.message(v, nil)
	return e.sum()
}

func isPlainWord(s string, most int) bool {
	return len(s) <= most && strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") == ""
}

// CheckProcess says what is wrong with a process, or "". It is strict, because answers show the host without quoting it.
func CheckProcess(p *boardpb.Process) (why string) {
	switch {
	case !isPlainWord(p.GetHost(), 64):
		return "the host has at most 64 letters, digits, dots, dashes and underscores"
	case !isPlainWord(p.GetWorkerId(), 32):
		return "the worker_id has at most 32 letters, digits, dots, dashes and underscores"
	case (p.GetWorkerId() == "") != (p.GetPattern() == ""):
		return "give both worker_id and pattern, or neither"
	case p.GetPolicy() != nil && p.WorkerId == "":
		return "only a worker has a policy, so give worker_id and pattern"
	case p.GetPolicy().GetSlots() > 1<<16:
		return "a worker has at most 65,536 slots"
	case p.GetPolicy().GetRideOutMs() < 0 || p.GetPolicy().GetRideOutMs() > MaxLeaseMs:
		return "the ride-out lasts from 0 to 24 hours"
	case p.GetPolicy().GetRetryForMs() < 0 || p.GetPolicy().GetRetryForMs() > MaxLeaseMs:
		return "retry_for_ms is from 0 to 24 hours"
	case p.GetPolicy().GetRetryForMs() > 0 && p.Policy.RideOutMs != nil:
		return "retry_for_ms replaces the ride-out, so leave out ride_out_ms"
	case p.GetPattern() != "":
		_, why = ParsePattern(p.Pattern)
	}
	return why
}

// WorkerOf is the name that all loops of one worker have in common, or "" for a loop that is no worker's.
func WorkerOf(l *boardpb.Loop) string {
	if l.GetProcess().GetWorkerId() == "" {
		return ""
	}
	return nameInIndex(l) + "/" + l.Process.WorkerId
}

// workerName remembers the last answer of WorkerOf, because a worker's claims and completions come together.
type workerName struct{ principal, id, name string }

func (w *workerName) of(l *boardpb.Loop) string {
	if principal, id := l.GetPrincipal(), l.GetProcess().GetWorkerId(); id != w.id || principal != w.principal {
		*w = workerName{principal, id, WorkerOf(l)}
	}
	return w.name
}

func isActive(l *boardpb.Loop) bool { return l.GetState() == boardpb.LoopState_LOOP_STATE_ACTIVE }

// followWorker updates the index of workers when the state or the process of a loop changes.
func (b *board) followWorker(old, l *boardpb.Loop) {
	if isActive(old) && WorkerOf(old) != "" {
		b.workers.remove(WorkerOf(old), old.Id)
	}
	if isActive(l) && WorkerOf(l) != "" {
		b.workers.add(WorkerOf(l), l.Id)
	}
}

// ActiveLoopOf returns one active loop of a worker, or nil.
func (x *Txn) ActiveLoopOf(worker string) (found *boardpb.Loop) {
	x.b.workers.pairs.Ascend(worker+"\x00", func(pair string) bool {
		id, ours := strings.CutPrefix(pair, worker+"\x00")
		if ours && isActive(x.Loop(id)) && WorkerOf(x.Loop(id)) == worker {
			found = x.Loop(id)
		}
		return ours && found == nil
	})
	return found
}

// Workers calls each for one active loop of every worker.
func (x *Txn) Workers(each func(*boardpb.Loop)) {
	x.b.workers.heads(func(worker string) {
		if l := x.ActiveLoopOf(worker); l != nil {
			each(l)
		}
	})
}

// Workers is Txn.Workers for a reader.
func (b *Board) Workers(each func(*boardpb.Loop)) {
	seen := map[string]bool{"": true}
	b.LatestLoops(func(l *boardpb.Loop) {
		if isActive(l) && !seen[WorkerOf(l)] {
			seen[WorkerOf(l)] = true
			each(l)
		}
	})
}

// FailureStreak returns the streak of a loop's worker, or nil. Change only a copy of it.
func (x *Txn) FailureStreak(l *boardpb.Loop) (v *boardpb.FailureStreak) {
	if !isEmpty(x, streakTable) {
		v, _ = lookup(x, streakTable, x.s.lastWorker.of(l))
	}
	return v
}

// FailureStreak is Txn.FailureStreak for a reader.
func (b *Board) FailureStreak(l *boardpb.Loop) *boardpb.FailureStreak {
	v, _ := streakTable.in(b.published).get(WorkerOf(l), b.at)
	return v
}

// StreakNamed returns the streak of a worker or of a slot, or nil. Change only a copy of it.
func (x *Txn) StreakNamed(name string) *boardpb.FailureStreak {
	v, _ := lookup(x, streakTable, name)
	return v
}

// StreakNamed is Txn.StreakNamed for a reader.
func (b *Board) StreakNamed(name string) *boardpb.FailureStreak {
	v, _ := streakTable.in(b.published).get(name, b.at)
	return v
}

// FailureStreaks calls each for all streaks but those that this Txn began.
func (x *Txn) FailureStreaks(each func(*boardpb.FailureStreak)) {
	streakTable.on(x.b).scan(func(worker string, _ *Record[*boardpb.FailureStreak]) bool {
		if v, found := lookup(x, streakTable, worker); found {
			each(v)
		}
		return true
	})
}

// PutFailureStreak stages a streak. If the streak has neither failures nor a history, it deletes the streak instead.
func (x *Txn) PutFailureStreak(v *boardpb.FailureStreak) {
	streakTable.put(x, v.Worker, v, v.Failures == 0 && v.History == nil)
}

// HasAttemptRecords tells whether the board has any log of an attempt or any streak. If it has none, claims and completions can
// skip the work on those records.
func (x *Txn) HasAttemptRecords() bool { return !isEmpty(x, logTable) || !isEmpty(x, streakTable) }
