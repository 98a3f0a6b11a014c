package steps_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"raftboard/client/worker/steps"
)

func TestAWaitHoldsBackStepsAndOtherWaitsUntilItHasItsAnswer(t *testing.T) {
	for _, suspension := range []error{nil, errors.New("suspended")} {
		synctest.Test(t, func(t *testing.T) {
			var gate steps.Gate
			if err := gate.Shut(t.Context(), "first", false); err != nil {
				t.Fatal(err)
			}
			admitted := make(chan error, 2)
			go func() { admitted <- gate.Enter(t.Context()) }()
			go func() {
				err := gate.Shut(t.Context(), "second", false)
				if admitted <- err; err == nil {
					gate.Open("second", true)
				}
			}()
			if synctest.Wait(); len(admitted) > 0 {
				t.Fatal("a call has passed a shut gate")
			}
			if err := gate.Shut(t.Context(), "nap", true); !errors.Is(err, steps.ErrFinal) {
				t.Errorf("a sleep beside a wait got %v", err)
			}
			if suspension != nil {
				gate.End(suspension)
			}
			gate.Open("first", true)
			for range 2 {
				if err := <-admitted; !errors.Is(err, suspension) {
					t.Errorf("got %v, want %v", err, suspension)
				}
			}
		})
	}
}
