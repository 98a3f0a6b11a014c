package cli

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
)

// Verb describes a command: its texts for help, its arguments and what it does.
type Verb struct {
	Use, Short string
	Long       string // help wraps its paragraphs, and leaves indented lines as they are
	Example    string // lines that work when they are pasted into a shell
	Args       cobra.PositionalArgs
	Run        func(ctx context.Context, args []string) error
}

// Leaf makes the command of a verb.
func Leaf(v Verb) *cobra.Command {
	return &cobra.Command{
		Use: v.Use, Short: v.Short, Long: v.Long, Example: v.Example, Args: v.Args,
		RunE: func(cmd *cobra.Command, args []string) error {
			return v.Run(underInheritedItem(cmd.Context()), args)
		},
	}
}

// underInheritedItem matters if a worker has started this process as part of a job. It reads the job's item from the environment and
// puts it into ctx, so that calls to the board count as made for that item.
func underInheritedItem(ctx context.Context) context.Context {
	if key := Getenv("RAFTBOARD_KEY"); key != "" {
		ctx = client.InJob(ctx, key)
	}
	if depth := Getenv("RAFTBOARD_DEPTH"); depth != "" && depth != "0" {
		return client.UnderItem(ctx, cmp.Or(Getenv("RAFTBOARD_KEY"), Getenv("RAFTBOARD_BATCH_ITEM")))
	}
	return ctx
}

// Noun makes a command that only groups leaves. It takes the texts of v, and lists the leaves in the order given.
func Noun(v Verb, leaves ...*cobra.Command) *cobra.Command {
	var names []string
	for _, leaf := range leaves {
		names = append(names, leaf.Name())
	}
	c := Leaf(v)
	c.Args, c.Annotations = cobra.NoArgs, map[string]string{groupNote: strings.Join(names, " ")}
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		return exitcode.Usagef(cmd.CommandPath()+" --help", "%s needs one of %s", cmd.CommandPath(), strings.Join(names, ", "))
	}
	c.AddCommand(leaves...)
	return c
}

// groupNote marks the commands that Noun makes. It holds the order of the leaves, which cobra would sort by name.
const groupNote = "raftboard-group"

// OnlyGroups tells whether a command does nothing without a subcommand.
func OnlyGroups(cmd *cobra.Command) bool { return cmd.Annotations[groupNote] != "" }

// Subcommands returns the visible commands below cmd, in the order in which help lists them.
func Subcommands(cmd *cobra.Command) []*cobra.Command {
	order := strings.Fields(cmd.Annotations[groupNote])
	visible := slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return c.Hidden })
	slices.SortStableFunc(visible, func(a, b *cobra.Command) int {
		return slices.Index(order, a.Name()) - slices.Index(order, b.Name())
	})
	return visible
}

// InheritedJob is the attempt for which a worker has started this command, or nil.
func InheritedJob() *boardpb.AttemptRef {
	key := cmp.Or(Getenv("RAFTBOARD_KEY"), Getenv("RAFTBOARD_BATCH_ITEM"))
	if key == "" {
		return nil
	}
	generation, _ := strconv.ParseUint(Getenv("RAFTBOARD_GENERATION"), 10, 64) // 0 is the latest
	return &boardpb.AttemptRef{Key: key, Generation: generation}
}
