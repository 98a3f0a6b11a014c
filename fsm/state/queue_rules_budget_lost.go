package state

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// A job that crashes or reaches its time limit has probably spent something, and had no chance to report it. Its attempt is
// called lost. A budget that has an estimate per job charges a lost attempt what its reports lack of that estimate. Any other
// budget counts the attempt as unreported, unless it has reported. A record in the table of attempt logs lists these charges, so that
// a late report can lower them, whatever has become of the item.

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
	isListed := false
	for _, a := range item.GetAttempts() {
		for i, total := range a.Values {
			if a.Generation != generation || !x.isSameCount(item.Names[i], name) {
				continue
			}
			if total > 0 || a.ReportedZeros&(1<<i) != 0 {
				return true
			}
			isListed = true
		}
	}
	return !isListed && x.totalFor(x.UnlistedAttempt(key, generation).GetUnlisted().GetCounts(), name) > 0
}

// batchHasReported tells whether the first item of an attempt's batch has reported a count. That item may report for all.
func (x *Txn) batchHasReported(v *boardpb.AttemptLog, name string) bool {
	return v.GetSharesKey() != "" && x.hasReported(v.SharesKey, v.SharesGeneration, name)
}

// reportedTotal is an attempt's total of a count.
func (x *Txn) reportedTotal(key string, generation uint64, name string) float64 {
	totals := totalsOf(x.ItemCounts(key), generation)
	if unlisted := x.UnlistedAttempt(key, generation); unlisted != nil {
		totals = unlisted.Unlisted.Counts
	}
	return x.totalFor(totals, name)
}

// lostRecord returns a copy of the record of an attempt's charges, or a new one without any.
func (x *Txn) lostRecord(key string, generation uint64) *boardpb.AttemptLog {
	if v, _ := lookup(x, logTable, logID(key, generation)+lostSuffix); v != nil {
		return proto.CloneOf(v)
	}
	return &boardpb.AttemptLog{Key: key, Generation: generation, WallMs: x.Wall(), Lost: &boardpb.LostAttempt{Rev: x.Rev()}}
}

// chargeFor returns the charge of a record for one budget. It adds an empty one if there is none.
func chargeFor(v *boardpb.AttemptLog, pattern, name string, perMs int64) *boardpb.BudgetCharge {
	for _, c := range v.Lost.Charges {
		if c.Pattern == pattern && c.Name == name && c.PerMs == perMs {
			return c
		}
	}
	c := &boardpb.BudgetCharge{Pattern: pattern, Name: name, PerMs: perMs}
	v.Lost.Charges = append(v.Lost.Charges, c)
	return c
}

// chargeLost charges the budgets of a lost attempt.
func (x *Txn) chargeLost(held *boardpb.Lease) {
	log := x.AttemptLog(held.Key, held.Generation)
	// The first item of a batch has a record already if its report has paid for others that were lost before it.
	v := x.lostRecord(held.Key, held.Generation)
	v.SharesKey, v.SharesGeneration, v.Lost.Rev = log.GetSharesKey(), log.GetSharesGeneration(), x.Rev()
	x.changeBudgets(held.Key, func(pattern string, s *boardpb.Spending) {
		name := s.Budget.Name
		charge := func() *boardpb.BudgetCharge { return chargeFor(v, pattern, name, s.Budget.PerMs) }
		switch {
		case s.Budget.PerMs > 0 && x.ClosedRev() > 0: // the windows of a closed board stay empty
		case s.PerJob > 0 && !anyReportReplacesEstimate(x):
			c := charge()
			c.AtLeast += s.PerJob
			c.Amount = x.shortfall(v, c)
			addEstimate(s, c.Amount, x.T(), v.Lost.Rev)
		case x.hasReported(v.Key, v.Generation, name), x.batchHasReported(v, name):
		case s.PerJob > 0:
			charge().Amount = s.PerJob
			addEstimate(s, s.PerJob, x.T(), v.Lost.Rev)
		default:
			charge()
			s.Unreported++
			s.UnreportedLost++
			if s.FirstLostRev == 0 {
				s.FirstLostRev = v.Lost.Rev
			}
		}
	})
	if len(v.Lost.Charges) > 0 {
		x.PutAttemptLog(v)
	}
}

