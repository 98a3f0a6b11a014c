//go:build wine

package powershell

import (
	"bufio"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A window is a PowerShell with a directory of its own.
type window struct {
	t                   *testing.T
	program, setup, dir string
	env                 []string
}

func newWindow(t *testing.T, version string) *window {
	w := &window{t: t, program: "pwsh.exe", dir: t.TempDir()}
	if version == "5.1" {
		w.program, w.setup = "powershell.exe", "$PSNativeCommandArgumentPassing = 'Legacy'; $OutputEncoding = [Text.Encoding]::ASCII"
	}
	w.env = append(os.Environ(), "RAFTBOARD_TIMEOUT=1m", "RAFTBOARD_CONFIG_DIR=config")
	return w
}

func inBothVersions(t *testing.T, test func(*testing.T, *window)) {
	for _, version := range []string{"5.1", "7"} {
		t.Run(version, func(t *testing.T) { test(t, newWindow(t, version)) })
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *window) write(name, text string) {
	check(w.t, os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600))
}

// paste returns all output of the lines. It fails the test if PowerShell itself reports an error.
func (w *window) paste(lines string) string {
	w.t.Helper()
	w.write("pasted.ps1", lines)
	w.write("out.txt", "")
	w.write("window.ps1", w.setup+`
$ErrorActionPreference = 'Stop'
$env:Path = "$PSHOME;$(Split-Path Z:$env:RAFTBOARD_EXE);$env:Path"
. ./pasted.ps1 2>&1 | ForEach-Object { "$_" } | Set-Content out.txt
exit 0`)
	ctx, cancel := context.WithTimeout(w.t.Context(), 20*time.Minute)
	defer cancel()
	// Under Wine, PowerShell needs a terminal, which script provides.
	shell := exec.CommandContext(ctx, "script", "-qec", `wine "$POWERSHELL_DIR/`+w.program+`" -NoProfile -NonInteractive -File window.ps1`, os.DevNull)
	shell.Dir, shell.Env = w.dir, w.env
	screen, failed := shell.CombinedOutput()
	out, err := os.ReadFile(filepath.Join(w.dir, "out.txt"))
	check(w.t, err)
	if failed != nil {
		w.t.Fatalf("%v:\n%s\n%s", failed, out, regexp.MustCompile(`\x1b(\[[\d;?]*\w|\].*?\a)`).ReplaceAll(screen, nil))
	}
	return strings.ReplaceAll(string(out), "\r\n", "\n")
}

func (w *window) command(words ...string) *exec.Cmd {
	cmd := exec.CommandContext(w.t.Context(), words[0], words[1:]...)
	cmd.Dir, cmd.Env = w.dir, w.env
	return cmd
}

// onLinux runs the Linux build.
func (w *window) onLinux(args ...string) string {
	w.t.Helper()
	cmd := w.command(append([]string{os.Getenv("RAFTBOARD_BIN")}, args...)...)
	cmd.Stderr = w.t.Output()
	out, err := cmd.Output()
	check(w.t, err)
	return strings.TrimSpace(string(out))
}

func unusedAddr(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	check(t, l.Close())
	return l.Addr().String()
}

// startNode runs a node until the test ends, and waits until it prints the word ready.
func (w *window) startNode(ready string, words ...string) (grpcAddr, httpAddr string) {
	grpcAddr, httpAddr = unusedAddr(w.t), unusedAddr(w.t)
	node := w.command(append(words, "--grpc-addr", grpcAddr, "--http-addr", httpAddr)...)
	log, err := node.StderrPipe()
	check(w.t, err)
	check(w.t, node.Start())
	w.t.Cleanup(func() { _ = node.Wait() }) // the test's context has killed it
	said := ""
	for lines := bufio.NewScanner(log); !strings.Contains(said, ready); said += lines.Text() + "\n" {
		if !lines.Scan() {
			w.t.Fatalf("the node did not start:\n%s", said)
		}
	}
	go func() { _, _ = io.Copy(io.Discard, log) }()
	return grpcAddr, httpAddr
}

// useDev starts raftboard dev, and points the window at it.
func (w *window) useDev(words ...string) {
	grpcAddr, httpAddr := w.startNode("is ready", append(words, "--data-dir", "dev")...)
	w.env = append(w.env, "RAFTBOARD_ENDPOINTS="+grpcAddr, "RAFTBOARD_URL=http://"+httpAddr)
}

// wantLines looks for whole lines in order. In those, … stands for what varies, and the width of a column does not count.
func wantLines(t *testing.T, out string, lines ...string) {
	t.Helper()
	rest := out
	for _, line := range lines {
		pattern := strings.ReplaceAll(strings.Join(strings.Fields(regexp.QuoteMeta(line)), " +"), "…", ".*")
		found := regexp.MustCompile("(?m)^ *" + pattern + " *$").FindStringIndex(rest)
		if found == nil {
			t.Fatalf("%q is missing or out of order in:\n%s", line, out)
		}
		rest = rest[found[1]:]
	}
}
