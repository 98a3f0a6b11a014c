package state

import (
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// An attempt may have finished its work without being able to store the result, or to land it in a repository. The item's field
// FinishedOn then names the host that has the work. That work is already paid for, so a queue's spending budget must not hold the
// item back. But a budget holds back whole sections of the ready queue, without a look at single items. So the ready items with
// finished work have an index of their own.

const finishedOnTag, finishOnlyTag = 60, 71 // the numbers of the fields in a Lease

// maxFinishedSkipped is how many items with finished work on one host a claim may pass over. Any further ones wait for the
// budget, as other items do.
const maxFinishedSkipped = 256

// followFinished adds a ready item with finished work to the index, or with sign -1 takes it out.
func (b *board) followFinished(l *boardpb.Lease, sign int) {
	if l.FinishedOn == "" || !isReady(l) {
		return
	}
	if id := l.FinishedOn + " " + l.Key; sign > 0 {
		b.finished.Set(id, id[len(l.FinishedOn)+1:]) // the value is the item's key, and shares the memory of id
	} else {
		b.finished.Delete(id)
	}
}

// FirstPastBudget looks for an item that matches p, and that the worker who sent the command may claim in spite of budgets (see
// PassesBudget). It returns the item's key, or "".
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
			} else if isReady(l) { // an item that an earlier claim in this commit has taken does not count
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

// onlyBudgetsHold tells whether the queue's rules hold an item back, but would not without their budgets.
func (x *Txn) onlyBudgetsHold(key string) bool {
	const newGrants, newLeases = 1, 1 // what a claim of the item would add
	for r := range x.statesOf(key) {
		if r.holdWithoutBudgets(newGrants, newLeases).Why != "" {
			return false
		}
	}
	return x.keyFitsBatch(key) && x.HoldOn(key).Why != ""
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

// finishedMemory is what the field FinishedOn costs in the memory budget. It counts the copies in the lease, which may be nil, in
// the lease's earlier states, and in the index.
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
