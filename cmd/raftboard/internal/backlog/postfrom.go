package backlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/backlogfile"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

func (a *app) postFromUsage() string { return a.console.Hint("{post-from $template}", "claims/{id}") }

// postFromAdvice corrects a command with --from. The argument is what stood in the place of KEY.
func (a *app) postFromAdvice(f fromFlags, argument string) string {
	if f.template != "" {
		return a.postFromUsage()
	}
	queue, _ := keynames.ParseQueue(argument)
	return a.console.Hint("{post-to-from $queue $file} generates the keys; to choose them: ", cmp.Or(f.queue, queue, "claims"), f.path) + a.postFromUsage()
}

// fromFlags are the flags of post --from.
type fromFlags struct {
	path, template string
	queue          string // of --to
	isFolder       bool   // path is a folder, which only append --from accepts
	hidden         transfer.Hidden
	read           backlogfile.Options
	post           client.PostAllOptions
}

func (f *fromFlags) declare(fs *pflag.FlagSet) {
	fs.StringVar(&f.path, "from", "", "post an item for each row of this `file`, or - for standard input")
	fs.StringVar(&f.read.PriorityFrom, "priority-from", "", "take each row's priority from this `column`")
	fs.StringArrayVar(&f.read.NeedsFrom, "needs-from", nil, "take the ids or keys that each row needs from this `column`; repeatable")
	fs.StringArrayVar(&f.read.AfterFrom, "after-from", nil, "take the ids, keys or patterns that each row comes after from this `column`; repeatable")
	fs.StringVar(&f.read.AssigneeFrom, "for-from", "", "take the name that alone may claim each row from this `column`")
	fs.StringArrayVar(&f.read.AttachFrom, "attach-from", nil, "attach the files whose paths are in this `column`, which is line for plain lines; repeatable")
	fs.BoolVar(&f.post.DryRun, "dry-run", false, "check the file and show its items, but post nothing")
	fs.BoolVar(&f.post.Afresh, "afresh", false, "start over instead of resuming, which posts purged items again")
	f.declareShared(fs)
	fs.Lookup("done-if").Usage += ", and let no other row wait for them"
}

// declareShared adds the flags that append --from has too.
func (f *fromFlags) declareShared(fs *pflag.FlagSet) {
	fs.Func("done-if", "leave out the rows with `column=value,value`", func(text string) error {
		condition, err := backlogfile.ParseCondition(text)
		f.read.DoneIf = append(f.read.DoneIf, condition)
		return err
	})
	cli.Repeatable(fs, "done-if")
	fs.StringVar((*string)(&f.read.Format), "format", "", "read the file as csv, tsv, json, jsonl, xlsx or lines (default: detected)")
	fs.StringVar(&f.read.Encoding, "encoding", "", "read the file in this encoding, such as windows-1252 (default: UTF-8, or what a byte order mark names)")
	fs.IntVar(&f.read.HeaderLine, "header-line", 0, "take the column names from this line (default: detected)")
	fs.StringSliceVar(&f.read.Columns, "columns", nil, "give these `names` to the columns of a table without a header, or in place of those in --header-line")
	fs.Func("delimiter", "split columns at this `character`; tab means a tab, and none a single column (default: detected)", f.setDelimiter)
	fs.StringVar((*string)(&f.read.Quoting), "quoting", "", "how to read quotes: standard if they enclose cells, none if they are text (default: detected)")
	fs.BoolVar(&f.read.PadRows, "pad-rows", false, "give a row with fewer cells than the header empty ones at its end")
	fs.StringVar((*string)(&f.read.StrayRows), "stray-rows", "", "skip or keep the rows that repeat the header, or look like an underline, units or totals (default: refuse the file)")
	fs.StringVar(&f.read.Sheet, "sheet", "", "read the workbook's sheet of this `name` (default: the only one with data)")
	fs.BoolVar(&f.read.FillMerged, "fill-merged", false, "give every cell of a workbook's merged range the range's value")
	fs.BoolVar(&f.read.Links, "links", false, "add the address of each hyperlink in a workbook as the field COLUMN_link")
	fs.BoolVar(&f.read.SkipHidden, "skip-hidden", false, "leave out a workbook's hidden or filtered rows and its hidden columns")
	fs.Var(&f.read.AsStored, "as-stored", backlogfile.AsStoredUsage())
	cli.Repeatable(fs, "as-stored")
	fs.StringVar(&f.read.RowsFrom, "rows-from", "", "take the rows from this `field` of a JSON object")
	fs.Var((*cli.LongDuration)(&f.post.WaitForRoom), "wait", "wait this long for room whenever the board is full (default: stop)")
}

