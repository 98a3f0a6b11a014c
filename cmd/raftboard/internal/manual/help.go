package manual

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
)

// Help writes the manual of a command: under 40 lines, so that it fits a screen.
func Help(cmd *cobra.Command, _ []string) {
	if !cmd.HasParent() {
		cmd.Print(RootHelp(cmd))
		return
	}
	usage := cmd.UseLine()
	if cmd.HasAvailableSubCommands() && cmd.Example == "" {
		usage = cmd.CommandPath() + " COMMAND [ARGUMENTS] [FLAGS]"
	}
	cmd.Printf("%s\n\nUsage:\n  %s\n", cmd.Short, usage)
	if cmd.Long != "" {
		cmd.Printf("\n%s\n", strings.TrimSpace(cmd.Long))
	}
	if cmd.HasAvailableSubCommands() {
		cmd.Print("\nCommands:\n")
		for _, c := range cmd.Commands() {
			if !c.Hidden {
				cmd.Printf("  %-12s %s\n", c.Name(), c.Short)
			}
		}
	}
	if cmd.Example != "" {
		cmd.Printf("\nExamples:\n%s\n", cmd.Example)
	}
	if flags := cmd.NonInheritedFlags(); flags.HasAvailableFlags() {
		cmd.Printf("\nFlags:\n%s", cli.Usages(flags))
	}
	cmd.Print("\nGlobal flags (raftboard --help): --endpoints -b --loop --as -o --no-headers -q -v --timeout " +
		"--color --consistency --at-least\n")
}

// RootHelp is the first screen.
func RootHelp(root *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\nUsage:\n  raftboard COMMAND [ARGUMENTS] [FLAGS]     raftboard COMMAND --help\n\n", root.Short)
	for _, group := range root.Groups() {
		var list []string
		for _, c := range root.Commands() {
			if c.Hidden || c.GroupID != group.ID {
				continue
			}
			name := c.Name()
			if c.HasAvailableSubCommands() && c.Example != "" { // it also runs by itself
				name += " [" + cli.Names(c) + "]"
			} else if c.HasAvailableSubCommands() {
				name += " " + strings.ReplaceAll(cli.Names(c), ", ", "|")
			}
			list = append(list, name)
		}
		fmt.Fprintf(&b, "  %-8s %s\n", group.ID, wrap(list, 110, "           "))
	}
	b.WriteString("\nExamples:\n  raftboard dev\n  raftboard append facts/hello '\"world\"'\n")
	b.WriteString("\nGlobal flags:\n" + cli.Usages(root.PersistentFlags()))
	b.WriteString("Flags come before variables (RAFTBOARD_ENDPOINTS, _BOARD, _LOOP, _AS, _OUTPUT, _TIMEOUT, _CACERT), those before defaults.\n" +
		"Exit codes: 0 ok, 1 other, 2 usage, 3 not found, 4 not as you assumed, 5 unavailable, 6 forbidden,\n" +
		"  7 can't be accepted as written, 8 limit, 124 wait timed out, 130 interrupted.\n")
	return b.String()
}

// wrap joins words with two blanks into lines of at most width.
func wrap(words []string, width int, indent string) string {
	var b strings.Builder
	line := 0
	for i, word := range words {
		if i > 0 && line+len(word)+2 > width {
			b.WriteString("\n" + indent)
			line = 0
		} else if i > 0 {
			b.WriteString("  ")
			line += 2
		}
		b.WriteString(word)
		line += len(word)
	}
	return b.String()
}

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
