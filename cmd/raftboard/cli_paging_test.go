package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"testing"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/data"
	"raftboard/cmd/raftboard/internal/userfile"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// commandNode runs command lines in this process against a node of its own.
type commandNode struct {
	t          *testing.T
	addr       string
	board      *client.Board
	isTerminal bool      // the commands take their standard output for one
	stdout     io.Writer // if set, it gets their output
}

func newCommandNode(t *testing.T) commandNode {
	_, addr := launchNode(t)
	c, err := client.Dial(client.Config{Endpoints: []string{addr}, As: "me"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return commandNode{t: t, addr: addr, board: c.Board("default")}
}

// run executes a command line and checks its exit code.
func (n commandNode) run(status int, stdin, line string) (stdout, stderr string) {
	n.t.Helper()
	a := testApp()
	a.console.Stdin, a.console.StdoutTerminal = strings.NewReader(stdin), n.isTerminal
	a.console.Stdout = cmp.Or(n.stdout, a.console.Stdout)
	defer a.remote.Close()
	root := a.root()
	root.SetArgs(append([]string{"--endpoints", n.addr, "--as", "me", "--timeout", "1m"}, strings.Fields(line)...))
	if got := exitcode.From(cli.Reporter{Console: a.console, Remote: a.remote}.Report(n.t.Context(), root.ExecuteContext(n.t.Context()))); got != status {
		n.t.Fatalf("%s: exit code %d, want %d: %s", line, got, status, a.console.Stderr)
	}
	return fmt.Sprint(a.console.Stdout), fmt.Sprint(a.console.Stderr)
}

func commandsOnNewNode(t *testing.T) (b *client.Board, run func(status int, stdin, line string) (stdout, stderr string)) {
	n := newCommandNode(t)
	return n.board, n.run
}

func TestHistoryReadsPastOnePageAndSaysWhenItStops(t *testing.T) {
	t.Parallel()
	b, run := commandsOnNewNode(t)
	run(0, "", "board settings max_value_bytes=1000000")
	txn := &boardpb.Txn{}
	for range 60 {
		txn.Ops = append(txn.Ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: "facts/a", Value: []byte("1")}}})
	}
	for range 10 {
		if _, err := b.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Txn{Txn: txn}}); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]int{"history facts/a": 600, "history facts/a --limit 550": 550, "history facts/a --limit 1000": 600, "dump --history": 600} {
		if out, said := run(0, "", line+" -o name"); strings.Count(out, "\n") != want || strings.Contains(said, "larger --limit") != (want < 600) {
			t.Errorf("%s printed %d versions and %q, want %d", line, strings.Count(out, "\n"), said, want)
		}
	}
	run(0, "", "append results/me/log 1")
	run(0, "", "append results/me/log 2")
	if out, _ := run(0, "", "get results/me/log -o json"); !strings.Contains(out, `"count":2`) {
		t.Errorf("appended items of an owned key are not counted: %s", out)
	}
	if out, _ := run(0, "", "dump results/** --history -o name"); strings.Count(out, "\n") != 2 {
		t.Errorf("appended items of an owned key: %q", out)
	}
	for _, last := range []string{"old", "new"} { // one such version fills a page
		run(0, strings.Repeat("x", 600_000)+"\n"+last, "append facts/big - --text")
	}
	if out, _ := run(0, "", "history facts/big --diff"); !strings.HasSuffix(out, "-old\n+new\n") {
		t.Errorf("the diff starts with %.100q", out)
	}
	run(0, strings.Repeat("x\n", data.MaxDiffLines+1), "append facts/big - --text")
	if _, said := run(exitcode.Usage, "", "history facts/big --diff"); !strings.Contains(said, " facts/big@2 "+hint.Local.Choose("--raw", "--text")) {
		t.Errorf("a long diff: %s", said)
	}
	if _, said := run(exitcode.Unacceptable, strings.Repeat("1", userfile.MaxBytes+1), "append facts/big -"); !strings.Contains(said, "reference") {
		t.Errorf("a large input: %s", said)
	}
	if _, said := run(exitcode.Unacceptable, strings.Repeat("[", jsonform.MaxTxnDepth+1), "txn -"); !strings.Contains(said, "flatten") {
		t.Errorf("a deep input: %s", said)
	}
}

func TestCompletionSaysThatMoreKeysMatchAndKeepsWhatWasTyped(t *testing.T) {
	t.Parallel()
	b, run := commandsOnNewNode(t)
	run(0, strings.Repeat("x\n", cli.MaxCompletions+1), "post --from - --key claims/cpu-{@row}")
	run(0, "", "post claims/gpu 1")
	for typed, want := range map[string]string{"claims/": " claims/ _activeHelp_ more keys match", "claims/g": "[claims/gpu]", "": "[_activeHelp_"} {
		if got := fmt.Sprint(cli.Completer{Remote: testApp().remote}.ClaimsStartingWith(t.Context(), b, typed)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", typed, got, want)
		}
	}
}

func TestCSVRefusesResultsWithTooManyDifferentFields(t *testing.T) {
	t.Parallel()
	_, run := commandsOnNewNode(t)
	for extra, status := range []int{exitcode.OK, exitcode.Unacceptable} {
		fields := make([]string, 1000)
		for i := range fields {
			fields[i] = fmt.Sprintf(`"f%d":1`, i+extra)
		}
		loop, _ := run(0, "", "loop open --ttl 10m -o name")
		item := fmt.Sprintf("claims/%d --loop %s", extra, loop)
		run(0, "", "post "+item+" 1")
		run(0, "", "claim --ttl 10m "+item)
		run(0, "{"+strings.Join(fields, ",")+"}", "complete --result - "+item)
		run(status, "", "results claims/* -o csv")
	}
}
