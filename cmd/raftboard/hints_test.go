package main

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

var flagWord = regexp.MustCompile(`--[a-z][a-z-]*[a-z]`)

// foreignFlags are those of Claude Code, Codex, jq, zstd and Git that texts name.
var foreignFlags = regexp.MustCompile(`--allowedTools|zstd -d --long|Codex: --sandbox|^"--arg(json)?"$|git (rm|add|commit|pull|rev-parse) --[a-z-]+`)

// flagNames are those of every command, with dashes.
func flagNames(root *cobra.Command) map[string]bool {
	names := map[string]bool{"--help": true, "--version": true}
	add := func(f *pflag.Flag) { names["--"+f.Name] = true }
	root.PersistentFlags().VisitAll(add)
	for _, c := range leaves(root) {
		c.Flags().VisitAll(add)
	}
	return names
}

func TestEveryFlagThatAnyTextNamesExists(t *testing.T) {
	known := flagNames(testApp().root())
	seen := 0
	for _, dir := range []string{".", "internal/*", "demo", "exitcode", "../../client", "../../node", "../../transport", "../../fsm", "../../fsm/board", "../../internal/nextstep", "../../internal/hint"} {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %d files, %v", dir, len(files), err)
		}
		for _, file := range files {
			pkg := filepath.Base(filepath.Dir(file))
			ofOtherPrograms := pkg == "gitrepo" || filepath.ToSlash(file) == "internal/itemarg/programs.go"
			if strings.HasSuffix(file, "_test.go") || ofOtherPrograms {
				continue
			}
			src, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			tree, err := parser.ParseFile(token.NewFileSet(), file, src, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(tree, func(n ast.Node) bool {
				text, is := n.(*ast.BasicLit)
				if !is || text.Kind != token.STRING || pkg == "land" && strings.HasPrefix(text.Value, `"--`) { // an argument of Git
					return true
				}
				for _, flag := range flagWord.FindAllString(foreignFlags.ReplaceAllString(text.Value, ""), -1) {
					seen++
					if !known[flag] {
						t.Errorf("%s: %s names %s, which no command has", file, text.Value, flag)
					}
				}
				return true
			})
		}
	}
	if seen < 50 {
		t.Errorf("only %d flags were found in texts: is the search right?", seen)
	}
}

// Names of the protocol's fields say nothing to whoever types commands.
func TestHintsOfTheCommandLineNameNoFieldsOfTheProtocol(t *testing.T) {
	field := regexp.MustCompile(`\b[a-z]+_[a-z_]+\b`)
	answers := []*boardpb.Result{{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: "draft", Version: 3},
		{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: "draft"}, {Outcome: boardpb.Outcome_OUTCOME_HELD, Key: "claims/a", Holder: "ann"},
		{Outcome: boardpb.Outcome_OUTCOME_DONE, Key: "claims/a"}}
	for _, name := range []string{"if_version", "duration_ms", "ttl_ms", "retry_after_ms", "generation", "version_read", "value", "result",
		"at_rev", "from_rev", "to_rev", "after_rev"} {
		answers = append(answers, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: name, Hint: name})
	}
	for _, code := range []boardpb.Code{boardpb.Code_CODE_NO_LEASE, boardpb.Code_CODE_STALE_LEASE, boardpb.Code_CODE_LEASE_EXPIRED,
		boardpb.Code_CODE_NOT_HOLDER, boardpb.Code_CODE_LOOP_ENDED, boardpb.Code_CODE_BAD_ENCODING, boardpb.Code_CODE_WRONG_MODE,
		boardpb.Code_CODE_WRONG_STATE, boardpb.Code_CODE_UNDECLARED_NAMESPACE,
		boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS, boardpb.Code_CODE_UNAVAILABLE} {
		answers = append(answers, &boardpb.Result{Code: code, Key: "claims/a", Hint: "if_version"},
			&boardpb.Result{Code: code, Key: "claims/a", YourGeneration: 2, Proposed: boardpb.Proposed_PROPOSED_UNKNOWN})
	}
	for _, r := range answers {
		said, _ := nextstep.Of(nextstep.Call{Verb: "set"}, r).Shell()
		if said == "" || field.MatchString(said) {
			t.Errorf("%v %v: the hint is %q", r.GetCode(), r.GetOutcome(), said)
		}
	}
}

