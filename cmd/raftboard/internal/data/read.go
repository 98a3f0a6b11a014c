package data

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/hint"
	"raftboard/internal/format/jsonform"
	wirepb "raftboard/transport/pb"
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
	const noLimit = math.MaxInt32 / 4 // small enough that the sums in listPages cannot overflow
	for _, key := range keys {
		if !isPattern(key) {
			matched = append(matched, key)
			continue
		}
		items, rev, err := a.listPages(ctx, b, key, listFlags{limit: noLimit, sort: "key", atRev: f.atRev}, byKey)
		if err != nil {
			miss(err)
		} else if len(items) == 0 && !f.watch {
			miss(cli.Refusal(boardpb.Code_CODE_NOT_FOUND, "no key matches "+key, a.console.Hint("{list} shows what is there")))
		}
		firstRev = cmp.Or(firstRev, rev)
		for _, it := range items {
			matched = append(matched, it.GetKey())
		}
	}
	return matched, firstRev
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

func (a *app) historyCommand() *cobra.Command {
	var limit uint32
	var since, atRev uint64
	var diff, text bool
	c := cli.Leaf(cli.Verb{Use: "history KEY", Short: "List the versions of a key, newest first",
		Example: `raftboard append facts/port 8970
raftboard history facts/port --limit 5`,
		Args: cobra.ExactArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			if err := a.checkBesideText(text); err != nil {
				return err
			}
			if diff {
				limit, since = 2, 0
			}
			answer, rev, err := historyPages(ctx, b, args[0], cmp.Or(limit, 50), since, a.remote.ReadingAt(atRev))
			if err != nil {
				return cli.Refused(err)
			}
			if diff {
				for _, mark := range answer.GetMarks() {
					a.console.WarnOfMark(mark)
				}
				return a.printDiff(answer.GetEntries())
			}
			defer a.console.SayRev(rev)
			return a.printHistory(answer, rev, since, text)
		})})
	c.Flags().Uint32Var(&limit, "limit", 50, "list at most this many versions")
	c.Flags().Uint64Var(&since, "since", 0, "list only versions written after this rev")
	a.g.AtRevFlag(c, &atRev)
	c.Flags().BoolVar(&text, "text", false, "print only the values: strings as plain text, and anything else as one line of JSON")
	c.Flags().BoolVar(&diff, "diff", false, "show what the newest version changed, line by line")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// historyPages reads up to limit versions, newest first. It stops at the page that reaches the rev since.
func historyPages(ctx context.Context, b *client.Board, key string, limit uint32, since uint64, opts client.ReadOptions) (*wirepb.HistoryAnswer, uint64, error) {
	all, read, err := b.History(ctx, key, limit, 0, opts)
	if err != nil {
		return nil, 0, err
	}
	for page := all; all.HasMore && len(page.Entries) > 0 && uint32(len(all.Entries)) < limit; {
		last := page.Entries[len(page.Entries)-1]
		if last.Rev <= since {
			break
		}
		if page, _, err = b.History(ctx, key, limit-uint32(len(all.Entries)), last.Version, opts); err != nil {
			return nil, 0, err
		}
		all.Entries = append(all.Entries, page.Entries...)
		all.Marks = append(all.Marks, page.Marks...)
		all.HasMore = page.HasMore
	}
	return all, read.Rev, nil
}

