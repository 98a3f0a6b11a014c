package main

import (
	"io"
	"net/http"
	"regexp"
	"testing"
)

// RAFT P37: the library counts through a sink that exists once in a process. One of another package
// compiles and exports nothing of Raft.
func TestAScrapeShowsRaftItsStoreAndTheBoards(t *testing.T) {
	t.Parallel()
	admin := unusedAddr()
	_, addr := launchNode(t, "--admin-addr", admin)
	if _, stderr, status := raftboard(t, t.TempDir(), nil, "append", "facts/a", "1", "--endpoints", addr); status != 0 {
		t.Fatal(stderr)
	}
	if _, _, status := raftboard(t, t.TempDir(), nil, "get", "facts/none", "--endpoints", addr); status != 3 {
		t.Fatalf("exit status %d, want 3", status)
	}
	answer, err := http.Get("http://" + admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("%s, %v: %s", answer.Status, err, text)
	}
	for _, line := range []string{
		`raft_commitTime_count [1-9]\d*`,
		`raft_fsm_applyBatchNum_count [1-9]\d*`,
		`go_goroutines \d+`,
		`raftboard_build_info\{.*version=".+"\} 1`,
		`raftboard_raft_is_leader 1`,
		`raftboard_keys\{board="default"\} 1`,
		`raftboard_requests_total\{code="ok",face="session",op="append"\} 1`,
		`raftboard_requests_total\{code="not_found",face="session",op="get"\} 1`,
		`raftboard_outcomes_total\{outcome="ok"\} [1-9]\d*`,
		`raftboard_commit_duration_seconds_count [1-9]\d*`,
		`raftboard_fsm_apply_duration_seconds_count [1-9]\d*`,
		`raftboard_disk_sync_duration_seconds_count [1-9]\d*`,
		`raftboard_read_fence_duration_seconds_count [1-9]\d*`,
		`raftboard_batch_commands_sum [1-9]\d*`,
	} {
		if !regexp.MustCompile(`(?m)^` + line + `$`).Match(text) {
			t.Errorf("no line is %s", line)
		}
	}
	if t.Failed() {
		t.Logf("%s", text)
	}
}
