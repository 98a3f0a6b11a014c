package toolset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

const (
	// namedItems is how many keys one sentence of an answer lists.
	namedItems = 20
	// One commit takes at most itemsPerCommit items. A list of at most surelyOneCommit bytes is also
	// within a commit's limits on size and on needs.
	itemsPerCommit, surelyOneCommit = 256, 16 << 10
	defaultPriority, lastPriority   = 5, 9
)

const itemList = `{"type":"array","items":{"type":"object","properties":{"key":{"type":"string","description":"such as claims/a"},` +
	`"text":{"type":"string","description":"the task"},"needs":` + aList + `,"after":` + aList + `,"priority":{"type":"integer","description":"0 (first) to 9"},` +
	`"accept_gaps":{"type":"boolean","description":"run even if inputs were removed or invalidated"},` +
	`"signal":{"type":"boolean","description":"post it as done, for a job that awaits its key"},` +
	`"for":{"type":"string","description":"the only agent that may claim it"}},"required":["text"],"additionalProperties":false}}`

func postTool() Tool {
	return define("bb_post", Adds, "Post work items, in any order, all or none. An item waits until the items in its needs are done, "+
		"and those in its after (keys or patterns) have ended in any way.", 1, []param{{"items", itemList, ""},
		{"to", `{"type":"string"}`, "a queue, instead of keys"}}, postItems)
}

type postInput struct {
	To    string
	Items []struct {
		Key, Text, For string
		Needs, After   []string
		Priority       *float64
		Signal         bool
		AcceptGaps     bool `json:"accept_gaps"`
	}
}

func priorityOf(n *float64) (*uint32, error) {
	if n == nil {
		return nil, nil
	}
	if *n < 0 || *n > lastPriority {
		return nil, badInput("priority is %g; give 0 (first) to %d (last)", *n, lastPriority)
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
		if one.Key == "" && in.To == "" {
			err = badInput(`key is required, unless you give to, as in "to":"claims"`)
		}
		if err != nil {
			return a.refusePost(ctx, &client.ItemError{Index: i, Err: err}, len(items), client.Posted{})
		}
		items[i] = &boardpb.Item{Key: one.Key, Value: jsonString(one.Text), Needs: one.Needs, After: one.After, Priority: priority, Assignee: one.For,
			AcceptGaps: one.AcceptGaps, Signal: one.Signal}
		assignees[one.For] = true
	}
	delete(assignees, "")
	if in.To != "" {
		return a.postTo(ctx, in.To, items, slices.Sorted(maps.Keys(assignees)))
	}
	// Our checks run concurrently with those of PostAll, and CheckIndexes makes PostAll wait for ours before it
	// writes. The reads for the warnings then run concurrently with the write.
	var existing []string
	awaitChecks := concurrent.Start(func() (err error) {
		existing, err = a.checkItems(ctx, items)
		return err
	})
	var absent, paused lines
	var warnings sync.WaitGroup
	posted, err := a.board().PostAll(inprocess.Patient(ctx), items, client.PostAllOptions{Afresh: true, CheckIndexes: func([]int) error {
		if awaitChecks() == nil {
			warnings.Go(func() { absent = a.warnOfAbsentAssignees(ctx, slices.Sorted(maps.Keys(assignees))) })
			warnings.Go(func() { paused = a.warnOfPauses(ctx, items) })
		}
		return awaitChecks()
	}})
	posted, err = client.AllowPartial(posted, err)
	warnings.Wait()
	if err := cmp.Or(awaitChecks(), err); err != nil {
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
	return ok("%s\nTo wait until they have ended, call bb_claims with wait.", slices.Concat(out, absent, paused))
}

// warnOfPauses keeps a model from waiting for items that cannot start. A failed read costs only the warning.
func (a *Agent) warnOfPauses(ctx context.Context, items []*boardpb.Item) (out lines) {
	rules, _, _ := a.board().Rules(ctx, "", client.ReadOptions{})
	var paused []string
	for _, row := range rules.GetRules() {
		pattern := row.GetRule().GetPattern()
		if row.GetRule().GetEach() != nil {
			out = append(out, a.warnOfGroupBudgets(ctx, pattern, items)...)
		}
		if row.GetRule().Stops() && slices.ContainsFunc(items, func(item *boardpb.Item) bool { return keynames.Match(pattern, item.Key) }) {
			out = append(out, warnOfBudget(row.Rule)...)
			if row.Rule.Paused {
				paused = append(paused, pattern)
			}
		}
	}
	if len(paused) > 0 {
		out.add("These queues are paused, so their items do not start until somebody resumes them: %s.", someOf(paused, namedItems, 0))
	}
	return out
}

func (a *Agent) warnOfAbsentAssignees(ctx context.Context, names []string) (out lines) {
	if absent := a.absent(ctx, names); len(absent) > 0 {
		out.add("These names are not here now, and nobody else can claim their items: %s.", someOf(absent, namedItems, 0))
	}
	return out
}

// checkItems runs tryItems, and refuses an item whose key exists with another text or other options. It returns the keys of the
// other items that exist, each with its status.
func (a *Agent) checkItems(ctx context.Context, items []*boardpb.Item) (existing []string, err error) {
	if err := a.tryItems(inprocess.Patient(ctx), items); err != nil {
		return nil, err
	}
	keys := make([]string, len(items))
	for i, item := range items {
		keys[i] = item.Key
	}
	found, err := a.board().ItemsByKey(ctx, keys)
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		if old := found[key]; old != nil {
			existing = append(existing, key+" ("+old.StatusWord()+")")
		}
	}
	return existing, concurrent.Each(len(items), a.atOnce(), func(i int) error {
		old := found[keys[i]]
		if old == nil {
			return nil
		}
		other, err := a.differenceFrom(ctx, old, items[i])
		if other == "" {
			return err
		}
		return &client.ItemError{Index: i, Err: &client.Error{Result: &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT,
			Field: "posted", Key: old.Key, Message: fmt.Sprintf("%s exists with %s, and is %s", old.Key, other, old.StatusWord())}}}
	})
}

