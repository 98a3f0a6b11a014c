package manual

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/gateway/meant"
	"raftboard/internal/hint"
)

// UsageHint returns the hint for a wrong command line. It suggests the command that the user meant, or shows how to call cmd.
func UsageHint(cmd *cobra.Command, args []string) string {
	if advice := cmp.Or(cli.StringHint(args...), Translation(cmd, "")); advice != "" {
		return advice
	}
	if !cmd.HasSubCommands() {
		// bash turns KEY {"a":1,"b":2} into KEY a:1 b:2.
		if given := cmd.Flags().Args(); len(given) > 2 && strings.Contains(given[1], ":") && strings.Contains(given[2], ":") {
			return userfile.QuotesHint
		}
		return cmd.UseLine() + "   (--help says more)"
	}
	if !cmd.HasParent() && (slices.Contains(args, "namespace") || slices.Contains(args, "namespaces")) {
		return "raftboard board settings --help shows how to add a namespace"
	}
	if !cmd.HasParent() && slices.Contains(args, "init") {
		return "raftboard serve --init founds a cluster"
	}
	if !cmd.HasParent() && slices.Contains(args, "join") {
		return "raftboard serve --join STRING joins a cluster; raftboard invite --node prints the string on one of its nodes"
	}
	if near := meantCommand(cmd, strings.ToLower(cli.First(cmd.Flags().Args()))); near != nil {
		return near.CommandPath() + "?"
	}
	if plural := pluralOf(cmd); plural != nil {
		return plural.CommandPath() + "?"
	}
	return cmd.CommandPath() + " --help"
}

// Translation gives our counterpart of another tool's word, or "". That word is the unknown command after cmd, or else unknownFlag.
func Translation(cmd *cobra.Command, unknownFlag string) string {
	path := strings.Fields(cmd.CommandPath())[1:]
	if isUnknownCommand(cmd) {
		words := slices.Concat(path, cmd.Flags().Args())
		for length := min(2, len(words)); length > len(path); length-- {
			if row, known := meant.FindWord(strings.Join(words[:length], " ")); known {
				if row.Command != "" {
					row.Command = cmd.Root().Name() + " " + row.Command
				}
				return withNote(row.Command, row.Note)
			}
		}
		return ""
	}
	row, _ := meant.FindFlag(strings.Join(path, " "), unknownFlag, func(name string) bool { return cmd.Flag(name) != nil })
	if row.Ours != "" {
		row.Ours += "?"
	}
	return withNote(row.Ours, row.Note)
}

func withNote(ours, note string) string {
	note = hint.Local.Reword(note)
	switch {
	case ours == "":
		return note
	case note == "":
		return ours
	}
	return ours + "   (" + note + ")"
}

// isUnknownCommand tells whether a word is left over where only a command can stand.
func isUnknownCommand(cmd *cobra.Command) bool {
	return (!cmd.HasParent() || cli.OnlyGroups(cmd)) && len(cmd.Flags().Args()) > 0
}

// meantCommand returns the command that a word most likely stands for, or nil.
func meantCommand(parent *cobra.Command, typed string) *cobra.Command {
	var nested, misspelled, shortened []*cobra.Command
	for _, c := range cli.Subcommands(parent) {
		switch {
		case c.Name() == typed, slices.Contains(c.SuggestFor, typed):
			return c
		case meant.IsTypo(typed, c.Name()):
			misspelled = append(misspelled, c)
		case isShortFor(typed, c.Name()):
			shortened = append(shortened, c)
		}
		for _, sub := range cli.Subcommands(c) {
			if sub.Name() == typed {
				nested = append(nested, sub)
			}
		}
	}
	if len(nested) > 1 { // nothing tells which group was meant
		nested = nil
	}
	return cmp.Or(slices.Concat(nested, misspelled, shortened)...)
}

func isShortFor(typed, name string) bool { return len(typed) >= 3 && strings.HasPrefix(name, typed) }

