package client

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/transport/transfer"
)

// claimWindow bounds the bytes of the claims and completions that a client has in flight. A grant brings the item's value, and
// nobody can renew the lease before the grant has arrived. With hundreds of grants on a slow link, the leases would expire on the
// way. The window grows while answers come quickly, so it does not hold a fast link back.
type claimWindow struct {
	expected atomic.Int64 // bytes of values in the recent answers

	mu sync.Mutex
	// grown is how many bytes the window has beyond leastClaimWindow, and used is how many are in flight.
	grown   int
	used    int
	failing bool            // the last call got no answer
	line    []*windowWaiter // the calls that wait for room, in the order of arrival
}

const (
	leastClaimWindow = 512 << 10
	mostClaimWindow  = 64 << 20
	lightClaim       = 2 << 10         // bytes below which a call does not count
	claimTransitTime = 2 * time.Second // a call that takes longer shrinks the window
)

type windowWaiter struct {
	bytes    int
	admitted chan struct{}
}

// weigh estimates the bytes that a command and its answer will take. It returns 0 for one that need not wait for the window.
func (w *claimWindow) weigh(cmd *boardpb.Command) int {
	bytes := len(cmd.GetComplete().GetResult())
	for _, step := range cmd.GetWorkBatch().GetSteps() {
		bytes += len(step.GetComplete().GetResult())
	}
	if cmd.WithReport != nil {
		bytes += proto.Size(cmd.WithReport)
	}
	if takesItems(cmd) {
		bytes += int(w.expected.Load())
	}
	if bytes < lightClaim {
		return 0
	}
	return bytes
}

func takesItems(cmd *boardpb.Command) bool {
	return cmd.GetLockPaths() == nil && cmd.GetPhaseLock() == nil && grants(cmd)
}

// note learns from the leases of an answer how large the next answers will be.
func (w *claimWindow) note(leases []*Lease) {
	var bytes int64
	for _, lease := range leases {
		bytes += int64(len(lease.value))
	}
	// The estimate rises at once, and falls by at most an eighth with each answer. Very small values are not worth tracking.
	if before := w.expected.Load(); len(leases) > 0 && max(bytes, before) >= lightClaim/2 {
		w.expected.Store(max(bytes, before*7/8))
	}
}

// enterWindow waits for room, in the order of arrival. The wait counts against a timeout only while calls fail.
func (c *Client) enterWindow(ctx context.Context, bytes int) error {
	w := &c.claims
	me := &windowWaiter{bytes, make(chan struct{})}
	w.mu.Lock()
	w.line = append(w.line, me)
	w.admitLocked()
	w.mu.Unlock()
	if concurrent.Closed(me.admitted) {
		return nil
	}
	ctx, cancel := c.withCallTimeout(ctx)
	defer cancel()
	for {
		// Wake up when the call is admitted, and otherwise after each transfer.Step to see whether calls fail.
		err := c.restUntil(ctx, transfer.Step, me.admitted)
		w.mu.Lock()
		admitted := concurrent.Closed(me.admitted)
		failing := w.failing
		if err != nil && !admitted {
			w.line = slices.DeleteFunc(w.line, func(other *windowWaiter) bool { return other == me })
		}
		w.mu.Unlock()
		switch {
		case admitted:
			return nil
		case err != nil:
			return unanswered(boardpb.Proposed_PROPOSED_NO, err, "earlier claims and results of this client still wait for their answers")
		case !failing:
			// The earlier calls get their answers, so the time waited so far does not count against the timeout.
			transfer.Excuse(ctx)
		}
	}
}

// leave gives the room of a call back, and adapts the window to how long the call took.
func (w *claimWindow) leave(bytes int, took time.Duration, ans answer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failing = ans.result == nil
	switch {
	case took > claimTransitTime:
		w.grown = max(w.grown-bytes/2, 0)
	case len(w.line) > 0 && ans.result.GetOutcome() == boardpb.Outcome_OUTCOME_OK:
		w.grown = min(w.grown+bytes, mostClaimWindow)
	}
	w.used -= bytes
	w.admitLocked()
}

func (w *claimWindow) admitLocked() {
	for len(w.line) > 0 && w.used < leastClaimWindow+w.grown {
		w.used += w.line[0].bytes
		close(w.line[0].admitted)
		w.line = w.line[1:]
	}
}
