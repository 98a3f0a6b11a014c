package work

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/backlogfile"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
)

func (a *app) postFromUsage() string { return a.console.Hint("{post-from $template}", "claims/{id}") }

// fromFlags are the flags of post --from.
type fromFlags struct {
	path, template string
	read           backlogfile.Options
	post           client.PostAllOptions
}

func (f *fromFlags) declare(fs *pflag.FlagSet) {
	fs.StringVar(&f.path, "from", "", "post an item for each row of this `file`, or - for standard input")
	fs.StringVar(&f.read.PriorityFrom, "priority-from", "", "take each row's priority from this `column`")
	fs.StringVar(&f.read.NeedsFrom, "needs-from", "", "take the ids or keys that each row needs from this `column`")
	fs.StringVar(&f.read.AfterFrom, "after-from", "", "take the ids, keys or patterns that each row comes after from this `column`")
	fs.StringVar(&f.read.AssigneeFrom, "for-from", "", "take the name that alone may claim each row from this `column`")
	fs.StringVar((*string)(&f.read.Format), "format", "", "read the file as csv, tsv, json, jsonl, xlsx or lines (default: detected)")
	fs.StringVar(&f.read.Encoding, "encoding", "", "read the file in this encoding, such as shift_jis (default: detected)")
	fs.IntVar(&f.read.HeaderLine, "header-line", 0, "take the column names from this line (default: detected)")
	fs.Func("delimiter", "split columns at this `character`; tab means a tab, and none a single column (default: detected)", f.setDelimiter)
	fs.StringVar((*string)(&f.read.Quoting), "quoting", "", "how to read quotes: standard if they enclose cells, none if they are text (default: detected)")
	fs.StringVar(&f.read.Sheet, "sheet", "", "read the workbook's sheet of this `name` (default: the only one with data)")
	fs.StringVar(&f.read.RowsFrom, "rows-from", "", "take the rows from this `field` of a JSON object")
	fs.BoolVar(&f.post.DryRun, "dry-run", false, "check the file and show its items, but post nothing")
	fs.BoolVar(&f.post.Afresh, "afresh", false, "start over instead of resuming, which posts purged items again")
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

func (a *app) postFrom(ctx context.Context, f fromFlags, order cli.ItemFlags) error {
	file, err := a.readBacklog(f)
	if err != nil {
		return err
	}
	for _, item := range file.Items {
		applyFlags(order, item)
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	check, err := a.newBacklogCheck(ctx, b)
	if err != nil {
		return err
	}
	posted, err := a.postBacklog(ctx, check, file, f.post)
	if posted.Restored > 0 {
		a.console.Warn("note: %s on the board had lost the input, and got it back", cli.CountOf(posted.Restored, "item"))
	}
	different := ""
	if i := posted.FirstDifferent; posted.Different > 0 {
		different = fmt.Sprintf("%s: %s is on the board with another value, so the row was NOT posted (%s in all)",
			f.place(file.Lines[i]), file.Items[i].Key, cli.CountOf(posted.Different, "such row"))
	}
	if err != nil {
		if different != "" {
			a.console.WarnOfLoss("warning: %s", different)
		}
		if sent := posted.New + posted.Existing; sent > 0 {
			a.console.WarnOfLoss("stopped after %d of %d rows; run the command again to post the rest", sent, len(file.Items))
		}
		item, named := errors.AsType[*client.ItemError](err)
		err = cli.Refused(err)
		if e, is := errors.AsType[*exitcode.Refused](err); is && named {
			e.Result.Message = f.place(file.Lines[item.Index]) + ": " + e.Result.Message
			e.Result.FailedOp = nil // a position in a batch means nothing to the user
		}
		return err
	}
	if f.post.DryRun {
		return a.printBacklog(file)
	}
	view := render.View{Text: "posted " + cli.CountOf(posted.New, "item"),
		Object: render.From(jsonform.Posted(len(file.Items), posted))}
	if posted.Existing > 0 {
		view.Text += fmt.Sprintf("; %d had been posted before", posted.Existing)
		defer a.noteCancelled(ctx, b, file.Items)
	}
	defer a.noteUnmatched(ctx, file.Items)
	for _, item := range file.Items {
		view.Names = append(view.Names, item.Key)
	}
	if err := a.console.Out.Print(view); err != nil || different == "" {
		return err
	}
	return &exitcode.Error{Status: exitcode.State, Msg: different, Hint: check.differentHint(file.Items[posted.FirstDifferent].Key)}
}

func (a *app) readBacklog(f fromFlags) (file *backlogfile.File, err error) {
	switch {
	case f.template == "":
		return nil, exitcode.Usagef(a.postFromUsage()+"; "+backlogfile.KeyHint, "--from needs --key TEMPLATE")
	case f.read.Format != "" && !f.read.Format.Valid():
		return nil, exitcode.Usagef("--format csv", "--format %q is none of csv, tsv, json, jsonl, xlsx, lines", f.read.Format)
	case f.read.Quoting != "" && f.read.Quoting != backlogfile.QuotingStandard && f.read.Quoting != backlogfile.QuotingNone:
		return nil, exitcode.Usagef("--quoting none", "--quoting %q is neither standard nor none", f.read.Quoting)
	case f.read.HeaderLine < 0:
		return nil, exitcode.Usagef("--header-line 1", "lines count from 1")
	}
	if f.read.Key, err = backlogfile.ParseTemplate(f.template); err != nil {
		return nil, exitcode.Usagef(a.postFromUsage()+"; "+backlogfile.KeyHint, "--key: %v", err)
	}
	in, err := a.console.In.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	if f.path != userfile.Standard {
		f.read.Name = f.path
	}
	file, err = backlogfile.Read(in, f.read)
	if fault, is := errors.AsType[*backlogfile.Error](err); is {
		return nil, cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, f.place(fault.Line)+": "+fault.Msg, fault.Hint)
	}
	if err != nil {
		return nil, exitcode.Usagef("--from names a file, or - for standard input", "%v", err)
	}
	for _, note := range file.Notes {
		warn := a.console.Warn
		if slices.Contains(file.Losses, note) {
			warn = a.console.WarnOfLoss
		}
		warn("%s: %s", f.place(0), note)
	}
	a.console.Warn("%s: read %s as %s", f.place(0), cli.CountOf(len(file.Items), "row"), file.Format)
	return file, nil
}

// postBacklog checks the items against the board's settings and posts them.
func (a *app) postBacklog(ctx context.Context, check *backlogCheck, file *backlogfile.File, opts client.PostAllOptions) (client.Posted, error) {
	if err := check.items(file); err != nil {
		return client.Posted{}, err
	}
	items, unsent := file.Items, file.Items
	opts.Measured = func(fit client.Fit) error { return check.room(fit, unsent) }
	opts.Check = func(rest []*boardpb.Item) error {
		unsent = rest
		if sent := len(items) - len(unsent); sent > 0 {
			a.console.Warn("an earlier run posted %s of this list; --afresh posts those again that were purged since", cli.CountOf(sent, "row"))
		}
		check.explain(items)
		return nil
	}
	progress, began := a.console.NewProgressLine(), time.Now()
	defer a.console.ShowProgress("")
	opts.Progress = func(p client.Posted) {
		sent := p.New + p.Existing
		progress.Update("posting: %d of %d rows, %.0f a second", sent, len(items), float64(sent)/time.Since(began).Seconds())
	}
	return check.board.PostAll(ctx, items, opts)
}

// printBacklog shows the items of a dry run.
func (a *app) printBacklog(file *backlogfile.File) error {
	columns := []string{"LINE", "KEY", "PRIORITY", "NEEDS", "VALUE"}
	steered := slices.ContainsFunc(file.Items, isSteered)
	if steered {
		columns = slices.Insert(columns, 4, "AFTER", "FOR")
	}
	out := a.newRowStream(columns...)
	if err := out.begin(render.Obj("dry_run", true, "rows", len(file.Items)), "items"); err != nil {
		return err
	}
	for i, item := range file.Items {
		priority := uint64(5)
		if item.Priority != nil {
			priority = uint64(*item.Priority)
		}
		o := render.Obj("line", file.Lines[i], "key", item.Key, "priority", priority, "delay_ms", item.DelayMs, "needs", item.Needs,
			"value", render.Raw(item.Value))
		o.AddSet("after", item.After)
		o.AddSet("for", item.Assignee)
		cells := []string{strconv.Itoa(file.Lines[i]), item.Key, cli.Num(priority), strings.Join(item.Needs, ",")}
		if steered {
			cells = append(cells, strings.Join(item.After, ","), item.Assignee)
		}
		if err := out.add(o, item.Key, append(cells, string(item.Value))...); err != nil {
			return err
		}
	}
	if err := out.end(); err != nil {
		return err
	}
	a.console.Warn("dry run: the checks passed, and nothing was posted")
	return nil
}
