package backlog

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// The values of --order.
const (
	orderByKey     = "key"
	orderByPosting = "posted"
)

type resultFlags struct {
	order              string
	sums, runSums      []string
	all, partial       bool
	outdated           bool
	inputColumns, bom  bool
	follow, untilEmpty bool
	text               bool
	count              uint
	wait               time.Duration
	waits              bool                 // --wait was given, perhaps as 0
	files              *transfer.Downloader // nil without --download
}

func (f resultFlags) check(form render.Form) error {
	needsWholeList := f.all || f.inputColumns || f.order != orderByKey
	allowsUnfinished := f.follow || f.all || f.partial
	switch {
	case f.order != orderByKey && f.order != orderByPosting:
		return exitcode.Usagef("--order posted", "--order %q is neither key nor posted", f.order)
	case (f.bom || f.inputColumns) && form != render.FormCSV:
		return exitcode.Usagef("add -o csv", "--bom and --input-columns are for CSV")
	case (f.untilEmpty || f.count > 0) && !f.follow:
		return exitcode.Usagef("add --follow", "--until-empty and --count say when --follow ends")
	case f.wait < 0:
		return exitcode.Usagef("--wait 1h", "--wait %v is below zero", f.wait)
	case f.all && f.partial:
		return exitcode.Usagef("leave out one of them", "--all prints the unfinished items, and --partial leaves them out")
	case f.text && allowsUnfinished:
		return exitcode.Usagef("leave out --text", "--text prints the result of one item, so it cannot take --follow, --all or --partial")
	case f.text && form == render.FormCSV:
		return exitcode.Usagef("leave out one of them", "--text prints only the result, and -o csv prints a table")
	case f.waits && f.follow:
		return exitcode.Usagef("leave out one of them", "--wait prints once at the end, and --follow prints each item as it finishes")
	case f.follow && needsWholeList:
		return exitcode.Usagef("leave out --follow, and export once the work is done",
			"--follow prints each item as it finishes, so it cannot take --all, --order or --input-columns")
	}
	return nil
}

func (a *app) resultsCommand() *cobra.Command {
	var f resultFlags
	var download string
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "results PATTERN", Short: "Print the finished items with their inputs and results",
		Long: `If the output leaves out items that are unfinished, parked or cancelled, results exits with 4,
unless you give --partial. So it does if the queue is open, or if triggers will post to it when other items are
done. Standard error counts those items, and the removed ones.

An outdated result was made from one that has since been sent back or invalidated. It counts as unfinished, and so
does an invalidated one. An incomplete result was made without some of its input. It is printed, with a warning.

With -o csv, each field of the results gets a column, and text that a spreadsheet would run as a formula
gets a leading apostrophe. If --follow finds an item already removed, it prints it as gone and exits with 1.

--wait prints once no item can still finish and the queue is not open. It exits with 0 if all items
are done, 4 if some are not, 3 if none matches, and 124 if the time runs out first. It also waits for
the items that triggers owe, and for those that feed PATTERN through triggers, if they exist now and can run.

--download writes the files of each result to DIR/KEY/NAME before it prints the item, and skips those
that are there already. It overwrites nothing. It goes on past a file that it cannot get, and then exits with 1.`,
		Example: `raftboard results 'claims/*' --partial
raftboard results 'claims/*' -o csv --all --input-columns > results.csv`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			f.waits = c.Flags().Changed("wait")
			if err := f.check(a.console.Out.Form); err != nil {
				return err
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			if f.files, err = transfer.NewDownloader(a.console, b, download); err != nil {
				return err
			}
			show := a.results
			switch {
			case f.text:
				show = a.resultAsText
			case f.follow:
				show = a.followResults
			case f.waits:
				show = a.awaitResults
			}
			return f.files.Finish(show(ctx, b, cli.AsPattern(args[0]), f))
		}})
	fs := c.Flags()
	fs.StringVar(&f.order, "order", orderByKey, "the order of the items: key or posted")
	fs.BoolVar(&f.all, "all", false, "also print unfinished and cancelled items, with their status and reason")
	fs.BoolVar(&f.partial, "partial", false, "print the items that are done so far, and exit with 0 even if others are not")
	fs.BoolVar(&f.outdated, "outdated", false, "also print the results that are outdated or invalidated, marked as such")
	fs.BoolVar(&f.inputColumns, "input-columns", false, "in CSV, give each field of the inputs a column")
	fs.StringSliceVar(&f.sums, "sums", nil, "give the counts with these `names` a column each in a table or CSV; JSON always has them all")
	fs.StringSliceVar(&f.runSums, "run-sums", nil, "give the counts with these `names` a column each that includes the item's descendants, also in CSV")
	fs.BoolVar(&f.bom, "bom", false, "start CSV with a byte order mark, which Excel needs to read UTF-8")
	fs.DurationVar(&f.wait, "wait", 0, "first wait up to this long for the items to end (default: do not wait)")
	fs.BoolVar(&f.text, "text", false, "take one key, and print only its result, as post --result does")
	fs.BoolVar(&f.follow, "follow", false, "keep running, and print each item as it finishes")
	fs.BoolVar(&f.untilEmpty, "until-empty", false, "with --follow, exit once no item can still finish and the queue is not open")
	fs.UintVar(&f.count, "count", 0, "with --follow, exit after this many items")
	transfer.DownloadFlag(fs, &download, "write the files of the results below this `directory`")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// counted returns the counts of a queue as the flags see them.
