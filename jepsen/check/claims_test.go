//go:build medium || long

package check_test

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

const gpuItems, gpu1, gpu2 = "claims/gpu-*", "claims/gpu-1", "claims/gpu-2"

// queueTrace starts at board time 20,000, after the election's grace. Its items are parked after
// two attempts.
func queueTrace() *traceOf {
	b := newTrace().lead(2).at(20_000)
	settings := &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{
		{Pattern: "claims/*", Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: 2},
		{Pattern: "owned/*/*", Mode: boardpb.Mode_MODE_OWNED},
	}}
	b.raw(&boardpb.Command{Op: &boardpb.Command_BoardCreate{BoardCreate: &boardpb.BoardCreate{Name: theBoard, Settings: settings}}}, ok(1, 0))
	return b
}

func (b *traceOf) enqueue(items ...*boardpb.Item) *traceOf {
	b.do("", 0, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: items}}}, ok(0, 1))
	return b
}

func (b *traceOf) claimGPU(r *boardpb.Result) *traceOf {
	b.do("a", 0, &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: gpuItems}}}, r)
	return b
}

// gets answers a claim of gpuItems with a lease of one second.
func (b *traceOf) gets(key string) *traceOf {
	return b.claimGPU(b.grantOf(key, 0))
}

func (b *traceOf) getsNothing() *traceOf {
	return b.claimGPU(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT})
}

// getsAlone answers a batch of two claims with one item, and ends the batch there.
func (b *traceOf) getsAlone(key string, joins bool) *traceOf {
	return b.claimsTwo(joins, b.grantOf(key, 0), boardpb.RunsAlone(gpuItems))
}

func (b *traceOf) getsBoth(firstAttempt, secondAttempt uint32) *traceOf {
	return b.claimsTwo(true, b.grantOf(gpu1, firstAttempt), b.grantOf(gpu2, secondAttempt))
}

func (b *traceOf) grantOf(key string, attempt uint32) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key, Generation: b.index, DurationMs: 1000, Attempt: attempt}
}

func (b *traceOf) claimsTwo(joins bool, answers ...*boardpb.Result) *traceOf {
	next := &boardpb.WorkStep_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: gpuItems}}
	batch := &boardpb.WorkBatch{Steps: []*boardpb.WorkStep{{Op: next}, {Op: next, Joins: joins}}}
	b.do("a", 0, &boardpb.Command{Op: &boardpb.Command_WorkBatch{WorkBatch: batch}},
		&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Results: answers})
	return b
}

func (b *traceOf) finishes(key string) *traceOf { return b.complete("a", 0, key, 1, "1", ok(0, 1)) }

func (b *traceOf) postpones(key string, ms int64) *traceOf {
	b.do("a", 0, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: key, RetryAfterMs: ms}}}, ok(0, 0))
	return b
}

func (b *traceOf) backlog(n int) *traceOf {
	txn := &boardpb.Txn{}
	for i := range n {
		txn.Ops = append(txn.Ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Set{Set: &boardpb.Set{Key: fmt.Sprintf("claims/cpu-%d", i)}}})
	}
	b.do("", 0, &boardpb.Command{Op: &boardpb.Command_Txn{Txn: txn}}, ok(0, 0))
	return b
}

