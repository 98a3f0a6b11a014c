package node

import "time"

// scrubPauseMost bounds one pause, so that a stall of the disk is not paid for twice.
const scrubPauseMost = 100 * time.Millisecond

// A scrubPace makes the snapshot of a scrub rest as long as it has worked, while the node applies entries. After an erasure all
// nodes scrub at once, so no majority is free to carry the writes, as it is beside an ordinary snapshot.
type scrubPace struct {
	n       *Node
	applied uint64 // at the last write
	since   time.Time
}

// newScrubPace is nil unless a scrub is taking its snapshot.
func (n *Node) newScrubPace() *scrubPace {
	if !n.scrubber.isSnapshotting.Load() {
		return nil
	}
	return &scrubPace{n: n, applied: n.fsm.Applied(), since: time.Now()}
}

// rest follows each write of the snapshot. p may be nil.
func (p *scrubPace) rest() {
	if p == nil {
		return
	}
	applied := p.n.fsm.Applied()
	if isBusy := applied > p.applied; isBusy {
		p.n.pause(min(time.Since(p.since), scrubPauseMost))
	}
	p.applied, p.since = applied, time.Now()
}
