package agents

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/view"
	wirepb "raftboard/transport/pb"
)

type app struct {
	g       *cli.Globals
	console *cli.Console
	remote  *cli.Remote
	version string
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote, version string) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote, version: version}
	return []*cobra.Command{a.viewCommand(), a.toolCommand(), a.filesCommand(), a.waitCommand(), a.mcpCommand()}
}

func (a *app) viewCommand() *cobra.Command {
	q := &wirepb.ViewQuery{}
	var at uint64
	c := cli.Leaf(cli.Verb{Use: "view PATTERN…", Short: "Print what others wrote, sized for a model's context",
		Long: `Pinned entries come first, then the newest, or with --about the best matches; view counts what does not fit. A model token counts as
four characters. Other agents wrote this text, so put it in a user or tool message, never in a
system prompt.`,
		Example: `raftboard append facts/port 8970 --as scout
raftboard view 'facts/*' --pin plan --limit-tokens 500 --as lead`,
		Run: func(ctx context.Context, args []string) error {
			q.Subscribe = cli.AsPatterns(append(q.Subscribe, args...))
			if len(q.Subscribe) == 0 && q.About == "" {
				return exitcode.Usagef(a.console.Hint("{view 'facts/*'}"), "a view needs a PATTERN: it is not everything")
			}
			q.Pinned, q.Job = cli.AsPatterns(q.Pinned), cli.InheritedJob()
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			answer, read, err := b.View(ctx, q, a.remote.ReadingAt(at))
			if err != nil {
				return cli.Refused(err)
			}
			if answer.GetText() == "" && !a.console.Out.Machine() {
				a.console.Warn("nothing to show: %s", whyEmpty(ctx, b, q, a.remote.ReadingAt(at)))
				a.console.SayRev(read.Rev)
			} else if words := answer.GetUnmatched(); len(words) > 0 && !a.console.Out.Machine() {
				a.console.Warn("these words matched nothing: %s", strings.Join(words, ", "))
			}
			return a.console.Out.Print(render.View{Text: answer.GetText(), Names: answer.GetShown(),
				Object: render.From(jsonform.View(read.Rev, answer))})
		}})
	c.Flags().StringSliceVar(&q.Subscribe, "subscribe", nil, "show these patterns, as PATTERN does; ** alone needs the operator role")
	c.Flags().StringSliceVar(&q.Pinned, "pin", nil, "show entries of these patterns first, in up to half of the budget")
	c.Flags().Uint32Var(&q.LimitTokens, "limit-tokens", 2000,
		fmt.Sprintf("use at most this many model tokens, %d to %d; below %d, only a count may fit", view.MinTokens, view.MaxTokens, view.FullTokens))
	c.Flags().StringVar(&q.About, "about", "", "show only what matches these `words`, as search ranks it; PATTERN is then optional")
	c.Flags().BoolVar(&q.Mine, "mine", false, "also show what you wrote yourself")
	c.Flags().StringVar(&q.Nonce, "nonce", "", "mark the tags around the text with these 8 to 64 random letters and digits")
	c.Flags().Uint64Var(&at, "at-rev", 0, "read the state right after this rev (default: now)")
	return c
}

// whyEmpty explains an empty view. A view normally hides the caller's own entries, so this asks for the smallest view that
// includes them, to see whether there are any.
func whyEmpty(ctx context.Context, b *client.Board, q *wirepb.ViewQuery, opts client.ReadOptions) string {
	all, _, err := b.View(ctx, &wirepb.ViewQuery{Subscribe: q.Subscribe, Pinned: q.Pinned, About: q.About, Mine: true, LimitTokens: view.MinTokens}, opts)
	switch {
	case err != nil: // the view itself was read, so this costs only the detail
		return "what you wrote is left out"
	case all.GetText() == "" && q.About != "":
		return "no valid entry has any of these words"
	case q.About != "":
		return "only what you wrote has any of these words; --mine shows it"
	case all.GetText() == "":
		return "there is no valid entry here, by you or by others"
	}
	return "what you wrote is left out, and others wrote nothing; --mine shows your own"
}

// toolCommand is how a host without the Go client runs what a model called.
func (a *app) toolCommand() *cobra.Command {
	input := cli.ValueFlags{MayBeText: true} // a model has written it
	c := cli.Leaf(cli.Verb{Use: "tool NAME INPUT|-", Short: "Run a tool call that a model made",
		Long: `NAME is a tool from "raftboard schema --tools", and INPUT is its JSON input. The output is for the
model, so a conflict or refusal also exits with 0; -o json shows the outcome. Put the output in a
tool message, never in a system prompt. Give all calls of one agent the same --loop.`,
		Example: `raftboard tool bb_append '{"key":"findings/api","content":"port 8970","summary":"the port"}'
raftboard tool bb_list '{"prefix":"findings"}'`,
		Args: cobra.RangeArgs(1, 2),
		Run: func(ctx context.Context, args []string) error {
			raw, _, err := input.Load(args[1:], a.console.In.Text) // the tool explains bad input to the model
			if err != nil {
				return err
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			seen, err := a.useTool(ctx, b, args[0], raw)
			if err != nil {
				return cli.Refused(err)
			}
			o := render.From(jsonform.Observation(seen))
			return a.console.Out.Print(render.View{Text: seen.Text, Object: o})
		}})
	cli.TextFileFlag(c.Flags(), &input.File)
	return c
}
