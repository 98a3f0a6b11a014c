package backlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

// followResults prints the done items, and then each one as it finishes.
func (a *app) followResults(ctx context.Context, b *client.Board, pattern string, f resultFlags) (err error) {
	rows := a.newResultRows(f)
	defer rows.Close()
	rows.Live = true
	show := rows.print
	if a.console.Out.Form == render.FormCSV {
		sheet := newResultSheet(a.console.Out, f)
		if err := sheet.printHeader(); err != nil {
			return err
		}
		warnOfCommits := sync.OnceFunc(func() {
			a.console.Warn("note: with --follow, CSV has no columns for commits and changed files; -o jsonl has them")
		})
		warnOfFiles := sync.OnceFunc(func() {
			a.console.Warn("note: with --follow, CSV has columns for attached files only with --download; -o jsonl always has them")
		})
		show = func(item *wirepb.ItemResult) error {
			if item.Landing != nil {
				warnOfCommits()
			}
			if hasFiles(item) && !sheet.files {
				warnOfFiles()
			}
			return sheet.print(item)
		}
	}
	// onBoard is the number of matching items that are done or can still finish. It is counted before the following begins,
	// because an item that is removed after that is printed all the same.
	onBoard := 0
	if f.count > 0 || f.untilEmpty {
		queue, _, err := b.Queue(ctx, pattern, a.remote.Reading())
		if err != nil {
			return cli.Refused(err)
		}
		n := queue.GetCounts()
		cancelled := n.GetCancelled()
		onBoard = int(n.GetReady() + n.GetHeld() + n.GetDelayed() + n.GetBlocked() + n.GetParked() + f.counted(queue).GoodResults())
		if cancelled > 0 && uint(onBoard) < f.count && !f.untilEmpty {
			a.console.Warn("warning: cancelled items do not count, and the board has %s besides, so --count %d is not reached unless more are "+
				"posted or retried; --until-empty ends once no item can still finish", cli.CountOf(onBoard, "matching item"), f.count)
		}
		if f.untilEmpty && queue.GetOpen() {
			a.console.Warn("%s", a.console.OpenText(queue))
		}
	}
	opts := client.FollowOptions{UntilEmpty: f.untilEmpty, Outdated: f.outdated, Listed: func(removed *wirepb.RemovedCount) {
		if a.warnRemoved(removed) && uint(onBoard) < f.count {
			a.console.WarnOfLoss("warning: removed items do not count, and the board has %s left, so --count %d is not reached unless more are posted; "+
				"--until-empty ends once no item can still finish", cli.CountOf(onBoard, "matching item"), f.count)
		}
	}}
	var last *wirepb.QueueAnswer
	explain := a.waitExplainer(ctx, b, pattern)
	opts.Counted = func(queue *wirepb.QueueAnswer) {
		notDone, _ := queue.Lacking()
		// Without --until-empty the queue is counted only once, so this note is not repeated.
		if notDone+queue.GetCounts().GetDone() == 0 && !f.untilEmpty {
			a.console.Warn("waiting: no item matches %s yet", pattern)
		}
		last = queue
		explain(queue)
	}
	printed, missed, withheld := 0, 0, 0
	for item, failure := range b.FollowResults(ctx, pattern, opts) {
		err = failure
		if err == nil {
			err = f.download(ctx, item)
		}
		if err == nil {
			a.warnOfMark(item)
			err = show(item)
		}
		if err != nil {
			break
		}
		printed++
		if item.ResultWithheld {
			withheld++
		} else if item.ResultGone {
			missed++
			if missed == 1 {
				a.console.WarnOfLoss("warning: the result of %s was removed before it could be read; the output marks such results as gone", item.Key)
			}
		}
		if uint(printed) == f.count {
			break
		}
	}
	a.warnWithheld(withheld)
	var notDone error
	if err == nil && f.untilEmpty {
		last, _, err = b.QueueWithFeeders(ctx, pattern, last.GetFeeders().GetPostedBefore(), a.remote.Reading())
		a.console.NoteStillToPost(last)
		f.partial = f.partial || f.count > 0 && uint(printed) == f.count // the caller has all that it asked for
		notDone = a.reportNotDone(pattern, printed, last, f)
	}
	const hint = "raise keep_done or read the output faster, and post a file of the missing rows with --afresh, since post may skip rows that it has posted before"
	loss := fmt.Sprintf("%d of %s were removed before they could be read, and are marked as gone", missed, cli.CountOf(printed, "result"))
	switch {
	case missed > 0 && err == nil:
		return &exitcode.Error{Status: exitcode.Other, Msg: loss, Hint: hint}
	case missed > 0:
		a.console.WarnOfLoss("warning: %s", loss)
	}
	if errors.Is(err, client.ErrCompacted) {
		return cli.Hinted(cli.Refused(err), "the output lacks the items that finished since; run the command again, which starts with all that are still on the board")
	}
	return cmp.Or(cli.Refused(err), notDone)
}
