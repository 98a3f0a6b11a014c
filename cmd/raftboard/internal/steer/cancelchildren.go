package steer

import (
	"context"
	"fmt"
	"slices"

	"raftboard/client"
	"raftboard/fsm/board"
	wirepb "raftboard/transport/pb"
)

func countOfChildren(n uint64) string {
	if n == 1 {
		return "1 child"
	}
	return fmt.Sprint(n, " children")
}

// noteChildren names the items that go on although the job that posted or awaited them is cancelled. withChildren says that --children
// was given.
func (a *app) noteChildren(ctx context.Context, b *client.Board, s selection, total client.Steered, withChildren bool) {
	parent := "KEY"
	if s.isKey() {
		parent = s.Pattern
	}
	switch {
	case total.ChildrenUnknown:
		a.console.Suggest("note: it is not known whether children are left; {waits $key --children} lists them", parent)
	case total.ChildrenLeft == 0:
	// Without --children, noteMarkedChildren prints the notes. With the flag, or if that function fails, one note names all that is
	// left.
	case withChildren || !a.noteMarkedChildren(ctx, b, s):
		a.noteOthers(total.ChildrenLeftKeys(), total.ChildrenLeft)
	}
}

// noteMarkedChildren prints two notes: one for the job's children, which --children would cancel, and one for
// the other items that it waited for. It returns false if it cannot read them.
func (a *app) noteMarkedChildren(ctx context.Context, b *client.Board, s selection) bool {
	left, err := a.remote.AllWaits(ctx, b, &wirepb.WaitsQuery{List: wirepb.WaitsQuery_LIST_LEFT, Key: s.Pattern, WithoutValues: true})
	if err != nil {
		return false
	}
	isChild := map[string]bool{}
	for _, row := range left.Items {
		isChild[row.Key] = isChild[row.Key] || row.Child
	}
	var children, others []string
	for key, marked := range isChild {
		if marked {
			children = append(children, key)
		} else {
			others = append(others, key)
		}
	}
	if n := uint64(len(children)); n > 0 {
		count, keys := countOfChildren(n), firstOf(children, n)
		if s.isKey() {
			a.console.Suggest("note: that leaves $count unfinished: $keys; to cancel those too: {cancel $key --children}", count, keys, s.Pattern)
		} else {
			a.console.Suggest("note: that leaves $count unfinished: $keys; to cancel those too: {cancel $pattern --status cancelled --children}",
				count, keys, s.Pattern)
		}
	}
	a.noteOthers(others, uint64(len(others)))
	return true
}

func (a *app) noteOthers(keys []string, count uint64) {
	if len(keys) > 0 {
		names := firstOf(keys, count)
		a.console.Suggest("note: what the job waited for stays in the queue: $keys; if nothing else needs an item: {cancel $key}", names, keys[0])
	}
}

func firstOf(keys []string, count uint64) string {
	const named = 10
	slices.Sort(keys)
	return board.SomeOf(keys[:min(len(keys), named)], count)
}
