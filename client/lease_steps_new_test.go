package client_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
)

func TestAStepBeginsWithoutAReadOnlyIfItMustBeNew(t *testing.T) {
	t.Parallel()
	for situation, skipsRead := range map[string]bool{
		"the first step": true, "after a long step": true,
		"after a pause": false, "after its own failure": false, "with the loop handed out": false,
		"in a resumed attempt": false, "with a bad name": false,
	} {
		t.Run(situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				name, attempts := "b", []string{"jobs/a 1 done"}
				switch situation {
				case "with a bad name":
					name = "b\n"
				case "in a resumed attempt":
					attempts = []string{"jobs/a 1 failed", "jobs/a 2 done"}
				}
				b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
				b.wantError(b.work(client.WorkOptions{UntilEmpty: true, Duration: time.Minute}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
					if err := leadUpTo(ctx, l, situation); err != nil {
						return client.Done{}, err
					}
					const outage = 5 * time.Second // a read would have to wait for its end
					began, ranAtOnce := time.Now(), false
					downFor(outage)(b)
					_, _ = l.Step(ctx, name, func(context.Context) ([]byte, error) {
						ranAtOnce = time.Since(began) < outage
						return nil, nil
					})
					if ranAtOnce != skipsRead {
						t.Errorf("the step began without a read: %t", ranAtOnce)
					}
					return client.Done{}, nil
				}, attempts...), nil)
			})
		})
	}
}

func leadUpTo(ctx context.Context, l *client.Lease, situation string) (err error) {
	long := func(context.Context) ([]byte, error) {
		time.Sleep(time.Second)
		return nil, nil
	}
	planned := fmt.Errorf("planned for the case %q", situation)
	switch situation {
	case "after a long step":
		_, err = l.Step(ctx, "a", long)
	case "after a pause":
		time.Sleep(time.Second)
	case "after its own failure":
		_, _ = l.Step(ctx, "b", func(context.Context) ([]byte, error) { return nil, planned })
	case "with the loop handed out":
		l.Loop()
	case "in a resumed attempt":
		if _, err = l.Step(ctx, "a", long); l.Attempt() == 1 {
			err = planned
		}
	}
	return err
}
