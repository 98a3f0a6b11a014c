package job

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestASuspensionIsBoundedAndUsesNoneOfTheTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gaveUp, overdue := errors.New("gave up"), errors.New("overdue")
		began := time.Now()
		hold := &Hold{Deadline: func() time.Time { return began }, GiveUp: func() error { return gaveUp }, Warn: func(string) {}}
		ctx, stop := hold.WithTimeLimit(t.Context(), time.Minute, overdue)
		defer stop()
		time.Sleep(20 * time.Second)
		if err := hold.awaitConfirmation(ctx); !errors.Is(err, gaveUp) || time.Since(began).Round(time.Second) != 20*time.Second+LongestSuspension {
			t.Errorf("the suspension has ended with %v after %v", err, time.Since(began))
		}
		<-ctx.Done()
		if !errors.Is(context.Cause(ctx), overdue) || time.Since(began).Round(time.Second) != time.Minute+LongestSuspension {
			t.Errorf("the limit has ended with %v after %v", context.Cause(ctx), time.Since(began))
		}
	})
}
