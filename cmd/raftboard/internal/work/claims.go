package work

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/landnote"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

type claimsFlags struct {
	mine, reclaimable, free, parked, cancelled, done, outdated, all, watch bool
	holder                                                                 string
	expiring                                                               time.Duration
	limit                                                                  uint32
}

func (a *app) claimsCommand() *cobra.Command {
	var f claimsFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "claims [PATTERN]", Short: "List who holds which items, and for how much longer",
		Long: `Without flags it lists held and parked items, and leases that ran out. It only counts the
items that are unclaimed or cancelled. For a worker's item it also shows the host, the progress and
the last line. AGE is the time since the attempt began, and QUIET the time since it last printed.`,
		Example: `raftboard claims
raftboard claims 'claims/**' --all`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if c.Flags().Changed("expiring") && f.expiring <= 0 {
				return exitcode.Usagef("--expiring 30s", "--expiring %v must be above zero", f.expiring)
			}
			byOneState := f.free || f.done || f.reclaimable // --parked may be combined with --cancelled
			if f.all && (byOneState || f.parked) {
				return exitcode.Usagef("leave out one of them", "--all excludes --free, --parked, --done and --reclaimable")
			}
			if f.cancelled && (byOneState || f.all) {
				return exitcode.Usagef("leave out one of them", "--cancelled excludes --all, --free, --done and --reclaimable")
			}
			byOtherStatus := byOneState || f.parked || f.cancelled
			if f.outdated && (byOtherStatus || f.all) {
				return exitcode.Usagef("leave out one of them", "--outdated excludes --all, --free, --parked, --cancelled, --done and --reclaimable")
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			pattern := cli.AsPattern(cli.First(args))
			for {
				if err := a.claims(ctx, b, pattern, f); err != nil || !f.watch {
					return a.remote.WithinKeys(ctx, "{claims $pattern}", args, err)
				}
				if err := concurrent.Sleep(ctx, time.Second); err != nil {
					return err
				}
			}
		}})
	c.Flags().BoolVar(&f.mine, "mine", false, "list only the leases that you hold")
	c.Flags().StringVar(&f.holder, "holder", "", "list only the leases held under this name")
	c.Flags().DurationVar(&f.expiring, "expiring", 0, "list only the leases that end within this time")
	c.Flags().BoolVar(&f.reclaimable, "reclaimable", false, "list only the leases that ran out, oldest first")
	c.Flags().BoolVar(&f.free, "free", false, "list only unfinished items that nobody holds: ready, delayed or blocked")
	c.Flags().BoolVar(&f.parked, "parked", false, "list only the parked items")
	c.Flags().BoolVar(&f.cancelled, "cancelled", false, "list only the cancelled items")
	c.Flags().BoolVar(&f.done, "done", false, "list only the finished items")
	c.Flags().BoolVar(&f.outdated, "outdated", false, "list only the outdated items, which wait to be redone or accepted")
	c.Flags().BoolVar(&f.all, "all", false, "list the items in every state, and count them")
	a.console.LimitFlag(c, &f.limit, "limit", 1000, "list at most this many items")
	c.Flags().BoolVarP(&f.watch, "watch", "w", false, "refresh the list every second until interrupted")
	c.ValidArgsFunction = a.completer.Claims
	return c
}

// queries turns the flags into queries. Without flags, they ask for held and parked items, and for leases that ran out.
func (f *claimsFlags) queries(pattern, me string) []*wirepb.LeasesQuery {
	base := func(states ...boardpb.LeaseState) *wirepb.LeasesQuery {
		q := &wirepb.LeasesQuery{Pattern: pattern, Holder: f.holder, ExpiringWithinMs: f.expiring.Milliseconds(), States: states}
		if f.mine {
			q.Holder = me
		}
		return q
	}
	expired := base()
	expired.Reclaimable, expired.ExpiringWithinMs = true, 0
	switch {
	case f.all, f.outdated:
		q := base(boardpb.LeaseState_LEASE_STATE_FREE, boardpb.LeaseState_LEASE_STATE_HELD,
			boardpb.LeaseState_LEASE_STATE_PARKED, boardpb.LeaseState_LEASE_STATE_DONE)
		q.Outdated = f.outdated
		return []*wirepb.LeasesQuery{q}
	case f.reclaimable:
		return []*wirepb.LeasesQuery{expired}
	case f.free:
		return []*wirepb.LeasesQuery{base(boardpb.LeaseState_LEASE_STATE_FREE)}
	case f.parked, f.cancelled:
		return []*wirepb.LeasesQuery{base(boardpb.LeaseState_LEASE_STATE_PARKED)}
	case f.done:
		return []*wirepb.LeasesQuery{base(boardpb.LeaseState_LEASE_STATE_DONE)}
	case f.mine, f.holder != "", f.expiring > 0:
		return []*wirepb.LeasesQuery{base(boardpb.LeaseState_LEASE_STATE_HELD)}
	}
	return []*wirepb.LeasesQuery{base(boardpb.LeaseState_LEASE_STATE_HELD),
		base(boardpb.LeaseState_LEASE_STATE_PARKED), expired}
}

