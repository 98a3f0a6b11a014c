package query

import (
	"raftboard/fsm/insight"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

func readTree(b *state.Board, q *wirepb.TreeQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	tree, next, refused := treeFor(b, q)
	if refused != nil {
		return refused
	}
	out := &wirepb.TreeAnswer{Next: next, Top: tree.Top, TopRemoved: tree.TopRemoved, Limited: b.Scope() != nil}
	for _, row := range tree.Rows {
		out.Rows = append(out.Rows, treeRow(row))
	}
	answer.Answer = &wirepb.ReadResponse_Tree{Tree: out}
	return nil
}

func treeFor(b *state.Board, q *wirepb.TreeQuery) (tree insight.Tree, next string, refused *boardpb.Result) {
	if q.GetKey() == "" {
		tree.Rows, next, refused = insight.TreesOf(b, q.GetPattern(), q.GetAfter(), q.GetLimit())
		return tree, next, refused
	}
	pages := insight.TreePages{Open: map[string]string{q.Key: q.After}, Limit: q.Limit, NotDone: q.NotDone}
	for _, branch := range q.Open {
		pages.Open[branch.GetKey()] = branch.GetAfter()
	}
	if tree, refused = insight.TreeOf(b, q.Key, pages); refused != nil {
		return tree, "", refused
	}
	return tree, tree.Rows[0].Next, nil
}

func treeRow(row *insight.TreeRow) *wirepb.TreeRow {
	l := row.Item
	out := &wirepb.TreeRow{Key: l.Key, Depth: row.Depth, Status: l.Status(), Standing: marktext.Standing(l), Incomplete: hasIncompleteResult(l),
		Wait: l.Wait, Sleeping: l.Sleeping, Forgotten: lineage.IsForgotten(l), Shared: l.ChildOf == leaseinfo.Adopted,
		Own: row.Own, Counts: row.Counts, Sums: row.Sums, Partial: row.Partial, Children: row.Children, Next: row.Next}
	switch {
	case row.LostSome:
		out.Removed = wirepb.TreeRow_REMOVED_SOME
	case row.LostPerhaps:
		out.Removed = wirepb.TreeRow_REMOVED_PERHAPS
	}
	return out
}
