package query

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// An ending tells a loop (a client's session) that it has lost a lease, for example because the item was cancelled or the lease
// expired.

// The bounds of one EndingsQuery. If an ending does not fit into the answer, the lease's holder hears of it with its next renewal.
const (
	maxEndingsLoops = 256
	maxEndings      = 8192
)

// readEndings lists the endings that the caller's loops have yet to hear of. The answers to commands carry endings too. But the
// answer to a command without a sequence number does not take an ending off this list. Such a command may have come from a child
// process, so the process that held the lease may not have seen its answer.
func readEndings(b *state.Board, actor *boardpb.Actor, q *wirepb.EndingsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	if len(q.Loops) > maxEndingsLoops {
		return refusal.BadField("loops", fmt.Sprintf("%d loops; at most %d", len(q.Loops), maxEndingsLoops), "ask for fewer at a time")
	}
	out := &wirepb.EndingsAnswer{}
	for _, id := range q.Loops {
		if loop := b.Loop(id); loop != nil && loop.Principal == state.Principal(actor) {
			for _, ended := range loop.Untold {
				if len(out.Ended) < maxEndings && mayReadKey(b, actor, ended.Key) == nil {
					out.Ended = append(out.Ended, ended)
				}
			}
		}
	}
	answer.Answer = &wirepb.ReadResponse_Endings{Endings: out}
	return nil
}
