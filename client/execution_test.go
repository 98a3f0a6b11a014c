package client_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

// X-8 on every node, with a change of leader between two executions: a list, the feed and the
// phases of each show its own, an unfiltered one all.
func TestExecutionsAreToldApartOnEveryNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		lead := dial(t, cluster, "lead", cluster.Addrs()...).Board("default")
		once := client.WithIdempotencyKey(ctx, "begin-1")
		res, err := lead.BeginExecution(once, "run-1", false)
		ok(t, "begin", res, err)
		res, err = lead.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"})
		ok(t, "define", res, err)
		res, err = lead.WritePhase(ctx, phaseWrite(`{"a":1}`, 0))
		ok(t, "write", res, err)
		res, err = lead.Append(ctx, "facts/a", []byte(`1`), client.AppendOptions{})
		ok(t, "append", res, err)
		dead := cluster.Leader()
		cluster.Kill(dead)
		again, err := lead.BeginExecution(once, "run-1", false)
		if ok(t, "the same begin again", again, err); !again.Replayed {
			t.Errorf("again: %v", again)
		}
		res, err = lead.BeginExecution(ctx, "run-2", true)
		ok(t, "begin", res, err)
		if _, err := lead.BeginExecution(ctx, "run-2", true); !errors.Is(err, client.ErrExists) {
			t.Errorf("begun twice: %v", err)
		}
		res, err = lead.Append(ctx, "facts/b", []byte(`2`), client.AppendOptions{})
		ok(t, "append", res, err)

		cluster.Restart(dead)
		cluster.WaitReady()
		for _, addr := range cluster.Addrs() {
			b := dial(t, cluster, "w1", addr).Board("default")
			keys := func(execution string) (all []string) {
				items, _, err := b.List(ctx, "facts/*", 0, "", client.ReadOptions{Execution: execution})
				if err != nil {
					t.Fatal(err)
				}
				for _, it := range items.Items {
					all = append(all, it.Key)
				}
				return all
			}
			if one, two, both := keys("run-1"), keys("run-2"), keys(""); len(one) != 1 || one[0] != "facts/a" || len(two) != 1 || two[0] != "facts/b" || len(both) != 2 {
				t.Errorf("%s: run-1 wrote %v, run-2 %v, both %v", addr, one, two, both)
			}
			for execution, want := range map[string]boardpb.PhaseStatus{"run-1": boardpb.PhaseStatus_PHASE_STATUS_IN_PROGRESS, "": boardpb.PhaseStatus_PHASE_STATUS_PENDING} {
				got, _, err := b.Phases(ctx, "", 0, client.ReadOptions{Execution: execution})
				if err != nil || len(got.Phases) != 1 || got.Phases[0].Phase.Status != want {
					t.Errorf("%s: phases of %q: %v, %v", addr, execution, got, err)
				}
			}
			began := time.Now()
			past, _, err := b.Phase(ctx, "research", time.Minute, client.ReadOptions{Execution: "run-1"})
			if took := time.Since(began); err != nil || past.Phase.Version != 1 || took > time.Second {
				t.Errorf("%s: what run-1 left was waited for: %v, %v after %v", addr, past, err, took)
			}
			watch, err := b.Watch(ctx, client.WatchOptions{Patterns: []string{"facts/*"}, FromRev: 1, Execution: "run-2"})
			if err != nil {
				t.Fatal(err)
			}
			for {
				msg, err := watch.Next(ctx)
				if err != nil {
					t.Fatal(err)
				}
				if msg.Kind == client.MessageEvent {
					if msg.Event.Key != "facts/b" || msg.Event.Execution != "run-2" {
						t.Errorf("%s: the feed of run-2 begins with %v", addr, msg.Event)
					}
					break
				}
			}
			watch.Close()
		}
	})
}
