//go:build medium || long

package check_test

import (
	"slices"
	"testing"
	"time"

	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

func TestAHandoverMustSucceedWithoutALongOutage(t *testing.T) {
	for name, c := range map[string]struct {
		end     time.Duration
		failure string
		other   history.Fault
		fires   bool
	}{
		"writes go on":           {end: 6 * sec},
		"writes stop":            {end: 14 * sec, fires: true},
		"a command fails":        {end: 6 * sec, failure: "unavailable", fires: true},
		"another fault explains": {end: 14 * sec, other: history.Fault{Name: "flap", Nemesis: "N4", Start: 4 * sec, End: 13 * sec}},
	} {
		h := &history.History{
			Applied: []history.Applied{{At: 3 * sec}, {At: 9 * sec / 2}, {At: 3 * sec / 2}},
			Faults:  []history.Fault{{Name: "handover", Nemesis: "N13", End: c.end, Error: c.failure}, c.other},
		}
		found := check.Operations(h, &check.Order{})
		if slices.ContainsFunc(found, func(f check.Finding) bool { return f.Checker == "B5" }) != c.fires {
			t.Errorf("%s: %v", name, found)
		}
	}
}
