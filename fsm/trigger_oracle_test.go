package fsm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// triggerOracle works out which items the triggers owe. The state machine fires from the events of a commit, so the
// oracle reads no event: it goes by commands, their answers and the statuses of items.
type triggerOracle struct {
	*queueRig
	triggers []*modelTrigger
	standing []*modelCause // what a trigger with existing would find
	owed     []owedItem
	items    map[string]*modelItem
	seen     map[string]int
}

type modelTrigger struct {
	name, on, event string
	maxDepth        int
	before          []*modelCause // what stood when it was added, until existing takes it
}

type modelCause struct {
	event, key, ref, author, value string
	version                        uint64
	depth                          int
	gone                           bool // so existing may miss it
	isUnseen                       bool // it may have begun and ended within one log entry
}

type owedItem struct {
	trigger  *modelTrigger
	cause    *modelCause
	existing bool
}

type modelItem struct {
	input, result *modelCause
	ending        *modelCause
	cites, holder string
	depth         int
	tooDeep       bool // and not retried since
	wasHeld       bool // after the last log entry
	isRepair      bool // an invalidation fired it, so its result must not cite the cause
}

func (t *modelTrigger) matches(c *modelCause) bool {
	subject := c.key
	if c.event == "question" {
		subject = c.author
	}
	matches, _ := path.Match(t.on, subject)
	return matches && t.event == c.event
}

func (o *triggerOracle) happened(c *modelCause) *modelCause {
	o.standing = append(o.standing, c)
	for _, t := range o.triggers {
		if t.matches(c) {
			o.owed = append(o.owed, owedItem{trigger: t, cause: c})
		}
	}
	return c
}

func versionCause(key string, version uint64, author string, value []byte) *modelCause {
	return &modelCause{event: "write", key: key, version: version, ref: fmt.Sprintf("%s@%d", key, version), author: author, value: string(value)}
}

// follow takes in an accepted operation, which ran at a depth.
func (o *triggerOracle) follow(op any, got *boardpb.Result, who string, depth int) {
	wrote := func(key string, value []byte) *modelCause {
		if !strings.HasPrefix(key, "facts/") {
			o.standing = slices.DeleteFunc(o.standing, func(c *modelCause) bool { return c.event == "write" && c.key == key })
		}
		c := versionCause(key, got.Version, who, value)
		c.depth = depth
		return o.happened(c)
	}
	switch op := op.(type) {
	case *boardpb.Append:
		wrote(op.Key, op.Value)
	case *boardpb.Set:
		wrote(op.Key, op.Value)
	case *boardpb.Enqueue:
		o.items[op.Items[0].Key] = &modelItem{input: wrote(op.Items[0].Key, op.Items[0].Value), depth: depth}
	case *boardpb.Complete:
		item := o.items[op.Key]
		if depth, item.result = item.depth, nil; op.Result != nil {
			item.result = wrote(cmp.Or(op.ResultsKey, op.Key), op.Result)
			e := o.board().EntryAt(item.result.key, got.Version)
			if want := item.cites != "" && !item.isRepair; slices.Contains(e.Cites, item.cites) != want {
				o.t.Fatalf("the result of %s should cite %q: %t, but it is %v", op.Key, item.cites, want, e)
			}
		}
	case *boardpb.Invalidate:
		if o.find("invalidated", op.Ref) == nil {
			c := *o.find("write", op.Ref)
			c.event, c.depth = "invalidated", depth
			o.happened(&c)
		}
	case *boardpb.Post:
		if !op.Person && strings.HasPrefix(op.Content, "@human ") {
			o.happened(&modelCause{event: "question", key: got.Key, ref: got.Key, author: who, value: `"` + op.Content + `"`, depth: depth})
		}
	case *boardpb.Txn:
		for i, one := range op.Ops {
			o.follow(one.ProtoReflect().Get(armOf(one)).Message().Interface(), got.Results[i], who, depth)
		}
	case *boardpb.WorkBatch:
		for i, step := range op.Steps {
			if step.GetComplete() != nil && got.Results[i].Outcome == boardpb.Outcome_OUTCOME_OK {
				o.follow(step.GetComplete(), got.Results[i], who, depth)
			}
		}
	case *boardpb.TriggerAdd:
		o.added(op)
	case *boardpb.TriggerRemove: // it stops going through what exists, and still owes the rest
		o.triggers = slices.DeleteFunc(o.triggers, func(t *modelTrigger) bool { return t.name == op.Name })
		o.owed = slices.DeleteFunc(o.owed, func(w owedItem) bool { return w.existing && w.trigger.name == op.Name })
	}
}

func (o *triggerOracle) find(event, ref string) *modelCause {
	if i := slices.IndexFunc(o.standing, func(c *modelCause) bool { return c.event == event && c.ref == ref }); i >= 0 {
		return o.standing[i]
	}
	return nil
}

