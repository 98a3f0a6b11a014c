package cli

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// Forever is the value of --wait forever. It is short enough to be added to a time without overflow.
const Forever = 100 * 365 * day

type orForever struct{ pflag.Value }

func (v orForever) Set(text string) error {
	if text == "forever" {
		text = Forever.String()
	}
	return v.Value.Set(text)
}

// Waiting says for how long a command will wait.
func Waiting(wait time.Duration) string {
	if wait == Forever {
		return "waiting without a time limit"
	}
	return "waiting up to " + wait.String()
}

// takeEventually is Take for --wait forever. It asks again whenever the board's longest wait has run out. It also
// outlasts an outage, because a process that waits as a standby is needed most after one.
func (t *Taker) takeEventually(ctx context.Context, request Request) (*boardpb.Result, error) {
	// Open the loop, which is the session on the board, before the retries begin. Otherwise a wrong address would look like an outage.
	if err := t.open(ctx, client.MaxWait); err != nil {
		return nil, err
	}
	for inOutage := false; ; {
		r, err := t.Take(ctx, client.MaxWait, request)
		switch {
		case r.GetOutcome() == boardpb.Outcome_OUTCOME_TIMEOUT:
			inOutage = false
		case exitcode.From(err) != exitcode.Unavailable:
			return r, err
		case !inOutage:
			inOutage = true
			t.Remote.console.Warn("warning: the cluster does not answer; this command keeps waiting")
		}
		if err := concurrent.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
	}
}