func (a *app) printHistory(answer *wirepb.HistoryAnswer, rev, since uint64, text bool) error {
	view := render.View{Table: &render.Table{Columns: render.Cols("VERSION", "REV", "TIME", "AUTHOR", "+BYTES", "+LOOP", "+SOURCE", "+STATE", "VALUE")}}
	marks := jsonform.MarksByRef(answer.GetMarks())
	for _, e := range answer.GetEntries() {
		if e.GetRev() <= since {
			continue
		}
		value := string(e.GetValue())
		if e.GetDeleted() {
			value = "(deleted)"
		}
		mark := jsonform.MarkWord(jsonform.MarkOf(marks, e))
		if a.console.Out.Form == render.FormTable || text {
			a.mentionMark(e, mark)
		}
		if text && !e.GetDeleted() {
			if err := a.printText(e.GetValue()); err != nil {
				return err
			}
		}
		view.Names = append(view.Names, fmt.Sprintf("%s@%d", e.GetKey(), e.GetVersion()))
		view.Table.Row(cli.Num(e.GetVersion()), cli.Num(e.GetRev()), render.Time(e.GetWallMs()), e.GetAuthor(),
			cli.Num(uint64(len(e.GetValue()))), e.GetLoop(), e.GetSource(), mark, value)
		transfer.ShowIn(view.Table, e.GetAttachments())
	}
	view.SetList(jsonform.History(rev, answer, since), "versions")
	if answer.GetHasMore() && len(view.Lines) == len(answer.GetEntries()) {
		a.console.Warn("there are older versions: a larger --limit shows them")
	}
	if text {
		return nil
	}
	return a.console.Out.Print(view)
}

type listFlags struct {
	limit        uint32
	author, sort string
	after        string
	atRev        uint64
}

func (a *app) listCommand() *cobra.Command {
	var f listFlags
	c := cli.Leaf(cli.Verb{Use: "list [PATTERN…]", Short: "List keys without their values",
		Long: `In a pattern, * matches within one segment, and a final ** or / matches everything below.`,
		Example: `raftboard list
raftboard list 'results/**' --sort bytes --limit 10`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			patterns := cli.AsPatterns(args)
			if len(args) == 0 {
				patterns = []string{"**"}
			}
			return a.remote.WithinKeys(ctx, "{list $pattern}", args, a.list(ctx, patterns, f))
		}})
	c.Flags().Uint32Var(&f.limit, "limit", 200, "list at most this many keys")
	c.Flags().StringVar(&f.author, "author", "", "list only keys whose newest version has this author")
	c.Flags().StringVar(&f.sort, "sort", "key", "sort the keys by key, rev (newest first) or bytes (largest first)")
	c.Flags().StringVar(&f.after, "after", "", "continue the listing after this key")
	a.g.AtRevFlag(c, &f.atRev)
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// listOrder compares two keys of a listing.
type listOrder func(x, y *wirepb.ListItem) int

func byKey(x, y *wirepb.ListItem) int { return cmp.Compare(x.Key, y.Key) }

func isPattern(arg string) bool { return strings.Contains(arg, "*") }

