package query

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// An ending tells a loop (a client's session) that one of its leases has ended without its doing, as by a cancel or an expiry.

// The bounds of one EndingsQuery. A holder whose ending exceeds maxEndings hears of it with its next renewal.
const (
	maxEndingsLoops = 256
	maxEndings      = 8192
)

// readEndings lists the endings that the caller's loops have yet to hear of. It includes those that went out with the answer to
// a command without a seq, because a child of the holding process may have sent that command.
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
