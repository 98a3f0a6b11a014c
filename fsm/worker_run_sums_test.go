package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// costs lets the job of a held item add to a count.
func (r *queueRig) costs(key, name string, amount float64) bool {
	const add = `op add_counts {key: %q generation: %d counts {name: %q value: %v}}`
	return r.run(add, key, r.board().Lease(key).Generation, name, amount).Outcome == boardpb.Outcome_OUTCOME_OK
}

func (r *queueRig) wantRunSums(key string, names int, first float64, wantPartial string) {
	r.t.Helper()
	sums, partial := insight.NewRunSums(r.board()).Of(key)
	if len(sums) != names || sums[0].Value != first || partial != wantPartial {
		r.t.Fatalf("the run of %s has the sums %v, and its partial is %q", key, sums, partial)
	}
}

func (r *queueRig) storedRunCounts() (all []*boardpb.RunCounts) {
	_ = r.board().Export(func(record *boardpb.SnapshotRecord) error {
		if run := record.GetItemCounts().GetRun(); run != nil {
			all = append(all, run)
		}
		return nil
	})
	return all
}

// checkRunSums compares the sums of all items, read as one page, with those of the model, which never forgets an item.
func (f *forest) checkRunSums(paid map[*kin]float64) {
	f.settle()
	b := f.board()
	page := insight.NewRunSums(b, f.keys...)
	onBoard := map[*kin]string{}
	for _, key := range f.keys {
		if l := b.Lease(key); l.GetPosted() {
			onBoard[f.byPos[l.PostedPos]] = key
		}
	}
	for root, key := range onBoard {
		var want, got float64
		for k, usd := range paid {
			if k.descendsFrom(root) {
				want += usd
				if onBoard[k] == "" && onBoard[k.parent] == "" {
					f.met["a removed child of a removed child"]++
				}
			}
		}
		sums, partial := page.Of(key)
		for _, sum := range sums {
			got += sum.Value
		}
		if got != want || partial != "" {
			f.t.Fatalf("the run of %s has cost %v, but its sums are %v %s", key, want, sums, partial)
		}
	}
}

func TestARunCostsWhatItsJobsHaveCountedWhateverIsRemoved(t *testing.T) {
	t.Parallel()
	met := map[string]int{}
	for _, seed := range walkSeeds(t, 6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f := &forest{queueRig: newRoomyQueue(t), dice: rand.New(rand.NewPCG(seed, 0)), keys: keysLike("claims/%02d", 80), byPos: map[uint64]*kin{}, met: met}
			if seed%2 == 1 {
				f.must("board.set default max_board=%d claims/* leased keep:6", 1<<30)
			}
			inSmallSteps(f.fsm)
			paid := map[*kin]float64{}
			for range 12 {
				f.post(nil)
				for range 60 {
					f.work()
					if job := f.anyItem(boardpb.ItemStatus_ITEM_STATUS_HELD); job != nil && f.costs(job.Key, "usd", 1) {
						paid[f.byPos[job.PostedPos]]++
					}
				}
				f.checkRunSums(paid)
			}
		})
	}
	if met["a removed child of a removed child"] == 0 {
		t.Error("the walks have removed too little")
	}
}

func TestRemovedChildrenLeaveABoundedRecordThatGoesWithTheirParent(t *testing.T) {
	t.Parallel()
	r := queueOfItems(t, 1)
	r.must("board.set default max_board=%d claims/** leased", 1<<30)
	r.settle()
	children := keysLike("claims/pages/%04d/text", 2000)
	r.postsChildren("claims/0", children...)
	r.endsJob("complete", "claims/0")
	for _, key := range children {
		r.must("claim %s", key)
		r.costs(key, "usd", 0.01)
		r.endsJob("complete", key)
	}
	r.wantRunSums("claims/0", 1, 20, "")
	r.purges(`pattern: "claims/pages/**" state: LEASE_STATE_DONE`)
	if got := r.finishJob(r.upload()); got.Outcome != boardpb.Outcome_OUTCOME_OK { // as from a backup
		t.Fatal(got)
	}
	r.twin = r.restored()
	r.wantRunSums("claims/0", 1, 20, "")
	if stored := r.storedRunCounts(); len(stored) != 1 || len(stored[0].Removed) != 8 || stored[0].Removed[0].Pattern != "claims/pages/**" {
		t.Errorf("the board stores %v", stored)
	}
	if r.eraseAll(func() {}, "claims/0"); len(r.storedRunCounts()) > 0 {
		t.Error("the record has outlived its item")
	}
}

func TestARunWithTooManyNamesOfCountsIsIncomplete(t *testing.T) {
	t.Parallel()
	r := queueOfItems(t, 1)
	children := keysLike("claims/c%02d", 65)
	r.postsChildren("claims/0", children...)
	r.endsJob("complete", "claims/0")
	for i, key := range children {
		r.must("claim %s", key)
		r.costs(key, fmt.Sprint("n", i), 1)
		r.endsJob("complete", key)
	}
	r.wantRunSums("claims/0", 65, 1, insight.PartialIncomplete) // the first is "(omitted)"
	r.purges(`pattern: "claims/c*" state: LEASE_STATE_DONE`)
	r.wantRunSums("claims/0", 64, 1, insight.PartialIncomplete)
}

func TestARunThatLostAChildAtLevel6StaysIncomplete(t *testing.T) {
	t.Parallel()
	r := queueOfItemsAt(t, state.Level6, 2)
	for _, job := range []string{"0", "1"} {
		r.postsChildren("claims/"+job, "claims/a"+job, "claims/b"+job)
		r.must("claim claims/a%s", job)
		r.costs("claims/a"+job, "usd", 1)
		r.costs("claims/"+job, "usd", 10)
		r.endsJob("complete", "claims/a"+job)
		r.endsJob("complete", "claims/"+job)
	}
	r.purges(`pattern: "claims/a0" state: LEASE_STATE_DONE`)
	if len(r.storedRunCounts()) > 0 {
		t.Error("level 6 stores the counts of runs")
	}
	r.do(levelOf(state.Level7))
	r.settle()
	r.wantRunSums("claims/0", 1, 10, insight.PartialIncomplete)
	r.must(`op retry_items {items {pattern: "claims/0" statuses: ITEM_STATUS_DONE}}`)
	r.runsJob("claims/0", "claims/new")
	r.wantRunSums("claims/0", 1, 10, insight.PartialIncomplete)
}

// BenchmarkRunSumsOfAPage reads a page of a chain, in which each item is the child of the one before.
func BenchmarkRunSumsOfAPage(b *testing.B) {
	r := newRoomyQueue(b)
	keys := keysLike("claims/%05d", 10_000)
	r.must("enqueue %s 1", keys[0])
	for i, key := range keys[:len(keys)-1] {
		r.postsChildren(key, keys[i+1])
		r.costs(key, "usd", 1)
		r.must("complete %s gen=1", key)
	}
	for b.Loop() {
		page := insight.NewRunSums(r.board(), keys[:1000]...)
		for _, key := range keys[:1000] {
			page.Of(key)
		}
	}
}
