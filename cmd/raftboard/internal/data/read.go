package data

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

type getFlags struct {
	raw, text, meta, watch bool
	atRev                  uint64
	download               string
}

func (a *app) getCommand() *cobra.Command {
	var f getFlags
	c := cli.Leaf(cli.Verb{Use: "get KEY[@VERSION]|PATTERN…", Short: "Read the values of keys",
		Long: `A pattern, or a prefix that ends in /, reads all matching keys. If one argument has no value, get
still prints the others, and exits with 3.

The value of an item is its input until the item is done. To read a result, use results KEY --text.

--download writes the attached files to DIR/KEY/NAME. For an append key it takes those of all entries.
If several have one name, the newest keeps it, and the others go to DIR/KEY@VERSION/NAME.`,
		Example: `raftboard append facts/port 8970
raftboard get facts/port
raftboard get facts/port --text
raftboard get facts/port@1 --raw`,
		Args: cobra.MinimumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if err := a.checkBesideText(f.text); err != nil {
				return err
			}
			if f.raw && f.meta {
				return exitcode.Usagef("leave out one of them", "--raw and --meta exclude each other")
			}
			if f.watch && f.atRev > 0 {
				return exitcode.Usagef("leave out one of them", "--watch shows what comes, --at-rev what was")
			}
			if f.watch && f.download != "" {
				return exitcode.Usagef("leave out one of them", "--watch and --download exclude each other")
			}
			return a.get(ctx, args, f)
		}})
	c.Flags().BoolVar(&f.raw, "raw", false, "print only the value, byte for byte")
	c.Flags().BoolVar(&f.text, "text", false, "print only the value: a string as plain text, and anything else as one line of JSON")
	c.Flags().BoolVar(&f.meta, "meta", false, "print everything except the value")
	c.Flags().BoolVarP(&f.watch, "watch", "w", false, "keep printing new versions until interrupted")
	transfer.DownloadFlag(c.Flags(), &f.download, "write the attached files below this `directory`")
	a.g.AtRevFlag(c, &f.atRev)
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// get reads keys one by one; the first refusal is reported after the rest has been printed.
func (a *app) get(ctx context.Context, keys []string, f getFlags) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	files, err := transfer.NewDownloader(a.console, b, f.download)
	if err != nil {
		return err
	}
	var toFetch []transfer.Version
	view := getOutput{printer: a.console.Out}
	view.Table = &render.Table{Columns: render.Cols("KEY", "VERSION", "REV", "TIME", "AUTHOR", "+BYTES", "+SOURCE", "VALUE")}
	keys = cli.AsPatterns(keys)
	hasPattern := slices.ContainsFunc(keys, isPattern)
	// miss keeps the first error for get to return, and prints each later one at once.
	var firstMiss error
	miss := func(err error) {
		if firstMiss == nil {
			firstMiss = err
		} else {
			_, _ = fmt.Fprintln(a.console.SafeErr(), err) // an error, which --quiet does not silence
		}
	}
	matched, firstRev := a.expandGetPatterns(ctx, b, keys, f, miss)
	for _, key := range matched {
		answer, read, err := a.getRef(ctx, b, key, f.atRev)
		if err != nil {
			miss(cli.Refused(err))
			// Stop after an interruption or if the cluster is unavailable.
			if ctx.Err() != nil || exitcode.From(cli.Refused(err)) == exitcode.Unavailable {
				break // every further key would wait as long
			}
			continue
		}
		if files != nil {
			versions, err := a.versionsToFetch(ctx, b, answer, a.remote.ReadingAt(f.atRev))
			toFetch = append(toFetch, versions...)
			if err != nil {
				miss(err)
			}
		}
		e := answer.GetEntry()
		if firstRev == 0 {
			// --watch continues from the rev of the first read. A key that was read later may then show a version twice, but none is
			// missed.
			firstRev = read.Rev
		}
		if n := answer.GetCount(); n > 1 && !a.console.Out.Machine() {
			a.console.Suggest("1 of $count items: {history $key}", n, e.GetKey())
		}
		a.mentionMark(e, jsonform.MarkWord(answer.GetMark()))
		// The value of a cancelled item is still its input, which the user could take for a result.
		if l := answer.GetLease(); l.GetCancelled() && !a.console.Out.Machine() {
			a.console.Warn("note: %s has no result: %s", e.GetKey(), render.Safe(l.GetReason()))
		}
		if f.raw || f.text {
			if err := a.printValue(e.GetValue(), f, f.watch || hasPattern); err != nil {
				return err
			}
			continue
		}
		if err := view.makeRoom(len(e.GetValue())); err != nil {
			return err
		}
		view.Lines = append(view.Lines, render.From(jsonform.Get(answer, read.TMs, !f.meta)))
		view.Names = append(view.Names, e.GetKey())
		value := string(e.GetValue())
		if f.meta {
			value = ""
		}
		view.Table.Row(e.GetKey(), cli.Num(e.GetVersion()), cli.Num(e.GetRev()), render.Time(e.GetWallMs()), e.GetAuthor(),
			cli.Num(uint64(len(e.GetValue()))), e.GetSource(), value)
		transfer.ShowIn(view.Table, e.GetAttachments())
	}
	if len(keys) == 1 && len(view.Lines) == 1 && !hasPattern {
		view.Object = view.Lines[0]
		defer a.noteCapturedTable(keys[0], f)
	}
	if err := view.end(); err != nil {
		return err
	}
	if err := files.Fetch(ctx, toFetch...); err != nil {
		miss(err)
	}
	if firstMiss != nil || !f.watch {
		a.console.SayRev(firstRev)
		return files.Finish(firstMiss)
	}
	return a.follow(ctx, b, keys, firstRev+1, f)
}

