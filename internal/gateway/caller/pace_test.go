package caller

import (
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
		request, overtaken := &Caller{}, false
		first := request.pace(t.Context(), func() *boardpb.Result {
			if !overtaken {
				overtaken = true
				request.pace(t.Context(), call)
			}
			return call()
		})
		if first != nil {
			t.Errorf("the request's own second call kept out its first: %v", first)
		}
		began := time.Now()
		if next := new(Caller).pace(t.Context(), call); next == nil || time.Since(began) > 0 {
			t.Errorf("the next request got %v after %v; want a refusal at once", next, time.Since(began))
		}
	})
}
