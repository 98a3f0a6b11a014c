package fsm

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"raftboard/fsm/erase"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var eraseScale = flag.Int("erase-scale", 1, "how many times as large the key and the item of the tests of long erasures are; 10 gives a million versions")

// erasureCost is what an erasure has taken, with the ticks between its steps. Work is counted as in State.Work.
type erasureCost struct {
	keys, results  uint64
	entries        int
	work, mostWork uint64 // in all, and of one entry
}

// erases sends all steps of an erasure, and calls between before each but the first.
func (r *queueRig) erases(between func(), targets ...string) (cost erasureCost) {
	r.t.Helper()
	apply := func(c *boardpb.Command) *boardpb.Result {
		before := machineOf(r.fsm).state.Work()
		got := r.apply(c)
		work := machineOf(r.fsm).state.Work() - before
		cost.entries, cost.work, cost.mostWork = cost.entries+1, cost.work+work, max(cost.mostWork, work)
		return got
	}
	for from := ""; cost.entries < 10_000; {
		got := apply(&boardpb.Command{Board: "default", Actor: everyRole(), Op: &boardpb.Command_Erase{Erase: &boardpb.Erase{Targets: targets, From: from}}})
		if got.Code == boardpb.Code_CODE_UNAVAILABLE {
			apply(tickCommand())
			continue
		}
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.t.Fatalf("erase %v: %v", targets, got)
		}
		cost.keys, cost.results = cost.keys+got.Tally.Purged, cost.results+got.Tally.PurgedResults
		if from = got.Key; from == "" {
			return cost
		}
		if between != nil {
			between()
		}
	}
	r.t.Fatalf("the erasure of %v does not end", targets)
	return cost
}

func newBoardOfJobs(t *testing.T) *queueRig {
	r := newQueueRig(t)
	r.do(levelOf(MaxLevel))
	settings := r.command("board.set default max_board=%d jobs/** leased ; facts/** append ; results/*/** owned", 1<<30)
	settings.GetBoardSet().Settings.KeepLogs = new(true)
	r.do(settings)
	return r
}

// mostWorkOfAStep is a little above that of an entry which spends its whole budget on parking items.
const mostWorkOfAStep = 50_000

func (r *queueRig) wantBounded(cost erasureCost) {
	r.t.Helper()
	r.t.Logf("%+v", cost)
	if cost.mostWork > mostWorkOfAStep {
		r.t.Errorf("one entry of an erasure did %d units of work", cost.mostWork)
	}
}

func TestTheWorkOfAnErasureFollowsWhatItErases(t *testing.T) {
	t.Parallel()
	costsAmong := func(customers int) (costs []erasureCost) {
		r := newBoardOfJobs(t)
		for customer := range customers {
			r.postMany(1000, &boardpb.Item{Key: fmt.Sprintf("jobs/c%d/%%d", customer)})
		}
		for _, pattern := range []string{"jobs/c1/*", "*/c2/**"} {
			costs = append(costs, r.erases(nil, pattern))
		}
		return costs
	}
	few, many := costsAmong(4), costsAmong(250)
	t.Logf("among 4,000: %+v; among 250,000: %+v", few, many)
	for i, cost := range many {
		if cost.keys != 1000 || cost.entries != few[i].entries || cost.work > few[i].work*11/10 {
			t.Errorf("erasing 1,000 items takes %+v among 250,000, and %+v among 4,000", cost, few[i])
		}
	}
}

func TestAPatternThatMustLookAtManyKeysIsRefusedInBoundedSteps(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.postMany(30_000, &boardpb.Item{Key: "jobs/%d"})
	before, steps := r.board(), 0
	for from := ""; ; steps++ {
		got := r.run(`op erase {targets: ["jobs/1", "jobs/*-acme"] from: %q}`, from)
		if from = got.Key; got.Code == boardpb.Code_CODE_NOT_FOUND {
			break
		}
		if from == "" || got.Version != 0 {
			t.Fatalf("step %d: %v", steps, got)
		}
	}
	if steps == 0 || r.board().Key("jobs/1") != before.Key("jobs/1") || r.fsm.View().Cluster().ScrubIndex != 0 {
		t.Errorf("the refusal came after %d steps, and must come after several that change nothing", steps)
	}
}

func TestALongKeyIsErasedInBoundedSteps(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	appends := slices.Repeat([]*boardpb.TxnOp{{Op: &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: "facts/long", Value: []byte("1")}}}}, 250)
	for range 400 * *eraseScale {
		r.apply(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{Ops: appends}}}))
	}
	newest := r.board().Key("facts/long").NewestVersion()
	r.wantBounded(r.erases(func() { newest = r.must("append facts/long 2").Version }, "facts/long"))
	if next := r.must("append facts/long 3").Version; next <= newest || newest < 100_000 || r.board().Key("facts/long").History().Len() != 1 {
		t.Errorf("the key has had version %d, and begins again at %d", newest, next)
	}
}

