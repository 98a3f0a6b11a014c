package insight

import (
	"fmt"
	"math"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	forecastsMax = 32
	// The rate at which items end is measured over recentMs. If fewer than enoughEndings items ended in that time, the
	// measurement covers up to slowWindowMs instead.
	recentMs, slowWindowMs = 60_000, 15 * 60_000
	enoughEndings          = 10
	// A queue stands still if no item has begun or ended for stillAfterMs, and also for stillFactor times the usual gap.
	stillAfterMs, stillFactor = 10_000, 3
	delaysRead                = 10_000                     // longestDelay looks at no more delayed items than this
	longestMs                 = 100 * 366 * 24 * 3_600_000 // an estimate stops here, so that it fits into a time.Duration
)

// These are the values of Forecast.Unknown, which says why a forecast has no TimeLeftMs.
const (
	unknownEmpty      = "empty"
	unknownPaused     = "paused" // by hand or by a spent budget, as HeldBack says
	unknownBlocked    = "blocked"
	unknownNoProgress = "no_progress"
)

// Forecast is how long the items of a pattern will still take.
type Forecast struct {
	Pattern    string
	Left       uint64
	PerSecond  float64
	TimeLeftMs int64
	Unknown    string
	Partly     bool   // a rule stops only some of the items that wait
	Rule       string // the pattern of the queue rule that stops the items, or whose limit decides the time
	HeldBack   string // what in that rule does so: boardpb.FieldPaused, FieldBudget or FieldRateLimit
	Open       bool   // a queue rule says that more items may come
}

// pace measures how fast the items of a pattern end. A parked item counts, because it has left the queue too.
type pace struct {
	selection
	recent       sample // covers at most recentMs
	slow         sample // also goes further back if recent has too few endings; the rate comes from this sample
	settled      bool   // older events no longer matter
	movedMs      int64  // when an item last began or ended
	longestJobMs int64  // among the last few that ended
}

// sample is how many items have ended since fromMs. That is the time of the oldest claim or ending in the sample, so the idle
// time before the work began does not lower the rate.
type sample struct {
	endings uint64
	fromMs  int64
}

// Forecasts estimates for each pattern. It walks the recent events once for all of them.
func Forecasts(b *state.Board, patterns []string, nowMs int64) ([]Forecast, *boardpb.Result) {
	if len(patterns) > forecastsMax {
		return nil, badField("patterns", fmt.Sprintf("%d patterns; ask for at most %d at a time", len(patterns), forecastsMax))
	}
	paces := make([]pace, len(patterns))
	for i, pattern := range patterns {
		var r *boardpb.Result
		if paces[i].selection, r = selectItems(b, pattern); r != nil {
			return nil, r
		}
	}
	w, _ := newWindow(b, slowWindowMs, nowMs)
	w.walk(b, func(ev *boardpb.Event) (more bool) {
		for i := range paces {
			if p := &paces[i]; !p.settled {
				p.count(ev, w.NowMs)
				more = true
			}
		}
		return more
	})
	out := make([]Forecast, len(paces))
	for i := range paces {
		out[i] = paces[i].forecast(w.NowMs)
	}
	return out, nil
}

// count adds an event to the samples, or finds that the pace is settled. The caller passes the events newest first.
func (p *pace) count(ev *boardpb.Event, nowMs int64) {
	hasEnough := p.recent.endings >= enoughEndings
	// A queue rule has changed. The rate before a pause or a new limit says little, so stop here if there are enough endings.
	if ev.Kind == boardpb.Kind_KIND_QUEUE_SET {
		rule, _ := state.ParsePattern(ev.Key)
		p.settled = hasEnough && rule.Overlaps(p.pattern)
		return
	}
	isEnding := ev.Kind == boardpb.Kind_KIND_COMPLETE || ev.Kind == boardpb.Kind_KIND_PARK
	// A claim ends nothing, but shows that work went on.
	isClaim := ev.Kind == boardpb.Kind_KIND_CLAIM || ev.Kind == boardpb.Kind_KIND_RECLAIM
	if !isEnding && !isClaim {
		return
	}
	isRecent := ev.WallMs > nowMs-recentMs
	p.settled = hasEnough && !isRecent
	if p.settled {
		return
	}
	if strings.HasPrefix(ev.Key, p.prefix) && p.pattern.Match(ev.Key) {
		p.extendSamples(ev, isEnding, isRecent)
	}
}

