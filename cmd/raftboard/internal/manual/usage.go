package manual

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
)

// UsageHint leads to the command that was meant, or shows how this one is called.
func UsageHint(cmd *cobra.Command, args []string) string {
	if !cmd.HasSubCommands() {
		// bash turns KEY {"a":1,"b":2} into KEY a:1 b:2.
		if given := cmd.Flags().Args(); len(given) > 2 && strings.Contains(given[1], ":") && strings.Contains(given[2], ":") {
			return userfile.QuotesHint
		}
		return cmd.UseLine() + "   (--help says more)"
	}
	for distance := 1; distance <= 2; distance++ { // the nearest first
		cmd.SuggestionsMinimumDistance = distance
		for _, arg := range args {
			if near := cmd.SuggestionsFor(arg); len(near) > 0 {
				return cmd.CommandPath() + " " + slices.Min(near) + "?"
			}
		}
	}
	for _, group := range cmd.Commands() {
		for _, c := range group.Commands() {
			if slices.Contains(args, c.Name()) {
				return c.CommandPath() + "?"
			}
		}
	}
	return cmd.CommandPath() + " --help"
}

// FlagError leads to the flag that was meant.
func FlagError(cmd *cobra.Command, err error) error {
	hint := cmd.CommandPath() + " --help   (values that begin with - come after --)"
	if typed, unknown := strings.CutPrefix(err.Error(), "unknown flag: --"); unknown {
		cmd.Flags().VisitAll(func(f *pflag.Flag) { // --from for --from-rev, --cites for --cite
			if strings.Contains(f.Name, typed) || strings.HasPrefix(typed, f.Name) {
				hint = "--" + f.Name + "?   " + cmd.CommandPath() + " --help"
			}
		})
	}
	return exitcode.Usagef(hint, "%v", err)
}
