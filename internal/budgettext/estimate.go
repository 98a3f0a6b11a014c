package budgettext

import (
	"fmt"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// An estimate says what one job is expected to cost. A queue's budget reserves that much for each
// item that runs.

// FieldPerJob is the field of a refused estimate.
const FieldPerJob = "per_job"

// PerJobExample ends the refusal of a malformed estimate.
const PerJobExample = "write it like usd=1 or tokens=20000, or usd=none to remove one"

// ParsePerJob reads estimates with commas between them. The board checks their names.
func ParsePerJob(text string) (estimates []*boardpb.Count, err error) {
	for one := range strings.SplitSeq(text, ",") {
		name, amount, _ := strings.Cut(one, "=")
		e := &boardpb.Count{Name: strings.TrimSpace(name)}
		if amount = strings.TrimSpace(amount); !strings.EqualFold(amount, "none") {
			e.Value, err = strconv.ParseFloat(amount, 64)
		}
		if inRange := e.Value >= 0 && e.Value <= 1e15; err != nil || !inRange {
			return nil, fmt.Errorf("%.80q is not a name with an amount from 0 to 1e15%s; %s", one, commaNote(text, one), PerJobExample)
		}
		estimates = append(estimates, e)
	}
	return estimates, nil
}

// FormatPerJob writes an estimate as ParsePerJob reads it. Events store this text, so another form needs a feature level.
func FormatPerJob(e *boardpb.Count) string {
	if e.Value == 0 {
		return e.Name + "=none"
	}
	return e.Name + "=" + decimal(e.Value)
}

// PerJob is " (1 per job)", or "" for a budget without an estimate.
func PerJob(s *boardpb.Spending) string {
	if s.PerJob == 0 {
		return ""
	}
	return " (" + decimal(s.PerJob) + " per job)"
}

// LowEstimate warns of an estimate that is less than half of what jobs cost, or is "".
func LowEstimate(s *boardpb.Spending) string {
	if s.PerJob == 0 || s.MeanCost() <= 2*s.PerJob {
		return ""
	}
	return fmt.Sprintf("recent jobs cost %.0f times the estimate %s=%s", s.MeanCost()/s.PerJob, s.Budget.Name, decimal(s.PerJob))
}

// Reserved says why a budget that is not spent starts no more jobs. It follows "the queue has spent so much, and".
func Reserved(s *boardpb.Spending) string {
	widest := int(s.Ended) + 1 // so many jobs may run while it learns the price
	if s.IsLearning(widest+1) && s.Reserved(widest) < s.Budget.GetLimit()-s.Sum() {
		return "starts more items as the running ones end and show their price"
	}
	return "keeps the rest for the items that run" + PerJob(s)
}

// SlowStart says that a budget does not know yet what a job costs. It is "" if the budget knows.
func SlowStart(s *boardpb.Spending) string {
	if s.PerJob > 0 || s.Ended > 0 || s.Stops() {
		return ""
	}
	return "the budget " + Format(s.Budget) + " knows no price yet, so it starts one job, and more as jobs end"
}
