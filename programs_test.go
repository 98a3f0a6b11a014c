package raftboard_test

import (
	"regexp"
	"testing"
)

// A program that is started in another way gets wrong arguments and text on Windows, and leaves zombies in a container.
func TestOneFunctionStartsAllProgramsOfUsers(t *testing.T) {
	starts := regexp.MustCompile(`\b(exec\.Command(Context)?\(|exec\.Cmd\{|\w+\.(StartProcess|ForkExec|CreateProcess|StartGroup)\().*`)
	ownProgram := regexp.MustCompile(`^exec\.Command(Context)?\((ctx, )?("git"|self),`)
	for _, s := range sources(t) {
		isOfTheBinary := !s.test && !within(s.dir, "jepsen", "tools", "client/examples", "client/localcluster")
		if !isOfTheBinary || within(s.dir, "cmd/raftboard/internal/program", "internal/platform", "internal/testing") {
			continue
		}
		for _, call := range starts.FindAllString(s.text, -1) {
			if !ownProgram.MatchString(call) {
				t.Errorf("%s: use program.Command and a program.Starter instead of %s", s.path, call)
			}
		}
	}
}
