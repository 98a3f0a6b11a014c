package steer

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
	wirepb "raftboard/transport/pb"
)

// This file has the notes that retry and edit print about a job that has posted children or waited for items.
// Such a job can start afresh: it then forgets its stored steps and its children.

// unfinishedChildren lists the children of a single item that may still run. It only feeds a note, so it ignores an error.
func (a *app) unfinishedChildren(ctx context.Context, b *client.Board, s selection) (keys []string) {
	if !s.isKey() || s.DryRun {
		return nil
	}
	children, _ := a.remote.AllWaits(ctx, b, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_CHILDREN, Key: s.Pattern, WithoutValues: true, WithoutDone: true})
	for _, row := range children.GetItems() {
		if row.Status != "parked" && row.Status != "cancelled" {
			keys = append(keys, row.Key)
		}
	}
	return keys
}

// noteEarlierChildren names the children that a job had before a change, if the change has made it start afresh.
// The job has then forgotten them, so the user could not list them later.
func (a *app) noteEarlierChildren(ctx context.Context, b *client.Board, s selection, before []string) {
	if len(before) == 0 {
		return
	}
	now, _, err := b.Waits(ctx, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_CHILDREN, Key: s.Pattern, WithoutValues: true, Limit: 1}, client.ReadOptions{})
	if err != nil || len(now.Items) > 0 {
		return
	}
	n := uint64(len(before))
	a.console.Suggest("note: the job starts afresh, which leaves $count unfinished: $keys; to stop one: {cancel $key}",
		countOfChildren(n), firstOf(before, n), before[0])
}

// keptFailures returns the rows of `raftboard why` about a parked job's failed waits, which the job would remember after a
// retry. It only feeds a note, so it ignores an error.
func keptFailures(ctx context.Context, b *client.Board, items client.Selection) []*wirepb.WhyRow {
	if items.Pattern == "" || strings.Contains(items.Pattern, "*") {
		return nil
	}
	why, _, _ := b.Why(ctx, items.Pattern, client.ReadOptions{})
	return slices.DeleteFunc(why.GetRows(), func(row *wirepb.WhyRow) bool { return row.What != leaseinfo.WhyKeeps })
}

func (a *app) noteKeptFailures(kept []*wirepb.WhyRow, total client.Steered) {
	if total.Changed == 0 {
		return
	}
	for _, row := range kept {
		a.console.Warn("note: %s: %s", row.About, a.console.WhyCommand(row))
	}
}

// refuseOtherAssignee refuses to pass a job's child on to another name, because the job would not take that name's answer.
func (a *app) refuseOtherAssignee(ctx context.Context, b *client.Board, s selection, assignee *string) error {
	if assignee == nil || !s.isKey() {
		return nil
	}
	got, _, _ := b.Get(ctx, s.Pattern, client.ReadOptions{}) // the edit meets the same error, and reports it
	item := got.GetLease()
	asked := cmp.Or(item.GetFirstAssignee(), item.GetAssignee())
	if item.GetChildOf() == 0 || asked == "" || asked == *assignee {
		return nil
	}
	return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, "a job has asked "+asked+", and takes an answer from nobody else, so "+s.Pattern+" was not changed",
		a.console.Hint("let $name answer; or cancel the question with {cancel $key}, and let the job ask somebody else", asked, s.Pattern))
}