// expandGetPatterns replaces each pattern among keys by the keys that match it, and passes any error to miss. firstRev is the rev
// of the first listing, or 0 if there was none.
func (a *app) expandGetPatterns(ctx context.Context, b *client.Board, keys []string, f getFlags,
	miss func(error)) (matched []string, firstRev uint64) {
	reader := &keyReader{board: b, opts: a.remote.ReadingAt(f.atRev), most: cli.AllRows}
	for _, key := range keys {
		if !isPattern(key) {
			matched = append(matched, key)
			continue
		}
		found := false // a key, or an error that says why there is none
		for it, err := range reader.keys(ctx, key) {
			found = true
			if err != nil {
				miss(err)
				break
			}
			matched = append(matched, it.Key)
		}
		if !found && !f.watch {
			miss(cli.Refusal(boardpb.Code_CODE_NOT_FOUND, "no key matches "+key, a.console.Hint("{list} shows what is there")))
		}
	}
	return matched, reader.rev
}

// printValue serves --text and --raw. stream is true for the values of a pattern or of --watch.
func (a *app) printValue(value []byte, f getFlags, stream bool) error {
	if f.text {
		return a.printText(value)
	}
	return a.console.Raw(value, stream)
}

// mentionMark warns that a version is invalid or doubtful, for output that has no column for that.
func (a *app) mentionMark(e *boardpb.Entry, word string) {
	if word != "" {
		a.console.WarnOfLoss("%s", a.console.Hint("$key@$version: $mark; see {trace $key@$version}", e.GetKey(), e.GetVersion(), word))
	}
}

func isPattern(arg string) bool { return strings.Contains(arg, "*") }

// follow prints versions of keys from a rev on, until interrupted.
func (a *app) follow(ctx context.Context, b *client.Board, keys []string, from uint64, f getFlags) error {
	return a.watchLoop(ctx, b, watchFlags{values: true, from: cli.Num(from)}, keys, func(m client.Message) error {
		entry := m.Entry
		if entry == nil {
			return nil
		}
		if f.raw || f.text {
			return a.printValue(entry.GetValue(), f, true)
		}
		return a.console.Out.Stream(render.From(jsonform.MarkedEntry(entry, m.Mark)), entry.GetKey(), render.Cols("KEY", "VERSION", "REV", "TIME",
			"AUTHOR", "VALUE"),
			[]render.Cell{{Text: entry.GetKey()}, {Text: cli.Num(entry.GetVersion())}, {Text: cli.Num(entry.GetRev())},
				{Text: render.Time(entry.GetWallMs())}, {Text: entry.GetAuthor()}, {Text: string(entry.GetValue())}})
	})
}
