package query

import (
	"raftboard/fsm/board"
	"raftboard/fsm/insight"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// standingOfNode is the word for an item whose result or saved work no longer stands, or for a pattern with such items.
// Otherwise it is "".
func standingOfNode(b *state.Board, n *insight.Node) string {
	if n.Counts == nil {
		return marktext.Standing(n.Item())
	}
	p, _ := state.ParsePattern(n.Key)
	switch w := board.WithdrawnOf(b, p); {
	case w.Outdated+w.OutdatedJobs > 0:
		return marktext.WordOutdated
	case w.Invalidated > 0:
		return marktext.WordInvalidated
	}
	return ""
}

// hasIncompleteResult tells whether an item, which may be nil, is done and was made without some of its input.
func hasIncompleteResult(l *boardpb.Lease) bool {
	return l.Status() == boardpb.ItemStatus_ITEM_STATUS_DONE && marktext.IsIncomplete(l, l.Lineage.GetGaps())
}