// byStatus tells whether a flag replaces the default choice of statuses.
func (f *claimsFlags) byStatus() bool {
	return f.free || f.parked || f.cancelled || f.done || f.reclaimable || f.outdated || f.all
}

// lists tells whether the flags ask for an item. The queries cannot separate parked items from cancelled ones, because
// the board stores both in the same state.
func (f *claimsFlags) lists(l *boardpb.Lease) bool {
	if f.outdated { // a node of an earlier release ignores that filter
		return marktext.Standing(l) == marktext.WordOutdated && !marktext.IsMoot(l)
	}
	switch l.Status() {
	case boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		return f.cancelled || f.all
	case boardpb.ItemStatus_ITEM_STATUS_PARKED:
		return f.parked || !f.cancelled
	}
	return true
}

// claims prints the list once.
func (a *app) claims(ctx context.Context, b *client.Board, pattern string, f claimsFlags) error {
	list := &claimList{flags: f, counting: f.all && !a.console.Out.Machine() && !a.console.Out.NoHeaders, counts: map[string]int{}}
	list.pages = spool.NewSorted[*wirepb.ReadResponse](a.console.NoteNoDisk)
	defer list.pages.Close()
	me := ""
	if f.mine {
		var err error
		if me, err = a.remote.Me(ctx); err != nil {
			return err
		}
	}
	if err := a.readClaims(ctx, b, f.queries(pattern, me), list); err != nil {
		return err
	}
	defer a.console.SayRev(list.rev)
	if list.more {
		defer a.console.Warn("more leases: a larger --limit shows them")
	}
	if f.watch && !a.console.Out.Machine() && a.console.StdoutTerminal {
		_, _ = fmt.Fprint(a.console.Stdout, "\x1b[H\x1b[2J") // clear the screen for each refresh
	}
	if !a.console.Out.Machine() && !f.byStatus() {
		defer a.mentionUnclaimed(ctx, b, pattern)
	}
	if err := a.printClaims(list, f.emptyText(pattern)); err != nil {
		return err
	}
	if !list.counting || len(list.counts) == 0 {
		return nil
	}
	return a.console.Out.Print(render.View{Text: countsLine(list.counts)})
}

// emptyText is printed in place of a table without rows.
func (f *claimsFlags) emptyText(pattern string) string {
	switch {
	case f.byStatus():
		return "no such items"
	case pattern != "":
		return "nothing is claimed; --free and --done show the other items"
	}
	return "nothing is claimed"
}

// claimList collects the items that claims prints.
type claimList struct {
	flags claimsFlags
	// pages has the rows to print, each page with the board's time. They wait here because a table's columns depend on all of them.
	pages   *spool.Sorted[*wirepb.ReadResponse]
	rows    uint32
	running bool   // the board knows where one of the items runs
	rev     uint64 // of the newest page
	more    bool   // an item was found beyond --limit

	// With --all, a table for people ends with the number of items in each status. These counts go on past --limit.
	counting bool
	counts   map[string]int
}

// wantsPages tells whether a further page could change what is printed.
func (l *claimList) wantsPages() bool { return !l.more || l.counting }

// pageLimit is the number of rows to ask for: a full page if whole is set, and otherwise those that --limit still allows.
func (l *claimList) pageLimit(whole bool) uint32 {
	if whole {
		return cli.ListPage
	}
	const mostRows = 1000
	room := l.flags.limit - l.rows
	return min(room, mostRows-1) + 1 // one beyond the limit shows whether there are more
}

// addPage counts the rows that the flags ask for, and lists them up to --limit. It tells whether the page also had
// a row that the flags do not ask for.
func (l *claimList) addPage(page *wirepb.LeasesAnswer, read client.Read) (passedOver bool, _ error) {
	l.rev = max(l.rev, read.Rev)
	listed := &wirepb.LeasesAnswer{}
	for _, row := range page.GetLeases() {
		if !l.flags.lists(row.GetLease()) {
			passedOver = true
			continue
		}
		l.counts[marktext.StatusWord(row.GetLease())]++
		l.more = l.rows == l.flags.limit
		if l.more {
			continue
		}
		l.rows++
		l.running = l.running || row.Running != nil
		listed.Leases = append(listed.Leases, row)
	}
	return passedOver, l.pages.Add("", &wirepb.ReadResponse{TMs: read.TMs, Answer: &wirepb.ReadResponse_Leases{Leases: listed}})
}