func (f *fromFlags) setDelimiter(text string) error {
	switch {
	case text == "tab", text == `\t`:
		f.read.Delimiter = "\t"
	case text == "none":
		f.read.Delimiter = "\n"
	case len(text) == 1 && text != `"`:
		f.read.Delimiter = text
	default:
		return errors.New("a delimiter is one ASCII character other than a quote, or tab, or none")
	}
	return nil
}

// reword rewrites a message of package backlogfile, which speaks of posting, for append --from. Only that command sets SharedKeys.
// It replaces whole phrases, because a column may be named "posted".
func (f *fromFlags) reword(text string) string {
	if !f.read.SharedKeys {
		return text
	}
	return strings.NewReplacer("are posted", "are appended", "is posted", "is appended", "not posted", "not appended", "was posted", "was appended",
		"posts the ", "appends the ", "post the ", "append the ", "post a ", "append a ", "post what ", "append what ", "in --key", "in KEY",
		" an item", " an entry", "become items", "become entries", "the items take", "the rows take", ", prerequisites first", "").Replace(text)
}

// place names a line of the input, or with 0 the whole input.
func (f *fromFlags) place(line int) string {
	name := f.path
	if name == "-" {
		name = "standard input"
	}
	if line == 0 {
		return name
	}
	return fmt.Sprintf("%s, line %d", name, line)
}

