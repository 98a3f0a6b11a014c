package insight

import (
	"cmp"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	windowDefaultMs, windowMinMs, windowMaxMs = 10 * 60_000, 1000, 7 * 24 * 3_600_000 // how far back a read of workers or activity looks
	// eventsWalked bounds the time of a read on a board that is set to keep millions of events.
	eventsWalked = 500_000
)

// Window is the time that an answer covers, in Unix milliseconds. It begins just after FromMs.
type Window struct {
	FromMs, NowMs int64
	Truncated     bool // it is shorter than was asked for, because older events are gone or too many to walk
}

func newWindow(b *state.Board, lengthMs, nowMs int64) (Window, *boardpb.Result) {
	lengthMs = cmp.Or(lengthMs, windowDefaultMs)
	if lengthMs < windowMinMs || lengthMs > windowMaxMs {
		return Window{}, badField("window_ms", fmt.Sprintf("%d ms; give %d to %d", lengthMs, windowMinMs, windowMaxMs))
	}
	nowMs = max(nowMs, b.Wall()) // the leader's clock may be ahead of this node's
	return Window{FromMs: nowMs - lengthMs, NowMs: nowMs}, nil
}

// walk calls each for the events within the window, newest first, and shortens the window to what the board still has. It
// skips the events of phases, because the lock on a phase emits the same kinds of events as an item. The callback must not
// keep the event.
func (w *Window) walk(b *state.Board, each func(ev *boardpb.Event) bool) {
	oldestRev := b.OldestRev()
	oldestMs := w.NowMs
	walked := 0
	w.Truncated = oldestRev > 1 // this stands if the events run out before the window's start
	b.PeekChangesBack(func(ev *boardpb.Event) bool {
		walked++
		switch {
		case ev.WallMs <= w.FromMs:
			w.Truncated = false
			return false
		case ev.Rev < oldestRev, walked > eventsWalked:
			w.Truncated = true
			return false
		}
		oldestMs = min(oldestMs, ev.WallMs)
		// A restore or a fork brings in items without events for them, so the window cannot reach further back.
		if ev.Kind == boardpb.Kind_KIND_BOARD_RESTORE || ev.Kind == boardpb.Kind_KIND_BOARD_FORK {
			w.Truncated = true
			return false
		}
		return ev.Surface == boardpb.Surface_SURFACE_PHASE || each(ev)
	})
	if w.Truncated {
		w.FromMs = oldestMs - 1
	}
}

// perSecond is a rate. It counts a shorter span as one second, so that the first event gives no absurd figure.
func perSecond(count uint64, spanMs int64) float64 {
	return 1000 * float64(count) / float64(max(spanMs, 1000))
}
