//go:build long

package sim_test

import (
	"slices"
	"testing"
	"time"

	"raftboard/jepsen/check"
	"raftboard/jepsen/suite"
	"raftboard/jepsen/wan"
	"raftboard/node"
)

func judgeOutage(t *testing.T, network string, timing node.Timing) check.Judgement {
	t.Helper()
	p, err := suite.Plan{Nemeses: []string{"outage"}, Workload: "txn", Network: network, Time: 30 * time.Second, Rate: 20, Seed: 1}.Complete()
	if err != nil {
		t.Fatal(err)
	}
	rec := recordWith(t, p, timing)
	if rec.Err != nil {
		t.Fatal(rec.Err)
	}
	return check.Whole(rec.History)
}

func TestDefaultTimeoutsMakeProgressOnEveryNetwork(t *testing.T) {
	t.Parallel()
	for _, network := range wan.Profiles() {
		if j := judgeOutage(t, network.Name, node.Timing{}); j.Verdict != check.VALID {
			t.Errorf("%s: %v", network.Name, j.Findings)
		}
	}
}

func TestTheCheckOfProgressCatchesALeaseShorterThanTheRoundTrip(t *testing.T) {
	t.Parallel()
	j := judgeOutage(t, "regions", node.Timing{Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond, Lease: 250 * time.Millisecond})
	if !slices.ContainsFunc(j.Findings, func(f check.Finding) bool { return f.Checker == "G8" || f.Checker == "G9" }) {
		t.Errorf("neither G8 nor G9 fired: %v", j.Findings)
	}
}