func TestAnItemWithManyStepsAndDependentsIsErasedInBoundedSteps(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.must("enqueue jobs/root 1")
	n := min(state.MaxDependents, 10_000**eraseScale)
	r.storeSteps(r.must("claim jobs/root"), 2*n)
	dependents := r.postMany(n, &boardpb.Item{Key: "jobs/next/%d", Needs: []string{"jobs/root"}})
	r.wantBounded(r.erases(nil, "jobs/root"))
	r.must("enqueue jobs/root 2")
	if steps := countSteps(r.board(), "jobs/root"); steps > 0 || r.board().Unsettled() {
		t.Errorf("%d steps are left", steps)
	}
	for _, key := range dependents {
		r.wantStatus(key, "parked")
	}
}

// finishUnder posts and completes items whose results all lie under one key.
func (r *queueRig) finishUnder(resultKey, keys string, n int) {
	for batch := range slices.Chunk(r.postMany(n, &boardpb.Item{Key: keys}), 250) {
		completions := r.claimAll(batch)
		for _, c := range completions {
			c.GetComplete().Result, c.GetComplete().ResultsKey = []byte("1"), resultKey
		}
		r.mustAll(completions)
	}
}

func TestResultsThatShareOneKeyAreErasedInBoundedSteps(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.finishUnder("results/w1/all", "jobs/a/%d", 100)
	r.finishUnder("results/w1/all", "jobs/b/%d", 12_000)
	cost := r.erases(nil, "jobs/a/*")
	if r.wantBounded(cost); cost.results != 100 {
		t.Errorf("%d results were erased, want 100", cost.results)
	}
	r.wantBounded(r.erases(nil, "results/w1/all"))
	everyBoardReplays(t, r.fsm.View())
}

func TestAnErasureFindsTheWorkThatAnItemNoLongerLists(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.must("enqueue jobs/a 1")
	for attempt := range state.MaxPrevious + 2 {
		generation := r.must("claim jobs/a").Generation
		for part := range state.MaxPartialRefs + 2 {
			r.must(`op set {key: "results/w1/%d-%d" value: "\"secret\"" for_claim {key: "jobs/a" generation: %d}}`, attempt, part, generation)
		}
		r.must("release jobs/a gen=%d", generation)
	}
	r.twin = r.restored()
	if r.erases(nil, "jobs/a"); r.snapshotHas("secret") {
		t.Error("partial work is left")
	}
}

func TestAnErasureFindsTheCopiesOfAResultThatWasPurgedWithItsItem(t *testing.T) {
	t.Parallel()
	for _, isOwed := range []bool{false, true} {
		r := newBoardOfJobs(t)
		r.must(`op trigger_add {name: "next" on: "jobs/a" post: "jobs/next/" event: TRIGGER_EVENT_DONE}`)
		r.must("enqueue jobs/a 1")
		r.must("claim jobs/a")
		if isOwed {
			r.must("board.set default max_board=20000 jobs/** leased ; facts/** append ; results/*/** owned")
			r.fill()
		}
		r.must(`op complete {key: "jobs/a" generation: 1 result: "\"secret\"" results_key: "results/w1/a"}`)
		r.must("board.set default max_board=10000 jobs/** leased ; facts/** append ; results/*/** owned") // the purge makes no room
		r.must("purge jobs/a done")
		if isPosted := len(postedItems(r.board())) > 0; isPosted == isOwed {
			t.Fatalf("owed %v, and posted %v", isOwed, isPosted)
		}
		if preview, refused := erase.PreviewOf(r.board(), everyRole(), []string{"jobs/a"}); refused != nil || preview.Tally.Withdrawn != 1 {
			t.Errorf("owed %v: the preview is %v, %v", isOwed, preview, refused)
		}
		if r.erases(nil, "jobs/a"); r.snapshotHas("secret") {
			t.Errorf("owed %v: the copy is left", isOwed)
		}
	}
}

func TestAnErasureTakesTheChildrenThatAJobPostsBehindItsCursor(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.postMany(3*state.PurgePerStep, &boardpb.Item{Key: "jobs/m%d"})
	r.must("enqueue jobs/z 1")
	r.must("claim jobs/z")
	posted := uint64(0)
	cost := r.erases(func() {
		posted += r.run(`op enqueue {items {key: "jobs/a%d" value: "1"} children: true fence {key: "jobs/z" generation: 1}}`, posted).Tally.GetPosted()
	}, "jobs/*")
	if left := postedItems(r.board()); posted == 0 || len(left) > 0 || cost.keys != 3*state.PurgePerStep+1+posted {
		t.Errorf("of %d children, %d are left after %+v", posted, len(left), cost)
	}
}

