package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"math"
	"os"
	"slices"
	"strings"
)

// This file draws the rows of a report as an SVG bar chart of raftboard's speed relative to each peer.

// The chart's dimensions, in pixels.
const (
	chartWidth = 860
	margin     = 16
	plotLeft   = 270
	plotRight  = 590
	lineHeight = 22
)

// chartStyle paints its own background, because a page's theme can differ from the one that the browser prefers.
const chartStyle = `<style>
text{font:13px system-ui,sans-serif;fill:#1f2328}.strong{font-weight:600}.note{font-size:12px;fill:#59636e}
.paper{fill:#fff}.grid{stroke:#d1d9e0}.ink{stroke:#1f2328}.ahead{fill:#4493f8}.behind{fill:#e0731d}
@media(prefers-color-scheme:dark){text{fill:#f0f6fc}.note{fill:#9198a1}.paper{fill:#0d1117}.grid{stroke:#3d444d}.ink{stroke:#f0f6fc}}
</style>`

// loadRows merges saved reports. If two rows measured the same thing, the later one wins, unless it has no figures (Rounds is 0).
func loadRows(paths []string) (rows []row, err error) {
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var saved []row
		if err := json.Unmarshal(text, &saved); err != nil {
			return nil, fmt.Errorf("%s is not a report of -o json: %w", path, err)
		}
		for _, r := range saved {
			if r.position() < 0 || r.Rounds > 0 && min(r.RatioMin, r.RatioMedian, r.RatioMax) <= 0 {
				return nil, fmt.Errorf("%s: the row %q has an unknown name or no ratio", path, r.Workload)
			}
			r.Peer = contests()[r.position()].peer // older reports lack it
			if i := slices.IndexFunc(rows, r.repeats); i < 0 {
				rows = append(rows, r)
			} else if r.Rounds > 0 {
				rows[i] = r
			}
		}
	}
	slices.SortFunc(rows, func(a, b row) int { return cmp.Or(a.position()-b.position(), a.Callers-b.Callers, a.Writes-b.Writes) })
	return rows, nil
}

// repeats tells whether two rows measured the same thing. A row without figures does not record its numbers of
// writes and items, so those are not compared.
func (r row) repeats(old row) bool {
	sameSize := old.Writes == r.Writes && old.Items == r.Items || min(old.Rounds, r.Rounds) == 0
	sameSetup := old.Workload == r.Workload && old.Callers == r.Callers && old.RTT == r.RTT
	return sameSetup && sameSize
}

// position is the index of the row's workload in contests, or -1 if the workload is unknown.
func (r row) position() int {
	return slices.IndexFunc(contests(), func(c contest) bool { return c.name() == r.Workload })
}

// speedup returns the row's ratio and its range. A ratio of times is inverted, so that more is always better for raftboard.
func (r row) speedup() (median, least, most float64) {
	if r.timed() {
		return 1 / r.RatioMedian, 1 / r.RatioMax, 1 / r.RatioMin
	}
	return r.RatioMedian, r.RatioMin, r.RatioMax
}

func (r row) label() string {
	work := strings.TrimSuffix(r.Workload, "-vs-"+r.Peer)
	switch work {
	case failover:
		return "failover, leader killed"
	case failoverStopped:
		return "failover, leader stopped"
	case restart:
		if r.Writes == 0 { // older reports lack it
			return work
		}
		return fmt.Sprintf("restart after %d writes", r.Writes)
	case watch:
		return fmt.Sprintf("watch, %d watchers", r.Callers)
	case wholeWorkers:
		if r.Items > 0 { // a row without figures does not record the number of items
			return fmt.Sprintf("%d items, %d workers", r.Items, r.Callers)
		}
	case workCommand:
		if r.Items > 0 {
			return fmt.Sprintf("cat for %d items, %d at once", r.Items, r.Callers)
		}
	case setLong:
		work = fmt.Sprintf("set for %.0f s", r.Seconds)
	}
	if r.RTT > 0 {
		work += " at " + millis(r.RTT)
	}
	if r.Callers == 1 {
		return work + ", 1 caller"
	}
	return fmt.Sprintf("%s, %d callers", work, r.Callers)
}

// chart is an SVG image that is drawn from the top down. Its scale is logarithmic, so that half as fast
// is as long a bar as twice as fast.
type chart struct {
	body      []byte
	y         int     // the baseline of the current line
	low, high float64 // the ends of the scale, as powers of two
}

