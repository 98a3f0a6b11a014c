package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/insight"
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

func TestAForecastAllocatesLittleForEachGroup(t *testing.T) {
	const groups = 1000
	r := spentGroups(t, groups)
	r.postMany(2, &boardpb.Item{Key: "claims/g500/more-%d"})
	var got []insight.Forecast
	allocations := testing.AllocsPerRun(1, func() { got, _ = insight.Forecasts(r.board(), []string{"claims/**"}, r.board().Wall()) })
	if allocations > 2*groups || got[0].Rule != "claims/g500/**" {
		t.Errorf("%v allocations gave %+v", allocations, got)
	}
}

func TestAnErasureTakesOnlyTheReasonsOfTheGroupsThatItCovers(t *testing.T) {
	r := spentGroups(t, 40)
	for i := range 40 {
		r.must(`op queue_set {pattern: "claims/*/**" each: true group: "g%d" max_running: 3 reason: "secret"}`, i)
	}
	inSmallSteps(r.fsm)
	for _, step := range []struct {
		target  string
		reasons int
	}{{"claims/g1/1", 40}, {"claims/g1/*", 40}, {"claims/g1/**", 39}, {"*/g2*/**", 28}, {"claims/**", 0}} {
		c := r.command("op erase {targets: %q}", step.target)
		for more := true; more; r.settle() {
			got := r.apply(c)
			if got.Code != 0 {
				t.Fatalf("%s: %v", step.target, got)
			}
			c.GetErase().From, more = got.Key, got.Key != ""
		}
		inRecords, inFeed := 0, 0
		for i := range 40 {
			g := r.group(fmt.Sprint("g", i))
			if inRecords += strings.Count(g.Reason, "secret"); g.MaxRunning != 3 || g.HasBudgetLeft() {
				t.Fatalf("%s has left %v", step.target, g.QueueRule)
			}
		}
		r.board().Events(1, 0, false, func(ev *boardpb.Event) bool { inFeed += strings.Count(ev.Reason, "secret"); return true })
		if inRecords != step.reasons || inFeed != step.reasons {
			t.Errorf("%s has left %d reasons, and %d in the feed; want %d", step.target, inRecords, inFeed, step.reasons)
		}
	}
	machineOf(r.fsm).state.Budget().Limit = 0
	if got := r.run(`op erase {targets: "claims/**"}`); got.Code != boardpb.Code_CODE_NOT_FOUND {
		t.Errorf("a repeat got %v", got)
	}
}
