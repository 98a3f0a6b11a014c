package manual

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
)

// UsageHint leads to the command that was meant, or shows how this one is called.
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
	for distance := 1; distance <= 2; distance++ { // the nearest first
		cmd.SuggestionsMinimumDistance = distance
		for _, arg := range cmd.Flags().Args() {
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
	if plural := pluralOf(cmd); plural != nil {
		return plural.CommandPath() + "?"
	}
	return cmd.CommandPath() + " --help"
}

// pluralOf returns the command that has the name of a group of commands and an s, as logs for log, or nil.
func pluralOf(group *cobra.Command) *cobra.Command {
	for _, c := range group.Root().Commands() {
		if cli.OnlyGroups(group) && c.CommandPath() == group.CommandPath()+"s" {
			return c
		}
	}
	return nil
}

// FlagError leads to the flag that was meant.
func FlagError(cmd *cobra.Command, err error) error {
	hint := cmd.CommandPath() + " --help   (values that begin with - come after --)"
	if typed, unknown := strings.CutPrefix(err.Error(), "unknown flag: --"); unknown {
		if meant := meantFlag(cmd, typed); meant != "" {
			hint = meant + "?   " + cmd.CommandPath() + " --help"
		}
	}
	if unknown, is := errors.AsType[*pflag.NotExistError](err); is && pluralOf(cmd) != nil {
		pluralOf(cmd).Flags().VisitAll(func(f *pflag.Flag) {
			if name := unknown.GetSpecifiedName(); name == f.Name || name == f.Shorthand {
				hint = cmd.CommandPath() + "s?"
			}
		})
	}
	if bad, is := errors.AsType[*pflag.InvalidValueError](err); is && bad.GetFlag().Value.Type() == "duration" {
		hint = "give --" + bad.GetFlag().Name + " a number with a unit, such as 30s, 5m or 2h"
	}
	return exitcode.Usagef(hint, "%v", err)
}

// meantFlag guesses which flag an unknown name stands for, or returns "".
func meantFlag(cmd *cobra.Command, typed string) (meant string) {
	if slices.Contains([]string{"json", "jsonl", "yaml"}, typed) {
		return "-o " + typed
	}
	if other := map[string]string{"state": "status", "status": "state", "reason": "note", "note": "reason"}[typed]; cmd.Flags().Lookup(other) != nil {
		return "--" + other
	}
	// Cobra finds typing errors only in the names of commands, so each flag poses as one.
	speller := &cobra.Command{SuggestionsMinimumDistance: min(2, len(typed)/4)}
	cmd.Flags().VisitAll(func(f *pflag.Flag) { // --from for --from-rev, --cites for --cite
		if strings.Contains(f.Name, typed) || strings.HasPrefix(typed, f.Name) {
			meant = "--" + f.Name
		}
		speller.AddCommand(&cobra.Command{Use: f.Name, Hidden: f.Hidden, RunE: cmd.RunE})
	})
	if near := speller.SuggestionsFor(typed); meant == "" && len(near) > 0 {
		return "--" + near[0]
	}
	return meant
}
