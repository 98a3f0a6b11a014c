package peer

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestEarlyJoinersDoNotKeepALoneFounderWaiting(t *testing.T) {
	for name, c := range map[string]struct {
		join   []string
		founds bool
	}{
		"it names no other node":              {founds: true},
		"it names a node that may also found": {join: []string{"n2:8970"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := &Enlistment{cfg: Config{BootstrapExpect: 1, Join: c.join}, self: &boardpb.Node{Id: "a", Name: "n1"}, seen: map[string]*sighting{}}
			e.noteFreshNode(&boardpb.Node{Id: "b", Name: "n2"}, []string{"b"})
			if members, waits := e.agreed(); (len(members) == 1) != c.founds {
				t.Errorf("the founders are %v, and it waits for %q", members, waits)
			}
		})
	}
}
