package steer

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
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
		if hasEnded := slices.Contains([]string{"parked", "cancelled", "outdated", "invalidated"}, row.Status); !hasEnded {
			keys = append(keys, row.Key)
		}
	}
	return keys
}

// noteCancelledChildren names the children that a job has kept after its retry, and that will not run unless they are retried too.
func (a *app) noteCancelledChildren(ctx context.Context, b *client.Board, s selection, total client.Steered) {
	if !s.isKey() || s.DryRun || total.Changed == 0 {
		return
	}
	children, _ := a.remote.AllWaits(ctx, b, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_CHILDREN, Key: s.Pattern, WithoutValues: true, WithoutDone: true})
	var keys []string
	for _, row := range children.GetItems() {
		if row.Status == "cancelled" {
			keys = append(keys, row.Key)
		}
	}
	if n := uint64(len(keys)); n > 0 {
		a.console.Suggest("note: the retry leaves $count cancelled: $keys; to bring one back: {retry-cancelled $key}", countOfChildren(n), firstOf(keys, n), keys[0])
	}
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
	// Below feature level 7, the board leaves them. Unlike Get, this read waits until the change has reached the children.
	query := &wirepb.LeasesQuery{Pattern: before[0], States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_PARKED}}
	if cancelled, _, _ := b.Leases(ctx, query, client.ReadOptions{}); len(cancelled.GetLeases()) > 0 {
		a.console.Warn("note: the job starts afresh, which has cancelled %s: %s", countOfChildren(n), firstOf(before, n))
		return
	}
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
	if assignee == nil {
		return nil
	}
	for key, asked := range a.askedIn(ctx, b, s) {
		if asked != "" && asked != *assignee {
			return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, "a job has asked "+asked+", and takes the answer to "+key+" from nobody else, so nothing was changed",
				a.console.Hint("leave that item out, and let $name answer; or cancel it with {cancel $key}, and let the job ask somebody else", asked, key))
		}
	}
	return nil
}

// askedIn yields the selected items that a job has posted for somebody, each with that name. It ignores errors, because the edit
// meets them too.
func (a *app) askedIn(ctx context.Context, b *client.Board, s selection) iter.Seq2[string, string] {
	return func(yield func(key, asked string) bool) {
		if s.isKey() {
			got, _, _ := b.Get(ctx, s.Pattern, client.ReadOptions{})
			if item := got.GetLease(); item.GetChildOf() != 0 {
				yield(s.Pattern, cmp.Or(item.FirstAssignee, item.Assignee))
			}
			return
		}
		if len(s.Statuses) > 0 && !slices.Contains(s.Statuses, ready) { // an open question is ready
			return
		}
		open, _ := a.remote.AllWaits(ctx, b, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_ASKED, WithoutValues: true})
		for _, row := range open.GetItems() {
			if keynames.Match(s.Pattern, row.Key) && !yield(row.Key, row.Assignee) {
				return
			}
		}
	}
}
