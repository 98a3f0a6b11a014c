package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
)

// A job that crashes or reaches its time limit has probably spent something, and had no chance to report it. Its attempt is
// called lost. A budget that has an estimate per job charges that estimate for a lost attempt. Any other budget counts the
// attempt as unreported. A record in the table of attempt logs lists these charges, so that a late report can undo them, whatever
// has become of the item.

// lostSuffix follows the id of an attempt's log to make the id of that record.
const lostSuffix = "l"

// isLost tells whether a held lease ends by a crash or a time limit while its job runs.
func (x *Txn) isLost(held *boardpb.Lease, cause boardpb.EndedBy) bool {
	switch cause {
	case boardpb.EndedBy_ENDED_BY_FAILED:
		kind := failOf(x.cmd, held.Key).GetKind()
		cutShort := kind == boardpb.FailureKind_FAILURE_KIND_CRASH || kind == boardpb.FailureKind_FAILURE_KIND_TIME_LIMIT
		return cutShort && !x.onlyLands(held)
	case boardpb.EndedBy_ENDED_BY_EXPIRED, boardpb.EndedBy_ENDED_BY_LOOP_CLOSED, boardpb.EndedBy_ENDED_BY_TAKEOVER, boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		// An unconfirmed lease went to a waiting claim whose caller has not answered since, so no job is known to have started.
		return !leaseinfo.IsUnconfirmed(held) && !x.onlyLands(held)
	}
	return false
}

// failOf finds the Fail for a key in a command, which is either that Fail itself or a transaction that contains it.
func failOf(c *boardpb.Command, key string) *boardpb.Fail {
	for _, op := range c.GetTxn().GetOps() {
		if op.GetFail().GetKey() == key {
			return op.GetFail()
		}
	}
	return c.GetFail()
}

// onlyLands tells whether the work on a held item is finished and only has to be stored or merged, so that the attempt spends
// nothing more. That holds for a result that is offered for review, because a worker withdraws the offer before it starts
// another job.
func (x *Txn) onlyLands(held *boardpb.Lease) bool {
	v := x.ItemReview(held.Key)
	betweenJobs := v.GetRefundIfLost() && v.Generation == held.Generation
	return held.FinishOnly || v.GetOffer() != nil || betweenJobs
}

// hasReported tells whether an attempt has reported a count, even as 0.
func (x *Txn) hasReported(key string, generation uint64, name string) bool {
	item := x.ItemCounts(key)
	if i := slices.Index(item.GetNames(), name); i >= 0 {
		for _, a := range item.Attempts {
			if a.Generation == generation && i < len(a.Values) {
				return a.Values[i] > 0 || a.ReportedZeros&(1<<i) != 0
			}
		}
	}
	counts := x.UnlistedAttempt(key, generation).GetUnlisted().GetCounts()
	return slices.ContainsFunc(counts, func(c *boardpb.Count) bool { return c.Name == name && c.Value > 0 })
}

// batchHasReported tells whether the first item of an attempt's batch has reported a count. That item may report for all.
func (x *Txn) batchHasReported(v *boardpb.AttemptLog, name string) bool {
	return v.GetSharesKey() != "" && x.hasReported(v.SharesKey, v.SharesGeneration, name)
}

// chargeLost charges each budget whose count a lost attempt has not reported.
func (x *Txn) chargeLost(held *boardpb.Lease) {
	log := x.AttemptLog(held.Key, held.Generation)
	lost := &boardpb.LostAttempt{Rev: x.Rev()}
	v := &boardpb.AttemptLog{Key: held.Key, Generation: held.Generation, WallMs: x.Wall(),
		SharesKey: log.GetSharesKey(), SharesGeneration: log.GetSharesGeneration(), Lost: lost}
	x.changeBudgets(held.Key, func(pattern string, s *boardpb.Spending) {
		switch name := s.Budget.Name; {
		case x.hasReported(v.Key, v.Generation, name), x.batchHasReported(v, name):
			return
		case s.Budget.PerMs > 0 && x.ClosedRev() > 0: // the windows of a closed board stay empty
			return
		case s.PerJob > 0:
			addEstimate(s, x.T(), lost.Rev)
		default:
			s.Unreported++
			s.UnreportedLost++
			if s.FirstLostRev == 0 {
				s.FirstLostRev = lost.Rev
			}
		}
		lost.Charges = append(lost.Charges, &boardpb.BudgetCharge{Pattern: pattern, Name: s.Budget.Name, PerMs: s.Budget.PerMs, Amount: s.PerJob})
	})
	if len(lost.Charges) > 0 {
		x.PutAttemptLog(v)
	}
}

