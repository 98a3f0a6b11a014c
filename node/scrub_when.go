package node

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/fsm/state"
)

const (
	scrubLook = time.Second
	// An erasure may take many log entries. A scrub begins when the point has stood still for scrubSettle, and the node has
	// caught up, but it waits no longer than scrubSettleMost.
	scrubSettle     = 500 * time.Millisecond
	scrubSettleMost = 5 * time.Second
	// The rest between two scrubs, in which further erasures gather. A node that was told to look for snapshots more often
	// rests for scrubRestIntervals of those intervals.
	scrubRest          = 30 * time.Second
	scrubRestIntervals = 3
	// A scrub that has failed is tried again after scrubRetry, and then after twice as long each time, up to scrubRest.
	// Scrubs that fail after their snapshot double the rest instead, so many times at most.
	scrubRetry        = 2 * time.Second
	scrubMostDoubling = 4

	// Without any erasure, each node has a turn once in scrubPeriod. It uses the turn if its oldest unscrubbed entry is older
	// than scrubLeastAge. Their sum leaves an hour of the day for the scrub itself.
	scrubPeriod   = 20 * time.Hour
	scrubLeastAge = 3 * time.Hour
	// A node that has missed its turn makes up for it so long after its start, when it has caught up.
	scrubAfterStart = time.Minute
)

// scrubTiming decides when a node scrubs. It belongs to scrubLoop.
type scrubTiming struct {
	n            *Node
	changedAt    time.Time // wall time of the oldest entry that no scrub has covered; zero: none was seen
	restEnds     time.Time // the log is not cleared before
	retryAt      time.Time // nothing is done before
	failures     int       // in a row
	failedCostly int       // of those, after a snapshot
}

func (n *Node) scrubLoop() {
	if n.stores.Scrub == nil {
		return
	}
	timing := scrubTiming{n: n}
	for n.pause(scrubLook) {
		if time.Now().Before(timing.retryAt) || !n.mayScrub() {
			continue
		}
		var err error
		if timing.isDue() {
			err = timing.clearLog()
		}
		if n.scrubber.cleared.Index > n.ScrubState().Index && err == nil {
			err = n.finishScrub()
			if err == nil {
				timing.failures = 0
			}
		}
		if err != nil && n.ctx.Err() == nil {
			timing.failed(err)
		}
	}
}

// pause is false if the node stops.
func (n *Node) pause(length time.Duration) bool {
	select {
	case <-n.stop:
		return false
	case <-time.After(length):
		return true
	}
}

// mayScrub tells that the state is whole. A node that doubts its state keeps its log, from which it can make the state again.
func (n *Node) mayScrub() bool {
	isSound := n.Failure() == nil && n.doubt.Load() == nil
	return isSound && n.Replaying() == nil && !n.Installing()
}

func (n *Node) scrubPoint() uint64 { return n.fsm.View().Cluster().GetScrubIndex() }

// isDue tells whether to clear the log now. It lets an erasure that is under way go on for a moment.
func (t *scrubTiming) isDue() bool {
	n := t.n
	if time.Now().Before(t.restEnds) {
		return false
	}
	point := n.scrubPoint()
	if point <= n.scrubber.cleared.Index {
		return t.hasTurn()
	}
	for waited := scrubSettle; n.pause(scrubSettle); waited += scrubSettle {
		before := point
		point = n.scrubPoint()
		isSettled := point == before && n.caught.Load()
		if isSettled || waited >= scrubSettleMost {
			return n.mayScrub()
		}
	}
	return false
}

// hasTurn tells that a scrub is due which nobody has asked for.
func (t *scrubTiming) hasTurn() bool {
	n := t.n
	isUnchanged := n.fsm.Applied() <= n.scrubber.cleared.Index
	// Until the level has risen, a member may run a release that cannot always follow a leader whose log was cut so short.
	mayHaveOlderPeers := n.fsm.View().Cluster().GetLevel() < state.Level7
	if isUnchanged || mayHaveOlderPeers || n.clock.source.Mono()-n.began < scrubAfterStart {
		return false
	}
	now := n.clock.source.Wall()
	if t.changedAt.IsZero() {
		t.changedAt = now.Add(-n.unscrubbedAge())
	}
	if t.changedAt.After(now) { // the clock was set back
		t.changedAt = now
	}
	if now.Sub(t.changedAt) < scrubLeastAge {
		return false
	}
	members := n.servers()
	rank := slices.IndexFunc(members, func(s raft.Server) bool { return string(s.ID) == n.cfg.ID })
	return !now.Before(nextScrubTurn(t.changedAt.Add(scrubLeastAge), max(rank, 0), max(len(members), 1)))
}

// nextScrubTurn is the first turn of a member after a time. The members' turns are spread evenly over the period, and go by
// the wall clock, so that they stay apart across restarts and erasures.
func nextScrubTurn(after time.Time, rank, members int) time.Time {
	offset := scrubPeriod / time.Duration(members) * time.Duration(rank)
	return after.Add(-offset).Truncate(scrubPeriod).Add(scrubPeriod + offset)
}

// unscrubbedAge is the age of the oldest entry that no scrub has covered. If the log no longer has that entry, the last scrub
// or else the beginning of the log stands in for it.
func (n *Node) unscrubbedAge() time.Duration {
	cleared := n.scrubber.cleared
	if age := n.EntryAge(cleared.Index + 1); age > 0 {
		return age
	}
	if cleared.Index > 0 {
		return n.clock.source.Wall().Sub(time.UnixMilli(cleared.BeganMs))
	}
	_, age := n.oldestLog()
	return max(age, 0)
}

// clearLog also sets the rest that follows.
func (t *scrubTiming) clearLog() error {
	wasCostly, err := t.n.clearLog()
	switch {
	case err == nil:
		t.changedAt, t.failedCostly = time.Time{}, 0
	case !wasCostly, errors.Is(err, errScrubOvertaken):
		return err
	default:
		t.failedCostly++
	}
	rest := min(scrubRest, scrubRestIntervals*t.n.cfg.SnapshotInterval)
	t.restEnds = time.Now().Add(rest << min(max(t.failedCostly-1, 0), scrubMostDoubling))
	return err
}

func (t *scrubTiming) failed(err error) {
	if t.failures == 0 && !errors.Is(err, errScrubOvertaken) {
		t.n.log.Warn("a scrub has failed, and is tried again", "error", err)
	}
	t.n.setScrubFailure(err.Error())
	t.retryAt = time.Now().Add(min(scrubRetry<<min(t.failures, scrubMostDoubling), scrubRest))
	t.failures++
}
