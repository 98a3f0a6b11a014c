package wan

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

// receiver notes when packets arrive.
type receiver struct {
	began time.Time
	times []time.Duration
}

func (r *receiver) Write(data []byte) (int, error) {
	r.times = append(r.times, time.Since(r.began))
	return len(data), nil
}

// burst sends packets of 1,250 bytes all at once, and returns when they arrived.
func burst(t *testing.T, s Shape, packets int) []time.Duration {
	var r receiver
	l := newLink(s, 1)
	synctest.Test(t, func(*testing.T) {
		r.began = time.Now()
		for range packets {
			l.send(make([]byte, 1250))
		}
		close(l.inFlight)
		l.deliver(&r)
	})
	if l.carried != int64(1250*len(r.times)) {
		t.Errorf("the link counted %d bytes for %d packets", l.carried, len(r.times))
	}
	return r.times
}

func TestARateSpacesPacketsAndAFullQueueDropsThem(t *testing.T) {
	got := burst(t, Shape{Delay: 100 * ms, Rate: Megabit}, 20)
	if want := []time.Duration{110 * ms, 120 * ms, 130 * ms, 140 * ms, 150 * ms, 160 * ms}; !slices.Equal(got, want) {
		t.Errorf("packets arrived at %v, want %v", got, want)
	}
}

func TestALinkLosesItsShareAndDelaysTheRestTogether(t *testing.T) {
	got := burst(t, Shape{Delay: 40 * ms, Jitter: 5 * ms, Loss: 0.02}, 10_000)
	if lost := 10_000 - len(got); lost < 150 || lost > 250 {
		t.Errorf("%d of 10,000 packets were lost, want about 200", lost)
	}
	if first, last := got[0], got[len(got)-1]; first < 40*ms || last < 44*ms || last > 45*ms {
		t.Errorf("packets arrived from %v to %v, want 40 to 45 ms", first, last)
	}
}