// ReplaceEstimates runs when the report o has been stored. It takes back what the budgets have charged for lack of that report,
// both for the attempt that reports and for the other attempts of its batch.
func (x *Txn) ReplaceEstimates(o *boardpb.AttemptReport) {
	index := &x.b.logs.lost
	if index.byAge.Len() == 0 {
		return
	}
	reports := func(name string) bool {
		return slices.ContainsFunc(o.Counts, func(c *boardpb.Count) bool { return c.Name == name })
	}
	id := logID(o.Key, o.Generation)
	if v, _ := lookup(x, logTable, id+lostSuffix); v != nil {
		// SharesKey names the first item of the attempt's batch. The record may learn it only from this report.
		if v.SharesKey == "" && o.SharesKey != "" {
			v = proto.CloneOf(v)
			v.SharesKey, v.SharesGeneration = o.SharesKey, o.SharesGeneration
			x.PutAttemptLog(v)
		}
		x.undoCharges(v, func(name string) bool { return reports(name) || x.batchHasReported(v, name) })
	}
	index.byBatch.Ascend(id, func(at, member string) bool {
		if !strings.HasPrefix(at, id) {
			return false
		}
		if v, _ := lookup(x, logTable, member); v != nil {
			x.undoCharges(v, reports)
		}
		return true
	})
	// The index shows only committed records. So look also at those that were linked to this batch earlier in this command.
	for _, ch := range logTable.staged(x).list {
		if v := ch.v; v.GetLost() != nil && v.SharesKey == o.Key && v.SharesGeneration == o.Generation {
			x.undoCharges(v, reports)
		}
	}
}

// undoCharges takes back those charges of the record v whose counts are now reported. It drops a record that has none left.
func (x *Txn) undoCharges(v *boardpb.AttemptLog, isReported func(name string) bool) {
	replaced := func(c *boardpb.BudgetCharge) bool { return isReported(c.Name) }
	if !slices.ContainsFunc(v.Lost.Charges, replaced) {
		return
	}
	x.changeBudgets(v.Key, func(pattern string, s *boardpb.Spending) {
		for _, c := range v.Lost.Charges {
			isOfBudget := c.Pattern == pattern && c.Name == s.Budget.Name && c.PerMs == s.Budget.PerMs
			if isOfBudget && replaced(c) {
				undoCharge(s, c, v.Lost.Rev)
			}
		}
	})
	rest := proto.CloneOf(v)
	rest.Lost.Charges = slices.DeleteFunc(rest.Lost.Charges, replaced)
	if len(rest.Lost.Charges) > 0 {
		x.PutAttemptLog(rest)
	} else {
		const drop = true
		logTable.put(x, idOfLog(v), nil, drop)
	}
}

// undoCharge takes back a charge that was made at rev. A charge without an amount stands for an unreported attempt. s has
// counted only such charges from FirstLostRev on. An earlier one belongs to a budget that has since been removed.
func undoCharge(s *boardpb.Spending, c *boardpb.BudgetCharge, rev uint64) {
	if c.Amount > 0 {
		removeEstimate(s, c.Amount, rev)
	} else if s.UnreportedLost > 0 && s.FirstLostRev <= rev {
		s.Unreported--
		s.UnreportedLost--
	}
}

// lostIndex leads to the ids of the records of lost attempts.
type lostIndex struct {
	memory  int
	byAge   stringMap
	byBatch stringMap // its keys begin with the id of the log of the batch's first item
}

// follow adds a record to the index, or with sign -1 takes it out.
func (in *lostIndex) follow(v *boardpb.AttemptLog, sign int) {
	in.memory += sign * (logMemory + 4*(len(v.Key)+len(v.SharesKey)))
	for _, c := range v.Lost.Charges {
		in.memory += sign * (logPieceMemory + len(c.Pattern) + len(c.Name))
	}
	id := idOfLog(v)
	age, batch := revKey(v.Lost.Rev, id), logID(v.SharesKey, v.SharesGeneration)+id
	if sign < 0 {
		in.byAge.Delete(age)
		in.byBatch.Delete(batch)
		return
	}
	in.byAge.Set(age, id)
	if v.SharesKey != "" {
		in.byBatch.Set(batch, id)
	}
}

func isUnsoundCharge(c *boardpb.BudgetCharge) bool {
	return CheckCount(&boardpb.Count{Name: c.Name, Value: c.Amount}) != ""
}