func TestAnErasureEmptiesTheLogOfItsItemsBatch(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.postMany(2, &boardpb.Item{Key: "jobs/%d"})
	first, second := r.must("claim jobs/0"), r.must("claim jobs/1")
	r.must(`op report {attempts {key: "jobs/0" generation: 1 output {data: "secret"} progress: "secret"}}`)
	r.sharesLog(second, first)
	if r.erases(nil, "jobs/1"); r.snapshotHas("secret") {
		t.Error("the batch's log is left")
	}
}

func TestTheFilesOfAnErasedItemLoseTheirGracePeriod(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	keys := r.postMany(2, &boardpb.Item{Key: "jobs/%d"})
	files := []*boardpb.Attachment{r.storeFile(1), r.storeFile(2)}
	r.finishAll(keys[:1], files[0])
	review := r.command(`op review {key: "jobs/1" generation: %d}`, r.must("claim jobs/1").Generation)
	review.GetReview().FailedFiles = files[1:]
	r.mustAll([]*boardpb.Command{review})
	if r.erases(nil, "jobs/*"); r.fsm.View().ErasedFiles() != 2 || r.board().HasAttachments() {
		t.Errorf("%d of 2 files are marked as erased", r.fsm.View().ErasedFiles())
	}
}

func TestAnErasureWorksOnAFullBoardWithoutTheSurfaceOfKeys(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.must("enqueue jobs/a 1")
	r.must("claim jobs/a")
	r.must("board.set default max_board=20000 jobs/** leased ; facts/** append")
	r.fill()
	settings := r.command("board.set default max_board=10000 jobs/** leased ; facts/** append")
	settings.GetBoardSet().Settings.Without = []boardpb.Surface{boardpb.Surface_SURFACE_KV, boardpb.Surface_SURFACE_LEASE}
	r.mustAll([]*boardpb.Command{settings})
	if cost := r.erases(nil, "jobs/a", "facts/*"); cost.keys != 2 {
		t.Errorf("%d keys were erased, want 2", cost.keys)
	}
}

func TestAnErasureWaitsForAnEditThatHoldsTheValueUnderHooks(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.postMany(1000, &boardpb.Item{Key: "jobs/%d"})
	edit := r.command(`op edit_items {items {pattern: "jobs/*"} value: "\"secret\""}`)
	edit.Hooked = &boardpb.Hooked{} // so the board stores the next step, and waits for its caller
	r.apply(edit)
	r.refuses(boardpb.Code_CODE_UNAVAILABLE, `op erase {targets: "jobs/*"}`)
	r.now += 10_000
	if r.erases(nil, "jobs/*"); r.snapshotHas("secret") {
		t.Error("the value of the edit is left")
	}
}

// An erased item concerns no wait that has left it out. Level 6 has told such waits of an item whose record was gone.
func TestAnOldLogTellsAWaitOfAForgottenItemThatItHadLeftOut(t *testing.T) {
	r := newRoomyQueueAt(t, state.Level6)
	r.must("board.set default tombstones=1 claims/* leased ; plan/* shared")
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	r.postChild("claims/c-old", "")
	r.finishItem("claims/p")
	r.must("enqueue claims/c-new 1")
	const jobs = 20
	for i := range jobs {
		key := fmt.Sprint("claims/job-", i)
		r.must("enqueue %s 1", key)
		r.must(`op wait_for {key: %q generation: %d name: "w" %s}`, key, r.must("claim %s", key).Generation, allParts)
	}
	inSmallSteps(r.fsm)
	r.must("delete claims/c-old")
	for i := 0; r.board().Lease("claims/c-old") != nil; i++ { // newer tombstones push it out
		r.must("delete plan/%d if=%d", i, r.must("set plan/%d 1", i).Version)
	}
	if r.settle() == 0 {
		t.Fatal("all waits were told before the item was forgotten")
	}
	for i := range jobs {
		if r.board().Awaited(fmt.Sprint("claims/job-", i), "w", "claims/c-old").GetStatus() != boardpb.Awaited_STATUS_MISSING {
			t.Errorf("job %d has no record of the item", i)
		}
	}
}

func TestAnErasureWaitsForAForkOfItsBoard(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.must(`enqueue jobs/a "secret"`)
	r.postMany(5000, &boardpb.Item{Key: "jobs/b%d"})
	r.run("board.fork default copy")
	r.refuses(boardpb.Code_CODE_UNAVAILABLE, `op erase {targets: "jobs/a"}`)
	for machineOf(r.fsm).state.Job() != nil {
		r.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{FinishJob: r.fsm.View().PreparedJob()}}})
	}
	r.erases(nil, "jobs/a")
	r.must("board.delete copy")
	if r.snapshotHas("secret") {
		t.Error("the input is left")
	}
}