func (o *triggerOracle) added(op *boardpb.TriggerAdd) {
	t := &modelTrigger{name: op.Name, on: op.On, event: op.Event.Word(), maxDepth: int(op.MaxDepth)}
	if i := slices.IndexFunc(o.triggers, func(t *modelTrigger) bool { return t.name == op.Name }); i >= 0 {
		t = o.triggers[i]
	} else {
		t.before = slices.DeleteFunc(slices.Clone(o.standing), func(c *modelCause) bool { return !t.matches(c) || o.isGone(c) })
		o.triggers = append(o.triggers, t)
	}
	if op.Existing {
		for _, c := range t.before {
			o.owed = append(o.owed, owedItem{t, c, true})
		}
		t.before = nil
	}
}

func (o *triggerOracle) isGone(c *modelCause) bool {
	k := o.board().Key(c.key)
	return c.gone || c.event == "write" && (!k.Live() || c.version < k.OldestVersion())
}

// followEndings finds the items that have become done or parked, whatever ended them.
func (o *triggerOracle) followEndings() {
	for key, item := range o.items {
		l := o.board().Lease(key)
		status := l.Status().Word()
		if item.ending != nil && item.ending.event != status {
			item.ending.gone, item.ending = true, nil
		}
		// The board cancels a parked item whose cause was sent back, so the statuses do not show whether its last attempt parked it.
		if isMoot := status == "cancelled" && l.Lineage.GetWithdrawn() == boardpb.Lineage_WITHDRAWN_CAUSE; isMoot && item.wasHeld {
			c := *item.input
			c.event, c.key, c.author, c.depth, c.gone, c.isUnseen = "parked", key, item.holder, item.depth, true, true
			o.happened(&c)
		}
		item.wasHeld = status == "held"
		switch item.tooDeep = item.tooDeep && status == "parked"; {
		case !l.GetPosted():
			delete(o.items, key)
		case status == "held":
			item.holder = l.Owner
		case (status == "done" || status == "parked") && item.ending == nil && !item.tooDeep:
			c := *item.input
			if status == "done" && item.result != nil {
				c = *item.result
			} else if status == "done" {
				c.value = "null"
			}
			c.event, c.key, c.author, c.depth = status, key, item.holder, item.depth
			before := len(o.owed)
			if item.ending = o.happened(&c); len(o.owed) > before {
				o.seen[l.EndedBy.String()]++
			}
		}
	}
}

// collect strikes the new items off what is owed.
func (o *triggerOracle) collect() {
	o.board().Keys("fired/", func(key string, k *state.Key) bool {
		if strings.HasPrefix(key, "fired/") && k.Live() && o.items[key] == nil {
			o.items[key] = o.strikeOff(k.Newest())
		}
		return strings.HasPrefix(key, "fired/")
	})
}

func (o *triggerOracle) strikeOff(e *boardpb.Entry) *modelItem {
	var in struct {
		Ref, Key, Author, Trigger, Event string
		Depth                            int
		Value                            json.RawMessage
	}
	if err := json.Unmarshal(e.Value, &in); err != nil {
		o.t.Fatalf("%v: %v", e, err)
	}
	at := -1
	for i, w := range o.owed { // an item that ended twice has two causes that look alike
		if w.trigger.name == in.Trigger && w.cause.ref == in.Ref && w.cause.author == in.Author && (at < 0 || o.mayMiss(o.owed[at])) {
			at = i
		}
	}
	if at < 0 {
		o.t.Fatalf("nothing owes the item %s: %s", e.Key, e.Value)
	}
	w, l := o.owed[at], o.board().Lease(e.Key)
	o.owed = slices.Delete(o.owed, at, at+1)
	c := w.cause
	item := &modelItem{input: versionCause(e.Key, e.Version, e.Author, nil), cites: "kv:" + c.ref, holder: l.Owner, depth: c.depth + 1}
	item.isRepair = c.event == "invalidated"
	if c.event == "question" {
		item.cites = c.ref
	}
	if w.existing && c.event != "done" && c.event != "parked" { // only items remember a depth
		item.depth = 1
	}
	item.tooDeep = item.depth > w.trigger.maxDepth
	if in.Key != c.key || in.Event != c.event || in.Depth != item.depth || c.value != "" && string(in.Value) != c.value ||
		e.Author != "lead" || !strings.HasPrefix(e.Key, "fired/"+in.Trigger+"-") || item.tooDeep != (l.Status().Word() == "parked") {
		o.t.Fatalf("for %+v, a trigger with the limit %d posted %v as %s", *c, w.trigger.maxDepth, e, l.Status().Word())
	}
	o.seen["posted as "+l.Status().Word()]++
	o.seen[fmt.Sprint("depth ", item.depth)]++
	if w.existing {
		o.seen["existing "+c.event]++
	} else {
		o.seen[c.event]++
	}
	return item
}

func (o *triggerOracle) mayMiss(w owedItem) bool {
	return w.cause.isUnseen || w.existing && o.isGone(w.cause)
}

func (o *triggerOracle) wantNothingOwed() {
	for _, w := range o.owed {
		if !o.mayMiss(w) {
			o.t.Fatalf("%s has posted no item for %+v (existing: %t)", w.trigger.name, *w.cause, w.existing)
		}
	}
	o.owed = nil
}
