package fsm

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// postsChildren lets the job of an item post children. It claims the item if necessary, and leaves it held.
func (r *queueRig) postsChildren(parent string, keys ...string) {
	r.t.Helper()
	if r.board().Lease(parent).Status() != boardpb.ItemStatus_ITEM_STATUS_HELD {
		r.must("claim %s", parent)
	}
	for part := range slices.Chunk(keys, state.MaxEnqueue) {
		op := &boardpb.Enqueue{Children: true, AcceptIdentical: true, Fence: &boardpb.LeaseRef{Key: parent, Generation: r.board().Lease(parent).Generation}}
		for _, key := range part {
			op.Items = append(op.Items, &boardpb.Item{Key: key, Value: []byte("1")})
		}
		if got := r.apply(on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}})); got.Tally == nil {
			r.t.Fatal(got)
		}
	}
}

// endsJob ends the attempt at a held item with a line such as "complete" or "release".
func (r *queueRig) endsJob(how, key string) {
	r.t.Helper()
	r.must("%s %s gen=%d", how, key, r.board().Lease(key).Generation)
	r.settle()
}

// cancelsTrees sends all steps of a cancel with children, and adds up their counts.
func (r *queueRig) cancelsTrees(selection, more string) *boardpb.Tally {
	r.t.Helper()
	c, total := r.command("op cancel_items {items {%s} children: true %s}", selection, more), &boardpb.Tally{}
	for items := c.GetCancelItems().Items; ; r.settle() {
		got := r.apply(c)
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.t.Fatalf("%s: %v", selection, got)
		}
		total.Changed += got.Tally.Changed
		total.Children += got.Tally.Children
		total.Dependents += got.Tally.Dependents
		if items.From = got.Key; got.Key == "" {
			return total
		}
	}
}

// wantCancel checks the selected items, children and dependents that a cancel counts, first in a dry run.
func (r *queueRig) wantCancel(selection, more, want string) {
	r.t.Helper()
	for _, dryRun := range []string{" dry_run: true", ""} {
		n := r.cancelsTrees(selection+dryRun, more)
		if got := fmt.Sprint(n.Changed, n.Children, n.Dependents); got != want {
			r.t.Fatalf("%s%s counted %s, want %s", selection, dryRun, got, want)
		}
		r.settle()
	}
}

// purges sends all steps of a purge, and returns how many items it has removed and kept.
func (r *queueRig) purges(options string) (purged, needed uint64) {
	r.t.Helper()
	for after := ""; ; {
		r.settle()
		got := r.must("op purge {%s after: %q}", options, after)
		purged, needed = purged+got.Tally.Purged, needed+got.Tally.Needed
		if after = got.Key; after == "" {
			r.settle()
			return purged, needed
		}
	}
}

const (
	ofRoot        = `pattern: "claims/p"`
	ofDoneItems   = `pattern: "claims/*" state: LEASE_STATE_DONE`
	ofParkedItems = `pattern: "claims/*" state: LEASE_STATE_PARKED`
	ofCancelled   = ofParkedItems + " cancelled: true"
)

func keysLike(format string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf(format, i))
	}
	return keys
}

func TestACancelReachesDescendantsBehindDoneAndRemovedItems(t *testing.T) {
	for _, removal := range []string{"", `op purge {pattern: "claims/c*" state: LEASE_STATE_DONE}`, "txn delete claims/c2 ; delete claims/c1", "txn delete claims/c1 ; delete claims/c2"} {
		r := withParent(t, "")
		r.postsChildren("claims/p", "claims/c1")
		r.postsChildren("claims/c1", append(keysLike("claims/leaf-a%d", 9), "claims/c2")...)
		r.postsChildren("claims/c2", keysLike("claims/leaf-b%d", 9)...)
		r.must(`op enqueue {items {key: "claims/plain" value: "1"} fence {%s}}`, r.leaseOfParent())
		for _, key := range []string{"claims/p", "claims/c1", "claims/c2"} {
			r.endsJob("complete", key)
		}
		inSmallSteps(r.fsm)
		if removal != "" {
			r.must("%s", removal)
			r.twin = inSmallSteps(r.restored())
			r.settle()
		}
		r.wantCancel(ofRoot, "", "0 18 0")
		r.wantStatus("claims/plain", "ready")
	}
}

func TestATreeOfLevel6IsCancelledThroughItsDoneItems(t *testing.T) {
	r := newRoomyQueueAt(t, state.Level6)
	r.must("enqueue claims/p 1")
	r.postsChildren("claims/p", "claims/c1")
	r.postsChildren("claims/c1", "claims/c2")
	r.postsChildren("claims/c2", "claims/leaf")
	r.endsJob("complete", "claims/c2")
	r.endsJob("complete", "claims/c1")
	r.refuses(boardpb.Code_CODE_NOT_ACTIVE, "op cancel_items {items {%s} children: true}", ofRoot)
	r.do(levelOf(state.Level7))
	r.must("delete claims/c2")
	r.wantCancel(ofRoot, "", "1 1 0")
}

