package attemptinfo

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// OnlyCounts returns a report with nothing but the counts of the given one, or nil if that has no counts.
func OnlyCounts(report *boardpb.Report) *boardpb.Report {
	var attempts []*boardpb.AttemptReport
	for _, a := range report.GetAttempts() {
		if len(a.GetCounts()) > 0 {
			attempts = append(attempts, &boardpb.AttemptReport{Key: a.Key, Generation: a.Generation, Counts: a.Counts})
		}
	}
	if attempts == nil {
		return nil
	}
	return &boardpb.Report{Attempts: attempts}
}

// CountsReport is a report with the totals of one attempt, or nil if there are none.
func CountsReport(lease *boardpb.LeaseRef, totals []*boardpb.Count) *boardpb.Report {
	if len(totals) == 0 {
		return nil
	}
	return &boardpb.Report{Attempts: []*boardpb.AttemptReport{{Key: lease.GetKey(), Generation: lease.GetGeneration(), Counts: totals}}}
}

// AnyRisingCount tells whether a report has a rising count, which needs feature level 6. Such a count is the sum of the amounts that a job
// has added, and not a total that the job has stated.
func AnyRisingCount(report *boardpb.Report) bool {
	return slices.ContainsFunc(report.GetAttempts(), func(a *boardpb.AttemptReport) bool {
		return slices.ContainsFunc(a.GetCounts(), (*boardpb.Count).GetRising)
	})
}
