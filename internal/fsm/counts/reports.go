package counts

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// Only returns a report with nothing but the counts of the given one, or nil if that has no counts.
func Only(report *boardpb.Report) *boardpb.Report {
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

// Report is a report with the totals of one attempt, or nil if there are none.
func Report(lease *boardpb.LeaseRef, totals []*boardpb.Count) *boardpb.Report {
	if len(totals) == 0 {
		return nil
	}
	return &boardpb.Report{Attempts: []*boardpb.AttemptReport{{Key: lease.GetKey(), Generation: lease.GetGeneration(), Counts: totals}}}
}

// AnyRising tells whether a report has a sum of additions, which needs feature level 6.
func AnyRising(report *boardpb.Report) bool {
	return slices.ContainsFunc(report.GetAttempts(), func(a *boardpb.AttemptReport) bool {
		return slices.ContainsFunc(a.GetCounts(), (*boardpb.Count).GetRising)
	})
}

// BelowLevel6 returns a copy of a command whose sums of additions are plain totals, or nil if it has no such sums.
func BelowLevel6(cmd *boardpb.Command) *boardpb.Command {
	if !AnyRising(cmd.GetReport()) && !AnyRising(cmd.GetWithReport()) {
		return nil
	}
	plain := proto.CloneOf(cmd)
	for _, a := range slices.Concat(plain.GetReport().GetAttempts(), plain.GetWithReport().GetAttempts()) {
		for _, c := range a.Counts {
			c.Rising = false
		}
	}
	return plain
}