func TestTheClaimsCheckerJudgesHandWrittenHistories(t *testing.T) {
	posted := func() *traceOf { return queueTrace().backlog(2).post(1, gpu1, 2) }
	parked := func() *traceOf { return posted().gets(gpu1).postpones(gpu1, 0).gets(gpu1).postpones(gpu1, 500) }
	retried := func() *traceOf { return posted().post(2, gpu2, 3).gets(gpu1).postpones(gpu1, 0) }
	unparked := parked()
	unparked.do("", 0, &boardpb.Command{Op: &boardpb.Command_Unpark{Unpark: &boardpb.Unpark{Key: gpu1}}}, ok(0, 0))
	refunded := posted().gets(gpu1).postpones(gpu1, 0).gets(gpu1)
	refunded.do("a", 0, &boardpb.Command{Op: &boardpb.Command_Release{Release: &boardpb.Release{Key: gpu1, Refund: true}}}, ok(0, 0))
	dependent := &boardpb.Item{Key: gpu2, Needs: []string{gpu1}, Priority: new(uint32(0))}
	urgent := &boardpb.Item{Key: gpu2, Priority: new(uint32(4))}
	delayed := &boardpb.Item{Key: gpu1, DelayMs: 500}
	for _, c := range []struct {
		name, want string
		trace      *traceOf
	}{
		{"nothing, and no item matches", "", queueTrace().backlog(2).getsNothing()},
		{"nothing behind a long backlog", "Q8", queueTrace().backlog(1025).post(1, gpu1, 2).getsNothing()},
		{"nothing as the answer to a retry", "", posted().claimGPU(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Replayed: true})},
		{"nothing while the item is held", "", posted().gets(gpu1).at(20_999).getsNothing()},
		{"nothing after the lease expired", "Q8", posted().gets(gpu1).at(21_000).getsNothing()},
		{"nothing after the item is done", "", posted().gets(gpu1).finishes(gpu1).getsNothing()},
		{"nothing before a retry is due", "", posted().gets(gpu1).postpones(gpu1, 500).at(20_499).getsNothing()},
		{"nothing when a retry is due", "Q8", posted().gets(gpu1).postpones(gpu1, 500).at(20_500).getsNothing()},
		{"nothing while the item is parked", "", parked().at(30_000).getsNothing()},
		{"nothing after the item was unparked", "Q8", unparked.getsNothing()},
		{"nothing after the last attempt was refunded", "Q8", refunded.getsNothing()},
		{"a batch ends after a retried item", "", retried().getsAlone(gpu1, true)},
		{"a batch ends before a retried item", "", retried().getsAlone(gpu2, true)},
		{"two first attempts share a batch", "", retried().getsBoth(1, 1)},
		{"an item joins a retried one", "Q10", retried().getsBoth(2, 1)},
		{"a retried item joins another", "Q10", retried().getsBoth(1, 2)},
		{"a batch ends there unasked", "Q8", retried().getsAlone(gpu1, false)},
		{"a batch ends although no item is retried", "Q8", posted().post(2, gpu2, 3).getsAlone(gpu1, true)},
		{"a dependent waits for its prerequisite", "", posted().enqueue(dependent).gets(gpu1).getsNothing().finishes(gpu1).gets(gpu2)},
		{"a dependent stays blocked", "Q8", posted().enqueue(dependent).gets(gpu1).finishes(gpu1).getsNothing()},
		{"granted while the prerequisite is held", "Q9", posted().enqueue(dependent).gets(gpu1).gets(gpu2)},
		{"granted while the prerequisite is parked", "Q9", parked().enqueue(dependent).gets(gpu2)},
		{"granted by name while blocked", "Q9", posted().enqueue(dependent).claim("a", 1, gpu2, 1, 1000, 3)},
		{"granted when the delay ends", "", queueTrace().enqueue(delayed).at(20_500).gets(gpu1)},
		{"an election extends the delay", "", queueTrace().enqueue(delayed).lead(3).at(29_999).getsNothing()},
		{"nothing after the election's grace", "Q8", queueTrace().enqueue(delayed).lead(3).at(30_000).getsNothing()},
		{"an election brings back a delay that was over", "Q8", queueTrace().enqueue(delayed).at(20_500).backlog(1).lead(3).getsNothing()},
		{"granted during the delay", "Q9", queueTrace().enqueue(delayed).at(20_499).gets(gpu1)},
		{"the urgent item goes first", "", posted().enqueue(urgent).gets(gpu2).gets(gpu1)},
		{"the urgent item does not match", "", posted().enqueue(&boardpb.Item{Key: "claims/cpu", Priority: new(uint32(0))}).gets(gpu1)},
		{"the urgent item is passed over", "Q10", posted().enqueue(urgent).gets(gpu1)},
		{"the granted item does not match", "Q10", posted().gets("claims/cpu-0")},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, found := check.Claims(theBoard, c.trace.agreed(t))
			fires(t, c.want, found)
		})
	}
}

func TestARunCountsOnlyTheBoundsThatItCrossed(t *testing.T) {
	appends := func(key string, n int) *traceOf {
		b := queueTrace()
		for range n {
			b.do("a", 0, &boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: key}}}, ok(0, 0))
		}
		return b
	}
	dependent := &boardpb.Item{Key: gpu2, Needs: []string{gpu1}}
	for i, c := range []struct {
		state check.State
		want  int
		trace *traceOf
	}{
		{check.BehindBacklog, 1, queueTrace().backlog(1025).post(1, gpu1, 2).gets(gpu1)},
		{check.BehindBacklog, 0, queueTrace().backlog(1024).post(1, gpu1, 2).gets(gpu1)},
		{check.BehindBacklog, 0, queueTrace().post(1, gpu1, 2).backlog(1025).gets(gpu1)},
		{check.Blocked, 1, queueTrace().post(1, gpu1, 2).enqueue(dependent)},
		{check.Blocked, 0, queueTrace().post(1, gpu1, 2).gets(gpu1).finishes(gpu1).enqueue(dependent)},
		{check.LongOwnedList, 1, appends("owned/a/log", 101)},
		{check.LongOwnedList, 0, appends("owned/a/log", 100)},
		{check.LongOwnedList, 0, appends("list/a", 101)},
	} {
		met := check.Sometimes(&history.History{Run: history.Run{Board: theBoard}}, c.trace.agreed(t))
		if met[c.state] != c.want {
			t.Errorf("case %d: met %q %d times, want %d", i, c.state, met[c.state], c.want)
		}
	}
}
