package backlog

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/client/worker/steps"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// unnamedRow is part of the provisional keys, QUEUE/unnamed-row-N, that rows get while post --to --from reads
// its file. The real keys depend on whether an earlier run had the same rows, which is known only after the
// last row.
const unnamedRow = "/unnamed-row-"

// rowNames replaces the provisional keys with the real ones.
type rowNames struct {
	prefix string
	rows   int
	key    func(index int) string
}

func (n *rowNames) apply(item *boardpb.Item) {
	item.Key = n.of(item.Key)
	for _, keys := range [][]string{item.Needs, item.After} {
		for i, key := range keys {
			keys[i] = n.of(key)
		}
	}
}

func (n *rowNames) of(key string) string {
	number, found := strings.CutPrefix(key, n.prefix)
	row, _ := strconv.Atoi(number) // an error gives 0, and rows count from 1
	if !found || row < 1 || row > n.rows {
		return key
	}
	return n.key(row - 1)
}

// postBacklogTo posts every row as a new item, unless it finishes a run that was interrupted.
func (a *app) postBacklogTo(ctx context.Context, check *backlogCheck, list *postList, f fromFlags) (client.Posted, error) {
	digest := steps.Hash(f.queue, steps.PostDigest(list.all()))
	if list.err != nil || list.Len() == 0 {
		return client.Posted{}, list.err
	}
	list.names = &rowNames{prefix: f.queue + unnamedRow, rows: list.Len() + list.Done.Len()}
	posted := client.Posted{Existing: list.Len()} // this stands if send is never called
	send := func(key func(int) string) (err error) {
		list.names.key = key
		opts := f.post
		// The run's id is the digest and the name of the first row, so that firstName can find the run again.
		opts.ID = digest + strings.TrimPrefix(key(0), f.queue)
		opts.Afresh = false // the choice of the keys has settled which run this is
		posted, err = a.postBacklog(ctx, check, list, opts)
		return err
	}
	if !f.post.DryRun && isJobOfItem(ctx, check.board) {
		key, err := check.board.PostToFunc(ctx, f.queue, list.names.rows, digest, client.PostToOptions{Child: f.post.Child}, send)
		if sendWasCalled := list.names.key != nil; sendWasCalled {
			return posted, err
		}
		if err != nil {
			return client.Posted{}, err
		}
		// An earlier attempt of the job has posted all rows. Only their keys remain to be noted.
		list.names.key = key
		list.keys.add(key(0))
		return posted, nil
	}
	first, err := a.firstName(ctx, check.board, digest, list.names.rows, f.post.Afresh)
	if err != nil {
		return client.Posted{}, err
	}
	err = send(first.Keys(f.queue))
	inDoubt := errors.Is(err, client.ErrUnknown) || err != nil && ctx.Err() != nil
	if inDoubt && !f.post.DryRun {
		a.warnOfLastRows(list, posted)
	}
	return posted, err
}

// isJobOfItem tells whether this command runs in the job of an item, for which the board records what it
// posts. A command that only holds a lock has a lease too, but no such record.
func isJobOfItem(ctx context.Context, b *client.Board) bool {
	job, inBatch := steps.InheritedJob()
	if job == nil || job.Board != b.Name() {
		return job != nil || inBatch
	}
	got, _, err := b.Get(ctx, job.Lease.Key, client.ReadOptions{})
	if err != nil {
		return !errors.Is(err, client.ErrNotFound) // after any other error, go on: the post will meet and report it
	}
	return got.GetLease().GetPosted()
}

// firstName returns the generated name of the first row: that of an unfinished run with the same rows, or else
// a new one.
func (a *app) firstName(ctx context.Context, b *client.Board, digest string, rows int, afresh bool) (keynames.ItemName, error) {
	board, _, err := b.Describe(ctx, client.ReadOptions{})
	for _, run := range slices.Backward(board.GetBacklogs()) {
		first, isNamed := keynames.ParseItemName(run.Id)
		hasSameRows := isNamed && strings.HasPrefix(run.Id, digest)
		if hasSameRows && run.Offset < run.Total && !afresh {
			a.console.WarnOfLoss("note: the run of %s has posted only %d of these %d rows, so this one continues it; --afresh posts all as new items",
				render.Time(first.Time().UnixMilli()), run.Offset, run.Total)
			return first, nil
		}
	}
	return keynames.ReserveItemNames(rows), err
}

// warnOfLastRows warns if the request that got no answer may have held the last rows. If it did arrive, the board counts the run
// as finished, and another run would post all rows again instead of continuing it.
func (a *app) warnOfLastRows(list *postList, posted client.Posted) {
	last, err := list.Item(list.Len() - 1)
	if left := list.Len() - posted.New - posted.Existing; err == nil && left <= state.MaxEnqueue {
		a.console.WarnOfLoss("%s", a.console.Hint("warning: the last rows may have arrived; if {why $key} finds that item, "+
			"all rows are posted, and another run would post them a second time", list.names.of(last.Key)))
	}
}
