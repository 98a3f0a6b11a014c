package client

import (
	"context"
	"errors"
	"iter"

	wirepb "raftboard/transport/pb"
)

// Group reads one group of a rule that has limits for each group (QueueSet.Each): its limits, what it has spent, and the counts of its
// items. A group that the board has never seen has the default limits. A token needs to reach only the keys of that group.
//
//	row, _, err := board.Group(ctx, "jobs/*/**", "acme", client.ReadOptions{})
//	if err == nil && row.Rule.HasBudgetLeft() { … }
func (b *Board) Group(ctx context.Context, pattern, name string, opts ReadOptions) (*wirepb.RuleRow, Read, error) {
	if name == "" {
		return nil, Read{}, errors.New("client: Group needs the name of a group; Groups lists them all")
	}
	page, at, err := b.GroupsPage(ctx, pattern, &wirepb.GroupsQuery{Group: name}, opts)
	if err != nil {
		return nil, at, err
	}
	return page.Groups[0], at, nil
}

// GroupsPage reads one page of [Board.Groups]. Its Next is the After of the following page, or "" on the last.
func (b *Board) GroupsPage(ctx context.Context, pattern string, q *wirepb.GroupsQuery, opts ReadOptions) (*wirepb.GroupsPage, Read, error) {
	if q == nil {
		q = &wirepb.GroupsQuery{}
	}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Rules{Rules: &wirepb.RulesQuery{Pattern: pattern, Groups: q}}})
	if err == nil && resp.GetRules().GetGroups() == nil {
		err = errors.New("client: this node is too old to have limits for each group; upgrade the cluster")
	}
	return resp.GetRules().GetGroups(), at, err
}

// Groups yields the groups of a rule by name: those with ready or running items, with limits of their own, or with something in the
// window of a rate or a budget. It reads a page at a time, and ends after an error.
func (b *Board) Groups(ctx context.Context, pattern string, opts ReadOptions) iter.Seq2[*wirepb.RuleRow, error] {
	return func(yield func(*wirepb.RuleRow, error) bool) {
		for after, more := "", true; more; more = after != "" {
			page, _, err := b.GroupsPage(ctx, pattern, &wirepb.GroupsQuery{After: after}, opts)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, row := range page.Groups {
				if !yield(row, nil) {
					return
				}
			}
			after = page.Next
		}
	}
}
