//go:build medium || long

package check_test

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

// triggerRun has a trigger from rev 10 to rev 20, and one append that was acknowledged, fired and verified.
type triggerRun struct {
	add                   *boardpb.TriggerAdd
	op                    history.Op
	finding, item, result *boardpb.Entry
	double                *boardpb.Entry
	untold, phantom       bool
}

func firedInput(ref string) []byte {
	return fmt.Appendf(nil, `{"ref":%q,"key":"findings/a","author":"scout","value":"x"}`, ref)
}

func newTriggerRun() *triggerRun {
	return &triggerRun{
		add: &boardpb.TriggerAdd{Name: "verify", On: "findings/*", Post: "claims/v-"},
		op: history.Op{ID: 1, Kind: history.Append, Key: "findings/a", Args: history.Args{Value: `"x"`}, Outcome: history.OK,
			Result: history.Result{Rev: 15}},
		finding: &boardpb.Entry{Key: "findings/a", Version: 1, Rev: 15, Author: "scout", Value: []byte(`"x"`)},
		item:    &boardpb.Entry{Key: "claims/v-15", Version: 1, Rev: 15, Author: "operator", Value: firedInput("findings/a@1")},
		result:  &boardpb.Entry{Key: "results/w/v", Version: 1, Rev: 17, Cites: []string{"kv:findings/a@1"}},
	}
}

func (r *triggerRun) writtenAt(rev uint64) { r.op.Result.Rev, r.finding.Rev = rev, rev }

func (r *triggerRun) judge(t *testing.T) []check.Finding {
	b := newTrace().lead(2)
	b.do("operator", 1, &boardpb.Command{Op: &boardpb.Command_TriggerAdd{TriggerAdd: r.add}}, ok(10, 0))
	b.do("operator", 2, &boardpb.Command{Op: &boardpb.Command_TriggerRemove{TriggerRemove: &boardpb.TriggerRemove{Name: "verify"}}}, ok(20, 0))
	h := &history.History{Run: history.Run{Board: theBoard}, Ops: []history.Op{r.op}, Finals: []history.Final{{Entry: r.finding}, {Entry: r.result}}}
	tell := func(key string) {
		h.Feed = append(h.Feed, history.Told{Board: theBoard,
			Event: &boardpb.Event{Rev: 15, Sub: uint32(len(h.Feed)), Kind: boardpb.Kind_KIND_POST, Key: key, Author: "operator"}})
	}
	for _, item := range []*boardpb.Entry{r.item, r.double} {
		if item == nil {
			continue
		}
		h.Finals = append(h.Finals, history.Final{Entry: item}, history.Final{Lease: &boardpb.Lease{Key: item.Key, ResultRef: "results/w/v@1"}})
		if !r.untold {
			tell(item.Key)
		}
	}
	if r.phantom {
		tell("claims/v-99")
	}
	_, found := check.Triggers(h, b.agreed(t))
	return found
}

func TestTriggersOweOneItemForEachMatchingWriteAndNoOther(t *testing.T) {
	for _, c := range []struct {
		name, want string
		change     func(*triggerRun)
	}{
		{"one item", "", func(*triggerRun) {}},
		{"no item", "P1", func(r *triggerRun) { r.item = nil }},
		{"the write is lost with its item", "P1", func(r *triggerRun) { r.finding, r.item = nil, nil }},
		{"two items", "P1", func(r *triggerRun) { r.double, r.item.Key = newTriggerRun().item, "claims/v-15-2" }},
		{"refused without an item", "", func(r *triggerRun) { r.op.Outcome, r.finding, r.item = history.Failed, nil, nil }},
		{"refused with an item", "P2", func(r *triggerRun) { r.op.Outcome = history.Failed }},
		{"a txn without its item", "P1", func(r *triggerRun) {
			r.op.Kind, r.op.Args, r.item = history.Txn, history.Args{Parts: []history.Part{{Do: history.Append, Key: "findings/a", Value: `"x"`}}}, nil
		}},
		{"unknown with both", "", func(r *triggerRun) { r.op.Outcome, r.op.Result.Rev = history.Info, 0 }},
		{"unknown with neither", "", func(r *triggerRun) { r.op.Outcome, r.finding, r.item = history.Info, nil, nil }},
		{"unknown with only the write", "P1", func(r *triggerRun) { r.op.Outcome, r.item = history.Info, nil }},
		{"unknown with only the item", "P2", func(r *triggerRun) { r.op.Outcome, r.finding = history.Info, nil }},
		{"another pattern", "P2", func(r *triggerRun) { r.add.On = "findings/b*" }},
		{"nobody sent it", "P2", func(r *triggerRun) { r.op.Kind = history.Get }},
		{"before the trigger", "P2", func(r *triggerRun) { r.writtenAt(5) }},
		{"after its removal", "P2", func(r *triggerRun) { r.writtenAt(25) }},
		{"existing", "", func(r *triggerRun) { r.writtenAt(5); r.add.Existing = true }},
		{"a gap in existing", "P1", func(r *triggerRun) { r.writtenAt(5); r.add.Existing, r.item = true, nil }},
		{"another version in the input", "P3", func(r *triggerRun) { r.item.Value = firedInput("findings/a@2") }},
		{"posted by the writer", "P3", func(r *triggerRun) { r.item.Author = "scout" }},
		{"no result", "P4", func(r *triggerRun) { r.result = nil }},
		{"no citation", "P4", func(r *triggerRun) { r.result.Cites = nil }},
		{"an item without an event", "P5", func(r *triggerRun) { r.untold = true }},
		{"an event without an item", "P5", func(r *triggerRun) { r.phantom = true }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newTriggerRun()
			c.change(r)
			fires(t, c.want, r.judge(t))
		})
	}
}
