package main

import (
	"context"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
)

var (
	hintLine = regexp.MustCompile(`(?m)^hint: .*`)
	// A command in a sentence ends at punctuation, or at one of these words.
	hintedCommand = regexp.MustCompile(`(?m)(raftboard(?: (?:'[^']*'|\\'|[^\s'])+?)+?)(?:[,;:.]? *$|[,;:.] |[)\x60?]|  | [(>|]| (?:` +
		`shows|lists|says|prints|waits|takes|opens|makes|has|raises|removes|leaves|exports|and|or|of|on|with|again|first|for|to|is|if|in|there)\b)`)
	placeholderWord = regexp.MustCompile(`\b[A-Z][A-Z_]{2,}\b|…|\[flags\]`)
	localCommand    = regexp.MustCompile(`^raftboard (serve|dev|demo|bench|cert|completion|version|docs|snapshot inspect|board replay)\b`)
	sampleWords     = strings.NewReplacer("YOUR_KEY", "facts/partial", "VALUE", "1", "TEXT", "text", "PATCH", `'{"k":1}'`)
)

func commandsIn(text string) (commands []string) {
	text = strings.ReplaceAll(text, "another raftboard", "") // a process, not a command
	for _, m := range hintedCommand.FindAllStringSubmatch(text, -1) {
		commands = append(commands, sampleWords.Replace(m[1]))
	}
	return commands
}

// cmdFollow gives the last command that stderr names to a shell, and wants it to succeed: follow [FILE].
func cmdFollow(ts *testscript.TestScript, _ bool, args []string) {
	commands := commandsIn(ts.ReadFile(append(args, "stderr")[0]))
	if len(commands) == 0 {
		ts.Fatalf("stderr names no command")
	}
	ts.Logf("$ %s", commands[len(commands)-1])
	ts.Check(ts.Exec("sh", "-c", commands[len(commands)-1]))
}

type scriptCommand = func(*testscript.TestScript, bool, []string)

// runningHints collects the commands in every hint, and runs them when the script has ended and its
// nodes still run. Earlier they would change what the script asserts. The board has moved on by
// then, so a command may meet another state, but it must be neither malformed nor forbidden.
func runningHints(t *testing.T, exits scriptCommand) scriptCommand {
	variables := []string{"PATH", "HOME", "TMPDIR", "GORACE"}
	testApp().root().PersistentFlags().VisitAll(func(f *pflag.Flag) { variables = append(variables, cli.VariableOf(f)) })
	return func(ts *testscript.TestScript, negated bool, args []string) {
		exits(ts, negated, args)
		var env []string
		for _, name := range variables {
			if value := ts.Getenv(name); value != "" {
				env = append(env, name+"="+value)
			}
		}
		hint, dir := hintLine.FindString(ts.ReadFile("stderr")), ts.MkAbs(".")
		for _, line := range commandsIn(hint) {
			// Only the verb and the flags are checked of a form to fill in, of the example after a usage
			// error, and of what would start a server or call one that the script does not run.
			if placeholderWord.MatchString(line) || args[0] == "2" || args[0] == "5" || ts.Getenv("DEV_PID") == "" ||
				!strings.HasPrefix(ts.Getenv("RAFTBOARD_ENDPOINTS"), "127.") || localCommand.MatchString(line) {
				checkForm(ts, line)
				continue
			}
			if runtime.GOOS == "windows" { // there, the line is not written for sh
				checkForm(ts, line)
				continue
			}
			ts.Defer(func() {
				ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // some hints wait or watch
				defer cancel()
				cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+line)
				cmd.Dir, cmd.Env = dir, env
				out, _ := cmd.CombinedOutput()
				status := cmd.ProcessState.ExitCode()
				forOthers := strings.Contains(hint, "operator") || strings.Contains(hint, "orchestrator")
				if slices.Contains([]int{exitcode.Usage, exitcode.Unacceptable, 127}, status) || strings.HasPrefix(string(out), "forbidden") && !forOthers {
					t.Errorf("%s: %s\n%s\n$ %s\n%s(exit %d)", ts.Name(), strings.Join(args[1:], " "), hint, line, out, status)
				}
			})
		}
	}
}

func checkForm(ts *testscript.TestScript, line string) {
	line, _, _ = strings.Cut(line, " -- ")
	cmd, _, err := testApp().root().Find(strings.Fields(line)[1:])
	if err != nil || !cmd.HasParent() && line != "raftboard --help" {
		ts.Fatalf("the hint names %q, which is no command", line)
	}
	for _, flag := range flagWord.FindAllString(line, -1) {
		if flag != "--help" && cmd.Flag(flag[2:]) == nil {
			ts.Fatalf("the hint names %q, which has no %s", line, flag)
		}
	}
}
