package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestABacklogKeepsItsOrderExceptForPrerequisites(t *testing.T) {
	list, err := newBacklog([]*boardpb.Item{{Key: "a"}, {Key: "b", Needs: []string{"d", "elsewhere", "d"}}, {Key: "c", Needs: []string{"d"}}, {Key: "d"}})
	if err != nil {
		t.Fatal(err)
	}
	batch := list.batch(0)
	if !slices.Equal(list.order, []int{0, 3, 1, 2}) || batch[1].ExpectedDependents != 2 || len(batch[2].Needs) != 2 {
		t.Errorf("order %v, batch %v", list.order, batch)
	}
	if list.items[3].ExpectedDependents != 0 || len(list.items[1].Needs) != 3 {
		t.Errorf("the caller's items were changed: %v", list.items)
	}
}

func TestALongChainIsOrderedAndImpossibleListsAreRefusedByName(t *testing.T) {
	const n = maxItemDependents + 1
	keys, chain, star := make([]string, n), make([]*boardpb.Item, n), make([]*boardpb.Item, n)
	for i := range n {
		keys[i] = fmt.Sprint("k", i)
		chain[i] = &boardpb.Item{Key: keys[i], Needs: []string{fmt.Sprint("k", i+1)}}
		star[i] = &boardpb.Item{Key: keys[i], Needs: []string{"hub"}}
	}
	if list, err := newBacklog(chain); err != nil || len(list.order) != n || !slices.IsSortedFunc(list.order, func(a, b int) int { return b - a }) {
		t.Fatalf("the chain was not reversed: %v", err)
	}
	chain[n-1].Needs[0] = "k1"
	for want, items := range map[string][]*boardpb.Item{
		"cycle: k1 -> k2 -> k3 -> k4 -> k5 -> (99990 more) -> k99996": chain,
		"cycle: a -> a":                   {{Key: "a", Needs: []string{"a"}}},
		"more than 100000 items need hub": star,
		"a needs more than 1024":          {{Key: "a", Needs: keys[:maxItemNeeds+1]}},
		"a is also the key of item 0":     {{Key: "a"}, {Key: "a"}},
		"a request holds at most":         {{Key: "a", Value: make([]byte, 1<<20)}},
		"no key":                          {nil},
	} {
		var refused *ItemError
		if _, err := newBacklog(items); !errors.As(err, &refused) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
