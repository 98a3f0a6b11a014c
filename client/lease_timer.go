package client

import (
	"maps"
	"slices"
	"time"
)

// The client checks each lease's deadline with a timer. A timer for every lease would be a good part of what an item costs, and most
// leases end soon after their grant. So new leases share one timer of their Board, which fires after the short time wakeCheck. Only
// the leases that are still live then get a timer of their own.

// setTimer sets the lease's own timer to call l.expire after d. Called with l.mu held.
func (l *Lease) setTimer(d time.Duration) {
	if l.timer == nil {
		l.timer = time.AfterFunc(d, l.expire)
	} else {
		l.timer.Reset(d)
	}
}

// schedule adjusts the timer to a new deadline or time limit. A lease gets a timer of its own only if it must be checked
// before the board's timer fires. Called with l.mu held.
func (l *Lease) schedule() {
	if d := l.nextCheck(); d < wakeCheck || l.timer != nil {
		l.setTimer(d)
	}
}

// checkSoon starts the Board's shared timer, so that every lease is checked after wakeCheck at the latest. Called with b.mu held.
func (b *Board) checkSoon() {
	if !b.checking {
		b.checking = true
		time.AfterFunc(wakeCheck, b.checkNewLeases)
	}
}

func (b *Board) checkNewLeases() {
	b.mu.Lock()
	b.checking = false
	leases := slices.Collect(maps.Values(b.leases))
	b.mu.Unlock()
	for _, l := range leases {
		l.startClock()
	}
}

// startClock gives a live lease a timer of its own, unless it has one.
func (l *Lease) startClock() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stage == leaseLive && l.timer == nil {
		l.setTimer(0) // l.expire checks the lease at once
	}
}
