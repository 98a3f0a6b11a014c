package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
)

func queueWithLogs(t *testing.T, items int) *queueRig {
	r := queueOfItems(t, items)
	r.must(`op board_set {name: "default" settings {keep_logs: true}}`)
	return r
}

func reportOf(grant *boardpb.Result, bytes int) *boardpb.Report {
	return &boardpb.Report{Attempts: []*boardpb.AttemptReport{{Key: grant.Key, Generation: grant.Generation,
		Output: []*boardpb.Output{{Data: make([]byte, bytes)}}, Counts: []*boardpb.Count{{Name: "usd", Value: 0.1}}}}}
}

func (r *queueRig) endsWithLog(how string, grant *boardpb.Result, bytes int) {
	r.t.Helper()
	c := r.command("%s %s gen=%d", how, grant.Key, grant.Generation)
	if c.WithReport = reportOf(grant, bytes); r.apply(c).Outcome != boardpb.Outcome_OUTCOME_OK {
		r.t.Fatalf("%s of %s was refused", how, grant.Key)
	}
}

func (r *queueRig) storedLogs() (records int) {
	_ = r.board().Export(func(record *boardpb.SnapshotRecord) error {
		if record.GetAttemptLog().GetKey() != "" {
			records++
		}
		return nil
	})
	return records
}

func TestTheOldestEndedLogsGoFirstAndNoCountGoes(t *testing.T) {
	r := queueWithLogs(t, 301)
	r.must("op cluster_set {memory_budget_bytes: %d}", 4<<20)
	hung := r.command("op report {}")
	hung.Op = &boardpb.Command_Report{Report: reportOf(r.claimForADay(), 100)}
	r.apply(hung)
	for i := range 300 { // more than twice the budget
		if r.now++; i == 100 {
			r.twin = r.restored()
		}
		r.endsWithLog("complete", r.claimForADay(), 40_000)
	}
	for key, gone := range map[string]bool{"claims/0": false, "claims/1": true, "claims/290": true, "claims/300": false} {
		if a := insight.AttemptsOf(r.board(), r.board().Lease(key))[0]; a.LogGone != gone || (len(a.Log.Output) == 0) != gone {
			t.Errorf("the log of %s has %d pieces, and is gone: %t", key, len(a.Log.Output), a.LogGone)
		}
	}
	if sums := insight.SumsOf(r.board(), "claims/*"); sums[0].Value != 30.1 || r.storedLogs() != 7 {
		t.Errorf("the sums are %v, with %d logs", sums, r.storedLogs())
	}
	r.must(`op board_close {name: "default"}`)
	closed := r.board().Digest()
	if r.must("op cluster_set {memory_budget_bytes: %d}", 1<<20); r.board().Digest() != closed {
		t.Error("a closed board has changed")
	}
}

func TestSumsOutliveTheAttemptsThatAnItemListsButNotTheItem(t *testing.T) {
	r := queueWithLogs(t, 1)
	for _, removal := range []string{"delete claims/0", `op purge {pattern: "claims/*" state: LEASE_STATE_DONE}`} {
		for range 29 {
			r.endsWithLog("fail", r.must(`op claim {key: "claims/0" max_attempts: 1000}`), 10)
		}
		r.endsWithLog("complete", r.must("claim claims/0"), 10)
		newest := insight.AttemptsOf(r.board(), r.board().Lease("claims/0"))[0]
		if got := fmt.Sprint(insight.SumsOf(r.board(), "claims/0")[0].Value, newest.Counts[0].Value, newest.Log.Number, r.storedLogs()); got != "3 0.1 30 8" {
			t.Errorf("the sum, the last count, its attempt and the number of logs are %s", got)
		}
		if r.must("%s", removal); r.storedLogs() > 0 || len(insight.SumsOf(r.board(), "**")) > 0 {
			t.Errorf("%s leaves logs or counts", removal)
		}
		r.must("enqueue claims/0 1")
	}
}

func TestABadReportDoesNotAffectItsCompletion(t *testing.T) {
	r := queueWithLogs(t, 1)
	if r.endsWithLog("complete", r.claimForADay(), boardpb.MaxReportBytes+1); r.storedLogs() > 0 {
		t.Error("a report past the limit was stored")
	}
}

func TestSumsSayHowManyCountsTheyLeaveOut(t *testing.T) {
	r := queueOfItems(t, 100)
	for i := range 100 {
		r.must(`op report {attempts {key: %q generation: 1 counts {name: "file%d" value: 7} counts {name: "tokens" value: 2}}}`, r.claimForADay().Key, i)
	}
	sums := insight.SumsOf(r.board(), "claims/*")
	first, last := sums[0], sums[len(sums)-1]
	if got := fmt.Sprintln(len(sums), first.Name, first.Value, last.Name, last.Value); got != "65 (omitted) 37 tokens 200\n" {
		t.Errorf("the number of sums, the first and the last are %s", got)
	}
}

func TestARestoredBoardKeepsItsLogsAndCounts(t *testing.T) {
	for _, items := range []int{1, 100} { // the larger board is built as a job
		r := queueWithLogs(t, items)
		w := r.slot("gpu", "1", "")
		for range items {
			w.endsWithLog("fail", w.claimForADay(), 30_000)
		}
		if got := r.finishJob(r.upload()); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
		b := r.board()
		log := insight.AttemptsOf(b, b.Lease("claims/0"))[0].Log
		if r.storedLogs() != items || len(log.Output[0].Data) != 30_000 || log.Process.Host != "gpu" || !b.Settings().GetKeepLogs() {
			t.Errorf("%d of %d logs are left, and the first is %.200v", r.storedLogs(), items, log)
		}
		if sums, streak := insight.SumsOf(b, "**"), b.FailureStreak(b.Loop(w.loop)); sums[0].Value != float64(items)/10 || streak != nil {
			t.Errorf("the sums are %v, and the ended worker has %v", sums, streak)
		}
		if r.must("op cluster_set {memory_budget_bytes: %d}", 1<<20); r.storedLogs() != 1 {
			t.Errorf("%d restored logs stay in a share that holds one", r.storedLogs())
		}
	}
}
