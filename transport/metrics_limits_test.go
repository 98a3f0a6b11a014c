package transport_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func TestASessionAboveTheLimitIsRefusedUntilAnotherEnds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) { cfg.Limits.Sessions = 1 }})
		w := as(t, c, "w1", 0)
		first := openSession(t, w)
		first.apply(1, set("results/w1/a", "1"))
		if _, err := openSession(t, w).stream.Recv(); err == nil || !strings.Contains(err.Error(), "1 session streams") {
			t.Errorf("the second session: %v", err)
		}
		if err := first.stream.CloseSend(); err != nil {
			t.Fatal(err)
		}
		if _, err := first.stream.Recv(); err == nil {
			t.Fatal("the first session did not end")
		}
		synctest.Wait()
		if r := openSession(t, w).apply(1, set("results/w1/b", "1")); r.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
			t.Errorf("after the first session ended: %v", r)
		}
	})
}

func TestMetricsCountCancelledItemsAndQueueRules(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) { cfg.Metrics = registry }})
		s := openSession(t, as(t, c, "lead", 0))
		for i, cmd := range []*boardpb.Command{
			set("claims/a", "1"),
			{Op: &boardpb.Command_CancelItems{CancelItems: &boardpb.CancelItems{Items: &boardpb.Selection{Pattern: "claims/a"}}}},
			{Op: &boardpb.Command_QueueSet{QueueSet: &boardpb.QueueSet{Pattern: "claims/*", Paused: new(true), MaxRunning: new(uint32(1))}}},
		} {
			cmd.Board = "default"
			if r := s.apply(uint64(i+1), cmd); r.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
				t.Fatal(r)
			}
		}
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]float64{}
		for _, family := range families {
			for _, m := range family.Metric {
				if name := family.GetName(); (name == "raftboard_claims" || name == "raftboard_queue_rules") && m.Gauge.GetValue() > 0 {
					got[m.Label[1].GetValue()] = m.Gauge.GetValue()
				}
			}
		}
		if want := "map[cancelled:1 limited:1 paused:1]"; fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	})
}

func TestMetricsAddUpTheBoardsBeyondFifty(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) { cfg.Metrics = registry }})
		s := openSession(t, as(t, c, "w1", 0))
		for i := range 57 {
			write := set("results/w1/a", "1")
			write.Board = fmt.Sprint("b", i)
			s.apply(1, &boardpb.Command{Op: &boardpb.Command_BoardCreate{BoardCreate: &boardpb.BoardCreate{Name: write.Board}}})
			if r := s.apply(2, write); r.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
				t.Fatal(r)
			}
		}
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		keys := map[string]float64{}
		for _, family := range families {
			if family.GetName() == "raftboard_keys" {
				for _, m := range family.Metric {
					keys[m.Label[0].GetValue()] = m.Gauge.GetValue()
				}
			}
		}
		if len(keys) != 51 || keys["_other"] != 7 {
			t.Errorf("keys by board: %v", keys)
		}
	})
}

func TestMetricsHaveTheCountsOfJobsUnderABoundedNumberOfNames(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) { cfg.Metrics = registry }})
		s, id := openSession(t, as(t, c, "w1", 0)), uint64(0)
		do := func(cmd *boardpb.Command) *boardpb.Result {
			id, cmd.Board = id+1, "default"
			return s.apply(id, cmd)
		}
		loop := do(&boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{Nonce: "0123456789abcdef"}}}).Loop
		for i := range 70 {
			news := &boardpb.AttemptReport{Key: fmt.Sprint("claims/run/", i), Counts: []*boardpb.Count{{Name: "tokens", Value: 2}, {Name: fmt.Sprint("n", i)}}}
			news.Generation = do(&boardpb.Command{Loop: loop, Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: news.Key}}}).Generation
			do(&boardpb.Command{Op: &boardpb.Command_Report{Report: &boardpb.Report{Attempts: []*boardpb.AttemptReport{news}}}})
		}
		families, err := registry.Gather()
		got := map[string]float64{}
		for _, family := range families {
			for _, m := range family.Metric {
				if family.GetName() == "raftboard_job_counts" {
					got[m.Label[1].GetValue()] = m.Gauge.GetValue()
				}
			}
		}
		if err != nil || len(got) != 65 || got["tokens"] != 140 || got["(omitted)"] != 7 {
			t.Errorf("got %v, %v", got, err)
		}
	})
}
