package fsm

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

// eachTightBudget runs a test on a cluster that its memory budget limits, and on one that its disk budget limits.
func eachTightBudget(t *testing.T, test func(t *testing.T, r budgetRig)) {
	t.Run("memory", func(t *testing.T) { test(t, newDiskRig(t, 1<<20, roomyBudget)) })
	t.Run("disk", func(t *testing.T) { test(t, newDiskRig(t, 2<<20, 2<<20)) })
}

func TestTheDiskBudgetFollowsTheSmallestVolumeAndOutlastsAChangeOfAllMembers(t *testing.T) {
	t.Parallel()
	r := budgetRigAt(t, MaxLevel, 4<<20)
	r.mustPost(10, 100_000)
	want := func(source string, bytes uint64) {
		t.Helper()
		if got := r.diskBudget(); got.Source != source || got.Bytes != bytes {
			t.Fatalf("the budget is %+v, want %d from %s", got, bytes, source)
		}
		if countsValues := r.board().Memory() > 1_000_000; countsValues != (bytes == 0) {
			t.Fatalf("the board counts %d bytes of memory", r.board().Memory())
		}
		r.wantSameAfterRestart()
	}
	want(boardpb.BudgetFromNone, 0)
	r.tellVolume("a", 9<<20)
	r.tellVolume("b", 8<<20)
	want(boardpb.BudgetFromVolume, 8<<20)
	r.tellVolume("b", 1)
	want(boardpb.BudgetFromMemory, 4<<20)
	r.must(`cluster_set {disk_budget_bytes: %d}`, 2<<20)
	want(boardpb.BudgetFromOperator, 2<<20)
	r.tellVolume("b", 0)
	want(boardpb.BudgetFromNone, 0)
	r.must(`cluster_set {disk_budget_bytes: 0}`)
	for _, change := range []string{`node_drop {id: %q}`, `node_put {node {id: "new-%s" name: "c"}}`} {
		r.must(change, "b")
		want(boardpb.BudgetFromVolume, 9<<20)
	}
	r.must(`node_drop {id: "a"}`)
	want(boardpb.BudgetFromVolume, 9<<20)
	r.fsm.Recover(Recovery{Index: r.index + 1, Term: 2, Self: &boardpb.Node{Id: "d", Name: "d"}, WallMs: r.fsm.View().Cluster().WallMs})
	want(boardpb.BudgetFromVolume, 9<<20)
}

func TestAClusterFullOfWaitingJobsWorksThemOffUnderRetention(t *testing.T) {
	t.Parallel()
	eachTightBudget(t, func(_ *testing.T, r budgetRig) {
		r.must(`board_set {name: "default" settings {namespaces {pattern: "claims/**" mode: MODE_LEASED keep_done: 20}}}`)
		j := realJobs()
		posted, loop := j.fill(r), j.open(r)
		r.wantOverBudget(r.try(`board_fork {from: "default" name: "copy"}`))
		for i := range posted {
			r.wantOK(j.finish(r, loop, i))
		}
		r.wantOK(j.post(r, posted))
		r.wantSameAfterRestart()
	})
}

func TestStepsAndResultsEndAtTheReserveOfTheDiskBudgetUntilAPurge(t *testing.T) {
	t.Parallel()
	const budget = 2 << 20
	r, j := newDiskRig(t, roomyBudget, budget), realJobs()
	wantRefusalNear := func(got *boardpb.Result, percent uint64) {
		t.Helper()
		r.wantOverBudget(got)
		if used := 100 * r.fsm.View().DiskUsed() / budget; used+1 < percent || used > percent+1 {
			t.Fatalf("the refusal came at %d %%, want %d %%", used, percent)
		}
	}
	posted, loop := j.fill(r), j.open(r)
	wantRefusalNear(j.post(r, posted), 100)
	got := j.send(r, loop, r.command(`claim {key: "%s0"}`, j.prefix))
	for i := 0; got.Outcome == boardpb.Outcome_OUTCOME_OK; i++ {
		got = j.send(r, loop, r.command(`store_steps {key: "%s0" generation: 1 steps {name: "%d" value: %q}}`, j.prefix, i, textOf(2048)))
	}
	wantRefusalNear(got, 112)
	next := 1
	for got = j.finish(r, loop, next); got.Outcome == boardpb.Outcome_OUTCOME_OK; got = j.finish(r, loop, next) {
		next++
	}
	wantRefusalNear(got, 125)
	r.wantSameAfterRestart()
	r.must(`purge {pattern: "claims/**" state: LEASE_STATE_DONE}`)
	r.wantOK(j.finish(r, loop, next+1))
}

func TestHistoriesStopGrowingAtTheDiskBudget(t *testing.T) {
	t.Parallel()
	r := newDiskRig(t, roomyBudget, 1<<20)
	r.must(`set {key: "plan" value: %q}`, textOf(20_000))
	r.fillUp(8192)
	for range 10 {
		r.must(`set {key: "plan" overwrite: true value: %q}`, textOf(20_000))
	}
	r.failEach(20, 30)
	if used := r.fsm.View().DiskUsed(); used > 1<<20+10_000 {
		t.Errorf("the cluster counts %d bytes", used)
	}
}

func TestTheItemOfATriggerWaitsForRoomInTheDiskBudget(t *testing.T) {
	t.Parallel()
	r, j := newDiskRig(t, roomyBudget, 1<<20), realJobs()
	r.must(`trigger_add {name: "t" on: "claims/summaries/*" post: "claims/next/" event: TRIGGER_EVENT_DONE}`)
	posted := uint64(j.fill(r))
	j.result = 20_000
	r.wantOK(j.finish(r, j.open(r), 0))
	whileFull := r.board().Head().Keys
	r.must(`cluster_set {disk_budget_bytes: 0}`)
	r.do(tickCommand())
	if keys := r.board().Head().Keys; whileFull != posted || keys != posted+1 {
		t.Errorf("%d items were posted; the full board had %d, and with room it has %d", posted, whileFull, keys)
	}
}

func TestThePricesMayChangeDuringALongOperation(t *testing.T) {
	t.Parallel()
	for _, command := range []string{`board_fork {from: %q name: "copy"}`, `board_set {name: %q settings {namespaces {pattern: "claims/**" mode: MODE_LEASED}}}`} {
		for _, volume := range []uint64{0, roomyBudget} {
			r := newDiskRig(t, roomyBudget, roomyBudget)
			r.tellVolume("n1", roomyBudget-volume)
			realJobs().mustRun(r, 20)
			c := r.command(command, "default")
			if got := r.do(c); !got.RunsAsJob() {
				t.Fatal(got)
			}
			r.do(tickCommand())
			r.tellVolume("n1", volume)
			(&jobRig{r.rig, r.restored()}).finish(func(int) {})
			r.wantSameAfterRestart()
		}
	}
}
