package state

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// The log of an attempt holds the end of its output, and its progress. Logs have their own share of memory, on top of the memory
// budget, so they never cause a refusal. The oldest logs are dropped when that share is used up. The digest (checksum) of a
// closed board must not change, so its logs stay, and count against the memory budget instead.
const (
	logShare       = 16 // the share is 1/16 of the memory budget
	maxLogMemory   = 256 << 20
	logMemory      = 1280 // a record with its process, and its places in the indexes
	logPieceMemory = 112
	logsPerTrim    = 4 * boardpb.MaxReports
)

var logTable = new(plainTable[*boardpb.AttemptLog]) // constant: the table, indexed by key and generation

func logID(key string, generation uint64) string {
	id := append(make([]byte, 0, 96), key...)
	id = append(id, 0) // the end of the key
	return string(binary.BigEndian.AppendUint64(id, generation))
}

// idOfLog returns the id of a record in logTable. Besides logs, that table holds records for the budgets: of attempts that their
// items no longer list (Unlisted), and of attempts that were lost (Lost).
func idOfLog(v *boardpb.AttemptLog) string {
	if v.Unlisted != nil {
		return logID(v.Key, v.Generation) + unlistedSuffix
	}
	if v.Lost != nil {
		return logID(v.Key, v.Generation) + lostSuffix
	}
	return logID(v.Key, v.Generation)
}

// logIndex is derived from a board's logs.
type logIndex struct {
	memory   int       // the price of the logs in byAge, in bytes; unlisted and lost count their own
	byAge    stringMap // the id of each log, in the order of dropping: those that have ended by WallMs, and then the others
	unlisted unlistedIndex
	lost     *lostIndex // apart, or a board would need the next size class of the allocator
}

// follow adds a log, or with sign -1 takes it out. The logs of running attempts are dropped last, because the oldest of
// them may be that of a job that hangs.
func (in *logIndex) follow(v *boardpb.AttemptLog, sign int) {
	// v is nil, or it is the record in which TrimLogs notes how far it has got.
	if v.GetKey() == "" {
		return
	}
	if v.Unlisted != nil {
		in.unlisted.follow(v, sign)
		return
	}
	if v.Lost != nil {
		in.lost.follow(v, sign)
		return
	}
	bytes := 4*len(v.Key) + len(v.SharesKey) + len(v.Covers) + len(v.Progress) + len(v.Process.GetPattern())
	for _, piece := range v.Output {
		bytes += len(piece.GetData())
	}
	in.memory += sign * (logMemory + logPieceMemory*len(v.Output) + int(allocated(uint64(bytes))))
	age := uint64(v.WallMs)
	if !v.Ended {
		// The top bit sorts a running attempt after all that have ended.
		age |= 1 << 63
	}
	if id := idOfLog(v); sign > 0 {
		in.byAge.Set(revKey(age, id), id)
	} else {
		in.byAge.Delete(revKey(age, id))
	}
}

func (b *board) indexLogs() {
	b.logs = logIndex{lost: new(lostIndex)}
	logTable.on(b).scan(func(_ string, r *Record[*boardpb.AttemptLog]) bool {
		b.logs.follow(r.newest(), +1)
		return true
	})
}

func (x *Txn) commitLogs(at uint64) {
	for _, ch := range logTable.staged(x).list {
		old, _ := logTable.on(x.b).get(ch.key)
		x.b.logs.follow(old, -1)
		x.b.logs.follow(ch.v, +1)
		if ch.v.GetProgressPos() > old.GetProgressPos() {
			x.b.noteOutput(ch.v.Key)
		}
	}
	x.trimUnlisted(&x.b.logs.unlisted.completed)
	x.trimUnlisted(&x.b.logs.unlisted.others)
	x.trimUnlisted(&x.b.logs.lost.byAge)
	commitPlain(x, at, logTable, (*encoder).attemptLog)
}

// closedLogMemory is what the board's logs count against the memory budget.
func (b *board) closedLogMemory() int {
	if b.head.closedRev == 0 {
		return 0
	}
	return b.logs.memory
}

// noteLogs records the memory of one board's logs in s.logging, and keeps the sum of all boards in s.logMemory.
func (s *State) noteLogs(board string, memory int) {
	if memory == 0 && s.logMemory == 0 {
		return
	}
	s.logMemory += memory - s.logging[board]
	s.logging[board] = memory
	if memory == 0 {
		delete(s.logging, board)
	}
}

