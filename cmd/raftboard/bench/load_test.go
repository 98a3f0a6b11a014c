//go:build medium || long

package bench

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// after is work whose operations take some time and end with err.
func after(d time.Duration, err error) Work {
	return Work{Do: func(context.Context, int) error {
		time.Sleep(d)
		return err
	}}
}

func TestALoadCountsWhatBeganInItsWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := Load{Callers: 4, Warmup: time.Second, Duration: 10 * time.Second}
		w := after(30*time.Millisecond, nil)
		w.Ready = func(context.Context, int) error { // no part of the latency, but of the time
			time.Sleep(20 * time.Millisecond)
			return nil
		}
		s, err := l.Run(t.Context(), w)
		if err != nil || s.Failed() != nil {
			t.Fatal(err, s.Failed())
		}
		if math.Abs(s.Rate()-80) > 1 || math.Abs(s.Millis(50)-30) > 0.5 || math.Abs(s.MaxMillis()-30) > 0.5 {
			t.Errorf("%.1f operations a second, p50 %.1f ms, max %.1f ms; want 80, 30 and 30", s.Rate(), s.Millis(50), s.MaxMillis())
		}
	})
}

func TestAnOperationThatStallsAtTheEndIsSeenWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := Load{Callers: 1, Duration: time.Second}.Run(t.Context(), after(5*time.Second, nil))
		if err != nil || s.Ops != 1 || math.Abs(s.MaxMillis()-5000) > 50 {
			t.Errorf("%d operations, max %.0f ms, %v", s.Ops, s.MaxMillis(), err)
		}
	})
}

func TestALoadKeepsToItsRateAndDoesNotCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stalled := false
		w := Work{Do: func(context.Context, int) error {
			if !stalled {
				stalled = true
				time.Sleep(5 * time.Second)
			}
			return nil
		}}
		s, err := Load{Callers: 1, Rate: 10, Duration: 10*time.Second + time.Millisecond}.Run(t.Context(), w)
		if err != nil || s.Ops < 50 || s.Ops > 52 {
			t.Errorf("%d operations in 10 s, of which 5 were a stall, %v; want 51", s.Ops, err)
		}
	})
}

func TestALoadWithRefusalsSaysNothingAboutSpeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		s, err := Load{Callers: 2, Duration: time.Hour}.Run(t.Context(), after(time.Millisecond, errors.New("full")))
		if err != nil || s.Failed() == nil || s.Errors["full"] < mostErrors {
			t.Errorf("%v, %v, %v", s.Errors, s.Failed(), err)
		}
		if took := time.Since(began); took > time.Minute {
			t.Errorf("it went on for %v", took)
		}
	})
}

func TestAWatcherThatMissesAVersionIsAnError(t *testing.T) {
	for _, missed := range []uint64{0, 7} {
		synctest.Test(t, func(t *testing.T) {
			versions, watcher := uint64(0), make(chan uint64, 1000)
			f := Feed{
				Write: func(context.Context) error {
					time.Sleep(10 * time.Millisecond)
					if versions++; versions != missed {
						watcher <- versions
					}
					return nil
				},
				Watch: func(context.Context, int) (func(context.Context) (uint64, error), error) {
					return func(ctx context.Context) (uint64, error) {
						select {
						case v := <-watcher:
							return v, nil
						case <-ctx.Done():
							return 0, ctx.Err()
						}
					}, nil
				},
			}
			// the window begins and ends between two writes, or one would be of it or not
			writes, events, err := Load{Warmup: 1005 * time.Millisecond, Duration: time.Second}.Fanout(t.Context(), 1, f)
			if err != nil || writes.Failed() != nil {
				t.Fatal(err, writes.Failed())
			}
			if missed == 0 && (events.Failed() != nil || events.Ops != writes.Ops || math.Abs(events.Millis(50)-10) > 0.5) {
				t.Errorf("%d events of %d writes, p50 %.1f ms, %v", events.Ops, writes.Ops, events.Millis(50), events.Failed())
			}
			if missed > 0 && events.Errors[errSkipped.Error()] != 1 {
				t.Errorf("version %d was missed, and the errors are %v", missed, events.Errors)
			}
		})
	}
}
