package transport_test

import (
	"fmt"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// samples scrapes a node, and returns its values by series, without the prefix raftboard_.
func samples(c *clustertest.Cluster, i int) map[string]float64 {
	scrape, values := httptest.NewRecorder(), map[string]float64{}
	c.Members[i].Server.AdminHandler().ServeHTTP(scrape, httptest.NewRequest("GET", "/metrics", nil))
	for line := range strings.SplitSeq(scrape.Body.String(), "\n") {
		series, text, _ := strings.Cut(strings.TrimPrefix(line, "raftboard_"), " ")
		if value, err := strconv.ParseFloat(text, 64); err == nil {
			values[series] = value
		}
	}
	return values
}

func TestMetricsSayHowMuchSpaceANodeRequires(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var free atomic.Uint64
		free.Store(1 << 40)
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
			open := cfg.OpenStores
			cfg.OpenStores = func(d *node.Dir, l hclog.Logger) (node.Stores, error) {
				s, err := open(d, l)
				s.Free = func() (uint64, error) { return free.Load(), nil }
				return s, err
			}
		}})
		for _, step := range []struct{ spare, ready float64 }{{-1, 0}, {0, 1}} {
			free.Store(uint64(samples(c, 0)["disk_required_bytes"] + step.spare))
			c.Eventually(fmt.Sprint("readiness is ", step.ready), func() bool {
				now := samples(c, 0)
				return now["ready"] == step.ready && now["disk_free_bytes"] == float64(free.Load())
			})
		}
	})
}

func TestMetricsCountTheVotersThatAnswer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		leader := c.Leader()
		for dead := range 2 {
			c.Eventually(fmt.Sprint(dead, " voters are missing"), func() bool {
				now := samples(c, leader)
				return now["raft_voters"] == 3 && now["raft_voters_reachable"] == float64(3-dead)
			})
			c.Kill((leader + dead + 1) % 3)
		}
		c.Eventually("the last node is not ready", func() bool { return samples(c, leader)["ready"] == 0 })
	})
}

func TestBoardsBeyondFiftyHaveNoCountersButCanBeTheFullest(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		s := openSession(t, as(t, c, "w1", 0))
		write := set("results/w1/a", "1")
		for i := range 51 {
			write.Board = fmt.Sprintf("b%02d", i)
			s.apply(1, &boardpb.Command{Op: &boardpb.Command_BoardCreate{BoardCreate: &boardpb.BoardCreate{Name: write.Board}}})
		}
		s.apply(2, write)
		now := samples(c, 0)
		if got, want := now["fullest_board_ratio"], now[`state_bytes{board="_other"}`]/boardpb.WholeBudget; got != want || got == 0 {
			t.Errorf("the fullest board is at %v, want %v", got, want)
		}
		for series := range now {
			if strings.HasSuffix(series, `_total{board="_other"}`) {
				t.Errorf("%s would fall when a board is deleted", series)
			}
		}
	})
}

func TestMetricsShowEstimatesApartFromReports(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		s := openSession(t, as(t, c, "lead", 0))
		rule := &boardpb.QueueSet{Pattern: "claims/*", Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: new(9.0)}}, PerJob: []*boardpb.Count{{Name: "usd", Value: 2}}}
		s.apply(1, &boardpb.Command{Board: "default", Op: &boardpb.Command_QueueSet{QueueSet: rule}})
		loop := s.apply(2, &boardpb.Command{Board: "default", Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{Nonce: "n"}}}).GetLoop()
		s.apply(3, &boardpb.Command{Board: "default", Loop: loop, Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a"}}})
		s.apply(4, &boardpb.Command{Board: "default", Loop: loop, Op: &boardpb.Command_LoopClose{LoopClose: &boardpb.LoopClose{}}})
		now := samples(c, 0)
		for part, want := range map[string]float64{"limit": 9, "reported": 0, "estimated": 2, "reserved": 0, "unreported_jobs": 0} {
			if got, found := now["budget_"+part+`{board="default",name="usd",pattern="claims/*",per_ms="0"}`]; !found || got != want {
				t.Errorf("%s is %v (found: %t), want %v", part, got, found, want)
			}
		}
	})
}
