package transport_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func TestAnIdleClusterNoticesAStallOnceAcrossElectionsAndRestarts(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var registry *prometheus.Registry // of the node that started last
		c := clustertest.Start(t, clustertest.Options{Nodes: 3, Configure: func(_ int, cfg *transport.Config) {
			registry = prometheus.NewRegistry()
			cfg.Metrics = registry
		}})
		s := openSession(t, as(t, c, "lead", 0))
		add := &boardpb.TriggerAdd{Name: "night", On: "claims/job", Post: "claims/notify-", Event: boardpb.TriggerEvent_TRIGGER_EVENT_STALLED, StalledForMs: 20_000}
		for i, cmd := range []*boardpb.Command{set("claims/job", "1"), {Board: "default", Op: &boardpb.Command_TriggerAdd{TriggerAdd: add}}} {
			if r := s.apply(uint64(i+1), cmd); r.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
				t.Fatal(r)
			}
		}
		for range 3 {
			old := c.Leader()
			c.Kill(old)
			c.Leader(old)
			c.Restart(old)
			time.Sleep(40 * time.Second)
			families, err := registry.Gather()
			got := map[string]float64{}
			for _, family := range families {
				for _, m := range family.Metric {
					if name := family.GetName(); (name == "raftboard_claims" || name == "raftboard_queue_stalled") && m.Gauge.GetValue() > 0 {
						got[m.Label[1].GetValue()] = m.Gauge.GetValue()
					}
				}
			}
			if want := "map[free:2 no_worker:1]"; err != nil || fmt.Sprint(got) != want {
				t.Fatalf("got %v, %v; want %s", got, err, want)
			}
		}
	})
}
