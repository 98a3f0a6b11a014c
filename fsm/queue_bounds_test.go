package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// queueRig is a machine at feature level 2 that takes the lines of scripts, from w1 with every role.
type queueRig struct {
	*rig
	loop string
	twin *FSM // if set, it gets every entry too and must come to the same digest
}

func newQueueRig(t testing.TB) *queueRig {
	r := &queueRig{rig: newRig(t)}
	r.do(levelOf(state.Level2))
	r.loop = r.open("w1", "n")
	return r
}

func (r *queueRig) board() *state.Board { return r.fsm.View().Board("default") }

func (r *queueRig) apply(c *boardpb.Command) *boardpb.Result {
	r.t.Helper()
	got := r.applyToBoth(c)
	if got.Code == boardpb.Code_CODE_INTERNAL {
		r.t.Fatalf("%v: %v", c, got)
	}
	return got
}

func (r *queueRig) applyToBoth(c *boardpb.Command) *boardpb.Result {
	r.t.Helper()
	entry := r.entry(c)
	got := r.fsm.Apply(entry).(*Applied).Results[0]
	if r.twin != nil {
		if r.twin.Apply(entry); r.twin.View().Digest() != r.fsm.View().Digest() {
			r.t.Fatalf("a machine restored from a snapshot differs after %v", c)
		}
	}
	return got
}

func (r *queueRig) run(format string, args ...any) *boardpb.Result {
	r.t.Helper()
	return r.apply(r.command(format, args...))
}

func (r *queueRig) command(format string, args ...any) *boardpb.Command {
	r.t.Helper()
	toks, err := tokens(fmt.Sprintf(format, args...))
	c, line := &boardpb.Command{Actor: everyRole()}, newCall(toks)
	c.Actor.Principal, c.IdempotencyKey = "w1", line.opt("key")
	if new(script).operation(c, line); err != nil || line.done() != nil {
		r.t.Fatal(toks, err, line.done())
	}
	if !isCluster(c) {
		c.Board, c.Loop = "default", r.loop
	}
	return c
}

func (r *queueRig) must(format string, args ...any) *boardpb.Result {
	r.t.Helper()
	got := r.run(format, args...)
	if got.Outcome != boardpb.Outcome_OUTCOME_OK {
		r.t.Fatalf("%s: %v", fmt.Sprintf(format, args...), got)
	}
	return got
}

// postMany posts n items like one, whose key is a format for their numbers.
func (r *queueRig) postMany(n int, like *boardpb.Item) (keys []string) {
	r.t.Helper()
	var items []*boardpb.Item
	for i := range n {
		keys = append(keys, fmt.Sprintf(like.Key, i))
		items = append(items, &boardpb.Item{Key: keys[i], Value: []byte("1"), DelayMs: like.DelayMs, Needs: like.Needs, After: like.After})
	}
	r.postItems(items)
	return keys
}

func (r *queueRig) finishNext(pattern string) (key string) {
	r.t.Helper()
	got := r.must("claim_next %s", pattern)
	r.must("complete %s gen=%d result=1 to=results/w1/%s", got.Key, got.Generation, got.Key)
	return got.Key
}

func TestAClaimFindsItsItemBehindAnyBacklog(t *testing.T) {
	r := newQueueRig(t)
	r.postMany(10_000, &boardpb.Item{Key: "claims/cpu-%d"})
	for pattern, format := range map[string]string{"claims/gpu-*": "claims/gpu-%d", "claims/*-tpu": "claims/%d-tpu"} {
		for _, want := range r.postMany(50, &boardpb.Item{Key: format}) {
			if got := r.finishNext(pattern); got != want {
				t.Fatalf("%s gave %s, want %s", pattern, got, want)
			}
		}
		if got := r.run("claim_next %s", pattern); got.Next != 0 || got.Counts.GetDone() != 50 || got.Counts.GetReady() != 0 {
			t.Errorf("%s is empty, and the answer is %v", pattern, got)
		}
	}
}

func TestClaimsStayRightWithMorePatternsThanTheBoardCaches(t *testing.T) {
	t.Parallel()
	r := newQueueRig(t)
	for _, format := range []string{"claims/w%d-a", "claims/w%d-b"} {
		for i, want := range r.postMany(4200, &boardpb.Item{Key: format}) {
			got := r.must("claim_next claims/w%d-*", i)
			if r.must("complete %s gen=1", got.Key); got.Key != want {
				t.Fatalf("got %s, want %s", got.Key, want)
			}
		}
	}
}

func TestAClaimFindsItsItemAmongMoreDueDelaysThanOneEntryEnds(t *testing.T) {
	r := newQueueRig(t)
	r.postMany(3*state.ClaimScan, &boardpb.Item{Key: "claims/cpu-%d", DelayMs: 1000})
	r.postMany(2, &boardpb.Item{Key: "claims/gpu-%d", DelayMs: 1000})
	r.run("claim_next claims/gpu-* wait=1m key=first")
	r.now += 1000
	if got := r.must("claim_next claims/gpu-*"); got.Key != "claims/gpu-1" {
		t.Errorf("got %s, want the item after that of the waiting claim", got.Key)
	}
}

