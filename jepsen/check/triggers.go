package check

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// A trigger posts an item for each write that matches its pattern, and that write is the item's cause. In the workload
// "triggers" (W15), workers called verifiers complete some of those items. Codes such as P1 name the rules in Rules.

// The states that only triggers lead to.
const (
	FiredAtOnce    State = "item in the commit of its write"
	FiredExisting  State = "item for a write before its trigger"
	RefusedTxn     State = "txn refused after a matching write"
	UnmatchedWrite State = "write that no trigger matches"
	CitedCause     State = "result that cites its cause"
)

// verifierPrefix begins the keys of the items that the workload's verifiers claim.
const verifierPrefix = "claims/"

// postedForVerifiers counts the items that triggers posted for the verifiers. No client's operation shows these posts.
func postedForVerifiers(h *history.History, a *Order) (n int) {
	spans := triggerSpans(h.Run.Board, a)
	if len(spans) == 0 {
		return 0
	}
	for _, e := range eventsOf(h) {
		if postedByTrigger(spans, e) && strings.HasPrefix(e.Key, verifierPrefix) {
			n++
		}
	}
	return n
}

// triggers runs the checkers for the workload "triggers".
func (e *evidence) triggers() []Finding {
	_, found := Triggers(e.History, e.order)
	return append(found, Feed(e.History, e.order, e.windows)...)
}

// Triggers compares what writers were told with the items on the final board (P1 to P5). It uses the agreed order only to learn
// during which revs each trigger existed. It needs writes whose values are unique and never overwritten.
func Triggers(h *history.History, a *Order) (map[State]int, []Finding) {
	if len(h.Finals) == 0 {
		return nil, []Finding{invalid("nobody read the items of the triggers at the end")}
	}
	c := &firingCheck{spans: triggerSpans(h.Run.Board, a), met: map[State]int{}, written: map[string]*boardpb.Entry{},
		byRef: map[string]*boardpb.Entry{}, leases: map[string]*boardpb.Lease{}, items: map[string][]firedItem{}, postedAt: map[string]uint64{}}
	for _, f := range h.Finals {
		// One reader's view of the final board is enough. Rule G4 checks that all nodes agree.
		if f.Reader == h.Finals[0].Reader {
			c.read(f)
		}
	}
	for i := range h.Ops {
		switch op := &h.Ops[i]; op.Kind {
		case history.Set, history.Append:
			c.judgeWrite(op, op.Key, op.Args.Value)
		case history.Txn:
			for _, part := range op.Args.Parts {
				c.judgeWrite(op, part.Key, part.Value)
			}
		}
	}
	// judgeWrite has removed the items of all writes, so those that are left have no cause.
	for _, value := range slices.Sorted(maps.Keys(c.items)) {
		c.say(violation("P2", "%s is an item for the value %q, which nobody sent", c.items[value][0].entry.Key, value))
	}
	c.judgeFeed(eventsOf(h))
	return c.met, c.found
}

// firingCheck holds the board's final entries, indexed for Triggers.
type firingCheck struct {
	spans    []*triggerSpan
	written  map[string]*boardpb.Entry // by value
	byRef    map[string]*boardpb.Entry
	leases   map[string]*boardpb.Lease
	items    map[string][]firedItem // by the value of their cause, until its write is judged
	postedAt map[string]uint64      // the rev of each item
	met      map[State]int          // how often the run has reached each state
	found    []Finding
}

// firedItem is an item that a trigger has posted.
type firedItem struct {
	entry   *boardpb.Entry
	trigger *triggerSpan // the first trigger whose prefix the item's key has
	input   struct {
		Ref, Key, Author string
		Value            json.RawMessage
	}
}

func (c *firingCheck) say(f Finding) { c.found = append(c.found, f) }

func versionRef(e *boardpb.Entry) string { return fmt.Sprintf("%s@%d", e.Key, e.Version) }

func (c *firingCheck) read(f history.Final) {
	if f.Lease != nil {
		c.leases[f.Lease.Key] = f.Lease
	}
	e := f.Entry
	if e == nil {
		return
	}
	at := slices.IndexFunc(c.spans, func(s *triggerSpan) bool { return strings.HasPrefix(e.Key, s.prefix) })
	if at < 0 {
		// No trigger posts under this key, so a client wrote the entry.
		c.written[string(e.Value)] = e
		c.byRef[versionRef(e)] = e
		return
	}
	item := firedItem{entry: e, trigger: c.spans[at]}
	if err := json.Unmarshal(e.Value, &item.input); err != nil {
		c.say(violation("P3", "the input of %s cannot be read: %v", e.Key, err))
	}
	value := string(item.input.Value)
	c.items[value] = append(c.items[value], item)
	c.postedAt[e.Key] = e.Rev
}