// drawChart draws every row that compares raftboard with a peer.
func drawChart(rows []row) ([]byte, error) {
	c := chart{y: 28, low: -1, high: 1}
	byPeer := map[string][]row{}
	for _, r := range rows {
		if r.Peer == raftboard {
			continue
		}
		byPeer[r.Peer] = append(byPeer[r.Peer], r)
		if _, least, most := r.speedup(); r.Rounds > 0 {
			c.low = min(c.low, math.Floor(math.Log2(least)))
			c.high = max(c.high, math.Ceil(math.Log2(most)))
		}
	}
	if len(byPeer) == 0 {
		return nil, errors.New("there is nothing to chart: no row compares raftboard with a peer")
	}
	const title = "raftboard's speed as a multiple of each peer's"
	c.text(margin, "start", "strong", title)
	c.y += lineHeight
	c.text(margin, "start", "note", "Right of 1 is faster, left is slower, on a logarithmic scale. A bar is the median of the rounds, and a line is their range.")
	headings := map[string]string{etcdPeer: "etcd", natsSync: "NATS JetStream, syncing every write",
		natsDefault: "NATS JetStream with its defaults, which acknowledge before the sync",
		riverPeer:   "River on Postgres, with one of two standbys synced",
		sqlitePeer:  "SQLite FTS5",
		earlier:     "an earlier build of raftboard",
		xargsPeer:   "xargs, which stores nothing"}
	for _, peer := range peers() {
		if len(byPeer[peer]) > 0 {
			c.section(headings[peer], byPeer[peer])
		}
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" role="img" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d">
<title>%[3]s</title>
%[4]s
<rect class="paper" width="%[1]d" height="%[2]d" rx="6"/>
%[5]s</svg>
`, chartWidth, c.y+lineHeight, title, chartStyle, c.body), nil
}

func (c *chart) section(heading string, rows []row) {
	c.y += 2 * lineHeight
	c.text(margin, "start", "strong", "Against "+heading)
	c.y += lineHeight
	c.figures(raftboard, "peer")
	for power := c.low; power <= c.high; power++ {
		// Each power of two gets a vertical line, with a label such as 4 or 1/4.
		x := c.x(math.Exp2(power))
		class := "grid"
		label := fmt.Sprint(math.Exp2(math.Abs(power)))
		if power < 0 {
			label = "1/" + label
		} else if power == 0 {
			class = "ink"
		}
		c.text(x, "middle", "note", label)
		c.add(`<path class="%s" d="M%.1f %dv%d"/>`, class, x, c.y+6, len(rows)*lineHeight)
	}
	for _, r := range rows {
		c.y += lineHeight
		c.bar(r)
	}
}

func (c *chart) bar(r row) {
	c.text(margin, "start", "label", r.label())
	if r.Rounds == 0 {
		c.figures("", "no round was sound")
		return
	}
	median, least, most := r.speedup()
	class := "ahead"
	if median < 1 {
		class = "behind"
	}
	c.add(`<rect class="%s" x="%.1f" y="%d" width="%.1f" height="14"/>`, class, c.x(min(1, median)), c.y-12, math.Abs(c.x(median)-c.x(1)))
	c.add(`<path class="ink" d="M%.1f %dH%.1f"/>`, c.x(least), c.y-5, c.x(most))
	format := "%.2f ×"
	if median >= 10 {
		format = "%.0f ×"
	}
	c.text(plotRight+70, "end", "strong", fmt.Sprintf(format, median))
	if r.timed() {
		c.figures(millis(r.RaftboardGap), millis(r.PeerGap))
	} else {
		c.figures(fmt.Sprintf("%.0f/s", r.RaftboardOps), fmt.Sprintf("%.0f/s", r.PeerOps))
	}
}

func (c *chart) figures(ours, theirs string) {
	c.text(chartWidth-margin-85, "end", "note", ours)
	c.text(chartWidth-margin, "end", "note", theirs)
}

func (c *chart) x(ratio float64) float64 {
	return plotLeft + (plotRight-plotLeft)*(math.Log2(ratio)-c.low)/(c.high-c.low)
}

func (c *chart) text(x float64, anchor, class, text string) {
	c.add(`<text class="%s" x="%.1f" y="%d" text-anchor="%s">%s</text>`, class, x, c.y, anchor, html.EscapeString(text))
}

func (c *chart) add(format string, args ...any) { c.body = fmt.Appendf(c.body, format+"\n", args...) }
