package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// row is a result in numbers. A ratio is ours to theirs, taken in one round.
type row struct {
	Workload     string   `json:"workload"`
	Callers      int      `json:"callers"` // of watch: the watchers
	RatioMedian  float64  `json:"ratio_median"`
	RatioMin     float64  `json:"ratio_min"`
	RatioMax     float64  `json:"ratio_max"`
	P50Ratio     float64  `json:"p50_ratio,omitempty"`
	P99Ratio     float64  `json:"p99_ratio,omitempty"`
	RaftboardOps float64  `json:"raftboard_ops,omitempty"` // a second; of watch: events
	PeerOps      float64  `json:"peer_ops,omitempty"`
	RaftboardP50 float64  `json:"raftboard_p50_ms,omitempty"`
	PeerP50      float64  `json:"peer_p50_ms,omitempty"`
	RaftboardGap float64  `json:"raftboard_gap_ms,omitempty"` // of failover, restart, search and work-command, of which the ratio is
	PeerGap      float64  `json:"peer_gap_ms,omitempty"`
	OverWrite    float64  `json:"p99_over_write,omitempty"` // of watch: our deliveries' p99 to our writes'
	Baseline     string   `json:"baseline,omitempty"`       // what stands in a peer's place
	PeakMiB      float64  `json:"peak_mib,omitempty"`       // of streams
	FirstMiB     float64  `json:"first_mib,omitempty"`
	Rounds       int      `json:"rounds"`
	Dropped      int      `json:"dropped"` // rounds in which other processes took the processor
	Failures     []string `json:"failures,omitempty"`
	Peer         string   `json:"peer"`
	Seconds      float64  `json:"seconds,omitempty"` // of the measured window
	Writes       int      `json:"writes,omitempty"`  // before a restart
	Items        int      `json:"items,omitempty"`   // of whole workers and work-command, or the entries of search

	RTT            float64 `json:"rtt_ms,omitempty"` // between the nodes
	RaftboardTrips float64 `json:"raftboard_p50_round_trips,omitempty"`
	PeerTrips      float64 `json:"peer_p50_round_trips,omitempty"`
}

// timed tells whether the ratio is one of times, where less is better.
func (r row) timed() bool { return r.PeerGap > 0 }

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	middle := len(sorted) / 2
	if len(sorted)%2 == 0 {
		return (sorted[middle-1] + sorted[middle]) / 2
	}
	return sorted[middle]
}

func (r *result) row() row {
	out := row{Workload: r.name(), Peer: r.peer, Callers: r.callers, Rounds: len(r.pairs), Dropped: r.dropped, Failures: r.failures, Baseline: baseline(r.workload)}
	out.RTT = r.rtt.Seconds() * 1000
	if len(r.pairs) == 0 {
		return out
	}
	of := func(number func(pair) float64) float64 {
		var all []float64
		for _, p := range r.pairs {
			all = append(all, number(p))
		}
		return hundredths(median(all))
	}
	speed := func(side int) func(pair) float64 { return func(p pair) float64 { return p[side].sample.Rate() } }
	delay := func(side int, percent float64) func(pair) float64 {
		return func(p pair) float64 { return p[side].sample.Millis(percent) }
	}
	out.Items = r.pairs[0][0].items
	switch r.workload {
	case failover, failoverStopped, restart, workCommand:
		out.Writes = r.pairs[0][0].filled
		speed = func(side int) func(pair) float64 { return func(p pair) float64 { return p[side].gap.Seconds() * 1000 } }
		out.RaftboardGap, out.PeerGap = of(speed(0)), of(speed(1))
	case search, searchCommon, searchFirst:
		speed = func(side int) func(pair) float64 {
			return func(p pair) float64 { return p[side].searches[r.workload].Seconds() * 1000 }
		}
		out.RaftboardGap, out.PeerGap = of(speed(0)), of(speed(1))
	case streams:
		speed = func(side int) func(pair) float64 { return func(p pair) float64 { return p[side].mib } }
		out.PeakMiB, out.FirstMiB = of(speed(0)), of(speed(1))
	default:
		out.Seconds = of(func(p pair) float64 { return p[0].sample.Seconds })
		out.RaftboardOps, out.PeerOps = of(speed(0)), of(speed(1))
		if out.Items > 0 {
			break // an item's latency is its place in the backlog
		}
		out.RaftboardP50, out.PeerP50 = of(delay(0, 50)), of(delay(1, 50))
		if r.rtt > 0 {
			out.RaftboardTrips, out.PeerTrips = hundredths(out.RaftboardP50/out.RTT), hundredths(out.PeerP50/out.RTT)
		}
		out.P50Ratio = of(func(p pair) float64 { return delay(0, 50)(p) / delay(1, 50)(p) })
		out.P99Ratio = of(func(p pair) float64 { return delay(0, 99)(p) / delay(1, 99)(p) })
	}
	if r.workload == watch {
		out.OverWrite = of(func(p pair) float64 { return p[0].sample.Millis(99) / p[0].writes.Millis(99) })
	}
	var ratios []float64
	for _, p := range r.pairs {
		ratios = append(ratios, speed(0)(p)/speed(1)(p))
	}
	out.RatioMedian = roundRatio(median(ratios))
	out.RatioMin, out.RatioMax = roundRatio(slices.Min(ratios)), roundRatio(slices.Max(ratios))
	return out
}