// shortfall returns what the reports of the lost attempt v lack of c.AtLeast. The first item of a batch may report for all, so what it
// has reported beyond its own AtLeast pays for v. That amount is added to its AtLeast, so that it pays for no other item too.
func (x *Txn) shortfall(v *boardpb.AttemptLog, c *boardpb.BudgetCharge) float64 {
	lack := max(0, c.AtLeast-c.PaidByBatch-x.reportedTotal(v.Key, v.Generation, c.Name))
	if lack == 0 || v.SharesKey == "" || v.SharesKey == v.Key {
		return lack
	}
	first := x.lostRecord(v.SharesKey, v.SharesGeneration)
	own := chargeFor(first, c.Pattern, c.Name, c.PerMs)
	paid := min(lack, x.reportedTotal(first.Key, first.Generation, c.Name)-own.AtLeast)
	if paid <= 0 {
		return lack
	}
	own.AtLeast += paid
	c.PaidByBatch += paid
	x.PutAttemptLog(first)
	return lack - paid
}

// ReplaceEstimates runs when the report o has been stored. It takes back what the budgets have charged for lack of that report,
// both for the attempt that reports and for the other attempts of its batch.
func (x *Txn) ReplaceEstimates(o *boardpb.AttemptReport) {
	index := x.b.logs.lost
	if index.byAge.Len() == 0 {
		return
	}
	reports := func(name string) bool {
		return slices.ContainsFunc(o.Counts, func(c *boardpb.Count) bool { return x.isSameCount(c.Name, name) })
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

// undoCharges lowers those charges of the record v whose counts are now reported. It drops a record that has none left.
func (x *Txn) undoCharges(v *boardpb.AttemptLog, isReported func(name string) bool) {
	// A charge with AtLeast stays even at 0, because it says how much of the attempt's total has been used.
	isUndone := func(c *boardpb.BudgetCharge) bool { return c.AtLeast == 0 && isReported(c.Name) }
	if !slices.ContainsFunc(v.Lost.Charges, func(c *boardpb.BudgetCharge) bool { return isReported(c.Name) }) {
		return
	}
	v = proto.CloneOf(v)
	x.changeBudgets(v.Key, func(pattern string, s *boardpb.Spending) {
		for _, c := range v.Lost.Charges {
			switch isOfBudget := c.Pattern == pattern && c.Name == s.Budget.Name && c.PerMs == s.Budget.PerMs; {
			case !isOfBudget:
			case isUndone(c):
				undoCharge(s, c, v.Lost.Rev)
			case c.AtLeast > 0 && c.Amount > 0:
				rest := min(c.Amount, x.shortfall(v, c))
				lowerEstimate(s, c.Amount, rest, v.Lost.Rev)
				c.Amount = rest
			}
		}
	})
	v.Lost.Charges = slices.DeleteFunc(v.Lost.Charges, isUndone)
	if len(v.Lost.Charges) > 0 {
		x.PutAttemptLog(v)
	} else {
		const drop = true
		logTable.put(x, idOfLog(v), nil, drop)
	}
}

// undoCharge takes back a charge that was made at rev. A charge without an amount stands for an unreported attempt. s has
// counted only such charges from FirstLostRev on. An earlier one belongs to a budget that has since been removed.
func undoCharge(s *boardpb.Spending, c *boardpb.BudgetCharge, rev uint64) {
	if c.Amount > 0 {
		lowerEstimate(s, c.Amount, 0, rev)
	} else if s.UnreportedLost > 0 && s.FirstLostRev <= rev {
		s.Unreported--
		s.UnreportedLost--
	}
}

// lostIndex leads to the ids of the records of lost attempts.
type lostIndex struct {
	memory  int       // the price of those records, in bytes
	byAge   stringMap // all of them, by LostAttempt.Rev; a commit leaves at most maxUnlisted
	byBatch stringMap // those with a SharesKey; its keys begin with the id of the log of the batch's first item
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
	isAmount := func(n float64) bool { return n >= 0 && n <= math.MaxFloat32 }
	return CheckCount(&boardpb.Count{Name: c.Name, Value: c.Amount}) != "" || !isAmount(c.AtLeast) || !isAmount(c.PaidByBatch)
}
