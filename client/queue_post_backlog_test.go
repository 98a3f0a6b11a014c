//go:build medium || long

package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestABacklogKeepsItsOrderExceptForPrerequisites(t *testing.T) {
	items := []*boardpb.Item{{Key: "a"}, {Key: "b", Needs: []string{"d", "elsewhere", "d"}}, {Key: "c", Needs: []string{"d"}}, {Key: "d"}}
	list, err := backlogOf(items)
	if err != nil {
		t.Fatal(err)
	}
	batch, _ := list.batch(0)
	if !slices.Equal(list.order, []int{0, 3, 1, 2}) || batch[1].ExpectedDependents != 2 || len(batch[2].Needs) != 2 {
		t.Errorf("order %v, batch %v", list.order, batch)
	}
	if items[3].ExpectedDependents != 0 || len(items[1].Needs) != 3 {
		t.Errorf("the caller's items were changed: %v", items)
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
	if list, err := backlogOf(chain); err != nil || len(list.order) != n || !slices.IsSortedFunc(list.order, func(a, b int) int { return b - a }) {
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
		if _, err := backlogOf(items); !errors.As(err, &refused) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestABacklogPutsLastStepsBehindWhatTheyWaitFor(t *testing.T) {
	list, err := backlogOf([]*boardpb.Item{
		{Key: "j/mail", After: []string{"j/report", "j/report"}}, {Key: "j/report", After: []string{"j/p-*", "k/**"}},
		{Key: "j/p-2"}, {Key: "j/p-sum", After: []string{"j/p-*"}}, {Key: "j/other"}, {Key: "j/p-1"}, {Key: "k/a/b"},
	})
	if err != nil {
		t.Fatal(err)
	}
	batch, _ := list.batch(0)
	if !slices.Equal(list.order, []int{2, 5, 6, 1, 0, 3, 4}) || batch[0].ExpectedDependents != 0 || batch[3].ExpectedDependents != 1 || len(batch[4].After) != 1 {
		t.Errorf("order %v, batch %v", list.order, batch)
	}
}

func TestLastStepsThatCannotRunAreRefusedByName(t *testing.T) {
	var keys, patterns []string
	for i := range maxItemNeeds + 1 {
		keys, patterns = append(keys, fmt.Sprint("k", i)), append(patterns, fmt.Sprint("*k", i))
	}
	for want, items := range map[string][]*boardpb.Item{
		"item 0: bad_request: the needs and after entries form a cycle: a -> b -> a": {{Key: "a", After: []string{"b"}}, {Key: "b", Needs: []string{"a"}}},
		"item 1: bad_request: the needs and after entries form a cycle: p1 -> b -> p* -> p1": {
			{Key: "a", After: []string{"p*"}}, {Key: "p1", Needs: []string{"b"}}, {Key: "b", After: []string{"p*"}}},
		"a comes after more than 1024 items":  {{Key: "a", After: keys}},
		"a comes after more than 16 patterns": {{Key: "a", After: patterns[:maxAfterPatterns+1]}},
	} {
		if _, err := backlogOf(items); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// If each pattern tried each key, this would take minutes.
func TestThousandsOfAfterPatternsAreOrderedQuickly(t *testing.T) {
	const groups = 20_000
	items := make([]*boardpb.Item, 2*groups)
	for i := range groups {
		items[i] = &boardpb.Item{Key: fmt.Sprint("j/sum", i), After: []string{fmt.Sprintf("j/*-%d-*", i)}}
		items[groups+i] = &boardpb.Item{Key: fmt.Sprintf("j/site-%d-page", i)}
	}
	list, err := backlogOf(items)
	if err != nil {
		t.Fatal(err)
	}
	for i := range groups {
		if got := list.order[2*i : 2*i+2]; got[0] != groups+i || got[1] != i {
			t.Fatalf("group %d is posted as %v", i, got)
		}
	}
}

func TestTheClientMatchesPatternsAsTheBoardDoes(t *testing.T) {
	for _, text := range []string{"**", "*", "a/**", "a/*", "*/**", "a/*/c", "a*/b*/**", "a/*b*", "a/b/**"} {
		pattern, why := state.ParsePattern(text)
		for _, key := range []string{"a", "b", "a/b", "ab/b", "a/abc", "a/b/c", "ab/bc/d/e", "b/a"} {
			if got := keynames.Match(text, key); got != pattern.Match(key) || why != "" {
				t.Errorf("%s matches %s: %v %s", text, key, got, why)
			}
		}
	}
}

func backlogOf(items []*boardpb.Item) (*backlog, error) {
	return newBacklog(len(items), func(i int) (*boardpb.Item, error) { return items[i], nil })
}

// A run that an older release began must resume, so the id never changes.
func TestTheIDOfAListIsTheHashOfItsKeysAndValuesInTheOrderOfPosting(t *testing.T) {
	list, err := backlogOf([]*boardpb.Item{{Key: "b", Value: []byte("22"), Needs: []string{"a"}}, {Key: "a", Value: []byte("1")}})
	if err != nil {
		t.Fatal(err)
	}
	if id, err := list.id(); err != nil || id != "381943c0e1df9dd69ebaf5e05a9ed0a2" {
		t.Errorf("got %s, %v", id, err)
	}
}

func TestAListWithOtherFilesIsAnotherBacklog(t *testing.T) {
	id := func(sum, ticket string) string {
		list, err := backlogOf([]*boardpb.Item{{Key: "jobs/a", Attachments: []*boardpb.Attachment{{Name: "a", Sha256: sum, Ticket: ticket}}}})
		if err != nil {
			t.Fatal(err)
		}
		id, _ := list.id()
		return id
	}
	if id("1", "old") == id("2", "old") || id("1", "old") != id("1", "new") {
		t.Error("the id must follow the content of the files, and not their tickets")
	}
}
