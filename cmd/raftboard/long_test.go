//go:build long

package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"raftboard/internal/platform"
	"raftboard/internal/testing/needs"
)

// Each example gets a new board and an empty directory, so it has to set up all that it needs.
func TestExamplesWorkWhenTheyArePasted(t *testing.T) {
	t.Parallel()
	addr := unusedAddr()
	launch(t, "dev", "--grpc-addr", addr).says("not for production")
	for _, c := range documented(testApp().root()) {
		if onlyParsed(c) {
			continue
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		shell := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", "raftboard board create $RAFTBOARD_BOARD\n"+c.Example)
		shell.Dir, shell.WaitDelay = t.TempDir(), time.Minute
		// A flag that only an example runs does not count as tested, because nothing checks its effect.
		shell.Env = append(os.Environ(), runsVariable+"=", "TMPDIR="+shell.Dir, "RAFTBOARD_TIMEOUT=1m", "RAFTBOARD_ENDPOINTS="+addr,
			"RAFTBOARD_AS=ada", "RAFTBOARD_BOARD="+strings.ReplaceAll(c.CommandPath(), " ", "-"))
		out, err := shell.CombinedOutput()
		cancel()
		if err != nil {
			t.Errorf("%s: %v\n%s\n%s", c.CommandPath(), err, c.Example, out)
		}
	}
}

func TestTheProgramsOfTheGoPageRun(t *testing.T) {
	t.Parallel()
	_, addr := launchNode(t)
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```\n").FindAllStringSubmatch(repoFile(t, "docs/go.md"), -1)
	shown := blockLines(t, "docs/go.md", "text")
	if len(shown) != 5 || len(blocks) != len(shown)+2 {
		t.Fatalf("the page has %d blocks and %d outputs: want main.go, five programs with a line of output each, and a test", len(blocks), len(shown))
	}
	dir := t.TempDir()
	save := func(name string, block []string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(block[1]), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	mainFile, testFile := save("main.go", blocks[0]), save("run_test.go", blocks[len(blocks)-1])
	for i, want := range shown {
		program := blocks[i+1]
		runFile := save("run.go", program)
		var ann sync.WaitGroup
		if asks := strings.Contains(program[1], "typed.Ask("); asks {
			runGo(t, addr, "--- PASS: TestARejectedReport", "test", "-v", mainFile, runFile, testFile)
			ann.Go(func() { approveAsAnn(t, addr) })
		}
		runGo(t, addr, want, "run", mainFile, runFile)
		ann.Wait()
	}
}

// approveAsAnn waits for the first question, and answers it with the commands that the page gives.
func approveAsAnn(t *testing.T, addr string) {
	dir, env := t.TempDir(), []string{"RAFTBOARD_ENDPOINTS=" + addr, "RAFTBOARD_TIMEOUT=1m"}
	question := regexp.MustCompile(`claims/approvals/\S+`)
	for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); {
		listed, _, _ := raftboard(t, dir, env, "answer")
		if key := question.FindString(listed); key != "" {
			if _, said, status := raftboard(t, dir, env, "answer", key, "yes", "--as", "ann"); status != 0 {
				t.Errorf("the answer was refused: %s", said)
			}
			return
		}
	}
	t.Error("the program has asked no question")
}

func runGo(t *testing.T, addr, want string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Env = append(os.Environ(), "RAFTBOARD_ENDPOINTS="+addr, "RAFTBOARD_TIMEOUT=1m")
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestTheExampleWorkerReportsErrorsAndStopsInOrder(t *testing.T) {
	t.Parallel()
	page, binary := repoFile(t, "docs/go.md"), filepath.Join(t.TempDir(), "worker")
	if out, err := exec.Command("go", "build", "-o", binary, "raftboard/client/examples/worker").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	_, addr := launchNode(t)
	run := func(line string) string {
		out, said, status := raftboard(t, t.TempDir(), []string{"RAFTBOARD_ENDPOINTS=" + addr, "RAFTBOARD_TIMEOUT=1m"}, strings.Fields(line)...)
		if status != 0 {
			t.Fatalf("%s: %s", line, said)
		}
		return out
	}
	workUntil := func(says, endpoint, board string, status int) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		worker := exec.CommandContext(ctx, binary)
		worker.Dir, worker.Env = "../..", []string{"RAFTBOARD_ENDPOINTS=" + endpoint, "RAFTBOARD_BOARD=" + board}
		stderr, err := worker.StderrPipe()
		if err == nil {
			err = worker.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		said := ""
		for lines := bufio.NewScanner(stderr); !strings.Contains(said, says) && lines.Scan(); {
			said += lines.Text() + "\n"
		}
		if status == 0 {
			_ = worker.Process.Signal(syscall.SIGTERM) // the exit code shows whether it arrived
		}
		_, _ = io.Copy(io.Discard, stderr)
		if err := worker.Wait(); worker.ProcessState.ExitCode() != status || !strings.Contains(said, says) {
			t.Errorf("%v; want exit code %d and %q in:\n%s", err, status, says, said)
		}
	}
	workUntil("reconnecting: ", unusedAddr(), "", 0)

	schema := filepath.Join(t.TempDir(), "schema.json")
	if err := os.WriteFile(schema, []byte(`{"namespaces":[{"pattern":"jobs/*","mode":"leased"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	run("board create other --schema " + schema)
	workUntil("claims/*", addr, "other", 1)

	run(strings.ReplaceAll(regexp.MustCompile(`post claims/go1 \S*'`).FindString(page), "'", ""))
	workUntil("claims/go1 done", addr, "", 0)
	if feed := run("watch --from 1 --no-follow"); !strings.Contains(feed, "loop_close") {
		t.Errorf("the worker left its loop open:\n%s", feed)
	}
}

// Each file in testdata/pasted names a page, and holds a regular expression for what the page prints.
func TestTheFirstPagesCanBePastedIntoAShell(t *testing.T) {
	t.Parallel()
	const dir = "cmd/raftboard/testdata/pasted/"
	files, err := os.ReadDir("../../" + dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		page, want := strings.TrimSuffix(file.Name(), ".txt")+".md", strings.TrimSpace(repoFile(t, dir+file.Name()))
		if page != "README.md" {
			page = "docs/" + page
		}
		for _, shell := range []string{"sh", "zsh"} {
			t.Run(page+"/"+shell, func(t *testing.T) {
				t.Parallel()
				needs.Programs(t, shell)
				pastePage(t, shell, page, want)
			})
		}
	}
}

// pasteInto returns a shell that runs the lines until one fails.
func pasteInto(ctx context.Context, shell, lines string) *exec.Cmd {
	if shell != "zsh" {
		return exec.CommandContext(ctx, shell, "-ec", lines)
	}
	// zsh treats # and ! as in a terminal only if it reads the lines from its input. With the braces it reads
	// all of them first, as after a paste. The options turn off the prompt, the line editor and job control.
	zsh := exec.CommandContext(ctx, "env", "PS1=", "PS2=", "zsh", "-fie", "+Z", "+m", "+o", "promptsp", "+o", "promptcr", "+o", "bgnice")
	zsh.Stdin = strings.NewReader("{\n" + lines + "\n}\n")
	return zsh
}

func pastePage(t *testing.T, shellName, page, want string) {
	script, grpc, dir := pastedLines(t, page), unusedAddr(), t.TempDir()
	if !strings.Contains(script, "raftboard dev") { // the page expects a running node
		script = "raftboard dev & node_pid=$!\ntrap 'kill $node_pid; wait' EXIT\nuntil raftboard list >/dev/null 2>&1; do sleep 1; done\n" + script
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	// The node gets free ports, and a failing line must not leave it running.
	shell := pasteInto(ctx, shellName, "trap '[ $? = 0 ] || kill $!; wait' EXIT\n"+script)
	shell.Dir, shell.SysProcAttr = dir, platform.OwnGroup()
	shell.Cancel = func() error {
		platform.KillOrphanedGroup(shell.Process.Pid)
		return nil
	}
	shell.Env = append(os.Environ(), "TMPDIR="+dir, "RAFTBOARD_TIMEOUT=1m", "RAFTBOARD_GRPC_ADDR="+grpc,
		"RAFTBOARD_ENDPOINTS="+grpc)
	out, err := shell.CombinedOutput()
	if err != nil || !regexp.MustCompile("(?s)"+want).Match(out) || strings.Contains(string(out), "never posted") {
		t.Errorf("%v; want %s in:\n%s", err, want, out)
	}
	checkShownOutput(t, page, string(out))
}
