package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/manual"
)

// documented lists cmd and every visible command below it.
func documented(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, c := range cli.Subcommands(cmd) {
		all = append(all, documented(c)...)
	}
	return all
}

func helpOf(cmd *cobra.Command) string {
	var out strings.Builder
	cmd.SetOut(&out)
	manual.Help(cmd, nil)
	return out.String()
}

func TestEveryCommandHasASummaryAnExampleAndANarrowHelp(t *testing.T) {
	summary := regexp.MustCompile(`^[A-Z]\S*( \S+){2,}[^.]$`)
	for _, c := range documented(testApp().root()) {
		if !summary.MatchString(c.Short) {
			t.Errorf("%s: %q is not a one-line summary", c.CommandPath(), c.Short)
		}
		if !strings.Contains(c.Example, c.CommandPath()) {
			t.Errorf("%s: the example %q does not show the command", c.CommandPath(), c.Example)
		}
		if c.HasParent() && !strings.HasPrefix(helpOf(c), c.Short+"\n\nExamples:\n") {
			t.Errorf("%s: the help does not begin with the purpose and the examples", c.CommandPath())
		}
		if c.Run != nil || c.RunE == nil {
			t.Errorf("%s must have RunE only", c.CommandPath())
		}
		if c.HasParent() && !regexp.MustCompile(`(?m)^  `+c.Name()+` +`+regexp.QuoteMeta(c.Short)+`$`).MatchString(helpOf(c.Parent())) {
			t.Errorf("%s has no line in the help of its parent; top-level commands are listed in manual/help.go", c.CommandPath())
		}
		for line := range strings.SplitSeq(helpOf(c), "\n") {
			if utf8.RuneCountInString(line) > 100 {
				t.Errorf("%s: this line is wider than 100 columns: %s", c.CommandPath(), line)
			}
		}
	}
}

func TestRaftboardAlonePrintsOneScreen(t *testing.T) {
	t.Parallel()
	out, _, status := raftboard(t, t.TempDir(), nil)
	// The command line and the next prompt take two of the 24 lines.
	if regexp.MustCompile(`.{81}`).MatchString(out) || strings.Count(out, "\n") > 22 || status != 0 {
		t.Errorf("exit code %d, or this does not fit 80 columns and 22 lines:\n%s", status, out)
	}
	if !regexp.MustCompile(`(?s)raftboard dev.*raftboard work .*\n  results .*raftboard --help`).MatchString(out) {
		t.Errorf("the quick start, the commands or the way to all of them is missing in:\n%s", out)
	}
}

func TestAWrongCommandSuggestsTheOneThatWasMeant(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"log claims/a":      "raftboard logs?",
		"log -f claims/a":   "raftboard logs?",
		"log claims/a -b c": "raftboard logs?",
		"log --data-dir d":  "raftboard log --help",
		"log covert":        "raftboard log convert?",
		"-b d wrk":          "raftboard work?",
	} {
		if _, said, status := raftboard(t, t.TempDir(), nil, strings.Fields(line)...); status != 2 || !strings.Contains(said, "hint: "+want) {
			t.Errorf("%s exits with %d and says %q, want 2 and the hint %q", line, status, said, want)
		}
	}
}

// A phrase has four words before any comma or bracket, and does not lean on the flag's name or on the flag above.
func TestEveryFlagIsExplainedByAPhrase(t *testing.T) {
	leans := regexp.MustCompile(`^(of|that|only|as|at|for|from|to|before|after|again|so|it|the same|this|these|with the)\b`)
	isPhrase := func(text string) bool {
		words, _, _ := strings.Cut(text, " (")
		return !leans.MatchString(text) && regexp.MustCompile(`[^\s,]+( [^\s,]+){3}`).MatchString(words)
	}
	for _, fragment := range []string{"before that", "of the node or the client", "trace, debug, info, warn, error", "the same on every node"} {
		if isPhrase(fragment) {
			t.Errorf("%q passes for a phrase", fragment)
		}
	}
	for _, c := range documented(testApp().root()) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !isPhrase(f.Usage) {
				t.Errorf("%s --%s: %q is a fragment", c.CommandPath(), f.Name, f.Usage)
			}
		})
	}
}

// onlyParsed names the commands whose examples run until they are stopped, put load on the machine,
// or need other nodes or a stopped one, or a cluster with TLS.
func onlyParsed(cmd *cobra.Command) bool {
	return slices.Contains([]string{"dev", "serve", "demo", "bench", "watch", "recover", "log", "log convert",
		"node add", "node remove", "node promote", "node demote", "node step-down",
		"invite", "login", "logout", "profile", "profile use", "profile show"}, strings.TrimPrefix(cmd.CommandPath(), "raftboard "))
}

func TestExamplesThatCannotRunHereParse(t *testing.T) {
	for _, c := range documented(testApp().root()) {
		if !onlyParsed(c) {
			continue
		}
		for line := range strings.SplitSeq(strings.ReplaceAll(c.Example, "\\\n", ""), "\n") {
			named, args, err := testApp().root().Find(regexp.MustCompile(`'[^']*'|\S+`).FindAllString(line, -1)[1:])
			if err == nil {
				err = named.ParseFlags(args)
			}
			if err == nil {
				err = named.ValidateArgs(named.Flags().Args())
			}
			if err != nil {
				t.Errorf("%s: %v", line, err)
			}
		}
	}
}

func TestTheReferenceIsFresh(t *testing.T) {
	got, err := os.ReadFile("REFERENCE.md")
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != manual.Reference(testApp().root()) {
		t.Error("REFERENCE.md is not what the commands say: go run ./cmd/raftboard docs > cmd/raftboard/REFERENCE.md")
	}
}

func TestTheReferenceShowsEveryFlagAndExample(t *testing.T) {
	page := manual.Reference(testApp().root())
	for _, c := range documented(testApp().root())[1:] {
		_, section, _ := strings.Cut(page, "# "+c.CommandPath()+"\n")
		section, _, _ = strings.Cut(section, "\n\n##")
		if !strings.Contains(section, "```sh\n"+c.Example+"\n```") {
			t.Errorf("%s: its example is not shown as code", c.CommandPath())
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !regexp.MustCompile("(`|, )--"+f.Name+"[ `]").MatchString(section) {
				t.Errorf("%s: --%s is missing", c.CommandPath(), f.Name)
			}
		})
	}
}
