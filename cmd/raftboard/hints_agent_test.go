package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestCommandsTellAnAgentWhatItNeedsNext(t *testing.T) {
	t.Parallel()
	_, run := commandsOnNewNode(t)
	loop, _ := run(0, "", "loop open --ttl 1h -o name")
	for _, step := range []struct {
		status               int
		line, stdout, stderr string
	}{
		{0, "claims", `^nothing is claimed\n$`, `^$`},
		{0, "post claims/a 1", ``, ``},
		{0, "post claims/b 1 --needs claims/a", ``, ``},
		{0, "claims", `^nothing is claimed\n$`, `1 free, 0 delayed, 1 blocked; --free`},
		{0, "claims -o json", ``, `^$`},

		// The loop's own generation is meant, and partial work is offered, confirmed and shown.
		{0, "claim claims/a --ttl 1h LOOP", ``, `--for-claim claims/a --loop l-`},
		{4, "post claims/a 2 LOOP", ``, `^exists: `},
		{0, "set claims/a 2 --if-version 1 LOOP", ``, ``},
		{0, "append results/me/a 1 --for-claim claims/a LOOP", `partial work on claims/a\n$`, ``},
		{7, "append results/me/a 1 --for-claim claims/a", ``, `--for-claim-gen`},
		{0, "claims", `held +partial work: results/me/a@1\n`, ``},
		{0, "claims -o json", `"partial_refs":\["results/me/a@1"\]`, ``},
		{0, "release claims/a LOOP", `generation 1`, ``},
		{0, "claims --free", `partial work: results/me/a@1\n`, `^$`},
		// Another loop of the same name takes it. Its generation is never borrowed.
		{0, "claim claims/a --ttl 1h", `generation 2`, ``},
		{4, "complete claims/a LOOP", ``, `^stale_lease: stale lease generation 1`},
		{4, "set claims/a 3 --if-version 2 LOOP", ``, `^no_lease: `},
		{4, "complete claims/a", ``, `^no_lease: `},
		{0, "append results/me/a 2 --for-claim claims/a LOOP", `partial work on claims/a  late`, ``},
		{0, "phase define p", ``, ``},
		{0, "phase lock p LOOP", ``, ``},
		{0, "phase renew p LOOP", ``, ``},
		{0, "phase unlock p LOOP", ``, ``},

		{0, "set objective 1", ``, ``},
		{4, "set objective 2", ``, `written once\nhint: leave it`},

		{0, "files create /shared_memory/a one LOOP", ``, ``},
		{0, "files str-replace f-1 one two", ``, ``},
		{4, "files str-replace f-1 one 1 LOOP", ``, `f-1 changed since you viewed it, by me`},
		{0, "files view f-1 --raw LOOP", `^two$`, ``},
		{0, "files view f-1@1 --raw", `^one$`, ``},
		{0, "files view f-1 -o template={{.path}}:{{.text}}:{{.file.text}}", `^/shared_memory/a:two:two\n$`, ``},
		{0, "files view f-1@1 -o template={{.text}}", `^one\n$`, ``},
		{2, "files view --raw", `^$`, `directory`},
		{0, `tool shared_memory {"command":"delete","path":"f-1"}`, `trying again cannot help`, `^error: .*--loop`},
		{0, `tool shared_memory {"command":"delete","path":"f-1"} LOOP`, `^f-1 was deleted`, `^$`},
		{3, "files view f-1 --raw", `^$`, `deleted by me`},
	} {
		stdout, stderr := run(step.status, "", strings.Replace(step.line, "LOOP", "--loop "+loop, 1))
		if !regexp.MustCompile(step.stdout).MatchString(stdout) || !regexp.MustCompile(step.stderr).MatchString(stderr) {
			t.Errorf("%s printed %q and %q, want %s and %s", step.line, stdout, stderr, step.stdout, step.stderr)
		}
	}
}
