package units

import (
	"testing"
	"time"
)

func TestRatesAreReadAndShownInOneForm(t *testing.T) {
	for text, want := range map[string]string{"100/m": "100/m", "100/min": "100/m", " 100 / Minute ": "100/m", "2/sec": "2/s", "3/hour": "3/h",
		"9/day": "9/d", "5/10s": "5/10s", "5/10 seconds": "5/10s", "5/60s": "5/m", "1/1m30s": "1/90s", "1/1.5s": "1/1500ms", "7/ms": "7/ms",
		"1/1d12h": "1/36h", "4294967295/366d": "4294967295/366d", "0": "none", "None": "none", "0/m": "none"} {
		count, per, err := ParseRate(text)
		if got := FormatRate(count, per); err != nil || got != want {
			t.Errorf("%q is shown as %q, %v; want %q", text, got, err, want)
		}
		if again, perAgain, err := ParseRate(want); err != nil || again != count || perAgain != per {
			t.Errorf("%q is %d in %v, %v; want %d in %v", want, again, perAgain, err, count, per)
		}
	}
	if count, per, _ := ParseRate("5/10s"); count != 5 || per != 10*time.Second {
		t.Errorf("5/10s is %d in %v", count, per)
	}
	for _, text := range []string{"", "100", "100/", "/m", "1.5/s", "1,000/m", "-1/s", "5/10", "5/0", "5/0s", "5/-1s", "5/M", "5/month", "5/week",
		"5/367d", "5/1us", "5/1500us", "4294967296/s", "5/m/s", "none/s"} {
		if count, per, err := ParseRate(text); err == nil {
			t.Errorf("%q was read as %d in %v", text, count, per)
		}
	}
}
