package limits

import (
	"fmt"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/refusal"
)

// The bounds of one server. None of them changes what a command does: they decide only
// whether it is let in (DESIGN §10). Numbers that change a result are constants of
// fsm/state or replicated settings.
const (
	MaxMessageBytes = 4 << 20  // one gRPC message, both ways
	MaxRequestBytes = 1 << 20  // one command or query
	MaxHeaderBytes  = 64 << 10 // of one call, read before anybody knows whose it is

	// UnavailableAfter bounds how long a call waits for a leader and a majority (SPEC F-9:
	// an answer within 5 s). The rest of the 5 s belongs to the way back.
	UnavailableAfter = 4500 * time.Millisecond
	// DefaultCallTimeout is the deadline of a call on a session, if the caller names no deadline.
	DefaultCallTimeout = 10 * time.Second
	// MaxCallTimeout is the longest deadline a call on a session may ask for.
	MaxCallTimeout = 10 * time.Minute
)

// The bounds of one message with several answers.
const (
	MaxPacked      = 256
	MaxPackedBytes = 1 << 20
	PackedExtra    = 8 // the tag and the length of one answer
)

// ReceiveWindow is how many unread bytes a node takes on a gRPC stream or connection. It is fixed, because gRPC
// otherwise measures the link with a ping after almost every message, which doubles the packets of a call.
const ReceiveWindow = 1 << 20

// The time limits that several ports share.
const (
	HandshakeTimeout = 5 * time.Second
	ConnAge          = 30 * time.Minute
	SlowAfter        = 10 * time.Second // a reader that takes nothing for so long is cut off
	FinishCalls      = 10 * time.Second // for the calls that still run when a node or a stream takes no new ones
)

// StreamAge is the age at which the client of a session or a watch is asked to open a new stream. A connection may last longer
// than that (ConnAge plus a grace period), so that no call is cut in the middle.
const StreamAge = 30 * time.Minute

// A Gate bounds how many calls or streams of one kind run at once.
type Gate struct {
	what    string
	most    int64
	Inside  atomic.Int64
	Refused atomic.Uint64
}

func NewGate(what string, most int) *Gate { return &Gate{what: what, most: int64(most)} }

// Enter admits one more and returns nil, or returns the refusal. A caller that was admitted must call Leave.
func (g *Gate) Enter() *boardpb.Result {
	if n := g.Inside.Add(1); n <= g.most {
		return nil
	}
	g.Inside.Add(-1)
	g.Refused.Add(1)
	r := refusal.New(boardpb.Code_CODE_LIMIT_REQUESTS,
		fmt.Sprintf("this node already has %d %s; that is its limit", g.most, g.what),
		"wait and repeat, or ask another node")
	r.Got, r.Limit = uint64(g.most)+1, uint64(g.most)
	r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, refusal.RetryAfterMs
	return r
}

func (g *Gate) Leave() { g.Inside.Add(-1) }
