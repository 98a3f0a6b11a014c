package job

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
)

func TestAStepBeginsAfterAWaitOnlyIfTheJobGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := StepDir(t.TempDir())
		passes := func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 5*lookAtGateEvery)
			defer cancel()
			leave, err := dir.PassGate(ctx)
			leave()
			return err == nil
		}
		open, err := dir.CloseGate(t.Context(), &boardpb.LeaseRef{}, "w", false)
		if err != nil || passes() {
			t.Errorf("a step began during a wait (%v)", err)
		}
		if open(); !passes() {
			t.Error("a wait that is over holds a step back")
		}
		if err := dir.End(EndedByWait{Verdict: Suspend}); err != nil || passes() {
			t.Errorf("a step began after a suspension (%v)", err)
		}
	})
}

func TestOverlappingWaitsTakeTurnsButASleepIsRefused(t *testing.T) {
	for _, secondSleeps := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			dir, turns := StepDir(t.TempDir()), make(chan error, 2)
			leave, _ := dir.PassGate(t.Context())
			goOn := make(chan struct{})
			for name, sleeps := range map[string]bool{"first": false, "second": secondSleeps} {
				go func() {
					open, err := dir.CloseGate(t.Context(), &boardpb.LeaseRef{}, name, sleeps)
					defer open()
					turns <- err
					<-goOn
				}()
			}
			if time.Sleep(5 * lookAtGateEvery); len(turns) != 0 {
				t.Error("a wait did not let a step finish")
			}
			leave()
			if time.Sleep(5 * lookAtGateEvery); len(turns) != 1 {
				t.Errorf("%d waits have their turn", len(turns))
			}
			close(goOn)
			if err := errors.Join(<-turns, <-turns); errors.Is(err, steps.ErrFinal) != secondSleeps {
				t.Errorf("with a sleep: %v; got %v", secondSleeps, err)
			}
			synctest.Wait()
		})
	}
}