func (f resultFlags) counted(queue *wirepb.QueueAnswer) *wirepb.QueueAnswer {
	if f.outdated {
		return queue.WithOutdated()
	}
	return queue
}

// showsStatus tells whether the rows can be anything but good results, and so need their status.
func (f resultFlags) showsStatus() bool { return f.all || f.outdated }

// download fetches the files of results, if the flags ask for that.
func (f resultFlags) download(ctx context.Context, items ...*wirepb.ItemResult) error {
	var versions []transfer.Version
	for _, item := range items {
		if len(item.Attachments) > 0 {
			versions = append(versions, transfer.Version{Key: item.Key, Ref: item.ResultRef, Files: item.Attachments})
		}
	}
	return f.files.Fetch(ctx, versions...)
}

// resultTotals counts the items of a listing. An item is gone if the board no longer has its input or its result.
type resultTotals struct {
	done, gone, withheld int
	removed              *wirepb.RemovedCount
}

func (a *app) results(ctx context.Context, b *client.Board, pattern string, f resultFlags) error {
	// The counts come first. Otherwise an item that is completed behind the page being read would
	// be neither printed nor counted.
	queue, read, err := b.QueueWithFeeders(ctx, pattern, 0, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	totals, err := a.printResults(ctx, b, pattern, f, queue)
	if err != nil {
		return err
	}
	defer a.console.SayRev(read.Rev)
	if queue, err = a.recountIfShort(ctx, b, pattern, queue, totals, f); err != nil {
		return err
	}
	notDone, _ := f.counted(queue).Lacking()
	hasNothing := notDone+uint64(totals.done) == 0 && queuetext.ToCome(queue) == ""
	if hasNothing && jsonform.RemovedText(totals.removed) == "" {
		a.console.Warn("no item matches %s", pattern)
	}
	return a.reportNotDone(pattern, totals.done, queue, f)
}

// recountIfShort counts the queue again if the listing had fewer done items than the first count. One of them may have been retried
// before its page was read.
func (a *app) recountIfShort(ctx context.Context, b *client.Board, pattern string, queue *wirepb.QueueAnswer, totals resultTotals, f resultFlags) (*wirepb.QueueAnswer, error) {
	if uint64(totals.done) >= f.counted(queue).GoodResults() {
		return queue, nil
	}
	queue, _, err := b.QueueWithFeeders(ctx, pattern, queue.GetFeeders().GetPostedBefore(), a.remote.Reading())
	return queue, cli.Refused(err)
}

// reportNotDone counts the items that are not done, or says why more are to come. It fails if the output leaves those out, and the
// caller has not asked for that.
func (a *app) reportNotDone(pattern string, done int, queue *wirepb.QueueAnswer, f resultFlags) error {
	queue = f.counted(queue)
	notDone, statuses := queue.Lacking()
	counts := fmt.Sprintf("%d done, %d not done (%s)", done, notDone, statuses)
	toCome := queuetext.ToCome(queue)
	if f.partial || f.all && !f.waits {
		if notDone > 0 {
			a.console.Warn("%s", counts)
		}
		if queue.GetOpen() { // the feeders have had their note
			a.console.Warn("%s", toCome)
		}
		return nil
	}
	if notDone == 0 {
		if toCome == "" {
			return nil
		}
		counts = fmt.Sprintf("%d done, but %s", done, toCome)
		pattern = cmp.Or(cli.First(queue.GetFeeders().GetPatterns()), pattern)
	}
	advice := "add --partial if the done items are enough, or --wait 1h to wait for the others"
	if !client.MoreToCome(queue) {
		advice = a.console.Hint("add --partial if the done items are enough; see why the others cannot finish: {results $pattern --all}", pattern)
	}
	return cli.Incomplete(counts, cmp.Or(a.remedy(queue), advice))
}

// remedy says what to do about the outdated items of a queue, or those that hold it up. It is "" if there are none.
func (a *app) remedy(queue *wirepb.QueueAnswer) string {
	if remedy := queue.GetWithdrawn().GetRemedy(); remedy != nil {
		return a.console.Worded(remedy)
	}
	for _, cause := range queue.GetParked() {
		if marktext.Standing(cause) != "" {
			return cause.Key + " is outdated, and holds up others; " + a.console.Worded(marktext.Remedy(cause))
		}
	}
	return ""
}

// printResults prints the items of a queue that has just been counted, and warns of what the output lacks.
func (a *app) printResults(ctx context.Context, b *client.Board, pattern string, f resultFlags, queue *wirepb.QueueAnswer) (resultTotals, error) {
	notDone, _ := f.counted(queue).Lacking()
	rows := a.newResultRows(f)
	defer rows.Close()
	kept := spool.NewSorted[*wirepb.ItemResult](a.console.NoteNoDisk)
	defer kept.Close()
	// CSV and the order of posting need all items before they can print one. Otherwise each item is printed as it is read.
	take := rows.print
	switch {
	case f.order == orderByPosting: // the oldest items may have no recorded position, so they come first, by key
		take = func(item *wirepb.ItemResult) error { return kept.Add(spool.Rank(item.PostedPos), item) }
	case a.console.Out.Form == render.FormCSV:
		take = func(item *wirepb.ItemResult) error { return kept.Add("", item) }
	}
	totals, err := a.readResults(ctx, b, pattern, f, take)
	if err != nil {
		return totals, err
	}
	summary := append(jsonform.Obj("not_done", notDone), jsonform.Removed(totals.removed)...)
	summary.AddSet("cancelled", queue.GetCounts().GetCancelled())
	summary = append(summary, jsonform.Withdrawn(queue)...)
	summary.AddSet("open", queue.GetOpen())
	summary = append(summary, jsonform.StillToPost(queue)...)
	summary.Add("results", nil)
	if a.console.Out.Form == render.FormCSV {
		err = a.printSheet(kept, f)
	} else if err = eachResult(kept, rows.print); err == nil {
		err = rows.End(render.From(summary))
	}
	if err != nil {
		return totals, err
	}
	if totals.gone > 0 {
		a.console.WarnOfLoss("warning: the board no longer has the input or the result of %s; the output marks them as gone", cli.CountOf(totals.gone, "item"))
	}
	a.warnWithheld(totals.withheld)
	a.warnRemoved(totals.removed)
	a.console.NoteStillToPost(queue)
	return totals, nil
}

func (a *app) readResults(ctx context.Context, b *client.Board, pattern string, f resultFlags, take func(*wirepb.ItemResult) error) (totals resultTotals, err error) {
	opts := a.remote.Reading()
	if f.waits { // a node that lags would leave out the last results
		opts.Consistency = client.Linearizable
	}
	after := ""
	for page, err := range b.ResultPages(ctx, &wirepb.ResultsQuery{Pattern: pattern, Unfinished: f.all, Outdated: f.outdated}, opts) {
		if err != nil {
			return totals, cli.Refused(err)
		}
		if err := f.download(ctx, page.GetItems()...); err != nil {
			return totals, err
		}
		if err := a.explainSuspended(ctx, b, pattern, after, page.GetItems()); err != nil {
			return totals, err
		}
		after = page.GetNext()
		totals.removed = page.GetRemoved() // the last page also counts what was removed during the listing
		for _, item := range page.GetItems() {
			if isDone(item) {
				totals.done++
			}
			if item.ResultWithheld {
				totals.withheld++
			}
			if item.InputGone || isLost(item) {
				totals.gone++
			}
			a.warnOfMark(item)
			if err := take(item); err != nil {
				return totals, err
			}
		}
	}
	return totals, nil
}

func eachResult(kept *spool.Sorted[*wirepb.ItemResult], visit func(*wirepb.ItemResult) error) error {
	for item, err := range kept.All() {
		if err == nil {
			err = visit(item)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *app) printSheet(kept *spool.Sorted[*wirepb.ItemResult], f resultFlags) error {
	out := *a.console.Out
	buffered := bufio.NewWriterSize(out.Out, 64<<10)
	out.Out = buffered
	sheet := newResultSheet(&out, f)
	if err := eachResult(kept, sheet.learn); err != nil {
		return err
	}
	return cmp.Or(sheet.printHeader(), eachResult(kept, sheet.print), buffered.Flush())
}

// warnRemoved says how many matching items the output lacks, and reports whether there are any.
func (a *app) warnRemoved(removed *wirepb.RemovedCount) bool {
	count := jsonform.RemovedText(removed)
	if count != "" {
		a.console.WarnOfLoss("warning: purge, erase, keep_done or keep_ms removed %s of the matching items, so their results are not in this output", count)
	}
	return count != ""
}

// warnOfMark warns if an item's result or input is marked as invalid or doubtful. It prefers the mark of the
// result, which usually repeats that of the input. It also says what the input lacked, and whether the job
// used doubtful steps.
func (a *app) warnOfMark(item *wirepb.ItemResult) {
	a.console.WarnOfMark(cmp.Or(item.ResultMark, item.InputMark))
	for _, warning := range marktext.RowWarnings(item) {
		a.console.WarnOfLoss("warning: %s: %s", item.Key, warning)
	}
}

func (a *app) warnWithheld(items int) {
	if items > 0 {
		a.console.WarnOfLoss("warning: your token does not reach the result of %s; the output marks that as withheld", cli.CountOf(items, "item"))
	}
}

// isLost reports whether the board no longer has the result. A result that is only withheld from this caller is not lost.
func isLost(item *wirepb.ItemResult) bool { return item.ResultGone && !item.ResultWithheld }

func isDone(item *wirepb.ItemResult) bool { return item.Status == boardpb.ItemStatus_ITEM_STATUS_DONE }

// reasonOf says why an item is not done.
func reasonOf(item *wirepb.ItemResult) string {
	switch blockers := strings.Join(item.BlockedBy, ", "); {
	case item.Reason != "" || blockers == "":
		return item.Reason
	case strings.Contains(blockers, "*"): // the items of a pattern only have to end, and need not succeed
		return "waits for " + blockers
	default:
		return "needs " + blockers
	}
}

// resultRows prints results in every form but CSV.
type resultRows struct {
	*spool.Rows
	flags resultFlags
}

func (a *app) newResultRows(f resultFlags) resultRows {
	columns := []string{"KEY", "+WORKER", "+ATTEMPTS", "+DONE", "+TOOK", "INPUT", "RESULT"}
	if f.showsStatus() {
		columns = append(columns, "STATUS", "REASON")
	}
	for _, name := range f.tableSums() {
		columns = append(columns, strings.ToUpper(name))
	}
	return resultRows{spool.NewRows(a.console.Out, "results", a.console.NoteNoDisk, columns...), f}
}

func (r resultRows) print(item *wirepb.ItemResult) error {
	o := jsonform.ItemResult(item)
	if r.flags.showsStatus() {
		o = jsonform.ItemWithStatus(item)
	}
	if r.Machine() {
		return r.Add(render.From(o), item.Key)
	}
	cell := func(value render.Raw, gone bool, files []*boardpb.Attachment) string {
		if gone {
			return "(gone)"
		}
		// The files go into the value's cell. They get no column, because the table's header may have been printed already.
		if len(files) > 0 {
			return strings.TrimSpace(value.Text() + " [" + transfer.Text(files) + "]")
		}
		return value.Text()
	}
	cells := []string{item.Key, item.Worker, cli.Num(uint64(item.Attempts)), render.Time(item.DoneWallMs), render.Duration(item.WorkMs),
		cell(item.Input, item.InputGone, item.InputAttachments), cell(item.Result, item.ResultGone, item.Attachments)}
	if item.ResultWithheld {
		cells[len(cells)-1] = "(withheld: your token does not reach " + item.ResultRef + ")"
	}
	if r.flags.showsStatus() {
		cells = append(cells, item.StatusWord(), attemptinfo.ReasonLine(reasonOf(item)))
	}
	cells = append(cells, runCells(item, r.flags.tableSums())...)
	// A landing records what became of the job's changes in Git. The table's header may have been printed without this column,
	// so the cell's text must be clear by itself.
	if item.Landing != nil {
		r.Table.Columns = append(r.Table.Columns[:len(cells)], render.Column{Head: "CHANGES"})
		cells = append(cells, queuetext.Landing(item.Landing, queuetext.FewFiles))
	}
	return r.Add(nil, item.Key, cells...)
}
