package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
)

// transferStuck is how many election timeouts a leader may refuse everything because of a
// transfer, on top of rpcTimeout, for which a call to a hung peer can hold the transfer up.
// One that works is over after one.
const transferStuck = 3

// transferWatch looks after a leader whose transfer of leadership does not end. Raft can leave
// its flag set for ever when a step-down interrupts a transfer; once the node leads again it
// refuses every write (RAFT P5, hashicorp/raft#696). The flag is in memory only.
type transferWatch struct {
	n *Node

	mu       sync.Mutex
	watching bool
}

// heard is told how raft answered something that only a leader does. The first refusal starts
// a goroutine that asks on, so that it does not take a client to notice.
func (w *transferWatch) heard(err error) {
	if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.watching || w.n.closing.Load() {
		return
	}
	w.watching = true
	w.n.futures.Go(w.watch)
}

// watch asks until something else than a transfer answers, and stops the node if that takes
// too long.
func (w *transferWatch) watch() {
	defer func() {
		w.mu.Lock()
		w.watching = false
		w.mu.Unlock()
	}()
	n, mono := w.n, w.n.clock.source.Mono
	every := n.cfg.Timing.Election / 4
	for began := mono(); ; {
		pause := time.NewTimer(every)
		select {
		case <-n.stop:
			pause.Stop()
			return
		case <-pause.C:
		}
		if !errors.Is(n.entryNow(every), raft.ErrLeadershipTransferInProgress) {
			return
		}
		if limit := rpcTimeout + transferStuck*n.cfg.Timing.Election; mono()-began > limit {
			n.fail(&DirError{Dir: n.stores.Where,
				What: fmt.Sprintf("a transfer of this node's leadership has not ended within %v, and until it does "+
					"every write is refused (hashicorp/raft#696)", limit),
				Hint: "start the node again: what hangs is in memory only, and nothing acknowledged is lost"})
			return
		}
	}
}

// entryNow has the leader in this node write an entry that changes nothing. An answer that does
// not come at once is none of a transfer in progress. It is no barrier of raft: a term with one
// has no read fence (fence.go).
func (n *Node) entryNow(most time.Duration) error {
	data, err := encodeBatch(&boardpb.Stamp{Term: n.raft.CurrentTerm()})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(n.ctx, most)
	defer cancel()
	return n.await(ctx, n.raft.Apply(data, most))
}
