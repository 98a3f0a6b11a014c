package main

import (
	"bufio"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/internal/testing/needs"
)

func TestANodeAsksForTimeToStartAndOutlivesTheReaderOfItsLog(t *testing.T) {
	needs.Unix(t, "it talks to a service manager, and sends signals")
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp("", "notify") // t.TempDir is too long for a socket
	check(err)
	defer func() { check(os.RemoveAll(dir)) }()
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "socket")})
	check(err)
	defer func() { check(systemd.Close()) }()
	check(systemd.SetDeadline(time.Now().Add(time.Minute)))

	self, err := os.Executable()
	check(err)
	cmd := exec.CommandContext(t.Context(), self, "serve", "--auth", "off", "--data-dir", t.TempDir(), "--node-name", "n1",
		"--grpc-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0", "--admin-addr", "")
	cmd.Args[0], cmd.Env = "raftboard", append(os.Environ(), "NOTIFY_SOCKET="+systemd.LocalAddr().String())
	log, err := cmd.StderrPipe()
	check(err)
	check(cmd.Start())
	said, err := bufio.NewReader(systemd).ReadString('\n')
	check(err)
	if !strings.HasPrefix(said, "EXTEND_TIMEOUT_USEC=") || !strings.HasSuffix(said, "READY=1\n") {
		t.Errorf("systemd heard %q", said)
	}
	check(log.Close())
	check(cmd.Process.Signal(syscall.SIGTERM))
	check(cmd.Wait())
}
