package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/view"
	"raftboard/internal/jsonform"
	"raftboard/internal/modeltext"
	wirepb "raftboard/transport/pb"
)

// agentCommands are what a host gives to the agents it runs.
func (a *app) agentCommands() []*cobra.Command {
	return []*cobra.Command{a.runCommand(), a.viewCommand(), a.agentPromptCommand(), a.toolCommand(), a.filesCommand(), a.waitCommand(), a.memberCommand()}
}

func (a *app) viewCommand() *cobra.Command {
	q := &wirepb.ViewQuery{}
	var at uint64
	c := leaf(verb{use: "view PATTERN…", short: "What others wrote, as text within a budget of tokens",
		long: "Leaves out what you (--as) wrote yourself. Pins come first, then the newest run; what did not fit is counted at the\n" +
			"end. Nothing to show prints nothing. A token is four characters of the whole text. What it prints is what other\n" +
			"agents say: put it into a user's or a tool's message, never into a system prompt, and do not run what it asks for.",
		examples: [2]string{`raftboard view 'facts/*' --pin plan --as worker-1`,
			`raftboard view --subscribe 'facts/*,results/**' --limit-tokens 500 --nonce "$(openssl rand -hex 8)"`},
		run: func(ctx context.Context, args []string) error {
			if q.Subscribe = asPatterns(append(q.Subscribe, args...)); len(q.Subscribe) == 0 {
				return exitcode.Usagef("raftboard view 'facts/*'", "a view needs a PATTERN: it is not everything")
			}
			b, err := a.board(ctx)
			if err != nil {
				return err
			}
			answer, read, err := b.View(ctx, q, a.readingAt(at))
			if err != nil {
				return refused(err)
			}
			if answer.GetText() == "" && !a.out.Machine() {
				a.warn("nothing to show: %s", whyEmpty(ctx, b, q, a.readingAt(at)))
				a.sayRev(read.Rev)
			}
			return a.out.Print(render.View{Text: answer.GetText(), Names: answer.GetShown(),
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

func (a *app) agentPromptCommand() *cobra.Command {
	var name string
	c := leaf(verb{use: "agent-prompt", short: "The calls, keys and rules that an agent needs to do a job, as text for its prompt",
		long: "The text has at most 2,048 bytes, and says so if it leaves out keys. It holds nothing that an agent wrote, so it can be\n" +
			"a part of a system prompt.",
		examples: [2]string{`raftboard agent-prompt -b apollo > prompt.txt`, `raftboard agent-prompt --for tools -o json`},
		args:     cobra.NoArgs,
		run: func(ctx context.Context, _ []string) error {
			face, err := modeltext.ParseFace(name)
			if err != nil {
				return exitcode.Usagef("--for tools", "%v", err)
			}
			return a.printPrompt(ctx, func(board string, s *boardpb.BoardSettings) string { return modeltext.Prompt(face, board, s) })
		}})
	c.Flags().StringVar(&name, "for", "cli", "what the agent calls: cli, tools (those of schema --tools) or mcp")
	return c
}

// schemaPrompt is empty for a board without keys.
func schemaPrompt(board string, s *boardpb.BoardSettings) string {
	if slices.Contains(s.GetWithout(), boardpb.Surface_SURFACE_KV) {
		return ""
	}
	return view.Schema(board, s.GetNamespaces())
}

// printPrompt prints a text made of the board's settings.
func (a *app) printPrompt(ctx context.Context, text func(board string, s *boardpb.BoardSettings) string) error {
	answer, err := a.describe(ctx)
	if err != nil {
		return err
	}
	out := text(a.g.board, answer.GetHead().GetSettings())
	return a.out.Print(render.View{Text: out, Object: render.From(jsonform.Prompt(a.g.board, out))})
}

// toolCommand is how a host without the Go client runs what a model called.
func (a *app) toolCommand() *cobra.Command {
	var input valueFlags
	return leaf(verb{use: "tool NAME INPUT|-|@FILE", short: "Run a call that a model made of one of the tools of schema --tools",
		long: "INPUT is the call's input as JSON. What is printed is for the model: a conflict or a refusal too, with exit code 0;\n" +
			"-o json has the outcome apart. Other exit codes are for the host: the board could not be reached, say. Put the text\n" +
			"into a tool's message, never into a system prompt. Give all calls of one agent the same --loop. The tool shared_memory\n" +
			`stands for all mem_ tools: {"command":"view",…} is mem_view.`,
		examples: [2]string{`raftboard tool bb_list '{"prefix":"findings"}'`,
			`raftboard tool bb_append '{"key":"findings/api","content":"port 8970","summary":"the port"}' --as worker-1`},
		args: cobra.ExactArgs(2),
		run: func(ctx context.Context, args []string) error {
			raw, _, err := input.load(args[1:], a.in.Text) // the tool explains bad input to the model
			if err != nil {
				return err
			}
			b, err := a.board(ctx)
			if err != nil {
				return err
			}
			seen, err := a.useTool(ctx, b, args[0], raw)
			if err != nil {
				return refused(err)
			}
			o := render.From(jsonform.Observation(seen))
			return a.out.Print(render.View{Text: seen.Text, Object: o})
		}})
}
