package main

import (
	"strings"
	"testing"

	"raftboard/cmd/raftboard/internal/guess"
	"raftboard/cmd/raftboard/internal/manual"
	"raftboard/internal/errors/hint"
)

func TestEveryWordOfAnotherToolLeadsToALineThatParses(t *testing.T) {
	root, seen := testApp().root(), map[string]bool{}
	for _, row := range guess.Words {
		var line *guess.Line
		for theirs := range strings.SplitSeq(row.Theirs, ", ") {
			if line = guess.Translate(root, strings.Fields(theirs)); line.Unknown != theirs || seen[theirs] {
				t.Errorf("%q is a command of ours, or has two rows", theirs)
			}
			seen[theirs] = true
		}
		if row.Ours == "" {
			continue
		}
		want := strings.NewReplacer(" [PATTERN]", "", "…", "").Replace(row.Ours)
		if got := strings.Join(line.Words(), " "); got != want || preparedFor(t.Context(), line.Words()) == nil {
			t.Errorf("%q became %q, or does not parse", row.Ours, got)
		}
	}
}

func TestEveryFlagOfAnotherToolLeadsToOneOfOurs(t *testing.T) {
	root := testApp().root()
	for _, row := range guess.Flags {
		for name := range strings.FieldsSeq(row.Commands) {
			cmd, _, _ := root.Find([]string{name})
			ours, _, _ := strings.Cut(strings.TrimPrefix(row.Ours, "--"), "=")
			if cmd == root || ours != "" && cmd.Flag(ours) == nil {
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

func TestATranslatedLineKeepsWhatTheUserGave(t *testing.T) {
	root := testApp().root()
	for typed, want := range map[string]string{
		"-b other SET k v EX 10":                  "set k v -b other",
		"set k v NX":                              "set k v --if-version 0",
		"set k it's $HOME":                        hint.Local.Choose(`set k 'it'\''s $HOME'`, `set k 'it''s $HOME'`),
		"set k=1":                                 "set k 1",
		"set k -1 --as ann":                       "set k --as ann -- -1",
		"kv put config port 80":                   "set config/port 80",
		"del /a/ --prefix":                        "delete 'a/**'",
		"del a b":                                 "delete KEY",
		"done a/1 it works":                       "complete a/1 --result 'it works' --text",
		"assign a/1 bob":                          "edit a/1 --for bob",
		"ask May-I?":                              "send human 'May-I?' --wait 5m",
		"diff plan@1 plan@2":                      "history plan --diff",
		`patch plan {"a":1}`:                      `mutate plan -- jq '. + {"a":1}'`,
		"patch plan 7":                            "mutate KEY -- jq FILTER",
		"who a/1":                                 "why a/1",
		"wait a/1":                                "watch a/1 --count 1",
		"KEYS *":                                  "list",
		"queue add emails 1 --countdown 5":        "post --to emails 1 --delay 5s",
		"work a/* -P4 --retries 2 -- x -P 1":      "work 'a/*' --jobs 4 --max-attempts 3 -- x -P 1",
		"worker -Q a/* --concurrency=2":           "work 'a/*' --jobs 2 -- CMD",
		"put k 1 --token=hunter2":                 "set k 1 --token TOKEN",
		"put db/password hunter2":                 "set db/password VALUE",
		"put k " + strings.Repeat("x", 400):       "set k VALUE",
		"work a/* -c 2 -- tool --api-key=hunter2": "work 'a/*' --jobs 2 -- tool --api-key=VALUE",
	} {
		if !strings.Contains(want, "$") { // that needs single quotes in every shell
			want = hint.Local.Reword(want)
		}
		if line := guess.Translate(root, strings.Fields(typed)); !line.Changed() || line.Quoted() != "raftboard "+want {
			t.Errorf("%s became %q, want %s", typed, line.Words(), want)
		}
	}
}

func TestASpellingSuggestionIsOneSlipAway(t *testing.T) {
	for typed, want := range map[string]string{"wrok": "work?", "hist": "history?", "bet": "--help", "sweet": "--help", "frob get": "--help", "frob a": "--help"} {
		root, args := testApp().root(), strings.Fields(typed)
		if err := root.ParseFlags(args); err != nil {
			t.Fatal(err)
		}
		if got := manual.UsageHint(root, args); got != "raftboard "+want {
			t.Errorf("%s leads to %s", typed, got)
		}
	}
}
