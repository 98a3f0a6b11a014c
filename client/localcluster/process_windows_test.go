package localcluster

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/windows"

	"raftboard/internal/platform"
)

// This test runs itself as the parent, which runs it as the child.
func TestAPausedChildEndsWithItsKilledParent(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	self, err := os.Executable()
	must(err)
	only := "-test.run=" + t.Name()
	if flag.Arg(0) == "parent" {
		child, err := Spawn(self, flag.Arg(1), "child", only, "child")
		must(err)
		must(child.Signal(platform.SIGSTOP))
		fmt.Println(child.PID())
	}
	if flag.NArg() > 0 {
		_, _ = io.Copy(io.Discard, os.Stdin)
		return
	}

	parent := exec.CommandContext(t.Context(), self, only, "parent", t.TempDir())
	_, err = parent.StdinPipe()
	must(err)
	said, err := parent.StdoutPipe()
	must(err)
	must(parent.Start())
	var pid uint32
	_, err = fmt.Fscan(said, &pid)
	must(err)
	child, err := windows.OpenProcess(windows.SYNCHRONIZE|windows.PROCESS_TERMINATE, false, pid)
	must(err)
	defer func() { _, _ = windows.TerminateProcess(child, 1), windows.CloseHandle(child) }()
	must(parent.Process.Kill())
	_ = parent.Wait()
	const patienceMs = 60_000
	if event, err := windows.WaitForSingleObject(child, patienceMs); event != windows.WAIT_OBJECT_0 {
		t.Errorf("the child lives on: %v", err)
	}
}