// pluralOf returns the command whose name is a group's name plus "s", such as "logs" for the group "log", or nil.
func pluralOf(group *cobra.Command) *cobra.Command {
	for _, c := range group.Root().Commands() {
		if cli.OnlyGroups(group) && c.CommandPath() == group.CommandPath()+"s" {
			return c
		}
	}
	return nil
}

// FlagError turns an error of the flag parser into a usage error, whose hint suggests the flag that the user meant.
func FlagError(cmd *cobra.Command, err error) error {
	// An unknown command, and not the flag after it, is the user's mistake.
	if given := cmd.Flags().Args(); isUnknownCommand(cmd) {
		return exitcode.Usagef(UsageHint(cmd, given), "unknown command %q for %q", given[0], cmd.CommandPath())
	}
	advice := cmd.CommandPath() + " --help   (values that begin with - come after --)"
	if unknown, is := errors.AsType[*pflag.NotExistError](err); is {
		advice = cmp.Or(unknownFlagHint(cmd, unknown.GetSpecifiedName()), advice)
	}
	if bare, is := errors.AsType[*pflag.ValueRequiredError](err); is {
		advice = purposeOf(bare.GetFlag())
	}
	if bad, is := errors.AsType[*pflag.InvalidValueError](err); is {
		advice = purposeOf(bad.GetFlag())
		if bad.GetFlag().Value.Type() == "duration" {
			advice = "give --" + bad.GetFlag().Name + " a number with a unit, such as 30s, 5m or 2h"
			if strings.HasPrefix(bad.GetValue(), "-") {
				advice += ", and no minus sign"
			}
		}
	}
	return exitcode.Usagef(advice, "%v", err)
}

func purposeOf(f *pflag.Flag) string {
	value, usage := valueAndUsage(f)
	return strings.TrimSpace("--"+f.Name+" "+strings.ToUpper(value)) + ": " + localText(usage)
}

func unknownFlagHint(cmd *cobra.Command, typed string) string {
	if ours := Translation(cmd, typed); ours != "" {
		return ours
	}
	// The flag may belong to the command with the plural name, such as "logs" for "log".
	if plural := pluralOf(cmd); plural != nil {
		if plural.Flags().Lookup(typed) != nil || len(typed) == 1 && plural.Flags().ShorthandLookup(typed) != nil {
			return plural.CommandPath() + "?"
		}
	}
	if near := meantFlag(cmd, typed); near != "" {
		return near + "?   " + cmd.CommandPath() + " --help"
	}
	return ""
}

// isSettingOf tells whether a command takes settings as NAME=VALUE, and its help mentions this name.
// A name without an underscore could be any word of that help.
func isSettingOf(cmd *cobra.Command, name string) bool {
	words := strings.FieldsFunc(cmd.Long, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) })
	return strings.Contains(cmd.Use, "NAME=VALUE") && strings.Contains(name, "_") && slices.Contains(words, name)
}

// meantFlag guesses which flag an unknown name stands for, or returns "".
func meantFlag(cmd *cobra.Command, typed string) string {
	if setting := strings.ReplaceAll(typed, "-", "_"); isSettingOf(cmd, setting) {
		return setting + "=VALUE"
	}
	var misspelled, partial string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		sharesWord := strings.HasSuffix(f.Name, "-"+typed) || strings.HasPrefix(f.Name, typed+"-") || strings.HasPrefix(typed, f.Name+"-")
		// Only the command's own flags match by a shared word. A word from a global flag's name, such as "wait" or "file", means
		// something else.
		isOwn := cmd.Root().Flag(f.Name) != f
		switch {
		case f.Hidden:
		case meant.IsTypo(typed, f.Name):
			misspelled = "--" + f.Name
		case isOwn && sharesWord, isShortFor(typed, f.Name):
			partial = "--" + f.Name
		}
	})
	return cmp.Or(misspelled, partial)
}
