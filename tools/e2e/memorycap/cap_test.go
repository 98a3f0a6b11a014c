//go:build deploy

package memorycap

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
)

// program is the binary that $RAFTBOARD_BIN names, or a new one.
func program(t *testing.T) string {
	if binary := os.Getenv("RAFTBOARD_BIN"); binary != "" {
		return binary
	}
	binary := filepath.Join(t.TempDir(), "raftboard")
	if out, err := exec.Command("go", "build", "-o", binary, "raftboard/cmd/raftboard").CombinedOutput(); err != nil {
		t.Fatalf("building raftboard: %v\n%s", err, out)
	}
	return binary
}

// capped returns a program that starts a node under a limit. The kernel enforces the limit if this process may
// make cgroups below its own. Otherwise the node is told it with --memory, and only peakMemory judges it.
func capped(t *testing.T, binary string, limit uint64, nodes ...string) string {
	start := fmt.Sprintf(`[ "$1" = recover ] || set -- "$@" --memory %d; exec %q "$@"`, limit, binary)
	if prefix, err := makeGroups(t, limit, nodes); err != nil {
		t.Logf("no cgroups here, so the nodes get --memory: %v", err)
	} else {
		t.Logf("the kernel holds each node to %d MiB", limit>>20)
		start = fmt.Sprintf(`echo $$ > %q"$3"/cgroup.procs && exec %q "$@"`, prefix, binary) // $3 follows --node-name
	}
	script := filepath.Join(t.TempDir(), "capped")
	check(t, os.WriteFile(script, []byte("#!/bin/sh\nunset GOGC GOMEMLIMIT\n"+start+"\n"), 0o700))
	return script
}

// makeGroups makes one cgroup for each node, named by the prefix and the node. They go when the test ends.
func makeGroups(t *testing.T, limit uint64, nodes []string) (prefix string, err error) {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	var dir, file string
	if v1 := regexp.MustCompile(`(?m)^\d+:memory:(.*)$`).FindSubmatch(own); v1 != nil {
		dir, file = "/sys/fs/cgroup/memory"+string(v1[1]), "memory.limit_in_bytes"
	} else if v2 := regexp.MustCompile(`(?m)^0::(.*)$`).FindSubmatch(own); v2 != nil {
		dir, file = "/sys/fs/cgroup"+string(v2[1]), "memory.max"
	} else {
		return "", fmt.Errorf("this process is in no memory cgroup: %q", own)
	}
	prefix = filepath.Join(dir, fmt.Sprintf("raftboard-test-%s-", rand.Text()))
	for _, node := range nodes {
		if err := os.Mkdir(prefix+node, 0o755); err != nil {
			return "", err
		}
		t.Cleanup(func() { check(t, os.Remove(prefix+node)) })
		if _, err := os.Stat(filepath.Join(prefix+node, file)); err != nil {
			return "", err // the group above does not pass the memory controller on
		}
		if err := os.WriteFile(filepath.Join(prefix+node, file), fmt.Append(nil, limit), 0o644); err != nil {
			return "", err
		}
	}
	return prefix, nil
}

// peakMemory is the most that a process has had resident.
func peakMemory(t *testing.T, pid int) uint64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	check(t, err)
	peak := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status)
	if peak == nil {
		t.Fatalf("process %d has ended", pid)
	}
	kib, err := strconv.ParseUint(string(peak[1]), 10, 64)
	check(t, err)
	return kib << 10
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
