package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
)

// An attempt may have finished its work without being able to store the result, or to land it in a repository. That
// work is paid for, so no budget holds the item back. But a budget holds back whole sections of the ready queue, which is
// why the ready items with finished work have an index of their own.

const finishedOnTag, finishOnlyTag = 60, 61 // the numbers of the fields in a Lease

// maxFinishedSkipped is how many such items of one host a claim looks at. Those behind them wait like any other.
const maxFinishedSkipped = 256

// followFinished adds a ready item with finished work to the index, or with sign -1 takes it out.
func (b *board) followFinished(l *boardpb.Lease, sign int) {
	if l.FinishedOn == "" || !isReady(l) {
		return
	}
	if id := l.FinishedOn + " " + l.Key; sign > 0 {
		b.finished.Set(id, id[len(l.FinishedOn)+1:])
	} else {
		b.finished.Delete(id)
	}
}

// FirstPastBudget is the key of an item of a pattern that PassesBudget for the command's loop, or "".
func (x *Txn) FirstPastBudget(p Pattern, claimant string) (first string) {
	if x.b.budgets == 0 || x.b.finished.Len() == 0 {
		return ""
	}
	worker := x.Loop(x.cmd.Loop).GetProcess()
	if !worker.GetPolicy().GetFinishesWork() {
		return ""
	}
	for _, host := range []string{worker.Host, leaseinfo.AnyHost} {
		prefix, skipped := host+" "+p.Prefix(), 0
		x.b.finished.Ascend(prefix, func(id, key string) bool {
			if first != "" || !strings.HasPrefix(id, prefix) {
				return false
			}
			if l := x.Lease(key); p.Match(key) && x.PassesBudget(l, worker, claimant) {
				first = key
			} else if isReady(l) { // otherwise an earlier claim in this commit may have taken it
				skipped++
			}
			return skipped < maxFinishedSkipped
		})
	}
	return first
}

// PassesBudget tells whether nothing but budgets keeps a worker from an item whose finished work it can store or land.
func (x *Txn) PassesBudget(l *boardpb.Lease, worker *boardpb.Process, claimant string) bool {
	if l.GetFinishedOn() == "" || !isReady(l) || !worker.GetPolicy().GetFinishesWork() {
		return false
	}
	reachesWork := l.FinishedOn == leaseinfo.AnyHost || l.FinishedOn == worker.Host
	return reachesWork && leaseinfo.InAudience(leaseinfo.Audience(l), claimant) && x.onlyBudgetsHold(l.Key)
}

func (x *Txn) onlyBudgetsHold(key string) bool {
	rules := x.b.rulesOf(key)
	for _, r := range rules {
		if x.ruleState(r).holdWithoutBudgets(1, 1).Why != "" {
			return false
		}
	}
	return x.fitsBatch(rules) && x.holdOf(rules, 1, 1).Why != ""
}

func (e *encoder) writeFinished(l *boardpb.Lease) {
	if l.FinishedOn != "" {
		e.u64(finishedOnTag)
		e.str(l.FinishedOn)
	}
	e.flagField(finishOnlyTag, l.FinishOnly)
}

func (r *reader) finished(l *boardpb.Lease) {
	l.FinishedOn = ""
	if r.has(finishedOnTag) {
		l.FinishedOn = r.str()
	}
	l.FinishOnly = r.added(finishOnlyTag) != 0
}

// finishedMemory is the price of the field FinishedOn: in a lease, which may be nil, in so many of its earlier states,
// and in the index.
func finishedMemory(l *boardpb.Lease, earlierStates int) int {
	const indexEntryBytes = 64
	if l.GetFinishedOn() == "" {
		return 0
	}
	return len(l.FinishedOn)*(2+earlierStates) + len(l.Key) + indexEntryBytes
}

func isSoundFinished(l *boardpb.Lease) bool {
	return l.FinishedOn == leaseinfo.AnyHost || isPlainWord(l.FinishedOn, 64)
}