func (a *app) postFrom(ctx context.Context, f fromFlags, order cli.ItemFlags, common []transfer.File) error {
	if os.Getenv("GOGC") == "" {
		posting, stop := context.WithCancel(ctx)
		defer stop()
		go limitGarbage(posting)
	}
	file, err := a.readBacklog(ctx, f)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := a.beginPost(ctx); err != nil {
		return err
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	check, err := a.newBacklogCheck(ctx, b)
	if err != nil {
		return err
	}
	list := &postList{File: file, ctx: ctx, flags: order, isLeased: check.isLeased}
	// An id of a prerequisite is completed to a key only if that key is in a leased namespace. So the check must know the namespace first.
	if file.KeyOfID != nil {
		if err := check.expectNamespace(ctx, file.KeyOfID("id"), boardpb.Mode_MODE_LEASED); err != nil {
			return err
		}
	}
	list.settleFlags()
	if len(common)+len(f.read.AttachFrom) > 0 {
		err = check.findFiles(list, common, f.hidden)
	}
	var posted client.Posted
	if err == nil && f.queue != "" {
		posted, err = a.postBacklogTo(ctx, check, list, f)
	} else if err == nil {
		posted, err = a.postBacklog(ctx, check, list, f.post)
	}
	a.endPost()
	if posted.Restored > 0 {
		a.console.Warn("note: %s on the board had lost the input, and got it back", cli.CountOf(posted.Restored, "item"))
	}
	// If rows exist on the board with other values, different is the message on the first of them.
	different, differentKey := "", ""
	if i := posted.FirstDifferent; posted.Different > 0 {
		item, failed := list.item(i)
		differentKey = item.GetKey()
		err = cmp.Or(err, failed)
		what := "another value"
		if list.files != nil {
			what += " or other files"
		}
		different = fmt.Sprintf("%s: %s is on the board with %s, so the row was NOT posted (%s in all)",
			f.place(file.Line(i)), differentKey, what, cli.CountOf(posted.Different, "such row"))
	}
	if err != nil {
		if different != "" {
			a.console.WarnOfLoss("warning: %s", different)
		}
		if sent := posted.New + posted.Existing; sent > 0 {
			a.console.WarnOfLoss("stopped after %d of %d rows; run the command again to post the rest", sent, file.Len())
		}
		return f.explainPostFailure(file, err)
	}
	// The notes are deferred, so that they come after the main output.
	defer a.noteDoneOnlyInFile(ctx, b, list)
	if list.Len() > 0 {
		defer func() {
			rules := a.rulesForNote(ctx, list.keys.String())
			a.notePaused(rules, list.all())
			a.noteWaitingGroups(ctx, rules, list.all())
		}()
	}
	if f.post.DryRun {
		return a.printBacklog(list)
	}
	view := render.View{Text: "posted " + cli.CountOf(posted.New, "item"),
		Object: render.From(jsonform.Posted(file.Len()+file.Done.Len(), posted))}
	if f.queue != "" {
		view.Text += " to " + f.queue + "/*"
	}
	if f.queue != "" && posted.New > 0 && cli.Getenv("RAFTBOARD_LEASE") == "" {
		a.console.Warn("note: with --to, each run posts new items, unless it continues one that was interrupted")
	}
	if posted.Existing > 0 {
		view.Text += fmt.Sprintf("; %d had been posted before", posted.Existing)
	}
	// Existing children get no note, because it is normal that a parent posts them again after each wait.
	if posted.Existing > 0 && !f.post.Child {
		isSameBatch := posted.New+posted.Different == 0 && f.queue == ""
		defer a.noteExisting(ctx, b, list.keys.String(), f.path, isSameBatch)
	}
	if done := file.Done.Len(); done > 0 {
		view.Text += "; left out " + cli.CountOf(done, "done row")
		view.Object.Add("done", done)
	}
	if len(list.patterns) > 0 {
		defer a.noteUnmatched(ctx, list.keys.String(), list.all())
	}
	if a.console.Out.Form == render.FormName {
		for _, item := range list.all() {
			view.Names = append(view.Names, item.Key)
		}
	}
	if err := cmp.Or(a.console.Out.Print(view), list.err); err != nil || different == "" {
		return err
	}
	advice := check.differentHint(differentKey)
	if list.files != nil {
		advice = a.console.Hint("replace a file with {edit $key --attach FILE}; or ", differentKey) + advice
	}
	return &exitcode.Error{Status: exitcode.State, Msg: different, Hint: advice}
}

// explainPostFailure words the error of a post for the user. If the error is about one item, it names that item's line in the file.
func (f *fromFlags) explainPostFailure(file *backlogfile.File, err error) error {
	item, named := errors.AsType[*client.ItemError](err)
	err = cli.Refused(err)
	if e, is := errors.AsType[*exitcode.Refused](err); is && named {
		e.Result.Message = f.place(file.Line(item.Index)) + ": " + e.Result.Message
		e.Result.FailedOp = nil // a position in a batch means nothing to the user
		if e.Result.Field == "not_child" {
			return cli.Hinted(err, "post the children with --to QUEUE, or put $RAFTBOARD_KEY into --key")
		}
	} else if named {
		err = fmt.Errorf("%s: %w", f.place(file.Line(item.Index)), item.Err)
	}
	return err
}

// limitGarbage lets the heap grow by a fifth plus 24 MiB between collections, where Go would let it double. The keys
// of a long list have no pointers, so a collection costs little. Go takes only a percentage, so this recomputes it as the heap changes.
func limitGarbage(ctx context.Context) {
	oldPercent := debug.SetGCPercent(100)
	defer debug.SetGCPercent(oldPercent)
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for tick := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
			metrics.Read(live)
			liveMiB := max(8, live[0].Value.Uint64()>>20)
			debug.SetGCPercent(20 + int(100*24/liveMiB))
		}
	}
}

