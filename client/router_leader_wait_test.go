//go:build medium || long

package client

import (
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
)

func TestSilenceEndsACallOnlyAfterANodeSaidThatNobodyLeads(t *testing.T) {
	t.Parallel()
	noLeader := answer{result: &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE}}
	for name, c := range map[string]struct {
		before        answer
		elected, ends bool
	}{
		"a node was dead":            {},
		"a node knew no leader":      {before: noLeader, ends: true},
		"a leader was elected since": {before: noLeader, elected: true},
	} {
		wait := leaderWait{usual: time.Second, limit: time.Second, start: time.Now().Add(-time.Second)}
		wait.note(c.before, notDone, false)
		wait.note(answer{}, unknown, c.elected)
		if wait.over() != c.ends {
			t.Errorf("%s: the wait is over: %v", name, wait.over())
		}
	}
}
