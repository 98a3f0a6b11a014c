package node

import (
	"context"
	"sync/atomic"
	"time"
)

// ScrubStep removes from one more place, such as an index or a cache on disk, all that the state no longer had at an entry.
// The node has applied that entry, and its log and older snapshots are gone. An error fails the scrub, which is tried again,
// so it should say the next step. The context ends when the node stops.
type ScrubStep func(ctx context.Context, index uint64) error

// ScrubState says how far a node has removed from its disk what the state no longer has.
type ScrubState struct {
	Index   uint64    // the disk holds nothing that was gone at this entry
	At      time.Time // when the last scrub ended; zero: there was none
	Count   uint64    // of scrubs since the start
	Failure string    // why the last try failed, with the next step; "": it did not
}

// scrubber removes from the data directory what the state no longer has.
type scrubber struct {
	state atomic.Pointer[ScrubState]
}

// ScrubState returns Status.Scrub without reading the disk.
func (n *Node) ScrubState() ScrubState {
	if state := n.scrubber.state.Load(); state != nil {
		return *state
	}
	return ScrubState{}
}