func (a *app) readBacklog(ctx context.Context, f fromFlags) (file *backlogfile.File, err error) {
	if info, err := os.Stat(f.path); err == nil && info.IsDir() {
		posting := a.console.Hint("{post-to-from $queue -} --attach-from line", cmp.Or(f.queue, "claims"))
		dir := hint.Quote(f.path)
		listing := hint.Local.Choose("find "+dir+" -type f", "Get-ChildItem -LiteralPath "+dir+" -Recurse -File | Resolve-Path -Relative")
		return nil, exitcode.Usagef("for an item with each of its files: "+listing+" | "+posting, "%s is a directory", f.path)
	}
	if f.queue != "" {
		f.template = f.queue + unnamedRow + "{@row}"
	}
	if f.template == "" && len(f.read.AttachFrom) > 0 {
		f.template = "claims/{" + f.read.AttachFrom[0] + ":slug}"
	}
	if f.template == "" {
		return nil, exitcode.Usagef(a.postFromAdvice(f, "")+"; "+backlogfile.KeyHint, "--from needs --key TEMPLATE or --to QUEUE")
	}
	if f.read.Key, err = backlogfile.ParseTemplate(f.template); err != nil {
		return nil, exitcode.Usagef(a.postFromUsage()+"; "+backlogfile.KeyHint, "--key: %v", err)
	}
	return a.readRows(ctx, f)
}

// readRows reads the input of --from, and prints the reader's notes.
func (a *app) readRows(ctx context.Context, f fromFlags) (file *backlogfile.File, err error) {
	switch {
	case f.read.Format != "" && !f.read.Format.Valid():
		return nil, exitcode.Usagef("--format csv", "--format %q is none of csv, tsv, json, jsonl, xlsx, lines", f.read.Format)
	case f.read.Quoting != "" && f.read.Quoting != backlogfile.QuotingStandard && f.read.Quoting != backlogfile.QuotingNone:
		return nil, exitcode.Usagef("--quoting none", "--quoting %q is neither standard nor none", f.read.Quoting)
	case !slices.Contains([]backlogfile.StrayRows{"", backlogfile.StraySkip, backlogfile.StrayKeep}, f.read.StrayRows):
		return nil, exitcode.Usagef("--stray-rows skip", "--stray-rows %q is neither skip nor keep", f.read.StrayRows)
	case f.read.Columns != nil && strings.TrimSpace(strings.Join(f.read.Columns, "")) == "":
		return nil, exitcode.Usagef("--columns question,answer", "--columns has no names")
	case f.read.HeaderLine < 0:
		return nil, exitcode.Usagef("--header-line 1", "lines count from 1")
	}
	var once sync.Once
	f.read.NoDisk = func(cause error) { once.Do(func() { a.console.NoteNoDisk(cause) }) }
	// The first Ctrl-C must stop the read. A second one would end the process, and leave the temporary copy of a workbook behind.
	f.read.Stopped = ctx.Err
	if f.isFolder {
		file, err = backlogfile.ReadFolder(ctx, f.path, f.read)
	} else {
		in, failed := a.console.In.Open(f.path)
		if failed != nil {
			return nil, failed
		}
		defer func() { _ = in.Close() }()
		if f.path != userfile.Standard {
			f.read.Name = f.path
		}
		file, err = backlogfile.Read(in, f.read)
	}
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if fault, is := errors.AsType[*backlogfile.Error](err); is {
		return nil, cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, f.place(fault.Line)+": "+f.reword(fault.Msg), f.reword(fault.Hint))
	}
	if err != nil {
		return nil, exitcode.Usagef("--from names a file, or - for standard input", "%v", err)
	}
	for _, note := range file.Notes {
		warn := a.console.Warn
		if slices.Contains(file.Losses, note) {
			warn = a.console.WarnOfLoss
		}
		warn("%s: %s", f.place(0), f.reword(note))
	}
	a.console.Warn("%s: read %s as %s", f.place(0), cli.CountOf(file.Len()+file.Done.Len()+file.Repeated, "row"), file.Format)
	return file, nil
}

