package monitor

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	wirepb "raftboard/transport/pb"
)

func TestAScrubIsOverdueOnlyIfItsOldestPointWaitsLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var busy, stuck scrubWatch
		const minutes = 20
		for point := uint64(1); point <= minutes; point++ { // an erasure each minute
			time.Sleep(scrubLookEvery)
			busy.look(point-1, point)
			stuck.look(0, point)
		}
		const largeState = 4 << 30
		if got := busy.overdue(minutes-1, 0) + stuck.overdue(0, largeState) + stuck.overdue(1, 0); got != "" {
			t.Error(got)
		}
		warnings := scrubWarnings([]*wirepb.NodeState{{Name: "n1"}, {Name: "n2", Scrub: &wirepb.ScrubState{Failure: stuck.overdue(0, 0)}}})
		if len(warnings) != 1 || !strings.Contains(warnings[0], "n2") || !strings.Contains(warnings[0], "after 19 minutes") {
			t.Errorf("the warnings are %q", warnings)
		}
	})
}
