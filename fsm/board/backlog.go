package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// backlogID keeps one producer from making the board skip the items of another.
func backlogID(x *state.Txn, b *boardpb.Backlog) string { return callerOf(x).principal + "!" + b.Id }

func isComplete(b *boardpb.Backlog) bool { return b.Offset >= b.Total }

// isForgotten is also true of a time too far ahead, which a restore brought from another cluster.
func isForgotten(now int64, b *boardpb.Backlog) bool {
	return isComplete(b) && (b.UntilTMs <= now || b.UntilTMs > now+state.BacklogKeptMs)
}

// backlogProgress is how many items of a list the board has taken.
func backlogProgress(x *state.Txn, b *boardpb.Backlog) uint64 {
	if b == nil {
		return 0
	}
	id := backlogID(x, b)
	for _, known := range x.Backlogs() {
		if known.Id == id && !isForgotten(x.T(), known) {
			return known.Offset
		}
	}
	return 0
}

// saveBacklogProgress keeps a complete list only where done items go by themselves. Its producer may die
// before it hears the last answer, and the keys would then not show a second run what was posted.
func saveBacklogProgress(x *state.Txn, b *boardpb.Backlog, reached uint64) {
	record := &boardpb.Backlog{Id: backlogID(x, b), Offset: reached, Total: b.Total}
	if !isComplete(record) {
		record.UntilTMs = x.T() + state.BacklogIdleMs
	} else if x.Schema().Retains() {
		record.UntilTMs = x.T() + state.BacklogKeptMs
	}
	list := slices.DeleteFunc(append(slices.Clone(x.Backlogs()), record), func(known *boardpb.Backlog) bool {
		return known != record && known.Id == record.Id || isForgotten(x.T(), known)
	})
	if len(list) > state.MaxBacklogs {
		oldest := max(0, slices.IndexFunc(list, isComplete))
		list = slices.Delete(list, oldest, oldest+1)
	}
	x.PutBacklogs(list)
}

// backlogUnderWay tells whether a producer may still come back to post the rest of its list.
func backlogUnderWay(x *state.Txn) bool {
	return slices.ContainsFunc(x.Backlogs(), func(b *boardpb.Backlog) bool {
		return !isComplete(b) && x.T() < b.UntilTMs && b.UntilTMs <= x.T()+state.BacklogIdleMs
	})
}

// BacklogsOf lists how far the lists of one producer have got.
func BacklogsOf(b *state.Board, principal string) (own []*boardpb.Backlog) {
	for _, known := range b.Backlogs() {
		if id, found := strings.CutPrefix(known.Id, principal+"!"); found && !isForgotten(b.T(), known) {
			own = append(own, &boardpb.Backlog{Id: id, Offset: known.Offset, Total: known.Total})
		}
	}
	return own
}