// postBacklog checks the items against the board's settings and posts them.
func (a *app) postBacklog(ctx context.Context, check *backlogCheck, list *postList, opts client.PostAllOptions) (client.Posted, error) {
	if err := check.items(list); err != nil {
		return client.Posted{}, err
	}
	if err := check.dropEndedPatterns(ctx, list); err != nil {
		return client.Posted{}, err
	}
	var unsent []int
	opts.Measured = func(fit client.Fit) error { return check.room(fit, list, unsent) }
	opts.CheckIndexes = func(rest []int) error {
		unsent = rest
		if sent := list.Len() - len(unsent); sent > 0 && list.names == nil {
			a.console.Warn("an earlier run posted %s of this list; --afresh posts those again that were purged since", cli.CountOf(sent, "row"))
		}
		check.explain(list, opts.Child)
		return nil
	}
	if list.files != nil {
		return check.postWithFiles(ctx, list, opts)
	}
	progress, began := a.console.NewProgressLine(), time.Now()
	defer a.console.ShowProgress("")
	opts.Progress = func(p client.Posted) {
		sent := p.New + p.Existing
		progress.Update("posting: %d of %d rows, %s", sent, list.Len(), cli.RateText(float64(sent)/time.Since(began).Seconds()))
	}
	return client.AllowPartial(check.board.PostFunc(ctx, list.Len(), list.item, opts))
}

// printBacklog shows the items of a dry run.
func (a *app) printBacklog(list *postList) error {
	columns := []string{"LINE", "KEY", "PRIORITY", "NEEDS", "VALUE"}
	if list.steered {
		columns = slices.Insert(columns, 4, "AFTER", "FOR")
	}
	if list.files != nil {
		columns = slices.Insert(columns, len(columns)-1, "FILES")
	}
	out := spool.NewRows(a.console.Out, "items", a.console.NoteNoDisk, columns...)
	defer out.Close()
	summary := render.Obj("dry_run", true, "rows", list.Len()+list.Done.Len())
	summary.AddSet("done", uint64(list.Done.Len()))
	summary.Add("items", nil)
	for i, item := range list.all() {
		priority := uint64(5)
		if item.Priority != nil {
			priority = uint64(*item.Priority)
		}
		o := render.Obj("line", list.Line(i), "key", item.Key, "priority", priority, "delay_ms", item.DelayMs, "needs", item.Needs,
			"value", render.Raw(item.Value))
		o.AddSet("after", item.After)
		o.AddSet("for", item.Assignee)
		cells := []string{strconv.Itoa(list.Line(i)), item.Key, cli.Num(priority), strings.Join(item.Needs, ",")}
		if list.steered {
			cells = append(cells, strings.Join(item.After, ","), item.Assignee)
		}
		if list.files != nil {
			var paths []string
			for _, f := range list.files[i] {
				paths = append(paths, f.Path)
			}
			o.AddSet("attach", paths)
			cells = append(cells, strings.Join(paths, ", "))
		}
		if err := out.Add(o, item.Key, append(cells, string(item.Value))...); err != nil {
			return err
		}
	}
	if list.err != nil {
		return list.err
	}
	if err := out.End(summary); err != nil {
		return err
	}
	if done := list.Done.Len(); done > 0 {
		a.console.Warn("--done-if leaves out %s", cli.CountOf(done, "row"))
	}
	a.console.Warn("dry run: the checks passed, and nothing was posted")
	return nil
}
