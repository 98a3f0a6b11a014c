package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/internal/testing/needs"
)

// A zombie still takes a signal, so this ends only once its orphan is reaped.
const awaitOrphan = `orphan=$(true & echo $!); while kill -0 $orphan 2>/dev/null; do sleep 0.02; done; `

func TestEveryCommandThatStartsProgramsReapsOrphansInAContainer(t *testing.T) {
	t.Parallel()
	_, addr := launchNode(t)
	hooks := t.TempDir()
	if err := os.WriteFile(filepath.Join(hooks, "before-write"), []byte("#!/bin/sh\n"+awaitOrphan+"echo reaped >&2; kill 1"), 0o700); err != nil {
		t.Fatal(err)
	}
	const script = awaitOrphan + "echo reaped >&2; echo 1"
	for _, c := range []struct{ line, last string }{
		{"run --claim claims/a -- sh -c", script},
		{"lock a -- sh -c", script},
		{"mutate plan/a --default 0 -- sh -c", script},
		{"watch --from 1 --count 1 --exec", script},
		{"serve --auth off --data-dir data --grpc-addr 127.0.0.1:0 --raft-addr 127.0.0.1:0 --admin-addr= --hooks", hooks},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		cmd := exec.CommandContext(ctx, "raftboard", append(strings.Fields(c.line), c.last)...)
		cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "RAFTBOARD_AS=worker-1", "RAFTBOARD_ENDPOINTS="+addr)
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}, GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}}
		out, err := cmd.CombinedOutput()
		cancel()
		needs.That(t, cmd.Process != nil, "user namespaces")
		hasFailed := err != nil && c.last == script // the hook may stop its node halfway through the start
		if hasFailed || !strings.Contains(string(out), "reaped") {
			t.Errorf("%s: %v: %s", c.line, err, out)
		}
	}
}
