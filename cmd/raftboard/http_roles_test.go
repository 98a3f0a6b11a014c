//go:build medium || long

package main

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"raftboard/transport/certs"
)

func TestATokenMadeOverHTTPHasOnlyItsRoleAndScope(t *testing.T) {
	t.Parallel()
	dir, addr := t.TempDir(), unusedAddr()
	for _, line := range []string{"cert ca --out .", "cert issue --ca . --out . --name n1 --host 127.0.0.1"} {
		if _, errs, status := raftboard(t, dir, nil, strings.Fields(line)...); status != 0 {
			t.Fatal(errs)
		}
	}
	node := certs.Paths{Cert: filepath.Join(dir, "n1.crt"), Key: filepath.Join(dir, "n1.key"), CA: filepath.Join(dir, "ca.crt")}
	_, grpcAddr := launchNode(t, "--auth", "token", "--http-addr", addr, "--tls-cert", node.Cert, "--tls-key", node.Key, "--tls-ca", node.CA)
	first, errs, status := raftboard(t, dir, nil, "token", "create", "alice", "--role", "operator,orchestrator", "--timeout", "1m",
		"--endpoints", grpcAddr, "--cert", node.Cert, "--key", node.Key, "--cacert", node.CA)
	files, err := certs.OpenClient(certs.Paths{CA: node.CA})
	if status != 0 || err != nil {
		t.Fatal(errs, err)
	}
	c := &http.Client{Transport: &http.Transport{TLSClientConfig: files.Dialling("127.0.0.1")}}
	defer c.CloseIdleConnections()
	call := func(token string, want int, method, path, sent string) string {
		t.Helper()
		got, body := askHTTP(t, c, method, "https://"+addr+"/v1"+path, sent, http.Header{"Authorization": {"Bearer " + token}})
		if got != want {
			t.Fatalf("%s %s: status %d, want %d: %s", method, path, got, want, body)
		}
		return body
	}
	alice := strings.TrimSpace(first)
	made := regexp.MustCompile(`rbt_([^_]+)_\w+`).FindStringSubmatch(call(alice, 200, "POST", "/tokens", `{"principal":"bob","boards":["default"]}`))
	bob, id := made[0], made[1]
	call(alice, 200, "POST", "/boards", `{"board":"payroll"}`)
	call(alice, 200, "POST", "/boards/default/phases", `{"phases":[{"id":"p"}]}`)
	call(alice, 200, "POST", "/boards/default/phases/p/write", `{"patch":{"topic":"payroll"},"version_read":0}`)

	call(bob, 403, "GET", "/tokens", "")
	call(bob, 403, "POST", "/tokens", `{"principal":"cy"}`)
	call(bob, 403, "DELETE", "/boards/default", "")
	call(bob, 403, "GET", "/boards/payroll", "")
	call(bob, 403, "GET", "/boards/default/transcript/archive", "")
	call(bob, 409, "GET", "/boards/default/phases/p", "")
	for _, path := range []string{"/boards", "/cluster", "/boards/default/phases/p?wait_ms=10", "/boards/default/phases?data", "/boards/default/phase-export"} {
		if body := call(bob, 200, "GET", path, ""); strings.Contains(body, "payroll") {
			t.Errorf("%s shows another board, or the data of an unfinished phase: %s", path, body)
		}
	}
	if body := call(bob, 200, "GET", "/whoami", ""); !strings.Contains(body, `"boards":["default"]`) {
		t.Errorf("whoami lacks the scope: %s", body)
	}
	narrow := regexp.MustCompile(`rbt_\w+`).FindString(call(alice, 200, "POST", "/tokens", `{"principal":"cy","keys":["claims/*"]}`))
	loop := regexp.MustCompile(`l-\w{16}`).FindString(call(narrow, 200, "POST", "/boards/default/loops", `{"ttl_ms":3600000}`))
	call(narrow, 200, "POST", "/boards/default/hooks/claude-code?loop="+loop, `{"hook_event_name":"PostToolBatch"}`)
	call(narrow, 403, "GET", "/boards/default/events", "")

	// A connection remembers its last caller, and must notice a revocation that comes by another one.
	call(bob, 200, "GET", "/whoami", "")
	bobs := c
	c = &http.Client{Transport: &http.Transport{TLSClientConfig: files.Dialling("127.0.0.1"), DisableKeepAlives: true}}
	call(alice, 200, "DELETE", "/tokens/"+id, "")
	c = bobs
	call(bob, 401, "GET", "/no-such-route", "")
	call(bob, 401, "GET", "/whoami", "")

	// Claude Code tells the model nothing of a hook's error, so the hook before an edit gets a warning in its place.
	const edit = `{"hook_event_name":"PreToolUse","tool_name":"Edit","tool_input":{"file_path":"a"}}`
	call(bob, 401, "POST", "/boards/default/hooks/claude-code", edit)
	for token, warns := range map[string]bool{bob: true, "": true, "${RAFTBOARD_TOKEN}": true, alice: false} {
		status, body := askHTTP(t, c, "POST", "https://"+addr+"/v1/boards/default/hooks/claude-code", edit,
			http.Header{"Authorization": {"Bearer " + token}, "Raftboard-Agent": {"scout"}, "Raftboard-Hook": {"PreToolUse"}})
		if status != 200 || !json.Valid([]byte(body)) || strings.Contains(body, "could not check whether somebody has locked") != warns {
			t.Errorf("the hook with the token %q: status %d: %s", token, status, body)
		}
	}

	commandLine{T: t}.check(os.WriteFile(filepath.Join(dir, "token"), []byte("\ufeff"+alice+"\r\n"), 0o600))
	if _, errs, status := raftboard(t, dir, nil, "list", "--endpoints", grpcAddr, "--cacert", node.CA, "--token-file", "token"); status != 0 {
		t.Errorf("a token file as Windows saves it: %s", errs)
	}
	if _, errs, _ := raftboard(t, dir, nil, "list", "--endpoints", addr, "--cacert", node.CA, "--token", alice); !strings.Contains(errs, "not the gRPC port") {
		t.Errorf("gRPC at the HTTP port: %s", errs)
	}
}

func TestPlainGRPCAtTheHTTPPortNamesTheMistake(t *testing.T) {
	t.Parallel()
	addr := unusedAddr()
	launchNode(t, "--http-addr", addr)
	if _, errs, _ := raftboard(t, t.TempDir(), nil, "list", "--endpoints", addr); !strings.Contains(errs, "not the gRPC port") {
		t.Error(errs)
	}
}
