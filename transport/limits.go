package transport

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
)

// The bounds of one server. None of them changes what a command does: they decide only
// whether it is let in (DESIGN §10). Numbers that change a result are constants of
// fsm/state or replicated settings.
const (
	maxMessageBytes = 4 << 20  // one gRPC message, both ways
	maxRequestBytes = 1 << 20  // one command or query
	maxHeaderBytes  = 64 << 10 // of one call, read before anybody knows whose it is

	// unavailableAfter bounds how long a call waits for a leader and a majority (SPEC F-9:
	// an answer within 5 s). The rest of the 5 s belongs to the way back.
	unavailableAfter = 4500 * time.Millisecond
	// defaultCallTimeout is the deadline of a mutation that names none (ECOSYSTEM §3).
	defaultCallTimeout = 10 * time.Second
	// maxCallTimeout is the longest deadline a call on a session may ask for.
	maxCallTimeout = 10 * time.Minute
)

// The bounds of one message with several answers.
const (
	maxPacked      = 256
	maxPackedBytes = 1 << 20
	packedExtra    = 8 // tag and length of one
)

// The time limits that several ports share.
const (
	handshakeTimeout = 5 * time.Second
	connAge          = 30 * time.Minute
	slowAfter        = 10 * time.Second // a reader that takes nothing for so long is cut off
	finishCalls      = 10 * time.Second // for calls that run when nothing new is let in any more
)

// streamAge is when a session or a watch is asked to open anew. It is shorter than what
// the connection is granted, so that no call is cut in the middle (ECOSYSTEM §3).
const streamAge = 30 * time.Minute

// gate counts what is inside and turns away what would exceed its limit.
type gate struct {
	what    string
	most    int64
	inside  atomic.Int64
	refused atomic.Uint64
}

func newGate(what string, most int) *gate { return &gate{what: what, most: int64(most)} }

// enter lets one in and answers nil, or answers the refusal. Who got in must leave.
func (g *gate) enter() *boardpb.Result {
	if n := g.inside.Add(1); n <= g.most {
		return nil
	}
	g.inside.Add(-1)
	g.refused.Add(1)
	r := refuse(boardpb.Code_CODE_LIMIT_REQUESTS,
		fmt.Sprintf("this node already has %d %s; that is its limit", g.most, g.what),
		"wait and repeat, or ask another node")
	r.Got, r.Limit = uint64(g.most)+1, uint64(g.most)
	r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, retryAfterMs
	return r
}

func (g *gate) leave() { g.inside.Add(-1) }

// pause waits, and says whether there is still time.
func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
