package cli

import (
	"cmp"
	"context"
	"slices"

	"raftboard/client"
	"raftboard/client/keynames"
	wirepb "raftboard/transport/pb"
)

// AllWaits reads all pages of a query about the jobs that wait for other items, and joins them into one answer.
func (rem *Remote) AllWaits(ctx context.Context, b *client.Board, q *wirepb.WaitsQuery) (*wirepb.WaitsAnswer, error) {
	all, _, err := b.Waits(ctx, q, rem.Reading())
	for err == nil && all.GetNext() != "" {
		var page *wirepb.WaitsAnswer
		q.After = all.Next
		page, _, err = b.Waits(ctx, q, rem.Reading())
		all.Items, all.Next = append(all.Items, page.GetItems()...), page.GetNext()
		// Only a query for the waits themselves has new waits on each page. A query for the items of one wait repeats that wait on every
		// page.
		if q.List == wirepb.WaitsQuery_LIST_UNSPECIFIED {
			all.Waits = append(all.Waits, page.GetWaits()...)
		}
	}
	return all, Refused(err)
}

// AskedText says whose answer the jobs or the questions of a pattern wait for, or is "". It is only a remark, so it reads one page and ignores an error.
func (con *Console) AskedText(ctx context.Context, b *client.Board, pattern string) string {
	page, _, _ := b.Waits(ctx, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_ASKED, All: true, WithoutValues: true}, client.ReadOptions{})
	rows := slices.DeleteFunc(page.GetItems(), func(row *wirepb.AwaitedRow) bool {
		return !keynames.Match(pattern, row.Key) && !keynames.Match(pattern, cmp.Or(row.Parent, row.Key))
	})
	if len(rows) == 0 {
		return ""
	}
	first := rows[0]
	waiting := first.Parent
	if waiting == "" || first.Unawaited {
		waiting = first.Key
	}
	text := con.Hint("waiting: $item needs an answer from $name, who gives it with: {answer $key}", waiting, first.Assignee, cmp.Or(first.InputRef, first.Key))
	if len(rows) > 1 {
		text += "; without arguments, that command lists the other questions"
	}
	return text
}