func hundredths(x float64) float64 { return float64(int64(x*100+0.5)) / 100 }

// roundRatio keeps more digits of a small ratio, so that its inverse still means something.
func roundRatio(x float64) float64 {
	if x < 0.1 {
		return math.Round(x*10_000) / 10_000
	}
	return hundredths(x)
}

func millis(ms float64) string {
	if ms < 10 {
		return fmt.Sprintf("%.2f ms", ms)
	}
	return fmt.Sprintf("%.0f ms", ms)
}

func printJSON(w io.Writer, rows []row) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(rows)
}

// printTable writes Markdown. What is better is above 1 for a speed and below 1 for a time.
func printTable(w io.Writer, rows []row) error {
	var b strings.Builder
	b.WriteString("| work | callers | peer | ratio | from–to | p50 ratio | raftboard | the peer | rounds |\n|---|---|---|---|---|---|---|---|---|\n")
	for _, r := range rows {
		rounds := fmt.Sprint(r.Rounds)
		if r.Dropped > 0 {
			rounds += fmt.Sprintf(" (%d disturbed)", r.Dropped)
		}
		if len(r.Failures) > 0 {
			rounds += fmt.Sprintf(" (%d failed)", len(r.Failures))
		}
		ratio, spread, half, ours, theirs := "–", "–", "–", "–", "–"
		if r.Rounds > 0 {
			ratio, spread = fmt.Sprintf("%.2f ×", r.RatioMedian), fmt.Sprintf("%.2f–%.2f", r.RatioMin, r.RatioMax)
			if r.RatioMedian < 0.1 {
				ratio, spread = fmt.Sprintf("%.3f ×", r.RatioMedian), fmt.Sprintf("%.3f–%.3f", r.RatioMin, r.RatioMax)
			}
			switch {
			case r.timed():
				ours, theirs = millis(r.RaftboardGap), millis(r.PeerGap)
			case r.Workload == streams:
				ours, theirs = fmt.Sprintf("at most %.0f MiB", r.PeakMiB), fmt.Sprintf("%.0f MiB", r.FirstMiB)
			case r.Items > 0:
				ours, theirs = fmt.Sprintf("%.0f/s", r.RaftboardOps), fmt.Sprintf("%.0f/s", r.PeerOps)
			default:
				half = fmt.Sprintf("%.2f ×", r.P50Ratio)
				ours = fmt.Sprintf("%.0f/s, p50 %.1f ms", r.RaftboardOps, r.RaftboardP50)
				theirs = fmt.Sprintf("%.0f/s, p50 %.1f ms", r.PeerOps, r.PeerP50)
				if r.RTT > 0 {
					ours += fmt.Sprintf(" = %.2f round trips", r.RaftboardTrips)
					theirs += fmt.Sprintf(" = %.2f round trips", r.PeerTrips)
				}
			}
		}
		peer := r.Peer
		if r.Baseline != "" {
			peer += "'s " + r.Baseline
		}
		fmt.Fprintf(&b, "| %s | %d | %s | %s | %s | %s | %s | %s | %s |\n", r.Workload, r.Callers, peer, ratio, spread, half, ours, theirs, rounds)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
