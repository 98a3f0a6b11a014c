//go:build deploy

package proxy

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"raftboard/client/localcluster"
)

func TestEveryInterfaceWorksBehindNginx(t *testing.T) {
	s := startSite(t)
	t.Run("with", func(t *testing.T) {
		t.Run("the example", func(t *testing.T) {
			t.Parallel()
			n := s.example(t)
			n.browse(t)
			n.streamAnMCPWrite(t, "example")
			n.python(t, "example")
			n.transfer(t, "example")
			if status, body := n.call(t, "POST", "/v1/boards/default/txn", strings.Repeat(" ", 4<<20+1)); status != 413 || !strings.Contains(body, "too_large") {
				t.Errorf("the node did not refuse a large body itself: %d %s", status, body)
			}
		})
		t.Run("the example under a sub-path", func(t *testing.T) {
			t.Parallel()
			n := s.example(t, "location / ", "location /board/ ")
			n.prefix = "/board"
			n.browse(t)
			n.raftboard(t, "status")
			n.transfer(t, "sub-path")
		})
		t.Run("a plain proxy_pass", func(t *testing.T) {
			t.Parallel()
			n := s.plain(t)
			n.browse(t)
			n.streamAnMCPWrite(t, "plain")
			n.python(t, "plain", "cut")
		})
		t.Run("a plain proxy_pass in Chromium", func(t *testing.T) {
			t.Parallel()
			s.plain(t).chromium(t)
		})
		t.Run("a plain grpc_pass", func(t *testing.T) {
			t.Parallel()
			n := s.plain(t)
			// Together, the results exceed the 1 MiB that nginx allows a stream.
			n.work(t, "large", 6, `printf 'x%0200000d' 0`, func() {})
			if !strings.Contains(n.log(), "too large") {
				t.Error("nginx did not cut the stream for its size")
			}
			n.watchAcrossACut(t)
		})
	})
	t.Run("a worker outlives a reload and a frozen node", func(t *testing.T) {
		leader, err := s.Leader(t.Context())
		check(t, err)
		first := slices.IndexFunc(s.Nodes, func(node *localcluster.Node) bool { return node != leader })
		var backups []string // so that we know which node has the worker's stream
		for i, node := range s.Nodes {
			if i != first {
				backups = append(backups, fmt.Sprintf("10.0.0.%d:8970", i+1), node.GRPC+" backup")
			}
		}
		n := s.example(t, backups...)
		n.work(t, "frozen", 3, "echo 1", func() {
			check(t, n.process.Signal(syscall.SIGHUP))
			n.await(t, "nginx did not reload", func() bool { return strings.Contains(n.log(), "gracefully shutting down") })
			check(t, s.Nodes[first].Signal(syscall.SIGSTOP))
		})
	})
}

// open sends a request with the headers of the dashboard's own scripts.
func (n *nginx) open(t *testing.T, method, path, body string, headers ...string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, n.url()+path, strings.NewReader(body))
	check(t, err)
	r.Header = http.Header{"Authorization": {"Bearer " + n.token}, "Origin": {n.origin}, "Content-Type": {"application/json"}}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	answer, err := n.web.Do(r)
	check(t, err)
	t.Cleanup(func() { _ = answer.Body.Close() })
	return answer
}

func (n *nginx) call(t *testing.T, method, path, body string, headers ...string) (status int, text string) {
	t.Helper()
	answer := n.open(t, method, path, body, headers...)
	read, err := io.ReadAll(answer.Body)
	check(t, err)
	return answer.StatusCode, string(read)
}

func (n *nginx) must(t *testing.T, method, path, body string, headers ...string) string {
	t.Helper()
	status, text := n.call(t, method, path, body, headers...)
	if status != 200 {
		t.Fatalf("%s %s: %d %s", method, path, status, text)
	}
	return text
}

func (n *nginx) browse(t *testing.T) {
	for _, path := range []string{"", "/", "/ui"} {
		if page := n.open(t, "GET", path, "", "Accept", "text/html"); page.StatusCode != 200 || page.Request.URL.String() != n.url()+"/ui/" {
			t.Errorf("%q leads to %s with status %d", path, page.Request.URL, page.StatusCode)
		}
	}
	n.must(t, "GET", "/ui/app.js", "")
	n.must(t, "POST", "/v1/boards/default/append/facts/browser", "1")
	if status, body := n.call(t, "GET", "/ui/app.js", "", "Origin", "https://other.example"); status != 403 || !strings.Contains(body, "--http-host") {
		t.Errorf("a foreign page got %d %.200s", status, body)
	}
	var document struct{ Servers []struct{ URL string } }
	check(t, json.Unmarshal([]byte(n.must(t, "GET", "/openapi.json", "")), &document))
	at, err := url.Parse(n.url() + "/openapi.json")
	check(t, err)
	if server, err := at.Parse(document.Servers[0].URL); err != nil || server.String() != n.url()+"/" {
		t.Errorf("openapi.json names the server %v (%v)", server, err)
	}
}

// chromium wants the form for the token, which appears once all scripts have run and the API has answered.
func (n *nginx) chromium(t *testing.T) {
	if page := n.output(t, "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--user-data-dir="+t.TempDir(),
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost", "--virtual-time-budget=3000", "--dump-dom", n.url()); !strings.Contains(page, `type="password"`) {
		t.Errorf("the dashboard does not ask for a token:\n%s", page)
	}
}

