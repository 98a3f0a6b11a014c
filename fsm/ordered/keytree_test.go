package ordered

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidwall/btree"
)

// upTo collects the first keys of a walk.
func upTo(n int, walk func(func(string, int) bool)) (got []string) {
	walk(func(key string, value int) bool {
		got = append(got, fmt.Sprint(key, value))
		return len(got) < n
	})
	return got
}

func compareTrees(t *testing.T, tree *Tree[int], model *btree.Map[string, int], key string, n int) {
	t.Helper()
	from := func(walk func(string, func(string, int) bool)) []string {
		return upTo(n, func(each func(string, int) bool) { walk(key, each) })
	}
	got, found := tree.Get(key)
	want, exists := model.Get(key)
	last, _, _ := tree.Max()
	wantLast, _, _ := model.Max()
	if got != want || found != exists || last != wantLast || tree.Len() != model.Len() ||
		!slices.Equal(from(tree.Ascend), from(model.Ascend)) || !slices.Equal(from(tree.Descend), from(model.Descend)) ||
		!slices.Equal(upTo(n, tree.Scan), upTo(n, model.Scan)) || !slices.Equal(upTo(n, tree.Reverse), upTo(n, model.Reverse)) {
		t.Fatalf("with %d keys, the tree and its model differ at %q", model.Len(), key)
	}
}

// The tree grows to three levels and shrinks to nothing, in three orders, while copies of it are held.
func TestTheKeyTreeAndItsCopiesAgreeWithAModel(t *testing.T) {
	const keys = 4000
	dice := rand.New(rand.NewPCG(3, 4))
	rising := make([]int, keys)
	for i := range rising {
		rising[i] = i
	}
	falling := slices.Clone(rising)
	slices.Reverse(falling)
	var tree Tree[int]
	var model btree.Map[string, int]
	var copies []func()
	for _, order := range [][]int{rising, dice.Perm(keys), falling, falling, dice.Perm(keys), dice.Perm(keys)[:keys*9/10], dice.Perm(keys), rising} {
		for _, n := range order {
			key := fmt.Sprintf("k%05d", n)
			if _, had := model.Delete(key); had {
				tree.Remove(key)
			} else {
				tree.Add(key, n)
				model.Set(key, n)
			}
			if dice.IntN(20) == 0 {
				compareTrees(t, &tree, &model, fmt.Sprintf("k%05d", dice.IntN(keys+1)), 3)
			}
			if dice.IntN(2000) == 0 {
				held, heldModel := tree.Copy(), model.Copy()
				copies = append(copies, func() { compareTrees(t, &held, heldModel, key, keys) })
			}
		}
	}
	for _, compare := range copies {
		compare()
	}
}

type plainNumber int

func (a plainNumber) Before(b plainNumber) bool { return a < b }

func TestTheSortedListAgreesWithAModel(t *testing.T) {
	dice := rand.New(rand.NewPCG(5, 6))
	var list List[plainNumber]
	var model []plainNumber
	for step := range 40_000 {
		v, adds := plainNumber(dice.IntN(1500)), dice.IntN(20) < []int{15, 0, 10, 19, 3}[step/4000%5]
		switch {
		case len(model) == 0 || dice.IntN(3) > 0:
		case adds:
			v = model[len(model)-1] + 1
		default:
			v = model[0]
		}
		i, has := slices.BinarySearch(model, v)
		if adds {
			if list.Set(v); !has {
				model = slices.Insert(model, i, v)
			}
		} else if list.Delete(v) != has {
			t.Fatalf("step %d: Delete(%d) does not say %t", step, v, has)
		} else if has {
			model = slices.Delete(model, i, i+1)
		}
		var got []plainNumber
		list.Ascend(v, func(next plainNumber) bool { got = append(got, next); return len(got) < 2*listBlock })
		first, found := list.Min()
		if !slices.Equal(got, model[i:min(len(model), i+2*listBlock)]) || list.Len() != len(model) || found != (len(model) > 0) || found && first != model[0] {
			t.Fatalf("step %d: from %d the list has %v", step, v, got)
		}
		if len(list.runs) > 0 && len(list.runs[0].blocks) > 1+8*len(model)/listBlock {
			t.Fatalf("step %d: %d values are spread over %d blocks", step, len(model), len(list.runs[0].blocks))
		}
	}
}

// A change in the middle moves the blocks of one run, so a long run would make a purge quadratic.
func TestALongSortedListHasShortRuns(t *testing.T) {
	const n = 4 * runBlocks * listBlock
	dice := rand.New(rand.NewPCG(7, 8))
	var list List[plainNumber]
	var model btree.Set[plainNumber]
	compare := func() {
		t.Helper()
		var all []plainNumber
		list.Scan(func(v plainNumber) bool { all = append(all, v); return true })
		if first, _ := list.Min(); !slices.Equal(all, model.Keys()) || list.Len() != len(all) || len(all) > 0 && first != all[0] {
			t.Fatalf("the list has %d values that differ from the %d of the model", len(all), model.Len())
		}
		for _, run := range list.runs {
			if len(run.blocks) > runBlocks {
				t.Fatalf("a run has %d blocks", len(run.blocks))
			}
			if run.size == 0 {
				continue
			}
			for from := run.first() - 3; from < run.first()+3; from++ {
				var got []plainNumber
				list.Ascend(from, func(v plainNumber) bool { got = append(got, v); return len(got) < 5 })
				if i, _ := slices.BinarySearch(all, from); !slices.Equal(got, all[i:min(len(all), i+5)]) {
					t.Fatalf("from %d the list has %v", from, got)
				}
			}
		}
	}
	for i := range n {
		for _, v := range []plainNumber{plainNumber(i - i%2), plainNumber(dice.IntN(i + 1))} {
			list.Set(v)
			model.Insert(v)
		}
	}
	compare()
	for i, v := range dice.Perm(n) {
		if v := plainNumber(v); list.Delete(v) != model.Contains(v) {
			t.Fatalf("Delete(%d) does not say %t", v, model.Contains(v))
		}
		if model.Delete(plainNumber(v)); i%(n/8) == 0 || model.Len() == 3 {
			compare()
		}
	}
	compare()
}
