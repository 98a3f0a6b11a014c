package data

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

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
	a.console.LimitFlag(c, &f.limit, "limit", 200, "list at most this many keys")
	c.Flags().StringVar(&f.author, "author", "", "list only keys whose newest version has this author")
	c.Flags().StringVar(&f.sort, "sort", "key", "sort the keys by key, rev (newest first) or bytes (largest first)")
	c.Flags().StringVar(&f.after, "after", "", "continue the listing after this key")
	a.g.AtRevFlag(c, &f.atRev)
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// keyRows is a listing of keys. An error ends it.
type keyRows = iter.Seq2[*wirepb.ListItem, error]

// listOrder returns a text by which a key is sorted.
type listOrder func(*wirepb.ListItem) string

func (a *app) list(ctx context.Context, patterns []string, f listFlags) error {
	order := map[string]listOrder{
		"key":   (*wirepb.ListItem).GetKey,
		"rev":   func(it *wirepb.ListItem) string { return spool.Rank(^it.Rev) + it.Key },
		"bytes": func(it *wirepb.ListItem) string { return spool.Rank(^it.Bytes) + it.Key },
	}[f.sort]
	if order == nil {
		return exitcode.Usagef("--sort rev", "--sort %q is none of key, rev, bytes", f.sort)
	}
	if err := cli.CheckLimit(f.limit); err != nil {
		return err
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	// One key beyond the limit shows that there are more.
	reader := &keyReader{board: b, opts: a.remote.ReadingAt(f.atRev), author: f.author, after: f.after, most: min(int(f.limit), cli.AllRows) + 1}
	behind := "" // the listing begins behind this place in the order
	if f.sort != "key" {
		// A node lists by key, so it can apply neither --after nor --limit to another order.
		reader.after, reader.most = "", cli.AllRows
		if behind, err = reader.placeOfAfter(ctx, f, order); err != nil {
			return err
		}
	}
	keys := reader.keys(ctx, patterns...)
	if len(patterns) > 1 {
		keys = a.sortKeys(keys, (*wirepb.ListItem).GetKey, "")
	}
	if f.sort != "key" {
		keys = a.sortKeys(keys, order, behind)
	}
	rows := spool.NewRows(a.console.Out, "keys", a.console.NoteNoDisk, "KEY", "VERSION", "REV", "TIME", "AUTHOR", "BYTES", "COUNT", "SUMMARY")
	defer rows.Close()
	rows.Table.Empty = a.noKeysText(patterns, f)
	next, err := addKeys(rows, keys, f.limit)
	if err != nil {
		return err
	}
	defer a.console.SayRev(reader.rev)
	if next != "" {
		defer a.console.Warn("more keys: --after %s, or a larger --limit", next)
	}
	return rows.End(render.From(jsonform.List(reader.rev, nil, next)))
}

// addKeys prints keys up to the limit. If there are more, next is the last one that it has printed.
func addKeys(rows *spool.Rows, keys keyRows, limit uint32) (next string, _ error) {
	last := ""
	for it, err := range keys {
		if err != nil {
			return "", err
		}
		if uint32(rows.Count()) == limit {
			return last, nil
		}
		if err := addKey(rows, it); err != nil {
			return "", err
		}
		last = it.Key
	}
	return "", nil
}

func addKey(rows *spool.Rows, it *wirepb.ListItem) error {
	if rows.Machine() {
		return rows.Add(render.From(jsonform.ListItem(it)), it.Key)
	}
	count := ""
	if it.Count > 0 {
		count = cli.Num(it.Count)
	}
	return rows.Add(nil, "", it.Key, cli.Num(it.Version), cli.Num(it.Rev), render.Time(it.WallMs), it.Author, cli.Num(it.Bytes), count, summaryOf(it))
}

func (a *app) noKeysText(patterns []string, f listFlags) string {
	// The hint for an empty board is wrong if a pattern or any flag but --limit and --sort has narrowed the listing.
	if patterns[0] != "**" || f != (listFlags{limit: f.limit, sort: f.sort}) || a.g.Execution != "" {
		return "no such keys"
	}
	if hint.Local == hint.Windows {
		return a.console.Hint("no keys yet: {append facts/hello world --text}")
	}
	return a.console.Hint(`no keys yet: {append facts/hello '"world"'}`)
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
	case it.GetOutdated():
		return strings.TrimSpace("[outdated] " + it.GetSummary())
	}
	return it.GetSummary()
}

// sortKeys yields the keys whose place in the order is behind the given one. A key that several patterns match comes once.
func (a *app) sortKeys(keys keyRows, order listOrder, behind string) keyRows {
	return func(yield func(*wirepb.ListItem, error) bool) {
		sorted := spool.NewSorted[*wirepb.ListItem](a.console.NoteNoDisk)
		defer sorted.Close()
		for it, err := range keys {
			if err == nil && order(it) > behind {
				err = sorted.Add(order(it), it)
			}
			if err != nil {
				yield(nil, err)
				return
			}
		}
		last := ""
		for it, err := range sorted.All() {
			isRepeat := err == nil && it.Key == last
			if !isRepeat && !yield(it, err) {
				return
			}
			last = it.GetKey()
		}
	}
}

// keyReader reads listings page by page.
type keyReader struct {
	board         *client.Board
	opts          client.ReadOptions
	author, after string
	most          int // keys of each pattern

	rev uint64 // of the first page, from which a wait misses nothing
}

// keys yields the keys of one pattern after the other.
func (r *keyReader) keys(ctx context.Context, patterns ...string) keyRows {
	return func(yield func(*wirepb.ListItem, error) bool) {
		for _, pattern := range patterns {
			if !r.read(ctx, pattern, yield) {
				return
			}
		}
	}
}

func (r *keyReader) read(ctx context.Context, pattern string, yield func(*wirepb.ListItem, error) bool) (goOn bool) {
	for after, wanted := r.after, r.most; ; {
		size := cli.ListPage
		if r.author == "" {
			size = min(size, wanted)
		}
		page, read, err := r.board.List(ctx, pattern, uint32(size), after, r.opts)
		if err != nil {
			yield(nil, cli.Refused(err))
			return false
		}
		r.rev = cmp.Or(r.rev, read.Rev)
		for _, it := range page.GetItems() {
			if r.author != "" && it.Author != r.author {
				continue
			}
			if !yield(it, nil) {
				return false
			}
			wanted--
		}
		after = page.GetNext()
		if after == "" || wanted <= 0 {
			return true
		}
	}
}

// placeOfAfter returns the place in the order of the key that --after names, or "" without that flag.
func (r *keyReader) placeOfAfter(ctx context.Context, f listFlags, order listOrder) (string, error) {
	if f.after == "" {
		return "", nil
	}
	answer, _, err := r.board.List(ctx, f.after, 1, "", r.opts)
	if err != nil {
		return "", cli.Refused(err)
	}
	if len(answer.GetItems()) == 0 {
		return "", cli.Refusal(boardpb.Code_CODE_NOT_FOUND, fmt.Sprintf("%s does not exist, so it has no place in the order of --sort %s", f.after, f.sort),
			"give --after another key of the last page, or use a larger --limit instead")
	}
	return order(answer.Items[0]), nil
}
