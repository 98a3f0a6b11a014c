package main

import (
	"strings"
	"testing"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/manual"
	"raftboard/gateway/meant"
)

func TestEveryWordOfAnotherToolLeadsToALineThatParses(t *testing.T) {
	seen := map[string]bool{}
	for _, row := range meant.Words {
		root := testApp().root()
		for theirs := range strings.SplitSeq(row.Theirs, ", ") {
			cmd, rest, _ := root.Find(strings.Fields(theirs))
			if isUnknown := len(rest) > 0 && (cmd == root || cli.OnlyGroups(cmd)); !isUnknown || seen[theirs] {
				t.Errorf("%q is a command of ours, or has two rows", theirs)
			}
			seen[theirs] = true
		}
		if row.Command == "" {
			if row.Note == "" {
				t.Errorf("%q has no next step", row.Theirs)
			}
			continue
		}
		cmd, rest, _ := root.Find(strings.Fields(strings.TrimSuffix(row.Command, " --help")))
		if err := cmd.ParseFlags(rest); err != nil || cmd == root {
			t.Errorf("%q does not parse: %v", row.Command, err)
		} else if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil && !strings.HasSuffix(row.Command, " --help") {
			t.Errorf("%q: %v", row.Command, err)
		}
	}
}

func TestEveryFlagOfAnotherToolLeadsToOneOfOurs(t *testing.T) {
	root := testApp().root()
	for _, row := range meant.Flags {
		if row.Ours == "" && row.Note == "" {
			t.Errorf("%q has no next step", row.Theirs)
		}
		for name := range strings.FieldsSeq(row.Commands) {
			cmd, _, _ := root.Find([]string{name})
			if cmd == root || row.Ours != "" && cmd.Flag(row.Name()) == nil {
				t.Errorf("there is no %s %s", name, row.Ours)
			}
			for theirs := range strings.FieldsSeq(row.Theirs) {
				if cmd.Flag(theirs) != nil {
					t.Errorf("%s has --%s itself", name, theirs)
				}
			}
		}
	}
}

func TestASpellingSuggestionIsOneSlipAway(t *testing.T) {
	for typed, want := range map[string]string{"wrok": "work?", "GET a": "get?", "hist": "history?", "bet": "--help", "sweet": "--help", "frob get": "--help", "frob a": "--help"} {
		root, args := testApp().root(), strings.Fields(typed)
		if err := root.ParseFlags(args); err != nil {
			t.Fatal(err)
		}
		if got := manual.UsageHint(root, args); got != "raftboard "+want {
			t.Errorf("%s leads to %s", typed, got)
		}
	}
}
