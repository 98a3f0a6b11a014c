//go:build medium || long

package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/internal/concurrent"
)

func TestAProgramBehindAShellGetsTimeToEndAfterSIGTERM(t *testing.T) {
	t.Parallel()
	c := onOneNode(t)
	// At SIGTERM the program waits until its shell is gone, and then takes longer than a worker waits for output.
	const program = `trap 'while kill -0 $PPID 2>/dev/null; do sleep 0.1; done; sleep 3; echo saved > "$0"; exit' TERM
		echo began >&2; while :; do sleep 1; done`
	for _, command := range []string{"run --claim", "work"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			c, key, saved := commandLine{t, c.endpoints}, "claims/"+command[:3], filepath.Join(t.TempDir(), "saved")
			c.run("post", key, "1")
			process := c.start(append(strings.Fields(command), key, "--", "sh", "-c", `sh -c "$0" "$1"; true`, program, saved)...)
			process.says("began")
			c.signalGroup(process, syscall.SIGHUP)
			c.endsWith(130, process)
			_, err := os.Stat(saved)
			c.check(err)
		})
	}
}

// The test stands in for the child: it acts with nothing but the child's variables while the child waits.
func TestAChildCanCompleteItsItemOverHTTPSAtAnyNode(t *testing.T) {
	t.Parallel()
	files, addrs := issueCertificates(t)["node"], []string{unusedAddr(), unusedAddr(), unusedAddr()}
	var urls []string
	for i, addr := range addrs {
		web := unusedAddr()
		urls = append(urls, "https://"+web)
		launch(t, "serve", "--data-dir", t.TempDir(), "--node-name", "n"+string(rune('1'+i)), "--bootstrap-expect", "3", "--join", strings.Join(addrs, ","),
			"--grpc-addr", addr, "--raft-addr", "127.0.0.1:0", "--admin-addr", "", "--http-addr", web, "--log-format", "text",
			"--tls-ca", files.CA, "--tls-cert", files.Cert, "--tls-key", files.Key).says("serving")
	}
	slices.Sort(urls)
	c := commandLine{t, addrs[0]}
	operator := []string{"--cacert", files.CA, "--cert", files.Cert, "--key", files.Key, "--leader-wait", "1m", "--as="}
	token := c.run(append(operator, "token", "create", "ada", "--role", "worker")...)
	ada := []string{"--cacert", files.CA, "--token", token, "--as="}
	c.run(append(operator, "post", "claims/a", "1")...)
	// A majority can work before the third node has its record, and a slow node is left out.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for c.run(append(ada, "run", "--claim", "claims/probe/"+rand.Text(), "--", "sh", "-c", `echo "$RAFTBOARD_URL"`)...) != strings.Join(urls, ",") {
		c.check(concurrent.Sleep(ctx, 250*time.Millisecond))
	}

	dump, proceed := filepath.Join(t.TempDir(), "env"), c.fifo()
	worker := c.start(append(ada, "work", "claims/*", "--until-empty", "--", "sh", "-c", `env > "$0"; echo began >&2; cat "$1"`, dump, proceed)...)
	worker.says("began")
	text, err := os.ReadFile(dump)
	c.check(err)
	env := map[string]string{}
	for line := range strings.SplitSeq(string(text), "\n") {
		name, value, _ := strings.Cut(line, "=")
		env[strings.TrimPrefix(name, "RAFTBOARD_")] = value
	}
	for url := range strings.SplitSeq(env["URL"], ",") {
		if !slices.Contains(urls, url) {
			t.Fatalf("RAFTBOARD_URL is %q, and the nodes are at %q", env["URL"], urls)
		}
	}
	ca, err := os.ReadFile(env["CACERT"])
	c.check(err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(ca)
	request, err := http.NewRequestWithContext(t.Context(), "POST", urls[2]+"/v1/boards/"+env["BOARD"]+"/claims/"+env["LEASE"]+"/complete",
		strings.NewReader(`{"result":"over HTTP"}`))
	c.check(err)
	request.Header.Set("Authorization", "Bearer "+env["TOKEN"])
	answer, err := (&http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true}).RoundTrip(request)
	c.check(err)
	if c.check(answer.Body.Close()); answer.StatusCode != http.StatusOK {
		t.Fatalf("the completion got %s", answer.Status)
	}
	c.check(os.WriteFile(proceed, nil, 0))
	c.endsWith(0, worker)
	c.prints("over HTTP", append(ada, "get", "claims/a", "--raw")...)
}
