package inprocess

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	boardpb "raftboard/fsm/pb"
)

func TestAFirstCallWaitsOnlyIfItsOwnRequestTookItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := rate.NewLimiter(1, 1)
		call := func() *boardpb.Result {
			if limit.Allow() {
				return nil
			}
			return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_REQUESTS, RetryAfterMs: 1000}
		}
		request, overtaken := BeginRequest(t.Context()), false
		first := Pace(request, func() *boardpb.Result {
			if !overtaken {
				overtaken = true
				Pace(request, call)
			}
			return call()
		})
		if first != nil {
			t.Errorf("the request's own second call kept out its first: %v", first)
		}
		began := time.Now()
		if next := Pace(BeginRequest(t.Context()), call); next == nil || time.Since(began) > 0 {
			t.Errorf("the next request got %v after %v; want a refusal at once", next, time.Since(began))
		}
	})
}

func TestAPatientCallWaitsLongerAndEvenIfItIsTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		passes := func(ctx context.Context, turnIn time.Duration) bool {
			turn := time.Now().Add(turnIn)
			return nil == Pace(ctx, func() *boardpb.Result {
				if !time.Now().Before(turn) {
					return nil
				}
				return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_REQUESTS, RetryAfterMs: 500}
			})
		}
		request := BeginRequest(t.Context())
		if !passes(Patient(request), 8*time.Second) || passes(Patient(request), 11*time.Second) {
			t.Error("a patient call does not wait for about 10 s")
		}
		if !passes(request, 2*time.Second) || passes(request, 4*time.Second) {
			t.Error("a later call does not wait for about 3 s")
		}
		if passes(t.Context(), time.Second) {
			t.Error("a call outside a request has waited")
		}
	})
}