// readClaims adds the answers to the list, query by query. The first pages of all queries are read at once.
func (a *app) readClaims(ctx context.Context, b *client.Board, queries []*wirepb.LeasesQuery, list *claimList) error {
	pages, reads := make([]*wirepb.LeasesAnswer, len(queries)), make([]client.Read, len(queries))
	// readPage reads the next page of query i.
	readPage := func(i int, whole bool) (err error) {
		queries[i].Limit = list.pageLimit(whole)
		pages[i], reads[i], err = b.Leases(ctx, queries[i], a.remote.Reading())
		return cli.Refused(err)
	}
	if err := concurrent.Each(len(queries), len(queries), func(i int) error { return readPage(i, list.counting) }); err != nil {
		return err
	}
	for i, q := range queries {
		whole := list.counting
		for list.wantsPages() {
			if q.After != "" { // otherwise this is the first page, which was read above
				if err := readPage(i, whole); err != nil {
					return err
				}
			}
			passedOver, err := list.addPage(pages[i], reads[i])
			if err != nil {
				return err
			}
			// Once a row was passed over, the number of rows that must still be read is unknown.
			whole = whole || passedOver
			q.After = pages[i].GetNext()
			if q.After == "" {
				break
			}
		}
	}
	return nil
}

// printClaims puts the columns about an item's process before the column NOTE, if the board knows where any of the items runs.
func (a *app) printClaims(list *claimList, empty string) error {
	rows := spool.NewRows(a.console.Out, "claims", a.console.NoteNoDisk, "KEY", "HOLDER", "LOOP", "LEFT", "AGE", "GEN", "STATE", "NOTE")
	defer rows.Close()
	rows.Table.Empty = empty
	notes := len(rows.Table.Columns) - 1
	if list.running {
		rows.Table.Columns = slices.Insert(rows.Table.Columns, notes, cli.ProcessColumns()...)
	}
	for page, err := range list.pages.All() {
		if err != nil {
			return err
		}
		for _, row := range page.GetLeases().GetLeases() {
			cells := ClaimRow(row, page.TMs)
			if list.running {
				cells = slices.Insert(cells, notes, cli.ProcessCells(row.Running.GetProcess(), row.Running)...)
			}
			if err := rows.AddCells(render.From(jsonform.Lease(row)), row.GetLease().GetKey(), cells); err != nil {
				return err
			}
		}
	}
	return rows.End(render.From(jsonform.Claims(list.rev, nil, list.more)))
}

// countsLine sums up items by their status.
func countsLine(counts map[string]int) string {
	total, parts := 0, []string{}
	for _, status := range slices.Sorted(maps.Keys(counts)) {
		total += counts[status]
		parts = append(parts, fmt.Sprintf("%d %s", counts[status], status))
	}
	return cli.CountOf(total, "item") + ": " + strings.Join(parts, ", ")
}

// mentionUnclaimed mentions the items that the table leaves out, so that nobody takes an empty table for a board without
// work. It also mentions the items of work --git that cannot land, that is, be merged. These are only remarks, so it prints
// nothing if the node cannot count the items.
func (a *app) mentionUnclaimed(ctx context.Context, b *client.Board, pattern string) {
	awaitHeldUp := concurrent.Start(func() *wirepb.SearchAnswer {
		found, _, _ := b.Search(ctx, &wirepb.SearchQuery{Pattern: pattern, Status: landnote.HeldUp, Count: true, Limit: 1}, a.remote.Reading())
		return found
	})
	answer, _, err := b.Queue(ctx, cmp.Or(pattern, "**"), a.remote.Reading())
	n := answer.GetCounts()
	found := awaitHeldUp()
	if err != nil {
		return
	}
	if n.GetReady()+n.GetDelayed()+n.GetBlocked() > 0 {
		a.console.Warn("unclaimed items: %d free, %d delayed, %d blocked; --free lists them", n.Ready, n.Delayed, n.Blocked)
	}
	for _, row := range answer.GetRules() {
		if cause := row.HoldsBack; n.GetReady() > 0 && (cause == boardpb.FieldPaused || cause == boardpb.FieldBudget) {
			a.console.Suggest("$held; {queue-list} shows it", cli.HeldBackText(cause, row.Rule.GetPattern()))
		}
	}
	if len(found.GetRows()) > 0 {
		a.console.Suggest("items that cannot land now: $count; {why $key} explains the first", found.Total, found.Rows[0].Key)
	}
	if outdated := answer.GetWithdrawn().GetOutdated() + answer.GetWithdrawn().GetOutdatedJobs(); outdated > 0 {
		a.console.Warn("outdated items: %d; --outdated lists them", outdated)
	}
	if n.GetCancelled() > 0 {
		a.console.Warn("cancelled items: %d; --cancelled lists them", n.Cancelled)
	}
}
