//go:build long

package fsm

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestABoardRemembersTheNewestTenThousandEstimates(t *testing.T) {
	const jobs = 10_001
	r := newEstimatedQueue(t, 1e6, jobs)
	var grants []*boardpb.Result
	for i := range jobs {
		grants = append(grants, r.must("claim_next claims/*"))
		r.crashesJob(grants[i])
	}
	r.reportsUSD("w1", grants[0], 0.5)
	r.wantSpending(0.5, jobs, 0)
	r.reportsUSD("w1", grants[1], 0.5)
	r.wantSpending(1, jobs-0.5, 0) // a crash costs at least the estimate
}
