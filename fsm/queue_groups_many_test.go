package fsm

import (
	"fmt"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// boardOfGroups has many groups and no item, like that of a service whose retention has removed all finished work.
func boardOfGroups(t *testing.T, groups int) *jobRig {
	r := newJobRig(t, newRig(t))
	r.send(levelOf(state.Level7))
	var cs []*boardpb.Command
	for i := range groups {
		op := &boardpb.QueueSet{Pattern: "claims/*/**", Each: true, Group: fmt.Sprint("g", i),
			Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: new(50.0)}}}
		cs = append(cs, &boardpb.Command{Board: "default", Op: &boardpb.Command_QueueSet{QueueSet: op}})
	}
	for part := range slices.Chunk(cs, 50) {
		r.send(part...)
	}
	if got := r.fsm.View().Board("default").RuleStates()[0].Each.Overrides; got != uint64(groups) {
		t.Fatalf("the board has %d groups", got)
	}
	return r
}

func TestABoardOfManyGroupsIsForkedAndRebuiltInSteps(t *testing.T) {
	const groups = 5000
	r := boardOfGroups(t, groups)
	for _, c := range []*boardpb.Command{forkAs("copy", 0), changeSettings(reverseNamespaces)} {
		if got := r.send(c); !got.RunsAsJob() {
			t.Fatalf("%T took one entry: %v", c.Op, got)
		}
		r.finish(func(int) {})
	}
	for _, name := range []string{"default", "copy"} {
		b := r.fsm.View().Board(name)
		if got := b.GroupNames(b.RuleStates()[0], "", groups+1, func(string) bool { return true }); len(got) != groups {
			t.Errorf("%s has %d groups", name, len(got))
		}
	}
}

func TestTheRecordsOfABackupTellTheMemoryOfItsGroups(t *testing.T) {
	view := boardOfGroups(t, 500).fsm.View()
	var tally state.Tally
	if err := view.Export(tally.Take); err != nil {
		t.Fatal(err)
	}
	if got, want := tally.Memory("default", view.Cluster()), view.Board("default").Memory(); got > want || got < want*9/10 {
		t.Errorf("the estimate is %d, and the board counts %d", got, want)
	}
}
