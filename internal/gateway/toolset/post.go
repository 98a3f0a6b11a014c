package toolset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/inprocess"
	wirepb "raftboard/transport/pb"
)

// namedItems is how many keys one sentence of an answer lists.
const namedItems = 20

const itemList = `{"type":"array","items":{"type":"object","properties":{"key":{"type":"string","description":"such as claims/a"},` +
	`"text":{"type":"string","description":"the task"},"needs":` + aList + `,"after":` + aList + `,"priority":{"type":"integer","description":"0 (first) to 9"},` +
	`"for":{"type":"string","description":"the only agent that may claim it"}},"required":["key","text"],"additionalProperties":false}}`

func postTool() Tool {
	return define("bb_post", Adds, "Post work items, in any order, all or none. An item waits until the items in its needs are done, "+
		"and those in its after (keys or patterns) have ended in any way.", 1, []param{{"items", itemList, ""}}, postItems)
}

type postInput struct {
	Items []struct {
		Key, Text, For string
		Needs, After   []string
		Priority       *float64
	}
}

func priorityOf(n *float64) (*uint32, error) {
	if n == nil {
		return nil, nil
	}
	if *n < 0 || *n > state.LastPriority {
		return nil, badInput("priority is %g; give 0 (first) to %d (last)", *n, state.LastPriority)
	}
	return new(uint32(*n)), nil
}

func postItems(ctx context.Context, a *Agent, in postInput) (*client.Observation, error) {
	if len(in.Items) == 0 {
		return nil, badInput("items is empty")
	}
	items, assignees := make([]*boardpb.Item, len(in.Items)), map[string]bool{}
	for i, one := range in.Items {
		priority, err := priorityOf(one.Priority)
		if err != nil {
			return a.refusePost(ctx, &client.ItemError{Index: i, Err: err}, len(items), client.Posted{})
		}
		items[i] = &boardpb.Item{Key: one.Key, Value: jsonString(one.Text), Needs: one.Needs, After: one.After, Priority: priority, Assignee: one.For}
		assignees[one.For] = true
	}
	existing, err := a.checkItems(ctx, items)
	var posted client.Posted
	if err == nil {
		posted, err = a.board().PostAll(inprocess.Patient(ctx), items, client.PostAllOptions{Afresh: true})
	}
	if err != nil {
		return a.refusePost(ctx, err, len(items), posted)
	}
	out := lines{"posted " + counted(uint64(posted.New+posted.Restored), "item")}
	if posted.Existing > 0 {
		out.add("%d existed already, and kept their status, needs, priority and assignee: %s. To change or redo one, call bb_steer.",
			posted.Existing, someOf(existing, namedItems, uint64(max(posted.Existing-len(existing), 0))))
	}
	if posted.Different > 0 {
		out.add("%d of them kept another text than yours, such as %s.", posted.Different, items[posted.FirstDifferent].Key)
	}
	delete(assignees, "")
	out = append(out, a.warnOfAbsentAssignees(ctx, slices.Sorted(maps.Keys(assignees)))...)
	return ok("%s\nTo wait until they have ended, call bb_claims with wait.", out)
}

func (a *Agent) warnOfAbsentAssignees(ctx context.Context, names []string) (out lines) {
	if absent := a.absent(ctx, names); len(absent) > 0 {
		out.add("These names are not here now, and nobody else can claim their items: %s.", someOf(absent, namedItems, 0))
	}
	return out
}

// checkItems refuses what the board would, because a long list takes several commits and the board checks each alone.
// It also refuses a key that stands for other work already. It returns the items that exist, with their statuses.
func (a *Agent) checkItems(ctx context.Context, items []*boardpb.Item) (existing []string, err error) {
	settings, err := a.settings(ctx)
	if err != nil {
		return nil, err
	}
	keys := make([]string, len(items))
	for i, item := range items {
		if r := checkItem(item, settings); r != nil {
			return nil, &client.ItemError{Index: i, Err: &client.Error{Result: r}}
		}
		keys[i] = item.Key
	}
	found, err := itemsByKey(ctx, a.board(), keys)
	if errors.Is(err, client.ErrNotActive) { // an older node only counts them
		return nil, nil
	}
	for i, item := range items {
		old := found[item.Key]
		if old == nil {
			continue
		}
		if !old.InputGone && textOf(old.Input) != textOf(item.Value) {
			return nil, &client.ItemError{Index: i, Err: &client.Error{Result: &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT,
				Field: "posted", Key: item.Key, Message: fmt.Sprintf("%s exists with another text, and is %s", item.Key, old.Status.Word())}}}
		}
		existing = append(existing, item.Key+" ("+old.Status.Word()+")")
	}
	return existing, err
}

func checkItem(item *boardpb.Item, settings *boardpb.BoardSettings) *boardpb.Result {
	alone := proto.CloneOf(item)
	alone.Needs, alone.After = slices.Compact(slices.Sorted(slices.Values(item.Needs))), slices.Compact(slices.Sorted(slices.Values(item.After)))
	if r := board.Check(&boardpb.Command{Board: "default", Actor: &boardpb.Actor{Principal: "anybody"}, IdempotencyKey: "check",
		Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{alone}}}}); r != nil {
		return r
	}
	for _, ns := range settings.GetNamespaces() {
		if p, _ := state.ParsePattern(ns.Pattern); ns.Mode == boardpb.Mode_MODE_LEASED && p.Match(item.Key) {
			return nil
		}
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_UNDECLARED_NAMESPACE, Key: item.Key, Message: "this board has no work items under a key like " + item.Key}
}

// refusePost says which item was refused, and how much of the list is on the board.
func (a *Agent) refusePost(ctx context.Context, err error, total int, posted client.Posted) (*client.Observation, error) {
	refused, is := errors.AsType[*client.Error](err)
	if !is || forHost(refused.Result) {
		return nil, err
	}
	r := proto.CloneOf(refused.Result)
	if item, is := errors.AsType[*client.ItemError](err); is {
		r.Message = fmt.Sprintf("item %d of %d: %s", item.Index+1, total, r.Message)
	}
	if posted.New == 0 {
		r.Message += "; nothing was posted"
	} else {
		r.Message += fmt.Sprintf("; %d items had been posted by then, and a second call with the whole list leaves those as they are", posted.New)
	}
	return a.board().ToolRefusal(ctx, "bb_post", r), nil
}

// keysPerRead is the most keys that a read of results takes.
const keysPerRead = 1000

// itemsByKey reads those of some keys that are items.
func itemsByKey(ctx context.Context, b *client.Board, keys []string) (map[string]*wirepb.ItemResult, error) {
	found := map[string]*wirepb.ItemResult{}
	read := func(pattern string, keys []string) error {
		for page, err := range b.ResultPages(inprocess.Patient(ctx), &wirepb.ResultsQuery{Pattern: pattern, Keys: keys, Unfinished: true}, client.ReadOptions{}) {
			if err != nil {
				return err
			}
			for _, item := range page.Items {
				found[item.Key] = item
			}
		}
		return nil
	}
	for part := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(keys))), keysPerRead) {
		err := read("**", part)
		if errors.Is(err, client.ErrForbidden) { // the token reaches only some keys
			for _, key := range part {
				if err = read(key, nil); err != nil {
					break
				}
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}