// extendSamples takes in the claim or the ending of one of the pattern's items.
func (p *pace) extendSamples(ev *boardpb.Event, isEnding, isRecent bool) {
	p.movedMs = max(p.movedMs, ev.WallMs)
	if isEnding && p.slow.endings < enoughEndings {
		l := p.b.Lease(ev.Key)
		if l.Status() == done {
			p.longestJobMs = max(p.longestJobMs, l.EndedTMs-l.AcquiredTMs)
		}
	}
	// Every event extends the slow sample. The recent sample is the same until the events get older than recentMs.
	p.slow.fromMs = ev.WallMs
	if isEnding {
		p.slow.endings++
	}
	if isRecent {
		p.recent = p.slow
	}
}

func (p *pace) forecast(nowMs int64) Forecast {
	counts := countItems(p.b, p.pattern)
	f := Forecast{Pattern: p.pattern.String(), Left: waiting(counts) + counts.Held, Open: p.b.OpenRule(p.pattern) != "",
		PerSecond: perSecond(p.slow.endings, nowMs-p.slow.fromMs)}
	nowT := p.b.T() + nowMs - p.b.Wall() // the present in board time, the clock of leases and delays
	bound := p.ruleBound(counts, nowT)
	switch {
	case f.Left == 0:
		f.Unknown = unknownEmpty
	case bound.stops:
		f.Unknown, f.Partly = unknownPaused, bound.partly
		f.Rule, f.HeldBack = bound.rule, bound.heldBack
	case f.Left == counts.Blocked:
		f.Unknown = unknownBlocked
	// A queue is not stuck if it only waits for a used-up rate limit or budget to allow the next claim.
	case p.standsStill(counts, nowMs) && !bound.usedUp:
		f.Unknown = unknownNoProgress
	default:
		ms := max(1, float64(p.longestDelay(nowT)))
		if f.PerSecond > 0 {
			ms = max(ms, 1000*float64(f.Left)/f.PerSecond)
		}
		if bound.ms > ms {
			ms, f.Rule, f.HeldBack = bound.ms, bound.rule, bound.heldBack
		}
		f.TimeLeftMs = int64(min(math.Ceil(ms), longestMs))
	}
	return f
}

// standsStill tells whether the rate no longer describes the queue, as when its workers have left or its jobs hang.
func (p *pace) standsStill(counts *boardpb.NamespaceCounts, nowMs int64) bool {
	if p.slow.endings == 0 || p.recent.endings == 0 && counts.Held == 0 {
		return true
	}
	usualMs := (p.movedMs - p.slow.fromMs) / int64(p.slow.endings)
	if counts.Held > 0 { // long jobs that began together also end together, with nothing in between
		usualMs = max(usualMs, p.longestJobMs)
	}
	return counts.Held+counts.Ready > 0 && nowMs-p.movedMs > max(stillAfterMs, stillFactor*usualMs)
}

// longestDelay is the time until the last delayed item can be claimed. It reads at most delaysRead items, so with more of them
// it is only a lower bound.
func (s selection) longestDelay(nowT int64) (ms int64) {
	read := 0
	each := s.matching(func(l *boardpb.Lease) { ms = max(ms, l.FreeTMs-nowT) })
	s.b.ItemsWithStatus(delayed, s.prefix, func(key string, l *boardpb.Lease) bool {
		read++
		return each(key, l) && read < delaysRead
	})
	return ms
}
