package main

import (
	"bufio"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"raftboard/internal/platform"
)

// TestMain lets the test binary be raftboard itself when it is called by that name: the scripts
// below, and the processes the demo starts, run the real thing.
func TestMain(m *testing.M) {
	// These tests mostly wait: for leases to run out, for elections. A flag of the command line still wins.
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	testscript.Main(everyFlagIsRun{m}, map[string]func(){"raftboard": func() { os.Exit(recordedMain()) }})
}

func TestTranscripts(t *testing.T) { runScripts(t, selectedScripts(t)) }

func runScripts(t *testing.T, files []string) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Files:               files,
		RequireExplicitExec: true,
		Deadline:            time.Now().Add(15 * time.Minute), // a watch that waits in vain is a failure; a busy machine is none
		Condition: func(name string) (bool, error) {
			if name != "in-memory" {
				return false, fmt.Errorf("there is no condition %q", name)
			}
			return platform.IsInMemory(os.TempDir()), nil
		},
		Setup: func(env *testscript.Env) error {
			env.Setenv("RAFTBOARD_AS", "worker-1")
			env.Setenv("GOGC", "400") // otherwise each of thousands of commands collects garbage while it starts
			env.Setenv(runsVariable, os.Getenv(runsVariable))
			env.Values[lastServer{}] = new(child)
			env.Setenv("TMPDIR", env.WorkDir)
			repo, err := filepath.Abs("../..")
			env.Setenv("REPO", repo)
			return err
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"dev": cmdDev, "exits": runningHints(t, cmdExits), "follow": cmdFollow, "said": cmdSaid, "capture": cmdCapture, "port": cmdPort, "busy": cmdBusy, "serve": cmdServe, "shutdown": cmdShutdown,
			"httpget": cmdHTTPGet, "samebytes": cmdSameBytes, "unescape": cmdUnescape, "zeros": cmdZeros,
			"completes": cmdCompletes, "until": cmdUntil, "transcript": cmdTranscript, "workbook": cmdWorkbook,
			"clones": cmdClones, "lands": cmdLands, "works": cmdWorks, "changed": cmdChanged, "gitserver": cmdGitServer, "settip": cmdSetTip,
		},
	})
}

// child is a server a script started.
type child struct {
	cmd   *exec.Cmd
	lines chan string // of stderr, until it ends
	ended chan error
}

// start runs the binary in the background and reads its stderr line by line.
func start(ts *testscript.TestScript, args ...string) *child {
	self, err := os.Executable()
	ts.Check(err)
	cmd := exec.Command(self, args...)
	cmd.Args[0] = "raftboard"
	cmd.Dir, cmd.Env = ts.MkAbs("."), append(os.Environ(), "TMPDIR="+ts.Getenv("TMPDIR"), "HOME="+ts.Getenv("WORK"),
		"RAFTBOARD_AUTH="+ts.Getenv("RAFTBOARD_AUTH"), "TZ="+ts.Getenv("TZ"), "RAFTBOARD_CONFIG_DIR="+cmp.Or(ts.Getenv("RAFTBOARD_CONFIG_DIR"), os.DevNull))
	cmd.Env = append(cmd.Env, "TMP="+ts.Getenv("TMPDIR"), "USERPROFILE="+ts.Getenv("WORK"))
	ts.Check(serveAnywhere(cmd))
	stderr, err := cmd.StderrPipe()
	ts.Check(err)
	ts.Check(cmd.Start())
	c := &child{cmd: cmd, lines: make(chan string, 1000), ended: make(chan error, 1)}
	*ts.Value(lastServer{}).(*child) = *c
	go func() { // ends with the process
		for s := bufio.NewScanner(stderr); s.Scan(); {
			c.lines <- s.Text()
		}
		close(c.lines)
		c.ended <- cmd.Wait()
	}()
	ts.Defer(func() {
		cmd.Process.Kill()
		for range c.lines {
		}
		<-c.ended
	})
	return c
}

// await reads stderr until a line holds text, and returns that line.
func (c *child) await(ts *testscript.TestScript, text string) string {
	timeout := time.After(30 * time.Second)
	for {
		select {
		case line, open := <-c.lines:
			if !open {
				ts.Fatalf("the server ended without saying %q", text)
			}
			ts.Logf("[server] %s", line)
			if strings.Contains(line, text) {
				return line
			}
		case <-timeout:
			ts.Fatalf("the server did not say %q", text)
		}
	}
}

// cmdDev starts a dev node on a free port and points the script at it: dev [FLAGS].
func cmdDev(ts *testscript.TestScript, _ bool, args []string) {
	addr := unusedAddr()
	c := start(ts, append([]string{"dev", "--grpc-addr", addr}, args...)...)
	c.await(ts, " is ready.")
	ts.Setenv("RAFTBOARD_ENDPOINTS", addr)
	ts.Setenv("DEV_PID", strconv.Itoa(c.cmd.Process.Pid))
}

// cmdSaid waits for the next line with TEXT from the server started last, and keeps it in the file said: said TEXT.
func cmdSaid(ts *testscript.TestScript, _ bool, args []string) {
	line := ts.Value(lastServer{}).(*child).await(ts, args[0])
	ts.Check(os.WriteFile(ts.MkAbs("said"), []byte(line), 0o600))
}

