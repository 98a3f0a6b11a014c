package joblog

import (
	"fmt"
	"maps"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// MaxTotal is the largest count that a board takes.
const MaxTotal = 1e15

// Tally has the totals of one attempt by name. Add raises a total, and Set replaces it, but never lowers one that was added to.
// Its counts are replaced and never changed, so reports may share them.
type Tally map[string]*boardpb.Count

// Add raises a total.
func (t Tally) Add(name string, amount float64) {
	t[name] = &boardpb.Count{Name: name, Value: t[name].GetValue() + amount, Rising: true}
}

// Set replaces a total.
func (t Tally) Set(name string, total float64) {
	old := t[name]
	if old.GetRising() {
		total = max(total, old.Value)
	}
	t[name] = &boardpb.Count{Name: name, Value: total, Rising: old.GetRising()}
}

// Check says why a board would refuse these totals.
func (t Tally) Check() error {
	if len(t) > boardpb.MaxCountNames {
		return fmt.Errorf("an item has at most %d names", boardpb.MaxCountNames)
	}
	for name, c := range t {
		if c.Value > MaxTotal {
			return fmt.Errorf("the total of %s would be over 1e15", name)
		}
	}
	return nil
}

// Counts lists the totals by name.
func (t Tally) Counts() (counts []*boardpb.Count) {
	for _, name := range slices.Sorted(maps.Keys(t)) {
		counts = append(counts, t[name])
	}
	return counts
}

// Doubt returns a warning if a total that is about to be set was probably meant as an addition, and otherwise "". amidSteps is
// true while one of the job's steps runs, and after a step was skipped because an earlier attempt had finished it.
func (t Tally) Doubt(name string, total float64, amidSteps bool) string {
	switch old := t[name]; {
	case old.GetRising():
		return fmt.Sprintf("the count %s was set to %v after additions, so the higher of the two totals stands", name, total)
	case total < old.GetValue():
		return fmt.Sprintf("the count %s fell from %v to %v, but a count is the attempt's total", name, old.Value, total)
	case amidSteps:
		return fmt.Sprintf("the count %s was set in a job with steps, but a count is the total of one attempt, without the steps that it skips", name)
	}
	return ""
}
