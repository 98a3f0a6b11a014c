package limits

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
)

func TestAGreedyPrincipalIsToldWhenToComeAgainAndTheOthersPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPaces(10)
		greedy, other := &boardpb.Actor{Principal: "w1"}, &boardpb.Actor{Principal: "w2"}
		for i := range 10 {
			if r := p.take(greedy); r != nil {
				t.Fatalf("call %d: %v", i, r)
			}
		}
		r := p.take(greedy)
		if r.GetCode() != boardpb.Code_CODE_LIMIT_REQUESTS || r.Limit != 10 || r.RetryAfterMs != 100 {
			t.Fatalf("the eleventh within a second: %v", r)
		}
		if r := p.take(other); r != nil {
			t.Errorf("another one: %v", r)
		}
		time.Sleep(time.Duration(r.RetryAfterMs) * time.Millisecond)
		if r := p.take(greedy); r != nil {
			t.Errorf("at the time it was told: %v", r)
		}
	})
}

func TestManyNamesTakeBoundedMemoryAndNoMoreThanOneShareBeyondIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPaces(1)
		passed := 0
		for i := range maxPaces + 1000 {
			if p.take(&boardpb.Actor{Principal: fmt.Sprint("w", i)}) == nil {
				passed++
			}
		}
		if len(p.of) != maxPaces || passed != maxPaces+1 {
			t.Errorf("%d are remembered, %d passed", len(p.of), passed)
		}
		time.Sleep(time.Second)
		if p.take(&boardpb.Actor{Principal: "new"}); len(p.of) != 1 {
			t.Errorf("%d are remembered after a silent second", len(p.of))
		}
	})
}

func TestTheStepsOfABatchCountAsCallsForASecondAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, actor := NewPaces(10), &boardpb.Actor{Principal: "w1"}
		batch := &boardpb.Command{Op: &boardpb.Command_WorkBatch{WorkBatch: &boardpb.WorkBatch{Steps: make([]*boardpb.WorkStep, 256)}}}
		for _, wait := range []int64{200, 1100} {
			if r := p.TakeFor(actor, batch); r != nil {
				t.Fatalf("a batch with more steps than the limit: %v", r)
			}
			if r := p.take(actor); r.GetRetryAfterMs() != wait {
				t.Fatalf("the call behind it: %v, want a wait of %d ms", r, wait)
			}
			time.Sleep(time.Duration(wait) * time.Millisecond)
		}
	})
}

func TestRenewalsPassTheDebtOfBatchesUpToALimitOfTheirOwn(t *testing.T) {
	batch := &boardpb.Command{Op: &boardpb.Command_WorkBatch{WorkBatch: &boardpb.WorkBatch{Steps: make([]*boardpb.WorkStep, 128)}}}
	for _, renewal := range []*boardpb.Command{
		{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: &boardpb.LoopKeepalive{}}},
		{Op: &boardpb.Command_Heartbeat{Heartbeat: &boardpb.Heartbeat{}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, actor := NewPaces(100), &boardpb.Actor{Principal: "w1"}
			for second := range 5 {
				for range 8 {
					p.TakeFor(actor, batch)
				}
				passed := 0
				for range 150 {
					if p.TakeFor(actor, renewal) == nil {
						passed++
					}
				}
				if passed != 100 {
					t.Fatalf("in second %d, %d of %v passed, want 100", second, passed, renewal)
				}
				time.Sleep(time.Second)
			}
		})
	}
}
