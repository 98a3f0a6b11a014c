package main

import (
	"context"
	"encoding/xml"
	"errors"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/cmd/raftboard/bench"
)

// took is a sample of one caller whose operations last so long. The window ends between two
// operations of every length used here: one that began as it ends would be counted or not.
func took(t *testing.T, d time.Duration) outcome {
	t.Helper()
	s, err := bench.Load{Callers: 1, Duration: 9995 * time.Millisecond}.Run(t.Context(), bench.Work{Do: func(context.Context, int) error {
		time.Sleep(d)
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	return outcome{sample: s}
}

// The second round was slow on both sides: the ratio is that of a round, and not of two medians.
func TestARatioIsTakenWithinARound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := time.Millisecond
		r := &result{contest: contest{workload: set}, callers: 1, dropped: 1, pairs: []pair{
			{took(t, 10*ms), took(t, 20*ms)}, {took(t, 50*ms), took(t, 100*ms)}, {took(t, 10*ms), took(t, 40*ms)},
		}}
		got := r.row()
		if got.Rounds != 3 || got.Dropped != 1 {
			t.Errorf("%+v", got)
		}
		for _, n := range []struct {
			name      string
			got, want float64
		}{
			{"median", got.RatioMedian, 2}, {"least", got.RatioMin, 2}, {"most", got.RatioMax, 4}, {"p50", got.P50Ratio, 0.5},
			{"raftboard", got.RaftboardOps, 100}, {"etcd", got.PeerOps, 25},
		} {
			if math.Abs(n.got/n.want-1) > 0.001 { // the window is 5 ms short of ten seconds
				t.Errorf("%s is %v, want %v", n.name, n.got, n.want)
			}
		}
	})
}

func TestARoundIsDisturbedByWhatOthersTake(t *testing.T) {
	start := spent{at: time.Unix(0, 0), known: true, processors: 2}
	end := spent{at: time.Unix(10, 0), busy: 15 * time.Second, mine: 14 * time.Second, known: true, processors: 2}
	if start.disturbed(end, 0.08) {
		t.Error("others took 5 % of two processors, and 8 % are allowed")
	}
	end.mine = 13 * time.Second
	if !start.disturbed(end, 0.08) {
		t.Error("others took 10 % of two processors")
	}
}

func TestEarlierRowsKeepTheirNamesAndComeFirst(t *testing.T) {
	var names []string
	for _, r := range (options{workloads: workloads(), peers: peers(), callers: []int{64}}).plan() {
		if slices.Contains(names, r.name()) {
			t.Errorf("two rows are named %s", r.name())
		}
		names = append(names, r.name())
	}
	const first = "set set-vs-put append claim-complete get watch failover restart http-set http-vs-grpc mcp-vs-grpc streams "
	if got := strings.Join(names, " "); !strings.HasPrefix(got, first) {
		t.Error(got)
	}
}

func TestPeersOfOneWorkShareRaftboardsTurn(t *testing.T) {
	all := heats(options{workloads: []string{set, setVsPut, setLong}, peers: peers(), callers: []int{1, 64}}.plan())
	if len(all) != 3 || len(all[0]) != 5 || len(all[1]) != 5 || len(all[2]) != 3 {
		t.Errorf("%v, want five rows for each number of callers, and three long ones", all)
	}
}

func TestTheChartShowsALowRateAndALongTimeAsLosses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "saved.json")
	err := os.WriteFile(path, []byte(`[
		{"workload":"set-vs-nats","rounds":1,"ratio_median":0.5,"ratio_min":0.5,"ratio_max":0.5},
		{"workload":"restart","rounds":1,"ratio_median":4,"ratio_min":4,"ratio_max":4,"peer_gap_ms":1},
		{"workload":"failover","rounds":1,"ratio_median":0.5,"ratio_min":0.5,"ratio_max":0.5,"peer_gap_ms":1},
		{"workload":"get","dropped":1}]`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := loadRows([]string{path, path})
	if err != nil {
		t.Fatal(err)
	}
	image, err := drawChart(rows)
	if err == nil {
		err = xml.Unmarshal(image, new(struct{}))
	}
	got := strings.Join(regexp.MustCompile(`"ahead"|"behind"|[\d.]+ ×|no round|NaN|Inf`).FindAllString(string(image), -1), " ")
	if want := `no round "ahead" 2.00 × "behind" 0.25 × "behind" 0.50 ×`; err != nil || got != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestWorkersAreComparedByRateAndCommandsByTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plan := options{workloads: []string{wholeWorkers, workCommand}, peers: peers(), callers: []int{1, 256}}.plan()
		if len(plan) != 2 {
			t.Fatalf("%d rows, want one for each workload", len(plan))
		}
		ours, theirs := took(t, 10*time.Millisecond), took(t, 20*time.Millisecond)
		ours.items = 1000
		plan[0].record(pair{ours, theirs}, nil, nil)
		plan[1].record(pair{{gap: 4 * time.Second, items: 50}, {gap: time.Second}}, nil, nil)
		rows := []row{plan[0].row(), plan[1].row()}
		var report strings.Builder
		image, err := drawChart(rows)
		if err := errors.Join(err, printTable(&report, rows)); err != nil {
			t.Fatal(err)
		}
		report.Write(image)
		for _, want := range []string{
			"| work | 256 | river | 2.00 × | 2.00–2.00 | – | 100/s | 50/s | 1 |",
			"| work-command | 4 | xargs | 4.00 × | 4.00–4.00 | – | 4000 ms | 1000 ms | 1 |",
			"Against River", ">1000 items, 256 workers<", "Against xargs", ">cat for 50 items, 4 at once<", ">0.25 ×<",
		} {
			if !strings.Contains(report.String(), want) {
				t.Errorf("%q is not in:\n%s", want, report.String())
			}
		}
	})
}
