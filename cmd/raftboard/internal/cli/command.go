package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
)

// Verb is what a leaf command is made of. Long and Example are wrapped at 100 columns.
type Verb struct {
	Use, Short, Long string
	Example          string // lines that can be pasted into a shell
	Examples         [2]string
	Args             cobra.PositionalArgs
	Run              func(ctx context.Context, args []string) error
}

// Leaf makes the command of a verb.
func Leaf(v Verb) *cobra.Command {
	return &cobra.Command{
		Use: v.Use, Short: v.Short, Long: v.Long, Args: v.Args,
		Example: "  " + strings.ReplaceAll(cmp.Or(v.Example, v.Examples[0]+"\n"+v.Examples[1]), "\n", "\n  "),
		RunE: func(cmd *cobra.Command, args []string) error {
			return v.Run(cmd.Context(), args)
		},
	}
}

// Noun makes a command that only groups leaves.
func Noun(use, short string, leaves ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs, Annotations: map[string]string{groupNote: "true"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return exitcode.Usagef(cmd.CommandPath()+" --help", "%s needs one of %s", cmd.CommandPath(), Names(cmd))
		}}
	c.AddCommand(leaves...)
	return c
}

// groupNote marks the commands that Noun makes.
const groupNote = "raftboard-group"

// OnlyGroups tells whether a command does nothing without a subcommand.
func OnlyGroups(cmd *cobra.Command) bool { return cmd.Annotations[groupNote] != "" }

// Names lists the visible subcommands.
func Names(cmd *cobra.Command) string {
	var out []string
	for _, c := range cmd.Commands() {
		if !c.Hidden {
			out = append(out, c.Name())
		}
	}
	return strings.Join(out, ", ")
}
