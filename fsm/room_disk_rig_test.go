package fsm

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node/valuefile"
)

// roomyBudget is one that no test uses up.
const roomyBudget = 1 << 30

// newDiskRig is a cluster with both budgets, which keeps its large values in a file.
func newDiskRig(t testing.TB, memory, disk uint64) budgetRig {
	store, err := valuefile.Temporary(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() }) // nothing needs its contents
	r := budgetRigAt(t, MaxLevel, memory)
	r.fsm.opts.Values = store
	r.fsm = r.restored()
	r.tellVolume("n1", roomyBudget)
	r.must(`cluster_set {disk_budget_bytes: %d}`, disk)
	return r
}

// tellVolume records a member whose volume holds a disk budget of so many bytes. With 0, its data is in memory.
func (r budgetRig) tellVolume(name string, budget uint64) {
	r.must(`node_put {node {id: %q name: %[1]q memory_bytes: %d volume_bytes: %d volume_copies: 4}}`, name, 512<<20, 4*budget)
}

func (r budgetRig) diskBudget() state.Budget { return state.DiskBudgetOf(r.fsm.View().Cluster()) }

// distinctText differs from entry to entry, because a node that loads a snapshot stores equal values once.
func distinctText(r budgetRig, size int) []byte {
	text := []byte(textOf(size))
	copy(text[1:size-1], fmt.Sprint(r.index))
	return text
}

// jobs describes a load of items.
type jobs struct {
	prefix, worker string
	input, result  int  // in bytes; a result of 0 is none
	failures       int  // of each item
	chained        bool // each item needs the one before
}

func realJobs() jobs {
	return jobs{prefix: "claims/summaries/job-", worker: "worker-host-12345", input: 8192, result: 4096}
}

func (j jobs) send(r budgetRig, loop string, c *boardpb.Command) *boardpb.Result {
	return r.do(on(j.worker, loop, 0, c))
}

func (j jobs) open(r budgetRig) (loop string) { return r.open(j.worker, fmt.Sprint(r.index)) }

func (j jobs) post(r budgetRig, i int) *boardpb.Result {
	item := &boardpb.Item{Key: fmt.Sprint(j.prefix, i), Value: distinctText(r, j.input)}
	if j.chained && i > 0 {
		item.Needs = []string{fmt.Sprint(j.prefix, i-1)}
	}
	return j.send(r, "", &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{item}}}})
}

// finish claims an item, and returns the answer to its completion.
func (j jobs) finish(r budgetRig, loop string, i int) *boardpb.Result {
	key := fmt.Sprint(j.prefix, i)
	claim := func() uint64 {
		return j.send(r, loop, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: key}}}).Generation
	}
	for range j.failures {
		j.send(r, loop, r.command(`fail {key: %q generation: %d reason: "the command ended with status 1"}`, key, claim()))
	}
	o := &boardpb.Complete{Key: key, Generation: claim()}
	if j.result > 0 {
		o.Result = distinctText(r, j.result)
	}
	return j.send(r, loop, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: o}})
}

func (j jobs) mustRun(r budgetRig, count int) {
	for i := range count {
		r.wantOK(j.post(r, i))
	}
	loop := j.open(r)
	for i := range count {
		r.wantOK(j.finish(r, loop, i))
	}
}

// fill posts until a budget refuses, and returns how many items it took.
func (j jobs) fill(r budgetRig) (posted int) {
	for ; ; posted++ {
		if got := j.post(r, posted); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.wantOverBudget(got)
			return posted
		}
	}
}

func (r budgetRig) wantOK(got *boardpb.Result) {
	r.t.Helper()
	if got.Outcome != boardpb.Outcome_OUTCOME_OK {
		r.t.Fatalf("%.400v", got)
	}
}
