package attempts

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A job can add to a count, such as the tokens it has used, in two ways. Its worker sums the amounts up and reports that
// rising sum. Or a process that has no contact with the worker sends each amount as AddCounts. One job may do both, so
// the board remembers how much of each total came from AddCounts.

// Add adds the amounts of a well-formed AddCounts to an attempt's totals. It returns a refusal, or nil.
func Add(x *state.Txn, o *boardpb.AddCounts) *boardpb.Result {
	report := &boardpb.AttemptReport{Key: o.Key, Generation: o.Generation}
	for _, c := range o.Counts {
		total, _ := storedTotal(x, o.Key, o.Generation, c.Name)
		report.Counts = append(report.Counts, &boardpb.Count{Name: c.Name, Value: total + c.Value})
	}
	if refusal := checkTotals(report.Counts); refusal != nil {
		return refusal
	}
	if refusal := Store(x, report); refusal != nil {
		return refusal
	}
	// Remember which part of the totals was added. An attempt that is too old for its item's list keeps that in its own record.
	if log := proto.CloneOf(ownUnlisted(x, o.Key, o.Generation)); log != nil {
		log.Unlisted.Added = plus(log.Unlisted.Added, o.Counts)
		x.PutAttemptLog(log)
		return nil
	}
	item := proto.CloneOf(x.ItemCounts(o.Key))
	own := countsOfAttempt(item, o.Generation)
	own.Added = plus(own.Added, o.Counts)
	x.PutItemCounts(item)
	return nil
}

// checkTotals refuses a total that additions have made larger than a count may be, or returns nil.
func checkTotals(totals []*boardpb.Count) *boardpb.Result {
	for _, c := range totals {
		if why := state.CheckCount(c); why != "" {
			return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "counts", Hint: "count in a larger unit",
				Message: fmt.Sprintf("counts: the total of %s would be too large: %s", c.Name, why)}
		}
	}
	return nil
}

// plainTotals returns the totals that the counts of a report stand for. A Rising count is the worker's own sum, to which the amounts
// from AddCounts are added. A total that has had additions never falls.
func plainTotals(x *state.Txn, o *boardpb.AttemptReport) []*boardpb.Count {
	totals := slices.Clone(o.Counts)
	for i, c := range o.Counts {
		switch total, added := storedTotal(x, o.Key, o.Generation, c.Name); {
		case c.Rising:
			totals[i] = &boardpb.Count{Name: c.Name, Value: max(total, c.Value+added)}
		case added > 0:
			totals[i] = &boardpb.Count{Name: c.Name, Value: max(total, c.Value)}
		}
	}
	return totals
}

// storedTotal returns an attempt's total of a name, and the part of it that came from AddCounts.
func storedTotal(x *state.Txn, key string, generation uint64, name string) (total, added float64) {
	if a := ownUnlisted(x, key, generation).GetUnlisted(); a != nil {
		return countNamed(a.Counts, name).GetValue(), countNamed(a.Added, name).GetValue()
	}
	item := x.ItemCounts(key)
	a, i := countsOfAttempt(item, generation), slices.Index(item.GetNames(), name)
	if i < 0 || i >= len(a.GetValues()) {
		return 0, 0
	}
	return a.Values[i], countNamed(a.Added, name).GetValue()
}

// ownUnlisted returns the record of an attempt that is too old for its item's list of attempts. It returns nil if there is no such
// record, or if the attempt is not the caller's.
func ownUnlisted(x *state.Txn, key string, generation uint64) *boardpb.AttemptLog {
	if log := x.UnlistedAttempt(key, generation); log != nil && log.Unlisted.Owner == state.Principal(x.Command().Actor) {
		return log
	}
	return nil
}

func countsOfAttempt(item *boardpb.ItemCounts, generation uint64) *boardpb.AttemptCounts {
	for _, a := range item.GetAttempts() {
		if a.Generation == generation {
			return a
		}
	}
	return nil
}

func countNamed(counts []*boardpb.Count, name string) *boardpb.Count {
	for _, c := range counts {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// plus adds each amount to the sum of the same name. It changes sums in place.
func plus(sums, amounts []*boardpb.Count) []*boardpb.Count {
	for _, c := range amounts {
		if sum := countNamed(sums, c.Name); sum != nil {
			sum.Value += c.Value
		} else {
			sums = append(sums, &boardpb.Count{Name: c.Name, Value: c.Value})
		}
	}
	return sums
}
