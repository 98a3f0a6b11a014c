package state

import (
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// One job may run a batch of items, and then writes its output about all of them into the log of one. A reader whose credential
// covers only some of those items must not see that log. The board cannot tell which items a job ran together, but it knows that
// one loop (a client's session) held them. So each loop records which items it may have mixed, and each log takes that over.

// noteHeldTogether updates the loop that is about to get the item with this key. The pattern never narrows again, because the
// report on a batch may come after the loop has begun the next.
func (x *Txn) noteHeldTogether(loop *boardpb.Loop, key string) {
	isAlone := loop.Holds == 0 && loop.HeldTogether == ""
	if isAlone || mixesLogsUnrecorded(x) || IsLock(key) {
		return
	}
	if loop.HeldTogether == "" {
		loop.HeldTogether = x.othersHeld(loop.Id, key)
	}
	if loop.HeldTogether != "" {
		loop.HeldTogether = widened(loop.HeldTogether, key)
	}
}

// othersHeld returns a key or pattern that covers what a loop holds besides its locks and one key, or "" if that is nothing.
func (x *Txn) othersHeld(loop, except string) (pattern string) {
	holds := map[string]bool{}
	x.s.holdingsOf(x.b).Ascend(holding{loop: loop}, func(h holding) bool {
		holds[h.key] = h.loop == loop
		return h.loop == loop
	})
	for _, staged := range leaseTable.staged(x).list {
		holds[staged.key] = holder(staged.v) == loop
	}
	for _, key := range slices.Sorted(maps.Keys(holds)) {
		if holds[key] && key != except && !IsLock(key) {
			pattern = widened(pattern, key)
		}
	}
	return pattern
}

// NoteLogCovers sets the field Covers of a log to which the loop is about to add output or progress. The field stays empty, which
// means unknown, if the loop is gone or the log has text from before feature level 7.
func (x *Txn) NoteLogCovers(log *boardpb.AttemptLog, loopID string) {
	loop := x.Loop(loopID)
	if mixesLogsUnrecorded(x) || loop == nil || log.Covers == "" && HasText(log) {
		return
	}
	together := loop.HeldTogether
	if together == "" && loop.Holds > 1 { // it may have got a batch before the level rose
		together = x.othersHeld(loopID, log.Key)
	}
	log.Covers = widened(widened(log.Covers, together), log.Key)
}

// NoteLogShared records that a log is also about another item.
func NoteLogShared(log *boardpb.AttemptLog, key string) {
	if log.Covers != "" {
		log.Covers = widened(log.Covers, key)
	}
}

// HasText tells whether a job has printed into a log, or has reported its progress there. The log may be nil.
func HasText(log *boardpb.AttemptLog) bool {
	return log.GetStdoutBytes()+log.GetStderrBytes() > 0 || log.GetProgress() != ""
}

// widened returns a narrow pattern that covers a and b. Each is a key, a result of this function, or "" for nothing.
func widened(a, b string) string {
	if a == "" || b == "" || a == b {
		return strings.Clone(max(a, b))
	}
	common := 0
	for common < min(len(a), len(b)) && a[common] == b[common] && a[common] != '*' {
		common++
	}
	prefix, rests := a[:common], a[common:]+" "+b[common:]
	if !strings.Contains(rests, "/") && !strings.Contains(rests, "**") {
		return prefix + "*"
	}
	return prefix[:strings.LastIndexByte(prefix, '/')+1] + "**"
}
