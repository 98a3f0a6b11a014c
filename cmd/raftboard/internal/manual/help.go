package manual

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/lazyregexp"
)

const (
	helpWidth  = 100 // columns
	flagColumn = 30  // where the text of a flag starts, at the latest
)

const exitCodes = `  0    The command succeeded.
  1    It failed for a reason that no other code covers.
  2    The command line is wrong.
  3    The key, board or other record was not found.
  4    The board is not as you assumed: the key changed, is held or done, or your lease ended.
  5    No node or no leader answered in time. A write may still have happened.
  6    Your credential is missing, or does not allow this.
  7    The input is malformed, too large, or not allowed under that key.
  8    A limit was reached, such as the board's size or a rate.
  124  A wait ran out, or there was nothing to claim.
  130  The command was interrupted.
`

// Help prints the help page of a command.
func Help(cmd *cobra.Command, _ []string) {
	if !cmd.HasParent() {
		rootHelp(cmd)
		return
	}
	usage := cmd.UseLine()
	if cli.OnlyGroups(cmd) {
		usage = cmd.CommandPath() + " COMMAND [ARGUMENTS] [FLAGS]"
	}
	cmd.Printf("%s\n\nExamples:\n%s\n\nUsage:\n  %s\n", cmd.Short, indent(localExample(cmd.Example), "  "), usage)
	if cmd.Long != "" {
		cmd.Printf("\n%s\n", fill(localText(cmd.Long), helpWidth))
	}
	if below := cli.Subcommands(cmd); len(below) > 0 {
		listCommands(cmd, "Commands", below)
	}
	listFlags(cmd, "Flags", cmd.NonInheritedFlags())
	cmd.Print("\n\"raftboard --help\" lists the global flags, such as -b, -o, --as and --loop, and the exit codes.\n")
}

// Overview prints the quick start and the everyday commands. It fits a terminal of 80 columns and 24 lines.
func Overview(root *cobra.Command, _ []string) error {
	quickStart(root)
	root.Print("\nCommon commands:\n")
	for _, c := range commandsNamed(root, "dev post work results why logs retry append search get mcp status") {
		root.Printf("  %-8s %s\n", c.Name(), c.Short)
	}
	root.Print("\n\"raftboard --help\" lists all commands. \"raftboard COMMAND --help\" explains one.\n")
	return nil
}

func quickStart(root *cobra.Command) {
	root.Printf("%s\n\nTo try it, run \"raftboard dev\", and paste this into a second terminal:\n%s\n", root.Short, indent(localExample(root.Example), "  "))
}

func rootHelp(root *cobra.Command) {
	quickStart(root)
	root.Printf("\nUsage:\n  raftboard COMMAND [ARGUMENTS] [FLAGS]\n  raftboard COMMAND --help\n\n%s\n", fill(root.Long, helpWidth))
	for _, s := range sections(root) {
		listCommands(root, s.title, s.commands)
	}
	listFlags(root, "Global flags", root.PersistentFlags())
	root.Print("A flag wins over its variable.\n\nExit codes:\n" + exitCodes)
}

// section is the commands for one thing that a user wants to do.
type section struct {
	title    string
	commands []*cobra.Command
}

// sections sorts the top-level commands, with the everyday ones first.
func sections(root *cobra.Command) (all []section) {
	for _, s := range [][2]string{
		{"Try it out", "dev demo"},
		{"Log in to a cluster", "login logout profile"},
		{"Share findings, search them and react to them", "append search trigger trace invalidate who-read"},
		{"Run a work queue", "post work results claims why waits follow logs landing"},
		{"Steer the work in a queue", "answer cancel failures retry accept edit queue purge"},
		{"Read and write keys", "get set mutate list delete erase txn watch history diff dump"},
		{"Connect an agent", "mcp agent-prompt view tool"},
		{"Hold a lease from a script", "run claim complete fail release heartbeat loop needs progress emit step steps"},
		{"Send messages and lock files", "who send inbox lock unlock locks"},
		{"Coordinate a team of agents", "transcript files phase wait member execution"},
		{"Manage boards", "board schema stats"},
		{"Operate a cluster", "status serve invite node token cert snapshot attachments recover log bench"},
		{"Set up this tool", "version completion"},
	} {
		all = append(all, section{s[0], commandsNamed(root, s[1])})
	}
	return all
}

