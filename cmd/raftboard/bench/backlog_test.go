//go:build medium || long

package bench

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// slowBacklog has four items. Posting, each item, stopping the workers and reading the results take a second each.
func slowBacklog(finishes, stores int) Backlog {
	return Backlog{Items: 4,
		Post: func(context.Context) error {
			time.Sleep(time.Second)
			return nil
		},
		Work: func(ctx context.Context, finished func()) error {
			for range finishes {
				time.Sleep(time.Second)
				finished()
			}
			<-ctx.Done()
			time.Sleep(time.Second)
			return nil
		},
		Stored: func(context.Context) (int, error) {
			time.Sleep(time.Second)
			return stores, nil
		}}
}

func TestABacklogIsTimedFromPostingToItsLastItem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := Load{}.Drain(t.Context(), slowBacklog(4, 4))
		if err != nil || s.Ops != 4 || s.Seconds != 5 {
			t.Errorf("%+v, %v; want 4 items in 5 s", s, err)
		}
	})
}

func TestABacklogWithAWrongCountHasNoFigures(t *testing.T) {
	for want, b := range map[string]Backlog{
		"finished 3 items of 4": slowBacklog(3, 4),
		"finished 5 items of 4": slowBacklog(5, 4),
		"holds 3 items of 4":    slowBacklog(4, 3),
	} {
		synctest.Test(t, func(t *testing.T) {
			if s, err := (Load{}).Drain(t.Context(), b); s != nil || err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v, %v; want %q", s, err, want)
			}
		})
	}
}
