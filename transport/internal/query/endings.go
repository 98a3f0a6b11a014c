package query

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// The bounds of one EndingsQuery. The holders of endings beyond the second one hear of them with their next renewal.
const (
	maxEndingsLoops = 256
	maxEndings      = 8192
)

// readEndings also shows the endings that a command without a seq has been told, because that command may have
// come from a child of the process that holds the lease.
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
