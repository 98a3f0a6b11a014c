package boards

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/view"
	"raftboard/internal/jsonform"
	"raftboard/internal/modeltext"
)

func (a *app) agentPromptCommand() *cobra.Command {
	var name string
	c := cli.Leaf(cli.Verb{Use: "agent-prompt", Short: "The calls, keys and rules that an agent needs to do a job, as text for its prompt",
		Long: "The text has at most 2,048 bytes, and says so if it leaves out keys. It holds nothing that an agent wrote, so it can be\n" +
			"a part of a system prompt.",
		Examples: [2]string{`raftboard agent-prompt -b apollo > prompt.txt`, `raftboard agent-prompt --for tools -o json`},
		Args:     cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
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
	answer, err := a.remote.Describe(ctx)
	if err != nil {
		return err
	}
	out := text(a.g.Board, answer.GetHead().GetSettings())
	return a.console.Out.Print(render.View{Text: out, Object: render.From(jsonform.Prompt(a.g.Board, out))})
}