// judgeWrite checks that a write has one item from each trigger that matched it (P1), and no other item (P2).
// The client's answer says whether the write happened. If the answer was lost, the final board says so.
func (c *firingCheck) judgeWrite(op *history.Op, key, value string) {
	stored, items := c.written[value], c.items[value]
	delete(c.items, value)
	rev, happened := op.Result.Rev, op.Outcome == history.OK
	// The outcome Info means that the answer was lost.
	if op.Outcome == history.Info {
		rev, happened = stored.GetRev(), stored != nil
	}
	// owed has the triggers that match the write. Each owes an item only if the write happened.
	owed := map[string]bool{}
	for _, s := range c.spans {
		if !s.covers(key, rev) {
			continue
		}
		owed[s.name] = happened
		if op.Kind == history.Txn && op.Result.Answer == "conflict" {
			c.met[RefusedTxn]++
		}
	}
	if happened && len(owed) == 0 {
		c.met[UnmatchedWrite]++
	}
	got := map[string]int{}
	for _, item := range items {
		got[item.trigger.name]++
		switch {
		case !happened || stored == nil:
			c.say(violation("P2", "%s is an item for %s, whose write to %s was refused or is not on the board", item.entry.Key, value, key).of(op.ID))
		case !owed[item.trigger.name]:
			c.say(violation("P2", "%s is an item for %s, which its trigger did not match at rev %d", item.entry.Key, versionRef(stored), rev).of(op.ID))
		default:
			c.judgeInput(op, stored, item)
			c.judgeResult(op, stored, item.entry)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(owed)) {
		if owed[name] && got[name] != 1 {
			c.say(violation("P1", "the trigger %s posted %d items for the write of %s to %s at rev %d", name, got[name], value, key, rev).of(op.ID))
		}
	}
}

// judgeInput checks P3: an item names its cause, and its author is whoever added the trigger. The item may have a later rev than
// its cause, because the board does only so much work for one log entry, and leaves the rest to later ones.
func (c *firingCheck) judgeInput(op *history.Op, cause *boardpb.Entry, item firedItem) {
	switch in, e := item.input, item.entry; {
	case in.Ref != versionRef(cause) || in.Key != cause.Key || in.Author != cause.Author:
		c.say(violation("P3", "%s has the input %s, and its cause is %s by %s", e.Key, e.Value, versionRef(cause), cause.Author).of(op.ID))
	case e.Author != item.trigger.author:
		c.say(violation("P3", "%s was posted by %s, and its trigger was added by %s", e.Key, e.Author, item.trigger.author).of(op.ID))
	case e.Rev == cause.Rev:
		c.met[FiredAtOnce]++
	case cause.Rev < item.trigger.from:
		c.met[FiredExisting]++
	}
}

// judgeResult checks P4: a verifier's item has a result that cites the cause. The item of a write whose answer was lost
// needs no result, because the write may have arrived after the verifiers had left.
func (c *firingCheck) judgeResult(op *history.Op, cause, item *boardpb.Entry) {
	switch result := c.byRef[strings.TrimPrefix(c.leases[item.Key].GetResultRef(), "kv:")]; {
	case result == nil:
		if op.Outcome == history.OK && strings.HasPrefix(item.Key, verifierPrefix) {
			c.say(violation("P4", "%s has no result at the end", item.Key).of(op.ID))
		}
	case !slices.Contains(result.Cites, "kv:"+versionRef(cause)):
		c.say(violation("P4", "the result of %s cites %v, and not its cause %s", item.Key, result.Cites, versionRef(cause)).of(op.ID))
	default:
		c.met[CitedCause]++
	}
}

// judgeFeed checks P5: the feed has exactly one post for each item. The function Feed checks that each watcher got these events.
func (c *firingCheck) judgeFeed(events []*boardpb.Event) {
	for _, e := range events {
		if postedByTrigger(c.spans, e) {
			if c.postedAt[e.Key] != e.Rev {
				c.say(violation("P5", "the feed has a post of %s at rev %d that the board does not have", e.Key, e.Rev))
			}
			delete(c.postedAt, e.Key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.postedAt)) {
		c.say(violation("P5", "the feed lacks the post of %s at rev %d", key, c.postedAt[key]))
	}
}