// cmdServe starts a node with the given flags and waits until it says TEXT: serve TEXT FLAGS….
func cmdServe(ts *testscript.TestScript, _ bool, args []string) {
	c := start(ts, append([]string{"serve"}, args[1:]...)...)
	c.await(ts, args[0])
	ts.Setenv("DEV_PID", strconv.Itoa(c.cmd.Process.Pid))
}

// cmdShutdown ends the server started last with SIGTERM, and waits until it has let go of its ports and its data.
func cmdShutdown(ts *testscript.TestScript, _ bool, _ []string) {
	c := ts.Value(lastServer{}).(*child)
	if runtime.GOOS == "windows" { // it has no SIGTERM, and a test may have no console for Ctrl-C
		ts.Check(c.cmd.Process.Kill())
		for range c.lines {
		}
		c.ended <- <-c.ended
		return
	}
	ts.Check(c.cmd.Process.Signal(syscall.SIGTERM))
	defer time.AfterFunc(30*time.Second, func() { _ = c.cmd.Process.Kill() }).Stop()
	for range c.lines {
	}
	err := <-c.ended
	c.ended <- err // for the end of the script
	ts.Check(err)
}

type lastServer struct{}

// testscript's own stop ends a script as passed, and takes precedence over a command of that name.
func TestNoScriptStopsEarly(t *testing.T) {
	scripts, _ := filepath.Glob("testdata/script*/*.txtar")
	for _, name := range scripts {
		if text, err := os.ReadFile(name); err != nil || strings.Contains(string(text), "\nstop") {
			t.Errorf("%s skips what follows its stop: end a server with shutdown (%v)", name, err)
		}
	}
}

// cmdExits runs a command and checks its status: exits N raftboard ARGS….
func cmdExits(ts *testscript.TestScript, _ bool, args []string) {
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			ts.Fatalf("%v", err)
		}
		got = exit.ExitCode()
	}
	if got != want {
		ts.Fatalf("exit status %d, want %d", got, want)
	}
}

// cmdCapture keeps the last stdout, without line breaks around it, in a variable: capture NAME.
func cmdCapture(ts *testscript.TestScript, _ bool, args []string) {
	ts.Setenv(args[0], strings.TrimSpace(ts.ReadFile("stdout")))
}

// cmdPort puts a free address into a variable: port NAME.
func cmdPort(ts *testscript.TestScript, _ bool, args []string) { ts.Setenv(args[0], unusedAddr()) }

// cmdBusy listens on an address until the script ends: busy NAME.
func cmdBusy(ts *testscript.TestScript, _ bool, args []string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	ts.Check(err)
	ts.Defer(func() { l.Close() })
	ts.Setenv(args[0], l.Addr().String())
}

// cmdCompletes wants a word among the completions: completes WORD ARGS…. A busy machine may miss the default of 300 ms.
func cmdCompletes(ts *testscript.TestScript, _ bool, args []string) {
	ts.Check(ts.Exec("raftboard", append([]string{"__complete", "--timeout=1m"}, args[1:]...)...))
	if !slices.Contains(strings.Split(ts.ReadFile("stdout"), "\n"), args[0]) {
		ts.Fatalf("%s is not offered", args[0])
	}
}

// cmdUntil runs a command until its output matches: until REGEXP COMMAND…. Receipts come a second late.
func cmdUntil(ts *testscript.TestScript, _ bool, args []string) {
	want := regexp.MustCompile("(?m)" + args[0])
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		ts.Check(ts.Exec(args[1], args[2:]...))
		if want.MatchString(ts.ReadFile("stdout")) {
			return
		}
	}
	ts.Fatalf("it never says %s", args[0])
}

// cmdHTTPGet wants a 200 from a node that is addressed by a host name: httpget ADDR/PATH HOST.
func cmdHTTPGet(ts *testscript.TestScript, _ bool, args []string) {
	request, err := http.NewRequest(http.MethodGet, "http://"+args[0], nil)
	ts.Check(err)
	request.Host, request.Close = args[1], true
	answer, err := http.DefaultClient.Do(request)
	ts.Check(err)
	ts.Check(answer.Body.Close())
	if answer.StatusCode != http.StatusOK {
		ts.Fatalf("%s", answer.Status)
	}
}

// cmdSameBytes compares the last stdout with a file, byte for byte: samebytes FILE.
func cmdSameBytes(ts *testscript.TestScript, _ bool, args []string) {
	if got, want := ts.ReadFile("stdout"), ts.ReadFile(args[0]); got != want {
		ts.Fatalf("got  %q\nwant %q", got, want)
	}
}

// cmdUnescape writes a Go string literal's bytes to a file: unescape FILE 'literal'.
func cmdUnescape(ts *testscript.TestScript, _ bool, args []string) {
	text, err := strconv.Unquote(`"` + strings.ReplaceAll(args[1], `"`, `\"`) + `"`)
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(text), 0o600))
}

// cmdZeros writes a file of so many digits: zeros FILE N.
func cmdZeros(ts *testscript.TestScript, _ bool, args []string) {
	n, err := strconv.Atoi(args[1])
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(strings.Repeat("0", n)), 0o600))
}

// raftboard runs the binary to its end, in dir, and gives what it said.
func raftboard(t testing.TB, dir string, env []string, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var out, errs strings.Builder
	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Args[0] = "raftboard"
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &out, &errs
	cmd.Env = append(os.Environ(), append([]string{"RAFTBOARD_AS=worker-1", "HOME=" + dir, "USERPROFILE=" + dir, "NO_PROXY=*"}, env...)...)
	err = cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(fmt.Errorf("%v: %w", args, err))
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}