// streamAnMCPWrite fails if nginx buffers the stream, because one event does not fill a buffer.
func (n *nginx) streamAnMCPWrite(t *testing.T, name string) {
	key := "facts/mcp-" + name
	if answer := n.must(t, "POST", "/mcp", `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"bb_append","arguments":{"key":"`+key+
		`","content":"x","summary":"x"}}}`, "Accept", "application/json, text/event-stream"); strings.Contains(answer, `"isError":true`) {
		t.Fatal(answer)
	}
	stream := n.open(t, "GET", "/v1/boards/default/events?from_rev=1&pattern="+key, "", "Accept", "text/event-stream")
	for lines := bufio.NewScanner(stream.Body); lines.Scan(); {
		if strings.Contains(lines.Text(), `"key":"`+key+`"`) {
			check(t, stream.Body.Close())
			return
		}
	}
	t.Errorf("the stream with status %d ended without the event", stream.StatusCode)
}

// transfer sends a file of several parts up and down, over gRPC and over HTTP.
func (n *nginx) transfer(t *testing.T, name string) {
	n.output(t, "bash", "-exc", `cd; head -c 20M /dev/urandom >file
		"$0" append facts/$1 1 --attach file
		"$0" get facts/$1 --download got; cmp file got/facts/$1/file
		call() { curl -sS --fail-with-body --cacert "$SSL_CERT_FILE" --oauth2-bearer "$RAFTBOARD_TOKEN" "$RAFTBOARD_URL/v1/boards/default/$1" "${@:2}"; }
		call 'uploads?name=file' -X POST -T file | grep "$(sha256sum file | cut -c -64)"
		call "download?ref=facts/$1&name=file" --limit-rate 20M | cmp file`, n.binary, name)
	if strings.Contains(n.log(), "buffered to a temporary file") {
		t.Error("nginx copied a file to its disk")
	}
}

func (n *nginx) python(t *testing.T, args ...string) {
	n.output(t, os.Getenv("TEST_PYTHON"), append([]string{"-B", "testdata/client.py", filepath.Join(n.dir, "error.log")}, args...)...)
}

// command runs on a machine that knows only the proxy, and whose system trusts the proxy's authority.
func (n *nginx) command(t *testing.T, program string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + n.dir, "SSL_CERT_FILE=" + n.publicCA, "PYTHONPATH=../../../client/python/src",
		"RAFTBOARD_URL=" + n.url(), "RAFTBOARD_ENDPOINTS=" + n.grpc, "RAFTBOARD_SERVER_NAME=localhost", "RAFTBOARD_TOKEN=" + n.token}
	return cmd
}

func (n *nginx) output(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := n.command(t, program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func (n *nginx) raftboard(t *testing.T, args ...string) string {
	t.Helper()
	return n.output(t, n.binary, args...)
}

// watchAcrossACut wants the event of an item that is posted after nginx has cut the idle stream.
func (n *nginx) watchAcrossACut(t *testing.T) {
	watch := n.command(t, n.binary, "watch", "claims/idle*", "-v")
	said, err := watch.StdoutPipe()
	check(t, err)
	watch.Stderr = watch.Stdout
	check(t, watch.Start())
	defer func() { _, _ = watch.Process.Kill(), watch.Wait() }()
	lines := bufio.NewScanner(said)
	skipTo := func(text string) {
		for !strings.Contains(lines.Text(), text) {
			if !lines.Scan() {
				t.Fatalf("the watch ended without %q", text)
			}
		}
	}
	skipTo("reconnecting " + n.grpc)
	n.raftboard(t, "post", "claims/idle-item", "1")
	skipTo("claims/idle-item")
}

// work has raftboard work do some items, and wants each to run once. The first item lasts until meanwhile has returned.
func (n *nginx) work(t *testing.T, queue string, items int, result string, meanwhile func()) {
	var want string
	for i := range items {
		key := fmt.Sprintf("claims/%s%d", queue, i)
		n.raftboard(t, "post", key, "1")
		want += key + "\n"
	}
	runs, release := filepath.Join(n.dir, "runs"), filepath.Join(n.dir, "release")
	worker := n.command(t, n.binary, "work", "claims/"+queue+"*", "--until-empty", "--", "sh", "-c",
		fmt.Sprintf(`echo "$RAFTBOARD_KEY" >>%q; until [ -e %q ] || [ ! -e %[1]q ]; do sleep 0.1; done; %[3]s`, runs, release, result))
	var said strings.Builder
	worker.Stdout, worker.Stderr = &said, &said
	check(t, worker.Start())
	n.await(t, "the worker got no item", func() bool { _, err := os.Stat(runs); return err == nil })
	meanwhile()
	check(t, os.WriteFile(release, nil, 0o600))
	err := worker.Wait()
	if ran, _ := os.ReadFile(runs); err != nil || string(ran) != want || !strings.Contains(said.String(), fmt.Sprint("done ", items)) {
		t.Errorf("the worker ended with %v after it ran:\n%s%s", err, ran, &said)
	}
}
