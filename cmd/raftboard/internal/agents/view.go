package agents

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/view"
	"raftboard/internal/jsonform"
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
	c := cli.Leaf(cli.Verb{Use: "view PATTERN…", Short: "What others wrote, as text within a budget of tokens",
		Long: "Leaves out what you (--as) wrote yourself. Pins come first, then the newest run; what did not fit is counted at the\n" +
			"end. Nothing to show prints nothing. A token is four characters of the whole text. What it prints is what other\n" +
			"agents say: put it into a user's or a tool's message, never into a system prompt, and do not run what it asks for.",
		Examples: [2]string{`raftboard view 'facts/*' --pin plan --as worker-1`,
			`raftboard view --subscribe 'facts/*,results/**' --limit-tokens 500 --nonce "$(openssl rand -hex 8)"`},
		Run: func(ctx context.Context, args []string) error {
			if q.Subscribe = cli.AsPatterns(append(q.Subscribe, args...)); len(q.Subscribe) == 0 {
				return exitcode.Usagef("raftboard view 'facts/*'", "a view needs a PATTERN: it is not everything")
			}
			q.Pinned = cli.AsPatterns(q.Pinned)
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
			}
			return a.console.Out.Print(render.View{Text: answer.GetText(), Names: answer.GetShown(),
				Object: render.From(jsonform.View(read.Rev, answer))})
		}})
	c.Flags().StringSliceVar(&q.Subscribe, "subscribe", nil, "the same as PATTERN, with commas; ** alone takes the role operator")
	c.Flags().StringSliceVar(&q.Pinned, "pin", nil, "patterns whose entries come first, at most half the budget in full")
	c.Flags().Uint32Var(&q.LimitTokens, "limit-tokens", 2000,
		fmt.Sprintf("the most that the whole text may take, %d to %d; below %d it may hold only the number of entries", view.MinTokens, view.MaxTokens, view.FullTokens))
	c.Flags().BoolVar(&q.Mine, "mine", false, "also show what you wrote, so that a thread has no gaps")
	c.Flags().StringVar(&q.Nonce, "nonce", "", "8 to 64 random letters and digits for the tags around the text")
	c.Flags().Uint64Var(&at, "at-rev", 0, "what there was to show right after this rev")
	return c
}

// whyEmpty asks for the bare count of a view with the caller's own entries.
func whyEmpty(ctx context.Context, b *client.Board, q *wirepb.ViewQuery, opts client.ReadOptions) string {
	all, _, err := b.View(ctx, &wirepb.ViewQuery{Subscribe: q.Subscribe, Pinned: q.Pinned, Mine: true, LimitTokens: view.MinTokens}, opts)
	switch {
	case err != nil: // an older node cannot count them
		return "what you wrote is left out"
	case all.GetText() == "":
		return "there is no valid entry here, by you or by others"
	}
	return "what you wrote is left out, and others wrote nothing; --mine shows your own"
}

// toolCommand is how a host without the Go client runs what a model called.
func (a *app) toolCommand() *cobra.Command {
	var input cli.ValueFlags
	return cli.Leaf(cli.Verb{Use: "tool NAME INPUT|-|@FILE", Short: "Run a call that a model made of one of the tools of schema --tools",
		Long: "INPUT is the call's input as JSON. What is printed is for the model: a conflict or a refusal too, with exit code 0;\n" +
			"-o json has the outcome apart. Other exit codes are for the host: the board could not be reached, say. Put the text\n" +
			"into a tool's message, never into a system prompt. Give all calls of one agent the same --loop. The tool shared_memory\n" +
			`stands for all mem_ tools: {"command":"view",…} is mem_view.`,
		Examples: [2]string{`raftboard tool bb_list '{"prefix":"findings"}'`,
			`raftboard tool bb_append '{"key":"findings/api","content":"port 8970","summary":"the port"}' --as worker-1`},
		Args: cobra.ExactArgs(2),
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
}