func TestWhatWasNotFoundIsLookedForWhereItsKindIsListed(t *testing.T) {
	for want, r := range map[string]*boardpb.Result{
		"raftboard loop open":  {Loop: "l-1"},
		"raftboard board list": {Field: "board apollo"},
		"raftboard node list":  {Field: "node n9"},
		"raftboard list":       {Key: "facts/a"},
		"files view lists":     {Key: "file:f-9"},
		"files view f-1 shows": {Key: "file:f-1@77"},
		"transcript show":      {Key: "msg:9"},
		"raftboard claims":     {Key: "lease:claims/a"},
	} {
		r.Code = boardpb.Code_CODE_NOT_FOUND
		if got, _ := nextstep.Of(nextstep.Call{}, r).Shell(); !strings.Contains(got, want) {
			t.Errorf("%v: the hint is %q, want %q", r, got, want)
		}
	}
}

func TestAConflictThatIsNotAboutAKeyNamesNoVersionOfOne(t *testing.T) {
	for _, field := range []string{board.FieldToken, board.FieldHook} {
		r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Field: field, Hint: "try again"}
		if got, _ := nextstep.Of(nextstep.Call{}, r).Shell(); strings.Contains(got, "--if-version") {
			t.Errorf("%s: the hint is %q", field, got)
		}
	}
}

func TestTheCommandAndTheFlagsOfEveryActionExist(t *testing.T) {
	root := testApp().root()
	known := flagNames(root)
	for name, action := range hint.Actions {
		cmd, rest, err := root.Find(strings.Fields(action.Command))
		if action.Command != "" && (err != nil || len(rest) > 0 || cli.OnlyGroups(cmd)) {
			t.Errorf("%s: there is no command %q", name, action.Command)
			continue
		}
		for _, flag := range flagWord.FindAllString(action.Args, -1) {
			if !known[flag] || action.Command != "" && flag != "--help" && cmd.Flag(flag[2:]) == nil {
				t.Errorf("%s: the command %q has no %s", name, action.Command, flag)
			}
		}
	}
}

// calledWith prepares a command line as if it ran, and returns what it writes to stderr.
func calledWith(t *testing.T, line string) (*app, *bytes.Buffer) {
	t.Helper()
	a, stderr := newApp(), &bytes.Buffer{}
	a.console.Stderr = stderr
	cmd, args, err := a.root().Find(strings.Fields(line))
	if err == nil {
		err = cmd.ParseFlags(args)
	}
	if err != nil {
		t.Fatal(err)
	}
	a.console.Command = cmd
	return a, stderr
}

func TestACommandInAHintGetsTheGlobalFlagsThatItTakes(t *testing.T) {
	a, _ := calledWith(t, "get k -b other --endpoints n1:1 --key k.pem --token rbt_secret --as ann --loop l-1")
	const address = " --endpoints n1:1 --key k.pem"
	const where = " -b other" + address + " --token TOKEN"
	for template, want := range map[string]string{
		"{status}":                "status" + address + " --token TOKEN",
		"{why k}":                 "why" + where + " k",
		"{purge-done k}":          "purge" + where + " --as ann k --state done",
		"{purge-done k third}":    "purge" + address + " --token TOKEN --as ann -b third k --state done",
		"{claim k}":               "claim" + where + " --as ann --loop l-1 k",
		"{phase-complete p bob}":  "phase complete" + where + " p --as bob",
		"{phase-settle c-1}":      "phase settle -b other" + address + " c-1 DATA",
		"{token-create}":          "token create" + address + " --as ann NAME",
		"{txn-help}":              "txn --help",
		"{append k 1 --loop l-2}": "append" + where + " --as ann k 1 --loop l-2",
		"{post k}":                "post -b other --endpoints n1:1 --token TOKEN --as ann k VALUE", // its --key is another flag
	} {
		if got := a.console.Hint(template); got != "raftboard "+want {
			t.Errorf("%s gave %q, want raftboard %s", template, got, want)
		}
	}
}

func TestAHintOfAnotherReleaseNamesTheFlagsThatItLacks(t *testing.T) {
	const where = " -b other --endpoints n1:1"
	a, _ := calledWith(t, "get k"+where)
	for sent, want := range map[string]string{
		"unknown words: raftboard board compact --before 9": "unknown words: raftboard board compact --before 9 (add" + where + " to each command)",
		"see raftboard recover --help":                      "see raftboard recover --help",
	} {
		if got := a.console.NodeHint(sent); got != want {
			t.Errorf("%q gave %q, want %q", sent, got, want)
		}
	}
	row := &wirepb.WhyRow{Command: "raftboard pin k", CommandWording: hint.New("{pin $key}", "k")}
	if got := a.console.WhyCommand(row); got != "raftboard pin k"+where {
		t.Errorf("an unknown command of why gave %q", got)
	}
}
