package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"raftboard/cmd/raftboard/internal/server"
)

// A node begins anew only on its first thread. The test harness runs before main, and the scheduler could
// move it to another thread meanwhile.
var _ = func() bool {
	if slices.Contains(os.Args, "serve") {
		runtime.LockOSThread()
	}
	return true
}()

// The threads of a node have what it asked for only if it asked before they were there: what the process
// was begun with tells.
func TestANodeLetsTheKernelBeLate(t *testing.T) {
	t.Parallel()
	node, _ := launchNode(t)
	if !beganAnew(t, node.cmd.Process.Pid) {
		t.Error("it goes on with threads that were there before it asked")
	}
}

func beganAnew(t *testing.T, pid int) bool {
	t.Helper()
	env, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(string(env), server.AskedToWait+"=")
}

// A supervisor may have the kernel end a node with itself; what is promised is kept by one thread.
func TestANodeThatBeganAnewStillEndsWithItsParent(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	node := exec.Command(self, "serve", "--auth", "off", "--data-dir", t.TempDir(), "--bootstrap-expect", "1",
		"--grpc-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0", "--admin-addr", "")
	node.Args[0] = "raftboard"
	node.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	said, err := node.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan error)
	parent := func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with this goroutine
		started <- node.Start()
		_, _ = said.Read(make([]byte, 1)) // it serves, or says why not
		if !beganAnew(t, node.Process.Pid) {
			t.Error("it did not begin anew: this shows nothing")
		}
	}
	go func() {
		runtime.LockOSThread()
		if syscall.Gettid() != os.Getpid() {
			parent()
			return
		}
		over := make(chan struct{}) // the first thread never ends: it is kept busy while another one is the parent
		go func() { defer close(over); parent() }()
		<-over
		runtime.UnlockOSThread()
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	err = node.Wait()
	if status, _ := node.ProcessState.Sys().(syscall.WaitStatus); !status.Signaled() || status.Signal() != syscall.SIGKILL {
		t.Errorf("it ended by itself: %v", err)
	}
}