// list reads as many pages as the flags need.
func (a *app) list(ctx context.Context, patterns []string, f listFlags) error {
	by := map[string]listOrder{
		"key":   byKey,
		"rev":   func(x, y *wirepb.ListItem) int { return cmp.Or(cmp.Compare(y.Rev, x.Rev), byKey(x, y)) },
		"bytes": func(x, y *wirepb.ListItem) int { return cmp.Or(cmp.Compare(y.Bytes, x.Bytes), byKey(x, y)) },
	}[f.sort]
	if by == nil {
		return exitcode.Usagef("--sort rev", "--sort %q is none of key, rev, bytes", f.sort)
	}
	if f.limit == 0 {
		return exitcode.Usagef("--limit 200", "--limit must be above zero")
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	var items []*wirepb.ListItem
	var rev uint64
	for _, pattern := range patterns {
		more, at, err := a.listPages(ctx, b, pattern, f, by)
		if err != nil {
			return err
		}
		items = append(items, more...)
		rev = cmp.Or(rev, at)
	}
	slices.SortFunc(items, byKey)
	items = slices.CompactFunc(items, func(x, y *wirepb.ListItem) bool { return x.Key == y.Key })
	slices.SortFunc(items, by)
	defer a.console.SayRev(rev)
	next := ""
	if len(items) > int(f.limit) {
		items = items[:f.limit]
		next = items[f.limit-1].GetKey()
	}
	empty := a.console.Hint(`no keys yet: {append facts/hello '"world"'}`)
	if hint.Local == hint.Windows {
		empty = a.console.Hint("no keys yet: {append facts/hello world --text}")
	}
	// The hint for an empty board is wrong if a pattern or any flag but --limit and --sort has narrowed the listing.
	if patterns[0] != "**" || f != (listFlags{limit: f.limit, sort: f.sort}) || a.g.Execution != "" {
		empty = "no such keys"
	}
	view := render.View{Table: &render.Table{Empty: empty,
		Columns: render.Cols("KEY", "VERSION", "REV", "TIME", "AUTHOR", "BYTES", "COUNT", "SUMMARY")}}
	for _, it := range items {
		view.Names = append(view.Names, it.GetKey())
		count := ""
		if it.GetCount() > 0 {
			count = cli.Num(it.GetCount())
		}
		view.Table.Row(it.GetKey(), cli.Num(it.GetVersion()), cli.Num(it.GetRev()), render.Time(it.GetWallMs()), it.GetAuthor(),
			cli.Num(it.GetBytes()), count, summaryOf(it))
	}
	view.SetList(jsonform.List(rev, items, next), "keys")
	if next != "" {
		a.console.Warn("more keys: --after %s, or a larger --limit", next)
	}
	return a.console.Out.Print(view)
}

// summaryOf returns the writer's one-line summary of a key. If the value is invalid or doubtful, a label in
// front says so.
func summaryOf(it *wirepb.ListItem) string {
	switch {
	case it.GetInvalidated():
		return strings.TrimSpace("[invalidated] " + it.GetSummary())
	case it.GetRestsOnUnknown():
		return strings.TrimSpace("[" + jsonform.SourcesUnknown + "] " + it.GetSummary())
	case it.GetRestsOnInvalidated():
		return strings.TrimSpace("[rests on invalidated] " + it.GetSummary())
	}
	return it.GetSummary()
}

// listPages returns the first keys in the given order. It returns up to one key more than the limit, so that the caller sees whether
// there are more. A node lists by key, so for any other order listPages must read every key, but it keeps only those that can be shown.
func (a *app) listPages(ctx context.Context, b *client.Board, pattern string, f listFlags, by listOrder) (items []*wirepb.ListItem, rev uint64, err error) {
	after := f.after
	wanted := int(f.limit) + 1
	opts := a.remote.ReadingAt(f.atRev)
	// In an order other than by key, the node cannot apply --after. The listing then starts at the first key, and keeps the keys that
	// sort behind cursor, which is the row of the key that --after names.
	var cursor *wirepb.ListItem
	if f.sort != "key" && after != "" {
		answer, _, err := b.List(ctx, after, 1, "", opts)
		if err != nil {
			return nil, 0, cli.Refused(err)
		}
		if len(answer.GetItems()) == 0 {
			return nil, 0, cli.Refusal(boardpb.Code_CODE_NOT_FOUND, fmt.Sprintf("%s does not exist, so it has no place in the order of --sort %s", after, f.sort),
				"give --after another key of the last page, or use a larger --limit instead")
		}
		cursor = answer.GetItems()[0]
		after = ""
	}
	for {
		page := cli.ListPage
		if f.sort == "key" && f.author == "" {
			page = min(page, wanted-len(items))
		}
		answer, read, err := b.List(ctx, pattern, uint32(page), after, opts)
		if err != nil {
			return nil, 0, cli.Refused(err)
		}
		for _, it := range answer.GetItems() {
			authorMatches := f.author == "" || it.GetAuthor() == f.author
			if authorMatches && (cursor == nil || by(cursor, it) < 0) {
				items = append(items, it)
			}
		}
		after = answer.GetNext()
		rev = cmp.Or(rev, read.Rev) // a wait from the first page's rev misses nothing
		finished := after == "" || f.sort == "key" && len(items) >= wanted
		if finished || len(items) >= 2*wanted {
			slices.SortFunc(items, by)
			items = items[:min(len(items), wanted)]
		}
		if finished {
			return items, rev, nil
		}
	}
}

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
