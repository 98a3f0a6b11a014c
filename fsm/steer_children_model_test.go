package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// kin is what the model knows of an item. It outlasts the item, so the model needs no rule for removals.
type kin struct {
	parent    *kin
	mayCancel bool // a cancel that covers it has begun
	isStopped bool // such a cancel has returned
}

func (k *kin) descendsFrom(root *kin) bool {
	return k != nil && (k == root || k.parent.descendsFrom(root))
}

// forest is a board on which random jobs post children, end, and are removed, while their trees are cancelled.
type forest struct {
	*queueRig
	dice       *rand.Rand
	keys       []string
	byPos      map[uint64]*kin
	cancelling *kin
	met        map[string]int
}

func (f *forest) anyKey() string { return f.keys[f.dice.IntN(len(f.keys))] }

// anyItem returns an item that has a status, or nil if a few tries find none.
func (f *forest) anyItem(status boardpb.ItemStatus) *boardpb.Lease {
	for range 20 {
		if l := f.board().Lease(f.anyKey()); l.GetPosted() && l.Status() == status {
			return l
		}
	}
	return nil
}

// post posts a free key. If a job posts it, the item is mostly its child.
func (f *forest) post(job *boardpb.Lease) {
	key, options, k := f.anyKey(), "", &kin{}
	if f.board().Lease(key).GetPosted() {
		return
	}
	if job != nil {
		isChild := f.dice.IntN(12) > 0
		options = fmt.Sprintf("children: %v fence {key: %q generation: %d}", isChild, job.Key, job.Generation)
		if isChild {
			k.parent = f.byPos[job.PostedPos]
		}
	}
	if f.run(`op enqueue {items {key: %q value: "1"} %s}`, key, options).Tally.GetPosted() == 1 {
		f.byPos[f.board().Lease(key).PostedPos] = k
		if f.cancelling != nil && k.descendsFrom(f.cancelling) {
			f.met["a tree that grows during its cancel"]++
		}
	}
}

// work does one random thing other than a cancel with children. The board may refuse it or put it off.
func (f *forest) work() {
	job := f.anyItem(boardpb.ItemStatus_ITEM_STATUS_HELD)
	switch n := f.dice.IntN(40); {
	case n == 0:
		f.post(nil)
	case n == 1:
		f.run("op purge {%s}", []string{ofDoneItems, ofParkedItems, ofCancelled}[f.dice.IntN(3)])
	case n == 2:
		f.run("txn delete %s ; delete %s", f.anyKey(), f.anyKey())
	case n == 3 && f.dice.IntN(3) == 0:
		f.twin = inSmallSteps(f.restored())
	case n < 8:
		f.apply(tickCommand())
	case n < 18 || job == nil:
		f.run("claim_next claims/* 1h")
	case n < 25:
		f.run("complete %s gen=%d", job.Key, job.Generation)
	case n == 25:
		f.run("fail %s gen=%d park", job.Key, job.Generation)
	case n == 26:
		f.run(`op wait_for {key: %q generation: %d name: "w" items: %q}`, job.Key, job.Generation, f.anyKey())
	default:
		for range 1 + f.dice.IntN(4) {
			f.post(job)
		}
	}
	f.check()
}

func (f *forest) check() {
	for _, key := range f.keys {
		l := f.board().Lease(key)
		if !l.GetPosted() {
			continue
		}
		k := f.byPos[l.PostedPos]
		if l.Cancelled && !k.mayCancel && !k.descendsFrom(f.cancelling) {
			f.t.Fatalf("%v lies outside every cancelled tree", l)
		}
		if k.isStopped && !l.Cancelled && l.Status() != boardpb.ItemStatus_ITEM_STATUS_DONE {
			f.t.Fatalf("%v can run, although its tree was cancelled", l)
		}
	}
}

// cancel cancels the tree of a random item, and works between the steps. Under a hook, the caller is sometimes late with a step.
func (f *forest) cancel() {
	f.settle()
	root := f.anyItem(boardpb.ItemStatus_ITEM_STATUS_HELD)
	if root == nil {
		return
	}
	for _, key := range f.keys { // mostly take an ancestor, of any status
		if l := f.board().Lease(key); f.byPos[root.PostedPos].descendsFrom(f.byPos[l.GetPostedPos()]) && f.dice.IntN(4) > 0 {
			root = l
		}
	}
	f.cancelling = f.byPos[root.PostedPos]
	c := f.command("op cancel_items {items {pattern: %q} children: true}", root.Key)
	if f.dice.IntN(2) == 0 {
		c.Hooked = &boardpb.Hooked{}
	}
	got := f.apply(c)
	for got.Key != "" && got.Outcome == boardpb.Outcome_OUTCOME_OK {
		c.GetCancelItems().Items.From = got.Key
		if c.Hooked != nil && f.dice.IntN(3) == 0 {
			f.now += 6000
			f.settle()
		}
		for range f.dice.IntN(8) {
			f.work()
		}
		for got = f.apply(c); got.Code == boardpb.Code_CODE_UNAVAILABLE; got = f.apply(c) {
			f.settle()
		}
	}
	hasLostRoot := c.Hooked != nil && got.Code == boardpb.Code_CODE_NOT_FOUND
	if got.Outcome != boardpb.Outcome_OUTCOME_OK && !hasLostRoot {
		f.t.Fatal(got)
	}
	f.noteCancel(!hasLostRoot)
}

func (f *forest) noteCancel(hasReturned bool) {
	onBoard := map[*kin]bool{}
	for _, key := range f.keys {
		onBoard[f.byPos[f.board().Lease(key).GetPostedPos()]] = true
	}
	for _, k := range f.byPos {
		if !k.descendsFrom(f.cancelling) {
			continue
		}
		k.mayCancel, k.isStopped = true, k.isStopped || hasReturned
		if onBoard[k] && k != f.cancelling && !onBoard[k.parent] {
			f.met["a descendant whose parent is gone"]++
		}
	}
	f.cancelling = nil
	f.check()
}

// purgeCancelled checks that one purge leaves nothing for a second, and that its dry run counts the same.
func (f *forest) purgeCancelled() {
	purged, needed := f.purges(ofCancelled + " dry_run: true")
	if p, n := f.purges(ofCancelled); p != purged || n != needed {
		f.t.Fatalf("a purge removed %d items and kept %d, but its dry run counted %d and %d", p, n, purged, needed)
	}
	if p, _ := f.purges(ofCancelled); p > 0 {
		f.t.Fatalf("a second purge removed %d items", p)
	}
}

func TestNoDescendantRunsAfterItsTreeIsCancelledAndNoOtherItemIsCancelled(t *testing.T) {
	t.Parallel()
	met := map[string]int{}
	for _, seed := range walkSeeds(t, 8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f := &forest{queueRig: newRoomyQueue(t), dice: rand.New(rand.NewPCG(seed, 0)), keys: keysLike("claims/%02d", 80), byPos: map[uint64]*kin{}, met: met}
			retains := seed%2 == 1
			if retains {
				f.must("board.set default max_board=%d claims/* leased keep:6", 1<<30)
			}
			inSmallSteps(f.fsm)
			for round := range 8 {
				f.post(nil)
				for range 70 {
					f.work()
				}
				f.cancel()
				if round%2 == 1 && !retains { // retention would remove items between the two purges
					f.purgeCancelled()
				}
			}
		})
	}
	if len(met) < 2 {
		t.Errorf("the walks have met only %v", met)
	}
}
