package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
)

// EndedElsewhere asks the board whether another process has completed, failed or released the item under this
// lease, as a command can that was given the lease's loop and generation. If so, the lease's Context ends, and
// [Board.Work] and [Lease.Finish] send nothing more for it and report the same Attempt, whatever the work returned.
// It returns false if the lease lives, if it was lost, or if the board does not answer within a few seconds.
func (l *Lease) EndedElsewhere(ctx context.Context) (Attempt, bool) {
	if ended := l.elsewhere.Load(); ended != nil {
		return *ended, true
	}
	record := l.record(ctx)
	for _, p := range record.GetPrevious() {
		switch p.EndedBy {
		case boardpb.EndedBy_ENDED_BY_COMPLETED, boardpb.EndedBy_ENDED_BY_FAILED, boardpb.EndedBy_ENDED_BY_RELEASED:
			if p.Generation == l.Generation() {
				ended, _ := l.attemptIn(record)
				l.elsewhere.Store(&ended)
				l.finish()
				return ended, true
			}
		}
	}
	return Attempt{}, false
}
