package backlog

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

func (a *app) needsCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "needs [KEY]", Short: "Print the prerequisites of an item with their results, as JSON Lines",
		Long: `Each line has the "key", "input", "result" and "status" of an item that KEY needs or comes after,
as they are now. An item that is not done, outdated or invalidated has the result null, and may have a "reason".
A key or pattern that your token does not cover gets one line with the status "withheld".
The files of a result are listed under "attachments"; a job has them in $RAFTBOARD_IN/needs.
Inside a command of work or run, KEY defaults to the command's item.`,
		Example: `raftboard post claims/part 12
raftboard post claims/total '"add up"' --needs claims/part
raftboard work claims/part --until-empty -- cat
raftboard needs claims/total`,
		Args: cli.KeyOrOwnItem,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			if form := a.console.Out.Form; !a.console.Out.Machine() {
				// The form is restored before an error is printed, so that a refusal goes only to standard error.
				defer func() { a.console.Out.Form = form }()
				a.console.Out.Form = render.FormLines
			}
			list := &needsList{app: a, board: b, key: cli.KeyOf(args), printed: map[string]bool{}}
			return cli.Refused(list.printAll(ctx))
		})})
	c.ValidArgsFunction = a.completer.Claims
	return c
}

// needsList prints each prerequisite of one item once.
type needsList struct {
	*app
	board    *client.Board
	key      string
	printed  map[string]bool
	gone     int // counts the results that the board no longer has
	withheld int // counts the results that the caller may not read
}

func (n *needsList) printAll(ctx context.Context) error {
	item, _, err := n.board.Get(ctx, n.key, n.remote.Reading())
	if err != nil {
		return err
	}
	keys := item.GetLease().GetNeeds()
	var patterns []string
	for _, entry := range item.GetLease().GetAfter() {
		if strings.Contains(entry, "*") {
			patterns = append(patterns, entry)
		} else {
			keys = append(keys, entry)
		}
	}
	const readsAtOnce = 16
	for some := range slices.Chunk(keys, readsAtOnce) {
		if err := n.printKeys(ctx, some); err != nil {
			return err
		}
	}
	for _, pattern := range patterns {
		if err := n.printPattern(ctx, pattern); err != nil {
			return err
		}
	}
	if n.gone > 0 {
		n.console.WarnOfLoss("warning: the board no longer has the result of %s; the output marks that as result_gone", cli.CountOf(n.gone, "item"))
	}
	n.warnWithheld(n.withheld)
	return nil
}

// printKeys reads each key by itself, because a token may reach them all but no pattern that covers them.
func (n *needsList) printKeys(ctx context.Context, keys []string) error {
	items, isBeyond := make([]*wirepb.ItemResult, len(keys)), make([]bool, len(keys))
	err := concurrent.Each(len(keys), len(keys), func(i int) error {
		page, _, err := n.board.ResultsPage(ctx, &wirepb.ResultsQuery{Pattern: keys[i], Keys: keys[i : i+1], Unfinished: true}, n.remote.Reading())
		if len(page.GetItems()) > 0 {
			items[i] = page.Items[0]
		}
		isBeyond[i] = errors.Is(err, client.ErrForbidden)
		if isBeyond[i] {
			return nil
		}
		return err
	})
	for i := 0; err == nil && i < len(keys); i++ {
		if isBeyond[i] {
			err = n.printWithheld(keys[i])
		} else {
			err = n.print(keys[i], items[i])
		}
	}
	return err
}

func (n *needsList) printPattern(ctx context.Context, pattern string) error {
	alsoWaiting, err := n.comingAfter(ctx, pattern)
	if errors.Is(err, client.ErrForbidden) {
		return n.printWithheld(pattern)
	} else if err != nil {
		return err
	}
	var removed *wirepb.RemovedCount
	for page, err := range n.board.ResultPages(ctx, &wirepb.ResultsQuery{Pattern: pattern, Unfinished: true}, n.remote.Reading()) {
		if err != nil {
			return err
		}
		removed = page.GetRemoved()
		for _, item := range slices.DeleteFunc(page.GetItems(), func(item *wirepb.ItemResult) bool { return alsoWaiting[item.Key] }) {
			if err := n.print(item.Key, item); err != nil {
				return err
			}
		}
	}
	n.warnRemoved(removed)
	return nil
}

// comingAfter finds the items that match a pattern and also have that pattern in their After list. Items that come after the same
// pattern do not wait for each other, so these are not prerequisites of n.key.
func (n *needsList) comingAfter(ctx context.Context, pattern string) (map[string]bool, error) {
	keys := map[string]bool{}
	q := &wirepb.LeasesQuery{Pattern: pattern, Limit: cli.ListPage, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_FREE,
		boardpb.LeaseState_LEASE_STATE_HELD, boardpb.LeaseState_LEASE_STATE_DONE, boardpb.LeaseState_LEASE_STATE_PARKED}}
	for {
		page, _, err := n.board.Leases(ctx, q, n.remote.Reading())
		for _, row := range page.GetLeases() {
			if slices.Contains(row.GetLease().GetAfter(), pattern) {
				keys[row.Lease.Key] = true
			}
		}
		q.After = page.GetNext()
		if q.After == "" {
			return keys, err
		}
	}
}

// printWithheld prints a key or pattern beyond the caller's token. Its name is all that the item itself shows.
func (n *needsList) printWithheld(name string) error {
	if n.printed[name] {
		return nil
	}
	n.printed[name] = true
	n.withheld++
	row := jsonform.Obj("key", name, "result", jsonform.Raw(nil), "result_gone", true, "result_withheld", true, "status", "withheld")
	return n.console.Out.Stream(render.From(row), name, nil, nil)
}

// print prints one prerequisite, unless it has been printed already. item is nil if the board no longer has it.
func (n *needsList) print(key string, item *wirepb.ItemResult) error {
	if n.printed[key] {
		return nil
	}
	n.printed[key] = true
	if item == nil {
		n.gone++
		return n.console.Out.Stream(render.From(jsonform.Obj("key", key, "result", jsonform.Raw(nil), "result_gone", true, "status", "removed")), key, nil, nil)
	}
	if isDone(item) {
		item.Status = boardpb.ItemStatus_ITEM_STATUS_DONE
	}
	n.warnOfMark(item)
	if isLost(item) {
		n.gone++
	} else if item.ResultWithheld {
		n.withheld++
	}
	return n.console.Out.Stream(render.From(jsonform.ItemWithStatus(item)), key, nil, nil)
}
