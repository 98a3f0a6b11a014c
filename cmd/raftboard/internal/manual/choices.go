package manual

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
)

// The everyday commands, by what they work on.
const (
	keyCommands   = "get set mutate list delete append history watch lock"
	queueCommands = "post work claims results why logs failures retry cancel purge queue"
)

const everydayLines = `the everyday commands:
  raftboard set KEY VALUE                  store a value; get KEY and delete KEY go with it
  raftboard list 'PREFIX/**'               list keys; get prints their values, and watch their changes
  raftboard mutate KEY -- jq .+1           change a value with a program
  raftboard post --to QUEUE VALUE          add an item; --result waits for its result
  raftboard work 'QUEUE/*' -- CMD          run a program for each item
  raftboard claims 'QUEUE/*' --all         list and count the items; why KEY explains one
  raftboard results 'QUEUE/*'              print the results
  raftboard failures 'QUEUE/*'             show what failed; retry runs it again
  raftboard cancel 'QUEUE/*'               withdraw the items; queue pause only holds them back
  raftboard lock NAME --literal -- CMD     run a program under a lock
  raftboard append KEY VALUE --cite REF    record a finding; search WORDS finds it
  raftboard history KEY                    list the versions of a key; get KEY@1 reads one
  raftboard trace REF                      show what cites what; invalidate REF marks a record wrong
  raftboard claim --next 'QUEUE/*'         take an item yourself; complete or release ends that
  raftboard set KEY --attach FILE          store a file; get KEY --download DIR fetches it
  raftboard send NAME|all|human TEXT       send a message; inbox reads yours, and who lists the agents`

// Choices returns the lines that show what a command takes, for a call that could not be corrected.
// The flag is one that the command lacks, or "".
func Choices(cmd *cobra.Command, flag string) []string {
	var lines []string
	switch {
	case !cmd.HasParent():
		return strings.Split(localText(everydayLines), "\n")
	// A service manager shows only the end of a log, so no further lines may follow the error.
	case cmd.Name() == "serve", cmd.Hidden:
		return nil
	case cli.OnlyGroups(cmd):
		lines = append(lines, "the commands of "+cmd.CommandPath()+":")
		for _, c := range cli.Subcommands(cmd) {
			lines = append(lines, fmt.Sprintf("  %-12s %s", c.Name(), c.Short))
		}
	case flag != "":
		return append(flagChoices(cmd), relativesWith(cmd, flag)...)
	}
	return append(lines, strings.Split("examples:\n"+indent(localExample(cmd.Example), "  "), "\n")...)
}

func flagChoices(cmd *cobra.Command) []string {
	lines := []string{"the flags of " + cmd.CommandPath() + ":"}
	output := flagHelp{"-o, --output string", cmd.Root().Flag("output").Usage}
	if strings.Contains(cmd.Example, "-o csv") {
		output.text += ", csv"
	}
	for _, f := range append(describeFlags(cmd.NonInheritedFlags()), output) {
		text, _, _ := strings.Cut(localText(f.text), "; ")
		text, _, _ = strings.Cut(text, " (default")
		lines = append(lines, fmt.Sprintf("  %-22s %s", f.usage, text))
	}
	return lines
}

// relativesWith names the commands that work on the same things as cmd, and have the flag.
func relativesWith(cmd *cobra.Command, flag string) (lines []string) {
	var relatives []*cobra.Command
	if cmd.Parent() != cmd.Root() {
		relatives = cli.Subcommands(cmd.Parent())
	}
	for _, family := range []string{keyCommands, queueCommands + " list status"} {
		if members := commandsNamed(cmd.Root(), family); slices.Contains(members, cmd) {
			relatives = append(relatives, members...)
		}
	}
	for _, c := range relatives {
		if f := c.NonInheritedFlags().Lookup(flag); f != nil && !f.Hidden {
			lines = append(lines, fmt.Sprintf("%s has --%s: %s", c.CommandPath(), flag, strings.ReplaceAll(f.Usage, "`", "")))
		}
	}
	return lines
}