func TestANewItemHasNoDescendantsOfAnEarlierOneUnderItsKey(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c1")
	r.endsJob("complete", "claims/p")
	r.purges(ofDoneItems)
	r.must("enqueue claims/p 1")
	r.postsChildren("claims/c1", "claims/leaf")
	r.endsJob("complete", "claims/c1")
	r.purges(ofDoneItems)
	r.wantCancel(ofRoot, "", "1 0 0")
}

func TestAChildOfTwoJobsIsCancelledWithEither(t *testing.T) {
	for _, root := range []string{"claims/p", "claims/q"} {
		r := withParent(t, "")
		r.must("enqueue claims/q 1")
		r.postsChildren("claims/p", "claims/shared")
		r.postsChildren("claims/q", "claims/shared")
		r.postsChildren("claims/shared", "claims/leaf")
		if n := r.cancelsTrees(fmt.Sprintf("pattern: %q", root), ""); n.Changed != 1 || n.Children != 2 {
			t.Errorf("%s: %v", root, n)
		}
	}
}

func TestAJobThatPostsItsAncestorAsAChildDoesNotCancelIt(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c1")
	r.postsChildren("claims/c1", "claims/p", "claims/leaf")
	r.wantCancel(`pattern: "claims/c1"`, "", "1 1 0")
	r.wantCancel(ofRoot, "", "1 0 0")
}

func TestACancelTakesTheDependentsOfDescendantsIfAsked(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c1", "claims/c2")
	r.postMany(9, &boardpb.Item{Key: "claims/sum-%d", Needs: []string{"claims/c1", "claims/c2"}})
	inSmallSteps(r.fsm)
	r.wantCancel(ofRoot, "dependents: true", "1 2 9")
}

func TestAStatusLimitsTheRootsOfACancel(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c1")
	r.postsChildren("claims/c1", "claims/leaf")
	r.refuses(boardpb.Code_CODE_WRONG_STATE, "op cancel_items {items {%s statuses: ITEM_STATUS_READY} children: true}", ofRoot)
	r.wantCancel(ofRoot+" statuses: ITEM_STATUS_CANCELLED", "", "0 0 0")
	r.must("op cancel_items {items {%s}}", ofRoot)
	r.wantCancel(`pattern: "claims/*" statuses: ITEM_STATUS_CANCELLED`, "", "0 2 0")
}

func TestARepeatedCancelCountsItsChildrenAgain(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c1", "claims/c2")
	c := r.command("op cancel_items {items {%s} children: true}", ofRoot)
	c.IdempotencyKey = "once"
	r.apply(c)
	if got := r.apply(c); !got.Replayed || got.Tally.Children != 2 || got.Got != 0 {
		t.Fatal(got)
	}
}

func TestACursorFromAnotherTreeShowsAndCancelsNothingThere(t *testing.T) {
	r := withParent(t, "")
	r.must("enqueue claims/q 1")
	r.postsChildren("claims/q", "claims/c1")
	from := fmt.Sprintf("claims/p %d.%d.0.0", r.board().Lease("claims/p").PostedPos, r.board().Lease("claims/c1").PostedPos)
	r.wantCancel(fmt.Sprintf("%s from: %q", ofRoot, from), "", "1 0 0")
}

func TestTheBoardCancelsAForgottenChildWithItsDescendants(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c2")
	r.storeStep("plan")
	r.postsChildren("claims/p", "claims/c1")
	r.postsChildren("claims/c1", keysLike("claims/leaf-%d", 3*state.SteerPerStep)...)
	r.must("claim claims/leaf-7")
	r.must("op release {%s}", r.leaseOfParent())
	r.outside(`op retry_items {items {pattern: "claims/p"} from_step: "plan"}`)
	reason := r.board().Lease("claims/leaf-7").Reason
	if got := r.board().Counts()[0].Cancelled; got != 1+3*state.SteerPerStep || !strings.Contains(reason, "its parent went back to an earlier step") {
		t.Fatalf("%d items are cancelled: %q", got, reason)
	}
}

func TestOnePurgeRemovesItemsWithThoseThatKeepThem(t *testing.T) {
	for _, keys := range [][]string{{"claims/a", "claims/b", "claims/c"}, {"claims/c", "claims/b", "claims/a"}, {"claims/b", "claims/c", "claims/a"}} {
		r := newRoomyQueue(t)
		r.must("enqueue %s 1", keys[0])
		r.postsChildren(keys[0], keys[1])
		r.postsChildren(keys[1], append(keysLike("claims/0-%d", 9), keys[2])...)
		r.must("enqueue claims/running 1")
		r.postsChildren("claims/running", "claims/kept")
		r.postsChildren("claims/kept", "claims/0-kept")
		r.wantCancel(fmt.Sprintf(`keys: %q keys: "claims/kept"`, keys[0]), "", "2 12 0")
		inSmallSteps(r.fsm)
		r.wantPurge(ofCancelled, 12, 2)
	}
}

