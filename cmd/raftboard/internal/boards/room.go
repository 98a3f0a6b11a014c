package boards

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

// printRoom shows who uses the board's room, and how to remove the largest use.
func (a *app) printRoom(ctx context.Context) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	s, read, err := b.StatsWithRoom(ctx, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	t := &render.Table{Columns: render.Cols("PRINCIPAL", "NAMESPACE", "SIZE", "RECORDS", "LARGEST KEY", "ITS SIZE"),
		Title: fmt.Sprintf("BOARD %s   %s   counts %s against the memory budget", a.g.Board, render.Bytes(s.GetLiveBytes()), render.Bytes(s.GetMemoryBytes()))}
	view := render.View{Table: t}
	for _, u := range s.GetRoomUses() {
		size := ""
		if u.GetLargestKey() != "" {
			size = render.Bytes(u.GetLargestKeyBytes())
		}
		t.Row(u.GetPrincipal(), u.GetNamespace(), render.Bytes(u.GetBytes()), cli.Num(u.GetRecords()), u.GetLargestKey(), size)
		view.Names = append(view.Names, u.GetPrincipal())
	}
	view.Object = render.From(jsonform.RoomUses(a.g.Board, read.Rev, s))
	if err := a.console.Out.Print(view); err != nil || a.console.Out.Machine() {
		return err
	}
	a.printBudgets(ctx)
	if len(s.GetRoomUses()) == 0 {
		if read.Rev > s.GetOldestRev() {
			a.console.Suggest("the board has no values, but its events count as memory; {board-compact $rev} gives them up", read.Rev+1)
		}
		return nil
	}
	largest := s.GetRoomUses()[0]
	a.console.Warn("to remove what takes most: %s", a.howToRemove(ctx, largest, read.Rev))
	if a.hasToken(ctx, largest.GetPrincipal()) {
		a.console.Suggest("to stop $principal, revoke its credentials, which {token-list} shows", largest.GetPrincipal())
	}
	return nil
}

// hasToken tells whether the principal has a credential. It is false if the cluster cannot be asked, because only a suggestion depends
// on it.
func (a *app) hasToken(ctx context.Context, principal string) bool {
	c, err := a.remote.Connect(ctx)
	if err != nil {
		return false
	}
	answer, _ := c.Boards(ctx)
	return slices.ContainsFunc(answer.GetCluster().GetCredentials(), func(c *boardpb.Credential) bool { return c.Principal == principal })
}

// sizeAndLimit returns a text such as "3 MiB of 1 GiB". If a budget of the cluster sets the limit, the text names it, because the
// limit then moves with the other boards. If that budget is used up, the limit is just the present size, and is left out.
func sizeAndLimit(board *wirepb.DescribeAnswer) string {
	bytes, limit := board.GetHead().GetLiveBytes(), jsonform.LimitBytes(board)
	size := render.Bytes(bytes)
	if isOwnLimit := limit == jsonform.EffectiveSettings(board.GetHead().GetSettings()).GetMaxBoardBytes(); isOwnLimit {
		return size + " of " + render.Bytes(limit)
	}
	budget := "the cluster's memory budget"
	if room := board.GetRoom(); room.DiskBytes != nil && room.GetDiskBytes() <= room.GetBudgetBytes() {
		budget = "the cluster's disk budget"
	}
	if limit > bytes {
		return size + " of " + render.Bytes(limit) + ", limited by " + budget
	}
	return size + ", and " + budget + " is used up"
}

// printBudgets prints the cluster's budgets after a table of sizes. It uses standard error, so that standard output has only the table.
func (a *app) printBudgets(ctx context.Context) {
	const ofThisNodeOnly = true
	status, err := a.remote.AskStatus(ctx, ofThisNodeOnly)
	if err != nil {
		a.console.Warn("note: the cluster's budgets are not shown: %v", err)
	}
	for _, line := range cli.BudgetLines(status) {
		a.console.Warn("%s", line)
	}
}

// howToRemove names the commands by which an operator frees the room of one row of stats --room. A deleted
// value stays as history until a compaction.
func (a *app) howToRemove(ctx context.Context, u *wirepb.RoomUse, rev uint64) string {
	switch {
	case u.GetNamespace() == state.TranscriptUse && u.GetLargestKey() == "":
		return "raftboard transcript archive --help says how to remove messages"
	case u.GetNamespace() == boardpb.StepsUse:
		return a.console.Hint("steps go when their item is done or removed; {why $key} shows what that one waits for", u.GetLargestKey())
	case u.GetMode() == boardpb.Mode_MODE_APPEND:
		return a.console.Hint("{delete $key} removes that key with all its items", u.GetLargestKey())
	case u.GetMode() == boardpb.Mode_MODE_LEASED:
		return a.howToRemoveItems(ctx, u.GetNamespace())
	case u.GetMode() == boardpb.Mode_MODE_OWNED:
		segments := strings.Split(u.GetNamespace(), "/")
		segments[slices.Index(segments, "*")] = u.GetPrincipal() // the first such segment names the owner
		return a.console.Hint("{purge-done $pattern} removes those keys", strings.Join(segments, "/"))
	}
	return a.console.Hint("{board-compact $rev} gives up earlier versions", rev+1)
}

func (a *app) howToRemoveItems(ctx context.Context, namespace string) string {
	described, err := a.remote.Describe(ctx)
	if err != nil {
		a.console.Warn("note: the items were not counted: %v", err)
	}
	counts := slices.DeleteFunc(slices.Clone(described.GetCounts()), func(c *boardpb.NamespaceCounts) bool { return c.Pattern != namespace })
	return a.console.Hint(cmp.Or(nextstep.RemoveItems(counts, "$pattern"), "{purge-done $pattern} removes the finished items"), namespace)
}
