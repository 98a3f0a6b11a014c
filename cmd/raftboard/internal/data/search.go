package data

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

const (
	bestHits = 10
	hitsPage = 1000 // the most that a node gives in one answer
)

func (a *app) searchCommand() *cobra.Command {
	q := &wirepb.FindQuery{}
	c := cli.Leaf(cli.Verb{Use: "search TEXT", Short: "Find what the board knows about something, best match first",
		Long: `TEXT is plain words or a question, without any syntax. A record needs only one of the words, in any
letter case or English form. search reads every appended entry, current value, input, result, message
and shared file. Invalidated and superseded records are marked, and come last.

The plain output is for a person or a model to read, so it has the best 10 hits, in a pipe too.`,
		Example: `raftboard append findings/db 'the pool deadlocks under load' --text
raftboard search 'why is there a deadlock?' --in findings/ --limit 3`,
		Args: cobra.MinimumNArgs(1),
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, args []string) error {
			q.Text = strings.ToValidUTF8(strings.Join(args, " "), " ")
			q.Pattern = cli.AsPattern(q.Pattern)
			if !a.g.Typed("limit") && !a.console.Out.Machine() {
				q.Limit = bestHits
			}
			if err := cli.CheckLimit(q.Limit); err != nil {
				return err
			}
			found, rev, err := a.readHits(ctx, b, q)
			if err != nil {
				return cli.Refused(err)
			}
			return a.printHits(q, found, rev)
		})})
	c.Flags().StringVar(&q.Pattern, "in", "", "search only the keys of this `pattern`, and so no messages or files")
	a.console.LimitFlag(c, &q.Limit, "limit", bestHits, "show at most this many hits")
	c.Flags().Uint32Var(&q.Offset, "offset", 0, "skip this many of the best hits")
	c.ValidArgsFunction = cobra.NoFileCompletions
	return c
}

// readHits joins pages until it has q.Limit hits or all of them.
func (a *app) readHits(ctx context.Context, b *client.Board, q *wirepb.FindQuery) (all *wirepb.FindAnswer, rev uint64, _ error) {
	var hits []*wirepb.Hit
	seen := map[string]bool{} // a write between two pages can move a hit to the next one
	for next := proto.CloneOf(q); ; {
		next.Limit = min(q.Limit-uint32(len(hits)), hitsPage)
		page, read, err := b.Find(ctx, next, a.remote.Reading())
		if err != nil {
			return nil, 0, err
		}
		for _, hit := range page.Hits {
			if !seen[hit.Ref] {
				seen[hit.Ref] = true
				hits = append(hits, hit)
			}
		}
		next.Offset += uint32(len(page.Hits))
		isLastPage := len(page.Hits) == 0 || uint64(next.Offset) >= page.Total
		if isLastPage || uint32(len(hits)) >= q.Limit {
			page.Hits = hits
			return page, read.Rev, nil
		}
	}
}

func (a *app) printHits(q *wirepb.FindQuery, found *wirepb.FindAnswer, rev uint64) error {
	view := render.View{Object: render.From(jsonform.Hits(rev, found)), Lines: []render.Object{}, Names: []string{}}
	var lines []string
	for _, hit := range found.GetHits() {
		view.Lines = append(view.Lines, render.From(jsonform.Hit(hit)))
		view.Names = append(view.Names, hit.Ref)
		lines = append(lines, render.Safe(hitHeading(hit)), "  "+render.Safe(hit.Snippet))
	}
	view.Text = strings.Join(lines, "\n")
	if err := a.console.Out.Print(view); err != nil {
		return err
	}
	switch shown := uint64(q.Offset) + uint64(len(view.Names)); {
	case a.console.Out.Machine(): // output for programs gets none of these notes
	case found.GetTotal() == 0:
		a.console.Warn("no record has any of these words (%d searched)", found.GetSearched())
	case len(view.Names) == 0:
		a.console.Warn("the last match is number %d; give a smaller --offset", found.GetTotal())
	case shown < found.GetTotal():
		a.console.Warn("%d of %d matches; --offset %d shows the next ones", len(view.Names), found.GetTotal(), shown)
	}
	if words := found.GetUnmatched(); len(words) > 0 && found.GetTotal() > 0 && !a.console.Out.Machine() {
		a.console.Warn("these words matched nothing: %s", strings.Join(words, ", "))
	}
	if len(found.GetLeftOut()) > 0 {
		a.console.Warn("not searched: %s", strings.Join(found.GetLeftOut(), "; "))
	}
	return nil
}

func hitHeading(hit *wirepb.Hit) string {
	heading := fmt.Sprintf("%s  by %s  %s", hit.Ref, hit.Author, render.Time(hit.WallMs))
	if word := jsonform.HitWord(hit); word != "" {
		heading += "  [" + word + "]"
	}
	if hit.Kind == "file" {
		heading += "  " + hit.Key
	}
	for _, label := range []string{hit.Source, hit.Summary} {
		if label != "" {
			heading += "  " + label
		}
	}
	return heading
}
