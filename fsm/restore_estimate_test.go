package fsm

import (
	"testing"

	"raftboard/fsm/state"
)

func TestTheRecordsOfABackupTellMostOfItsMemory(t *testing.T) {
	small, retried := realJobs(), realJobs()
	small.input, small.result, retried.failures = 20, 20, 1
	loads := map[string]func(budgetRig){
		"waiting": func(r budgetRig) { realJobs().fill(r) },
		"done":    func(r budgetRig) { realJobs().mustRun(r, 150) },
		"small":   func(r budgetRig) { small.mustRun(r, 150) },
		"retried": func(r budgetRig) { retried.mustRun(r, 150) },
	}
	for name, load := range loads {
		for _, r := range []budgetRig{newDiskRig(t, 4<<20, 4<<20), budgetRigAt(t, 5, 4<<20)} {
			load(r)
			var tally state.Tally
			view := r.fsm.View()
			if err := view.Export(tally.Take); err != nil {
				t.Fatal(err)
			}
			got, want := tally.Memory("default", view.Cluster()), view.Board("default").Memory()
			if got > want || got < want*9/10 {
				t.Errorf("%s items at level %d: the estimate is %d, and the board counts %d", name, view.Cluster().Level, got, want)
			}
		}
	}
}
