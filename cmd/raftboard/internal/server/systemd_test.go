package server

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/internal/testing/needs"
)

func TestTheSupervisorIsToldThroughItsSocket(t *testing.T) {
	needs.Unix(t, "systemd listens on a Unix datagram socket")
	t.Chdir(t.TempDir()) // on a Mac, the whole path is too long for a socket
	const path = "notify"
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	t.Setenv("NOTIFY_SOCKET", path)
	newSystemdNotifier().Say("READY=1", "STATUS=leader, term 4")
	buf := make([]byte, 1000)
	n, err := l.Read(buf)
	if err != nil {
		t.Fatal(err)
	}
	if got := string(buf[:n]); got != "READY=1\nSTATUS=leader, term 4" {
		t.Errorf("got %q", got)
	}
	t.Setenv("NOTIFY_SOCKET", "nobody")
	newSystemdNotifier().Say("READY=1") // nobody listens: that is no reason to fail
}

func TestALongStartKeepsAskingForTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, systemd := net.Pipe()
		started := (&systemdNotifier{conn: node}).ExtendStart()
		defer started()
		for began := time.Now(); time.Since(began) < time.Hour; {
			asked := time.Now()
			if _, err := systemd.Read(make([]byte, 100)); err != nil || time.Since(asked) >= startExtension {
				t.Fatalf("systemd waited for %v: %v", time.Since(asked), err)
			}
		}
	})
}
