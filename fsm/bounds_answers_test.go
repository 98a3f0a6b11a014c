package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
)

func TestQueueAndLaneCommandsNameTheirLimits(t *testing.T) {
	r := newTextRig(t, 2)
	for limit, command := range map[int]func(n int) *boardpb.Command{
		state.MaxEnqueue: func(n int) *boardpb.Command {
			return r.command(`enqueue{%s}`, numbered(`items{key:"k%d" value:"1"}`, n))
		},
		state.MaxEnqueueNeeds: func(n int) *boardpb.Command {
			c := r.command(`enqueue{%s}`, numbered(`items{key:"k%d" value:"1"}`, 8))
			for i := range n {
				item := c.GetEnqueue().Items[i%8]
				item.Needs = append(item.Needs, fmt.Sprint("need", i))
			}
			return c
		},
		state.MaxDelayMs: func(n int) *boardpb.Command {
			return r.command(`enqueue{items{key:"k" value:"1" delay_ms:%d}}`, n)
		},
		state.LastPriority: func(n int) *boardpb.Command {
			return r.command(`enqueue{items{key:"k" value:"1" priority:%d}}`, n)
		},
		state.MaxIdemKey: func(n int) *boardpb.Command {
			return r.command(`set{key:"k" value:"1"} idempotency_key:%q`, strings.Repeat("a", n))
		},
	} {
		checkRefusedAbove(t, limit, command)
	}
	checkRefusedAbove(t, 256, func(n int) *boardpb.Command {
		c := r.command(`forget_lanes{board:"default" %s}`, numbered(`lanes:"lane:%024d:"`, n))
		c.Board = ""
		return c
	})
}

func checkRefusedAbove(t *testing.T, limit int, command func(n int) *boardpb.Command) {
	t.Helper()
	if got := board.Check(command(limit)); got != nil {
		t.Errorf("at the limit %d: %v", limit, got)
	}
	if got := board.Check(command(limit + 1)); !strings.Contains(got.GetMessage(), fmt.Sprint(limit)) {
		t.Errorf("above the limit %d: %v", limit, got)
	}
}

func TestQueueAnswersCountTheItemsThatTheyDoNotName(t *testing.T) {
	r := newQueueRig(t)
	parts := r.postMany(25, &boardpb.Item{Key: "claims/part-%d"})
	r.postMany(20, &boardpb.Item{Key: "claims/sum-%d", Needs: parts})
	if got := board.Explain(r.run("claim claims/sum-0")); !strings.Contains(got.Message, "and 17 more") {
		t.Errorf("claiming an item with 25 unmet needs: %v", got)
	}
	for _, key := range parts {
		r.must("fail %s gen=%d park", key, r.must("claim %s", key).Generation)
	}
	if got, _ := board.ProgressOf(r.board(), "claims/*"); len(got.Parked) != 10 || got.Counts.Parked != 25 || got.Stuck != 20 {
		t.Errorf("%d of %d parked items are named, and %d are stuck", len(got.Parked), got.Counts.Parked, got.Stuck)
	}
}

func TestWhyCountsFurtherWaitersAndPointsToAllReaders(t *testing.T) {
	r := newQueueRig(t)
	r.postMany(1, &boardpb.Item{Key: "claims/k%d", DelayMs: 60_000})
	for i := range 5 {
		r.run("claim_next claims/* wait=1m key=w%d", i)
	}
	receipts := textRig{r.rig}.command(`receipts{%s}`, numbered(`receipts{principal:"p%d" ref:"kv:claims/k0" count:1 lowest_version:1 highest_version:1}`, 5))
	receipts.Actor = board.SystemActor()
	r.do(receipts)
	rows, _ := board.Why(r.board(), "claims/k0")
	readers := 0
	for _, row := range rows {
		if row.Who != "" && row.Command == "raftboard who-read claims/k0" {
			readers++
		}
	}
	if readers != 3 || rows[len(rows)-1].About != "by others too" || !slices.Contains(rows, board.WhyRow{What: "waits", About: "2 more"}) {
		t.Errorf("with five waiters and five readers: %v", rows)
	}
}

func TestTheDerivedLeaseDurationStaysWithinItsBounds(t *testing.T) {
	for workMs, want := range map[int64]int64{1: 10_000, state.MaxLeaseMs / 2: state.MaxLeaseMs} {
		r := newQueueRig(t)
		r.loop = r.do(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: state.MaxLoopTTLMs}}})).Loop
		for i := range 20 {
			r.must("claim claims/k%d 24h", i)
		}
		r.now += workMs
		for i := range 20 {
			r.must("complete claims/k%d gen=1", i)
		}
		if got := r.must("claim claims/next").ExpiresInMs; got != want {
			t.Errorf("after jobs of %d ms the lease lasts %d ms, want %d", workMs, got, want)
		}
	}
}

func TestAFencedMessageSaysHowMuchWasCut(t *testing.T) {
	b := newTextRig(t, 2).board()
	rows := []view.Saying{{Message: &boardpb.Message{Sequence: 1, Content: strings.Repeat("é", 4123)}}}
	text, refused := view.Said(b, rows, false, strings.Repeat("n", 64))
	// The gap in the middle takes three of the 4,000 characters.
	if strings.Count(text, "é") != 3997 || !strings.Contains(text, "[cut: 126 of its characters]") {
		t.Errorf("got %.400s, %v", text, refused)
	}
	if _, refused := view.Said(b, rows, false, strings.Repeat("n", 65)); !strings.Contains(refused.GetMessage(), "64") {
		t.Errorf("a nonce that is too long: %v", refused)
	}
}
