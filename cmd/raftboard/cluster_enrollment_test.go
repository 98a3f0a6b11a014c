//go:build medium || long

package main

import (
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/transport/certs"
)

// serveOnLoopback are the arguments of a node whose ports other than that of gRPC are any free ones.
func serveOnLoopback(dir, name, addr string, more ...string) []string {
	return append([]string{"serve", "--data-dir", dir, "--node-name", name, "--grpc-addr", addr, "--raft-addr", unusedAddr(),
		"--http-addr", "127.0.0.1:0", "--admin-addr", "", "--log-format", "text", "--log-level", "trace"}, more...)
}

func TestAJoinStringComesFromAnArgumentAVariableAFileOrStandardInput(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := launch(t, serveOnLoopback(filepath.Join(dir, "n1"), "n1", unusedAddr(), "--init", "--cert-ttl", "2h", "--cert-host", "Board.Example.com")...)
	first.says("raftboard invite --node --data-dir " + filepath.Join(dir, "n1"))
	own, err := certs.Read(filepath.Join(dir, "n1", "tls", "node.crt"))
	if err != nil {
		t.Fatal(err)
	}
	checkIssued(t, own[0])
	text, stderr, status := raftboard(t, dir, []string{"RAFTBOARD_AS=", "RAFTBOARD_LEADER_WAIT=1m"}, "invite", "--node", "--data-dir", "n1")
	if status != 0 {
		t.Fatal(stderr)
	}
	file := filepath.Join(dir, "join.txt")
	if err := os.WriteFile(file, []byte("\ufeff"+text[:70]+"\r\n"+text[70:]), 0o600); err != nil {
		t.Fatal(err)
	}
	text = strings.TrimSpace(text)
	joiner := func(name string, more ...string) []string {
		return serveOnLoopback(filepath.Join(dir, name), name, unusedAddr(), append(more, "--nonvoter")...)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	piped := exec.Command(self, joiner("piped", "--join", "-")...)
	piped.Args[0], piped.Stdin = "raftboard", strings.NewReader(text+"\n")
	byFile := joiner("file", "--join-file", file)
	joiners := []*background{launch(t, byFile...), launch(t, joiner("argument", "--join", text)...),
		launchWith(t, []string{"RAFTBOARD_JOIN=" + text}, joiner("variable")...), begin(t, nil, piped)}
	for _, node := range joiners {
		node.says("joined a cluster")
	}

	joiners[0].signal(syscall.SIGKILL)
	joiners[0].ends()
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if line := launch(t, byFile...).says("serving"); !strings.Contains(line, "tls=true") {
		t.Errorf("a member whose string is gone starts as %s", line)
	}
}

func checkIssued(t *testing.T, cert *x509.Certificate) {
	t.Helper()
	if err := cert.VerifyHostname("board.example.com"); err != nil {
		t.Error(err)
	}
	if left := time.Until(cert.NotAfter); left < time.Hour || left > 2*time.Hour {
		t.Errorf("a certificate of two hours has %v left", left)
	}
}

func TestServeRefusesWhatCannotFoundOrJoin(t *testing.T) {
	t.Parallel()
	const cut = "AQ7hWm9tZ3JhbmF0ZXNfYXJlX25vdF9zZWNyZXRz"
	for args, want := range map[string]string{
		"--join rbjoin_" + cut:                     "cut short or altered",
		"--join " + cut:                            "its beginning is cut off",
		"--join rblogin_" + cut:                    "this is a login string",
		"--join=":                                  "the join string is empty",
		"--join -":                                 "the join string is empty",
		"--join rbjoin_" + cut + ",127.0.0.1:1":    "give one join string",
		"--join-file missing.txt":                  "missing.txt",
		"--init --join 127.0.0.1:1":                "first node only",
		"--init --auth off":                        "leave out --auth off",
		"--init --bootstrap-expect 3":              "leave out --bootstrap-expect",
		"--init --tls-ca ca.crt":                   "leave out --tls-cert",
		"--init --cert-ttl 10s":                    "give 1m or more",
		"--init --cert-host https://example.com":   "leave out scheme and port",
		"--auth off --cert-host board.example.com": "issues its own certificate",
	} {
		dir := t.TempDir()
		_, stderr, status := raftboard(t, dir, nil, serveOnLoopback("data", "n1", unusedAddr(), strings.Fields(args)...)...)
		if status != 2 || !strings.Contains(stderr, want) || strings.Contains(stderr, cut) {
			t.Errorf("%s: exit %d, want 2 and %q without the string:\n%s", args, status, want, stderr)
		}
		if _, err := os.Stat(filepath.Join(dir, "data")); err == nil {
			t.Errorf("%s left a data directory", args)
		}
	}
}
