//go:build medium || long

package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"raftboard/cmd/raftboard/bench"
)

func TestBenchMeasuresEveryWorkloadAndLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stdout, stderr, status := raftboard(t, dir, nil, "bench", "--workload", strings.Join(bench.Workloads(), ","), "--callers", "3", "--leases", "2", "--size", "64", "--connections", "2",
		"--watchers", "3", "--stalled", "1", "--loops", "9", "--items", "50", "--rate", "1000", "--duration", "1s", "--warmup", "100ms", "--dir", dir, "--node-flag=--log-level=warn", "-o", "json")
	var rows []struct {
		Workload string         `json:"workload"`
		Rate     float64        `json:"ops_per_s"`
		P99      float64        `json:"p99_ms"`
		Errors   map[string]int `json:"errors"`
	}
	if err := json.Unmarshal([]byte(stdout), &rows); err != nil || status != 0 || stderr != "" {
		t.Fatalf("exit status %d, %v: %s%s", status, err, stdout, stderr)
	}
	if len(rows) != len(bench.Workloads())+1 { // watch has two
		t.Errorf("%d rows: %+v", len(rows), rows)
	}
	for _, r := range rows {
		if r.Rate <= 0 || r.P99 <= 0 || len(r.Errors) > 0 {
			t.Errorf("%+v", r)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("it left %v behind (%v)", left, err)
	}
	if _, stderr, status := raftboard(t, dir, nil, "bench", "--node-flag=--no-such-flag", "--dir", dir); status == 0 || !strings.Contains(stderr, "no-such-flag") {
		t.Errorf("a node that cannot start: exit status %d, %s", status, stderr)
	}
}