func (r *queueRig) wantPurge(options string, purged, needed uint64) {
	r.t.Helper()
	for _, dryRun := range []string{" dry_run: true", ""} {
		if p, n := r.purges(options + dryRun); p != purged || n != needed {
			r.t.Fatalf("%s%s removed %d items and kept %d, want %d and %d", options, dryRun, p, n, purged, needed)
		}
	}
}

func TestOnePurgeRemovesAParkedItemWithItsParkedDependentAndParent(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/a")
	r.must("enqueue claims/z 1")
	for _, key := range []string{"claims/p", "claims/a", "claims/z"} {
		r.must("fail %s gen=%d park", key, r.must("claim %s", key).Generation)
	}
	r.must(`op edit_items {items {pattern: "claims/z"} needs {keys: "claims/a"}}`)
	r.wantPurge(`pattern: "claims/a*" state: LEASE_STATE_PARKED`, 0, 1)
	r.wantPurge(ofParkedItems, 3, 0)
}

// jobTree is a board with a tree of jobs, in which each has as many children as fanOut. The keys fall from the root claims/p on.
type jobTree struct {
	items, fanOut int
	before, timed string // commands
}

func (f jobTree) entries(r *queueRig) []*raft.Log {
	keys := keysLike("claims/%06d", f.items-1)
	keys = append(keys, "claims/p")
	slices.Reverse(keys)
	r.must("enqueue claims/p 1")
	for i, rest := 0, keys[1:]; len(rest) > 0; i++ {
		children := rest[:min(f.fanOut, len(rest))]
		rest = rest[len(children):]
		r.postsChildren(keys[i], children...)
		r.must(`op wait_for {key: %q generation: %d name: "w" items: %q}`, keys[i], r.board().Lease(keys[i]).Generation, children[0])
	}
	if f.before != "" {
		r.must("%s", f.before)
	}
	r.settle()
	return []*raft.Log{r.entry(r.command("%s", f.timed))}
}

const (
	cancelTree     = `op cancel_items {items {pattern: "claims/p"} children: true}`
	cancelAllTrees = `op cancel_items {items {pattern: "claims/*"} children: true}`
	cancelOneKey   = `op cancel_items {items {pattern: "claims/000000"} children: true}`
)

func TestTenTimesTheTreeCostsTenTimesTheWorkToCancel(t *testing.T) {
	t.Parallel()
	for _, tree := range []jobTree{{fanOut: 1, timed: cancelTree}, {fanOut: 1, timed: cancelAllTrees}, {fanOut: 10, timed: cancelTree}} {
		work := func(items int) uint64 {
			tree.items = items
			return workOf(t, tree, 0, 0)
		}
		if few, many := work(100), work(1000); many > 12*few {
			t.Errorf("%+v took %d units of work, and a tenth of it %d", tree, many, few)
		}
	}
}

// BenchmarkCancelTree reports the CPU time of the slowest entry and of all entries, with the garbage collector's part.
func BenchmarkCancelTree(b *testing.B) {
	for _, bench := range []struct {
		name string
		tree jobTree
	}{
		{"tree of 5000", jobTree{items: 5000, fanOut: 10, timed: cancelTree}},
		{"tree of 50000", jobTree{items: 50_000, fanOut: 10, timed: cancelTree}},
		{"50000 children of one job", jobTree{items: 50_000, fanOut: 50_000, timed: cancelTree}},
		{"chain of 10000", jobTree{items: 10_000, fanOut: 1, timed: cancelTree}},
		{"chain of 10000 by pattern", jobTree{items: 10_000, fanOut: 1, timed: cancelAllTrees}},
		{"one key in a tree of 5000", jobTree{items: 5000, fanOut: 10, timed: cancelOneKey}},
		{"one key in a tree of 50000", jobTree{items: 50_000, fanOut: 10, timed: cancelOneKey}},
		{"first step of purging a chain of 10000", jobTree{items: 10_000, fanOut: 1, before: cancelTree, timed: "op purge {" + ofCancelled + "}"}},
	} {
		b.Run(bench.name, func(b *testing.B) {
			var worst, all int64
			for range b.N {
				b.StopTimer()
				r := newRoomyQueue(b)
				logs := bench.tree.entries(r)
				runtime.GC()
				b.StartTimer()
				slowest, used := r.applyEach(logs, func() int64 { return processorTime(b) })
				worst, all = max(worst, slowest), all+used
			}
			b.ReportMetric(float64(worst)/1e6, "worst-entry-cpu-ms")
			b.ReportMetric(float64(all)/1e6/float64(b.N), "cpu-ms/op")
		})
	}
}