// differenceFrom names what a call asks of an item that the existing one lacks, or returns "". A post would leave that as it is.
func (a *Agent) differenceFrom(ctx context.Context, old *wirepb.ItemResult, item *boardpb.Item) (string, error) {
	if !old.InputGone && textOf(old.Input) != textOf(item.Value) {
		return "another text", nil
	}
	hasInputs := len(item.Needs)+len(item.After) > 0 || item.AcceptGaps
	if hasOptions := hasInputs || item.Priority != nil || item.Assignee != ""; !hasOptions {
		return "", nil
	}
	row, err := a.item(inprocess.Patient(ctx), item.Key)
	lacks := func(has, wanted []string) bool {
		return slices.ContainsFunc(wanted, func(key string) bool { return !slices.Contains(has, key) })
	}
	switch l := row.GetLease(); {
	case l == nil: // it has been removed since, or the read has failed
		return "", err
	case lacks(l.Needs, item.Needs) || lacks(l.After, item.After), item.AcceptGaps && !l.Lineage.GetAcceptsGaps():
		return "other prerequisites", nil
	case item.Priority != nil && *item.Priority != *cmp.Or(l.Priority, new(uint32(defaultPriority))):
		return "another priority", nil
	case item.Assignee != "" && item.Assignee != l.Assignee:
		return "another assignee", nil
	}
	return "", nil
}

// tryItems finds out, before anything is posted, whether the board would refuse an item of a long
// list. Such a list takes several commits and the board checks each alone, so it could be left half
// posted.
func (a *Agent) tryItems(ctx context.Context, items []*boardpb.Item) error {
	if len(items) <= itemsPerCommit && proto.Size(&boardpb.Enqueue{Items: items}) <= surelyOneCommit {
		return nil
	}
	// Each key and each assignee is checked only once, with the first item that has it. The loop runs backwards, so that the
	// first item's index is written last.
	firstWithKey, firstWithName := map[string]int{}, map[string]int{}
	for i, item := range slices.Backward(items) {
		firstWithKey[item.Key], firstWithName[item.Assignee] = i, i
		for _, key := range item.After {
			firstWithKey[key] = i
		}
	}
	b := a.board()
	try := func(i int, item *boardpb.Item) (err error) {
		if isPattern(item.Key) {
			return badInput("the key of an item takes no wildcards")
		}
		for _, key := range append([]string{item.Key}, item.After...) {
			if firstWithKey[key] == i { // the read refuses a malformed key, and one outside the namespaces of items or the token's reach
				if _, _, err = b.Queue(ctx, key, client.ReadOptions{}); err != nil {
					return err
				}
			}
		}
		if item.Assignee != "" && firstWithName[item.Assignee] == i {
			// A dry run of an edit makes the board check the assignee's name.
			_, err = b.Edit(ctx, client.Selection{Keys: []string{item.Key}, DryRun: true}, client.Changes{Assignee: &item.Assignee})
		}
		return err
	}
	return concurrent.Each(len(items), a.atOnce(), func(i int) error {
		if err := try(i, items[i]); err != nil {
			return &client.ItemError{Index: i, Err: err}
		}
		return nil
	})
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
