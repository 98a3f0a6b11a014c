package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// An item lists only its last few attempts. But a late report must reach its budget and its sums even if the item has
// forgotten the attempt. So the owner and the totals of such an unlisted attempt stay in the table of logs, under an id
// of their own.

// maxUnlisted is how many unlisted attempts a board keeps of each of two kinds: the completed ones, and all others. With
// one limit for both, the completions of a fast queue would push out the attempt of a worker that has lost its connection.
const maxUnlisted = 10_000

const unlistedSuffix = "u"

// UnlistedAttempt returns the record of an unlisted attempt, or nil. Change only a copy of it.
func (x *Txn) UnlistedAttempt(key string, generation uint64) *boardpb.AttemptLog {
	v, _ := lookup(x, logTable, logID(key, generation)+unlistedSuffix)
	return v
}

// keepUnlisted runs when an item's lease changes from old to l, and records the attempts that l no longer lists. If all is true,
// the item's counts are being deleted, so it records the listed attempts too.
func (x *Txn) keepUnlisted(old, l *boardpb.Lease, all bool) {
	budgeted := x.underBudget(old.Key)
	// A late report also adds to the sums of an item that is still on the board.
	summed := !all && l.GetPosted() && !sumsMissUnlistedAttempts(x)
	if !budgeted && !summed {
		return
	}
	item := x.ItemCounts(old.Key)
	for _, p := range slices.Concat(old.Previous, l.GetPrevious()) {
		becomesUnlisted := all || !listsAttempt(l, p.Generation)
		// A holder that ends its attempt sends its counts at that time. A later report from it matters only to a budget.
		mayReport := budgeted || !endedByHolder(p)
		if !becomesUnlisted || !mayReport || x.UnlistedAttempt(old.Key, p.Generation) != nil {
			continue
		}
		a := &boardpb.UnlistedAttempt{Owner: strings.Clone(p.Owner), Counts: totalsOf(item, p.Generation), Added: addedOf(item, p.Generation),
			Completed: p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED}
		if summed {
			a.PostedPos = l.PostedPos
		}
		x.PutAttemptLog(&boardpb.AttemptLog{Key: old.Key, Generation: p.Generation, WallMs: p.EndedWallMs, Unlisted: a})
	}
}

func endedByHolder(p *boardpb.Previous) bool {
	return p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED || p.EndedBy == boardpb.EndedBy_ENDED_BY_FAILED || p.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED
}

func addedOf(item *boardpb.ItemCounts, generation uint64) []*boardpb.Count {
	for _, a := range item.GetAttempts() {
		if a.Generation == generation {
			return a.Added
		}
	}
	return nil
}

// totalsOf returns one attempt's total for each count that its item has, such as money or tokens.
func totalsOf(item *boardpb.ItemCounts, generation uint64) (totals []*boardpb.Count) {
	at := slices.IndexFunc(item.GetAttempts(), func(a *boardpb.AttemptCounts) bool { return a.Generation == generation })
	for i, name := range item.GetNames() {
		totals = append(totals, &boardpb.Count{Name: name})
		if at >= 0 && i < len(item.Attempts[at].Values) {
			totals[i].Value = item.Attempts[at].Values[i]
		}
	}
	return totals
}

// unlistedIndex leads to the ids of the records of unlisted attempts.
type unlistedIndex struct {
	memory            int       // the price of those records, in bytes
	completed, others stringMap // by WallMs; each record is in one of them, and a commit leaves at most maxUnlisted in each
}

// follow adds a record to the index, or with sign -1 takes it out.
func (in *unlistedIndex) follow(v *boardpb.AttemptLog, sign int) {
	in.memory += sign * (logMemory + 4*len(v.Key) + logPieceMemory*(len(v.Unlisted.Counts)+len(v.Unlisted.Added)))
	byAge := &in.others
	if v.Unlisted.Completed {
		byAge = &in.completed
	}
	if age := revKey(uint64(v.WallMs), idOfLog(v)); sign > 0 {
		byAge.Set(age, idOfLog(v))
	} else {
		byAge.Delete(age)
	}
}

// trimUnlisted drops the oldest records of byAge until at most maxUnlisted are left. It runs in the commit, when the index
// already includes the records of this Txn.
func (x *Txn) trimUnlisted(byAge *stringMap) {
	for byAge.Len() > maxUnlisted {
		_, id, _ := byAge.Min()
		oldest, _ := lookup(x, logTable, id)
		x.b.logs.follow(oldest, -1)
		logTable.put(x, id, nil, true)
	}
}
