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
	"raftboard/cmd/raftboard/internal/guess"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/internal/errors/mend"
)

// UsageHint returns the hint for a wrong command line. It suggests the command that the user meant, or shows how to call cmd.
func UsageHint(cmd *cobra.Command, args []string) string {
	if hint := cli.StringHint(args...); hint != "" {
		return hint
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
	if meant := meantCommand(cmd, strings.ToLower(cli.First(cmd.Flags().Args()))); meant != nil {
		return meant.CommandPath() + "?"
	}
	if plural := pluralOf(cmd); plural != nil {
		return plural.CommandPath() + "?"
	}
	return cmd.CommandPath() + " --help"
}

// meantCommand returns the command that a word most likely stands for, or nil.
func meantCommand(parent *cobra.Command, typed string) *cobra.Command {
	var nested, misspelled, shortened []*cobra.Command
	for _, c := range cli.Subcommands(parent) {
		switch {
		case slices.Contains(c.SuggestFor, typed):
			return c
		case mend.IsTypo(typed, c.Name()):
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
	// A word that is left over at the root is an unknown command. That, and not the flag after it, is the user's mistake.
	if given := cmd.Flags().Args(); !cmd.HasParent() && len(given) > 0 {
		return exitcode.Usagef(UsageHint(cmd, given), "unknown command %q for %q", given[0], cmd.CommandPath())
	}
	hint := cmd.CommandPath() + " --help   (values that begin with - come after --)"
	if typed, unknown := strings.CutPrefix(err.Error(), "unknown flag: --"); unknown {
		if meant := meantFlag(cmd, typed); meant != "" {
			hint = meant + "?   " + cmd.CommandPath() + " --help"
		}
	}
	// The flag may belong to the command with the plural name, such as "logs" for "log".
	if unknown, is := errors.AsType[*pflag.NotExistError](err); is && pluralOf(cmd) != nil {
		pluralOf(cmd).Flags().VisitAll(func(f *pflag.Flag) {
			if name := unknown.GetSpecifiedName(); name == f.Name || name == f.Shorthand {
				hint = cmd.CommandPath() + "s?"
			}
		})
	}
	if unknown, is := errors.AsType[*pflag.NotExistError](err); is {
		// The user may have typed a flag of another tool. row.Ours is our equivalent, or empty if no flag of ours replaces it.
		if row, known := guess.FlagOf(cmd, unknown.GetSpecifiedName()); known {
			hint = cmd.CommandPath() + " --help"
			if row.Ours != "" {
				hint = row.Ours + "?   " + hint
			}
		}
	}
	if bad, is := errors.AsType[*pflag.InvalidValueError](err); is && bad.GetFlag().Value.Type() == "duration" {
		hint = "give --" + bad.GetFlag().Name + " a number with a unit, such as 30s, 5m or 2h"
		if strings.HasPrefix(bad.GetValue(), "-") {
			hint += ", and no minus sign"
		}
	}
	return exitcode.Usagef(hint, "%v", err)
}

// isSettingOf tells whether a command takes settings as NAME=VALUE, and its help mentions this name.
// A name without an underscore could be any word of that help.
func isSettingOf(cmd *cobra.Command, name string) bool {
	words := strings.FieldsFunc(cmd.Long, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) })
	return strings.Contains(cmd.Use, "NAME=VALUE") && strings.Contains(name, "_") && slices.Contains(words, name)
}

// meantFlag guesses which flag an unknown name stands for, or returns "".
func meantFlag(cmd *cobra.Command, typed string) string {
	if slices.Contains([]string{"json", "jsonl", "yaml"}, typed) {
		return "-o " + typed
	}
	synonyms := map[string]string{"state": "status", "status": "state", "reason": "note", "note": "reason"}
	if other := synonyms[typed]; cmd.Flags().Lookup(other) != nil {
		return "--" + other
	}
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
		case mend.IsTypo(typed, f.Name):
			misspelled = "--" + f.Name
		case isOwn && sharesWord, isShortFor(typed, f.Name):
			partial = "--" + f.Name
		}
	})
	return cmp.Or(misspelled, partial)
}