// TrimLogs drops the oldest logs of all boards while they take more than their share.
func (s *State) TrimLogs() {
	for n := 0; n < logsPerTrim && s.logMemory > 0 && uint64(s.logMemory) > min(BudgetOf(s.cluster).Bytes/logShare, maxLogMemory); n++ {
		var oldestAge, board, id string // of the oldest log so far
		// The map's random order does no harm, because ties between ages are broken by the board's name.
		for name := range s.logging {
			age, first, _ := s.boards[name].logs.byAge.Min()
			isOldest := board == "" || cmp.Or(strings.Compare(age, oldestAge), strings.Compare(name, board)) < 0
			if !s.Paused(name) && isOldest {
				oldestAge, board, id = age, name, first
			}
		}
		if board == "" {
			return
		}
		x := s.BeginTxn(board, nil)
		dropped, _ := lookup(x, logTable, id)
		x.dropLogRecord(id)
		// The record with the empty key has the time of the newest dropped log. It tells readers that a missing log may have been
		// dropped.
		x.PutAttemptLog(&boardpb.AttemptLog{WallMs: max(dropped.WallMs, x.AttemptLog("", 0).GetWallMs())})
		x.Commit()
	}
}

// isEmpty tells cheaply that a table has no record, not even a staged one.
func isEmpty[V any](x *Txn, t *plainTable[V]) bool {
	return x.changed&(1<<t.position) == 0 && t.on(x.b).len() == 0
}

// AttemptLog returns the record of an attempt, or nil. Change only a copy of it.
func (x *Txn) AttemptLog(key string, generation uint64) (v *boardpb.AttemptLog) {
	if !isEmpty(x, logTable) {
		v, _ = lookup(x, logTable, logID(key, generation))
	}
	return v
}

// AttemptLog is Txn.AttemptLog for a reader.
func (b *Board) AttemptLog(key string, generation uint64) *boardpb.AttemptLog {
	v, _ := logTable.in(b.published).get(logID(key, generation), b.at)
	return v
}

// PutAttemptLog stages a record of logTable: the log of an attempt, or a record of another kind (see idOfLog and TrimLogs).
func (x *Txn) PutAttemptLog(v *boardpb.AttemptLog) {
	v.Key = strings.Clone(v.Key) // it may point into the record of a lease
	logTable.put(x, idOfLog(v), v, false)
}

// dropLogRecord stages the removal of a record of logTable.
func (x *Txn) dropLogRecord(id string) { logTable.put(x, id, nil, true) }

// forgetAttempts runs when a lease changes from old to l, either of which may be nil. It drops the logs and notes of the attempts
// that l no longer lists, and the counts and review of an item that is gone.
func (x *Txn) forgetAttempts(old, l *boardpb.Lease) {
	x.forgetAttemptPosition(old, l)
	x.markDoubtfulResult(old, l)
	x.forgetSpentSteps(old, l)
	x.forgetSpentPieces(old, l)
	x.forgetRepeatedStep(old, l)
	forgetRetries(l)
	// replaced says that the record was deleted, or that an item was posted to the key or removed from it.
	replaced := l == nil || old.GetPosted() != l.Posted
	// Unless the record was replaced, no attempt can have left a list that was not full.
	if old == nil || !replaced && len(old.Previous) < MaxPrevious {
		return
	}
	itemIsGone := replaced && !isHeld(l)
	x.keepUnlisted(old, l, itemIsGone)
	if itemIsGone && x.ItemCounts(old.Key) != nil {
		countsTable.put(x, old.Key, nil, true)
	}
	if v := x.ItemReview(old.Key); v != nil {
		x.trimReview(v, l, itemIsGone)
	}
	for _, p := range old.Previous {
		if !listsAttempt(l, p.Generation) && x.AttemptLog(old.Key, p.Generation) != nil {
			x.dropLogRecord(logID(old.Key, p.Generation))
		}
	}
}

func listsAttempt(l *boardpb.Lease, generation uint64) bool {
	return slices.ContainsFunc(l.GetPrevious(), func(p *boardpb.Previous) bool { return p.Generation == generation })
}

// logs checks that the board's log records are valid.
func (s *soundness) logs() {
	logTable.on(s.b).scan(func(_ string, r *Record[*boardpb.AttemptLog]) bool {
		v := r.newest()
		s.must(!slices.ContainsFunc(v.Unlisted.GetCounts(), func(c *boardpb.Count) bool { return CheckCount(c) != "" }), "the counts of %q are not valid", v.Key)
		s.must(!slices.ContainsFunc(v.Lost.GetCharges(), isUnsoundCharge), "the estimates for %q are not valid", v.Key)
		const stdout, stderr = true, false
		ends := map[bool]uint64{} // for each of these two streams, where its latest piece ends
		for _, piece := range v.Output {
			s.must(piece.Offset >= ends[piece.Stdout] && piece.Offset < most, "the log of %q is not in order", v.Key)
			ends[piece.Stdout] = piece.Offset + uint64(len(piece.Data))
		}
		outputFits := ends[stdout] <= v.StdoutBytes && ends[stderr] <= v.StderrBytes && len(v.Output) <= boardpb.MaxLogPieces
		hasSoundNames := CheckProcess(v.Process) == "" && (v.SharesKey == "" || CheckKey(v.SharesKey) == "")
		return s.must(outputFits && within(v.RetryTMs, v.KeepsOutputTMs) && hasSoundNames, "the log of %q is not valid", v.Key)
	})
}