func commandsNamed(root *cobra.Command, names string) (commands []*cobra.Command) {
	for name := range strings.FieldsSeq(names) {
		i := slices.IndexFunc(root.Commands(), func(c *cobra.Command) bool { return c.Name() == name })
		commands = append(commands, root.Commands()[i])
	}
	return commands
}

func listCommands(out *cobra.Command, title string, commands []*cobra.Command) {
	out.Printf("\n%s:\n", title)
	for _, c := range commands {
		out.Printf("  %-12s %s\n", c.Name(), c.Short)
	}
}

func listFlags(out *cobra.Command, title string, fs *pflag.FlagSet) {
	flags := describeFlags(fs)
	if len(flags) == 0 {
		return
	}
	// The texts start at one column, behind the longest usage that fits. A usage has two spaces on either side.
	column := 0
	for _, f := range flags {
		if n := len(f.usage) + 4; n <= flagColumn {
			column = max(column, n)
		}
	}
	out.Printf("\n%s:\n", title)
	for _, f := range flags {
		text := indent(fill(localText(f.text), helpWidth-column), strings.Repeat(" ", column))
		if len(f.usage)+4 > column {
			out.Printf("  %s\n%s\n", f.usage, text)
		} else { // the usage takes the place of the first line's indentation
			out.Printf("  %s%s\n", f.usage, text[len(f.usage)+2:])
		}
	}
}

// flagHelp is a flag as help and the reference show it.
type flagHelp struct {
	usage string // such as "-j, --jobs int"
	text  string // with its default and its variable
}

// valueAndUsage returns the word for a flag's value, which is never one of Go's own types, and the flag's help.
func valueAndUsage(f *pflag.Flag) (value, usage string) {
	value, usage = pflag.UnquoteUsage(f)
	return strings.NewReplacer("stringArray", "string", "uint32", "int", "uint", "int", "number", "int").Replace(value), usage
}

func describeFlags(fs *pflag.FlagSet) (all []flagHelp) {
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		value, text := valueAndUsage(f)
		usage := strings.TrimSpace("--" + f.Name + " " + value)
		if f.Shorthand != "" {
			usage = "-" + f.Shorthand + ", " + usage
		}
		if !slices.Contains([]string{"", "[]", "false", "0", "0s"}, f.DefValue) {
			byDefault := strings.Replace(strings.Trim(f.DefValue, "[]"), "h0m0s", "h", 1)
			if value == "string" {
				byDefault = strconv.Quote(byDefault)
			}
			text += " (default " + byDefault + ")"
		}
		if variable := cli.VariableOf(f); variable != "" {
			text += " [$" + variable + "]"
		}
		all = append(all, flagHelp{usage, text})
	})
	return all
}

// word is a constant: what stays on one line. A quoted command counts as one word, so that it can be copied.
var word = lazyregexp.New(`(?:"raftboard [^"]*"|\S)+`)

// fill wraps the paragraphs of a text. Empty and indented lines stay as they are.
func fill(text string, width int) string {
	var lines, paragraph []string
	flush := func() {
		for i, w := range word.FindAllString(strings.Join(paragraph, " "), -1) {
			if last := len(lines) - 1; i > 0 && len(lines[last])+1+len(w) <= width {
				lines[last] += " " + w
			} else {
				lines = append(lines, w)
			}
		}
		paragraph = nil
	}
	for line := range strings.SplitSeq(text, "\n") {
		if line == "" || line[0] == ' ' {
			flush()
			lines = append(lines, line)
		} else {
			paragraph = append(paragraph, line)
		}
	}
	flush()
	return strings.Join(lines, "\n")
}

func indent(text, by string) string { return by + strings.ReplaceAll(text, "\n", "\n"+by) }
