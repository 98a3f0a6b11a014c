package work

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

func TestOnlyACommandThatEndedItsOwnLeaseMayRunOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: "ann", Dialer: cluster.Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		b := c.Board("")
		loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for key, want := range map[string]error{"claims/overdue": client.ErrTimeLimit, "claims/aborted": context.Canceled, "claims/forced": client.ErrLost} {
			held, _, err := loop.Claim(t.Context(), key, client.ClaimOptions{})
			if err != nil {
				t.Fatal(err)
			}
			aborted, abort := context.WithCancel(t.Context())
			running, stop := commandContext(held.Context(), aborted, held, time.Minute)
			if key == "claims/forced" {
				_, err = b.ForceRelease(t.Context(), key, "stuck")
			} else {
				_, err = b.AttachLoop(loop.ID()).Do(t.Context(),
					&boardpb.Command{Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: key, Generation: held.Generation()}}})
			}
			if _, refused := held.Heartbeat(t.Context(), 0); err != nil || refused == nil {
				t.Fatalf("%s: ending it: %v; renewing it: %v", key, err, refused)
			}
			time.Sleep(50 * time.Second)
			if stopped := running.Err() != nil; stopped != (key == "claims/forced") {
				t.Errorf("%s: stopped %v", key, stopped)
			}
			if key == "claims/aborted" {
				abort()
			}
			if <-running.Done(); !errors.Is(context.Cause(running), want) {
				t.Errorf("%s was stopped by %v", key, context.Cause(running))
			}
			abort()
			stop()
		}
	})
}