func TestAPurgeInStepsGivesAllTheRoomBack(t *testing.T) {
	r := newQueueRig(t)
	r.postMany(state.PurgeScan+10, &boardpb.Item{Key: "claims/a-%d"})
	before := r.board().Head().LiveBytes
	for range r.postMany(600, &boardpb.Item{Key: "claims/z-%d"}) {
		r.finishNext("claims/z-*")
	}
	used := r.board().Head().LiveBytes - before
	for _, mode := range []string{"dry", ""} {
		var items, bytes uint64
		steps := 0
		for after := ""; steps == 0 || after != ""; steps++ {
			got := r.must("purge claims/* done %s after=%s", mode, after)
			after, items, bytes = got.Key, items+got.Tally.Purged, bytes+got.Tally.PurgedBytes
		}
		if items != 600 || bytes != used || steps < 6 {
			t.Errorf("purge %s: %d items and %d bytes in %d steps, want 600 and %d", mode, items, bytes, steps, used)
		}
	}
	if got := r.board().Head().LiveBytes; got != before {
		t.Errorf("%d bytes are in use, want %d", got, before)
	}
}

func TestKeepDoneLetsManyTimesTheCapPassThroughABoard(t *testing.T) {
	r := newQueueRig(t)
	for range r.postMany(200, &boardpb.Item{Key: "claims/old-%d"}) {
		r.finishNext("claims/*")
	}
	r.run("board.set default max_board=32768 claims/* leased keep:10 ; results/*/** owned")
	for machineOf(r.fsm).state.Job() != nil {
		r.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{FinishJob: r.fsm.View().PreparedJob()}}})
	}
	if !r.fsm.View().Board("default").Schema().Retains() {
		t.Fatal("the settings were refused")
	}
	r.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "n2"}}}) // its grace must not hold the removal up
	for r.fsm.View().Overdue() {
		r.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
	}
	for i := range 1000 {
		r.must("set claims/job-%d 1", i)
		r.finishNext("claims/*")
	}
	if done, _, _ := board.Results(r.board(), "claims/*", 0, ""); len(done) != 10 || done[0].Lease.Key != "claims/job-990" || r.board().Head().Keys != 20 {
		t.Errorf("%d done items and %d keys are left, want the newest 10 with their results", len(done), r.board().Head().Keys)
	}
}

func TestALoopHearsOfEveryLeaseThatItLost(t *testing.T) {
	r := newQueueRig(t)
	for i := range state.MaxLeases {
		r.must("claim claims/k%d 1s", i)
	}
	r.now += 1000
	if first, second := r.must("append facts/x 1"), r.must("append facts/x 2"); len(first.Ended) != state.MaxLeases || len(second.Ended) != 0 {
		t.Errorf("the loop heard of %d leases, then of %d", len(first.Ended), len(second.Ended))
	}
}

func TestABoardRemembersUnfinishedListsLongerThanCompleteOnes(t *testing.T) {
	r := newQueueRig(t)
	r.must("board.set default claims/* leased keep_for:1s ; results/*/** owned")
	post := func(list string, total int, want uint64) {
		t.Helper()
		r.now += 1000
		got := r.must("enqueue skip backlog=%s total=%d claims/%s 1", list, total, list).Tally.Posted
		if got != want {
			t.Fatalf("list %s posted %d items, want %d", list, got, want)
		}
		if got > 0 {
			r.finishNext("claims/*")
		}
	}
	post("unfinished", 2, 1)
	for i := range state.MaxBacklogs {
		post(fmt.Sprint("complete", i), 1, 1)
	}
	post("complete1", 1, 0)
	post("complete0", 1, 1)
	r.now += state.BacklogKeptMs
	post("complete1", 1, 1)
	r.must("purge claims/* done")
	r.now += state.BacklogKeptMs / 2
	post("complete1", 1, 0)
	r.now += state.BacklogKeptMs / 2
	post("complete1", 1, 1)
	post("unfinished", 2, 0)
}

func TestWhatAnUnfinishedListWillNeedStaysUntilTheListIsAbandoned(t *testing.T) {
	r := newQueueRig(t)
	r.must("board.set default claims/* leased keep_for:1s ; results/*/** owned")
	r.must("set claims/old 1")
	r.must("enqueue skip backlog=file total=3 claims/old 1 expected=1 ; claims/new 1 expected=1")
	r.finishNext("claims/*")
	r.finishNext("claims/*")
	r.now += state.BacklogIdleMs / 2
	for _, pattern := range []string{"claims/*", "results/**"} {
		if got := r.must("purge %s done", pattern).Tally; got.Needed != 2 {
			t.Errorf("purge %s: %v, want both kept", pattern, got)
		}
	}
	r.now += state.BacklogIdleMs / 2
	if got := r.must("purge claims/* done").Tally; got.Purged != 2 {
		t.Errorf("after a day: %v, want both purged", got)
	}
}
