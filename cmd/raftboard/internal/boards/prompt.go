package boards

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/client/modeltext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/view"
	wirepb "raftboard/transport/pb"
)

func (a *app) agentPromptCommand() *cobra.Command {
	var name string
	c := cli.Leaf(cli.Verb{Use: "agent-prompt", Short: "Print the instructions that an agent needs to use the board",
		Long:    `The text has at most 2,048 bytes. No agent wrote any of it, so it is safe in a system prompt.`,
		Example: `raftboard agent-prompt --for mcp`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			face, err := modeltext.ParseFace(name)
			if err != nil {
				return exitcode.Usagef("--for tools", "%v", err)
			}
			about, err := a.remote.Describe(ctx)
			if err != nil {
				return err
			}
			keys, err := a.remote.Conn.Board(a.g.Board).OwnKeys(ctx, about)
			if err != nil {
				return err
			}
			return a.printText(modeltext.PromptFor(about.Job, keys, face, a.g.Board, about.GetHead().GetSettings()))
		}})
	c.Flags().StringVar(&name, "for", "cli", "describe the calls of this interface: cli, tools (from schema --tools) or mcp")
	return c
}

// schemaPrompt is empty for a board whose setting "without" turns keys off.
func schemaPrompt(board string, about *wirepb.DescribeAnswer) string {
	s := about.GetHead().GetSettings()
	if slices.Contains(s.GetWithout(), boardpb.Surface_SURFACE_KV) {
		return ""
	}
	return view.Schema(board, s.GetNamespaces())
}

// printPrompt prints a text made of the board's settings.
func (a *app) printPrompt(ctx context.Context, text func(board string, about *wirepb.DescribeAnswer) string) error {
	answer, err := a.remote.Describe(ctx)
	if err != nil {
		return err
	}
	return a.printText(text(a.g.Board, answer))
}

func (a *app) printText(out string) error {
	return a.console.Out.Print(render.View{Text: out, Object: render.From(jsonform.Prompt(a.g.Board, out))})
}
