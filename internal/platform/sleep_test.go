package platform

import (
	"testing"
	"time"
)

func TestSleepIsToldFromAClockThatWasSet(t *testing.T) {
	for name, c := range map[string]struct{ wallAhead, total, want time.Duration }{
		"slept":             {time.Minute, time.Hour, time.Minute},
		"slept only before": {time.Microsecond, time.Hour, 0},
		"set forward":       {time.Hour, -time.Microsecond, 0},
		"set back":          {-time.Hour, time.Hour, 0},
		"slept and set":     {time.Hour, time.Minute, time.Minute},
	} {
		if got := slept(c.wallAhead, func() time.Duration { return c.total }); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
