package main

import (
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestHTTPAnswersWithTheJSONOfTheCommandLine(t *testing.T) {
	t.Parallel()
	addr, dir := unusedAddr(), t.TempDir()
	node := launch(t, "dev", "--grpc-addr", addr, "--http-addr", "127.0.0.1:0")
	url := regexp.MustCompile(`http://[\d.:]+`).FindString(node.says("HTTP is at"))
	command := func(line string) string {
		t.Helper()
		out, errs, status := raftboard(t, dir, []string{"RAFTBOARD_ENDPOINTS=" + addr}, append(strings.Split(line, " "), "-o", "json", "--timeout", "1m")...)
		if status != 0 {
			t.Fatalf("%s: exit status %d: %s", line, status, errs)
		}
		return out
	}
	// One principal does everything, so no read leaves a receipt that would move the revision.
	for _, line := range []string{
		"execution begin first",
		"set draft {\"n\":\t1.10,\"s\":\"<é>\"} --if-version 0",
		"append facts/b 2 --cite draft@1",
		"invalidate draft@1 --reason wrong",
		"post claims/a 1",
		"phase define research --expect summary:string",
		`phase write research {"summary":"s"} --read 0`,
		"transcript post !propose\t#cache\tnow",
		"transcript post yes --to 1",
		"token create bob",
	} {
		command(line)
	}
	const board = "/v1/boards/default"
	for line, path := range map[string]string{
		"get draft":                 board + "/keys/draft",
		"history draft":             board + "/history/draft",
		"list":                      board + "/keys",
		"schema":                    board + "/schema",
		"stats":                     board + "/stats",
		"diff":                      board + "/diff",
		"why claims/a":              board + "/why/claims/a",
		"trace facts/b":             board + "/trace?ref=facts/b",
		"phase list":                board + "/phases",
		"phase read research":       board + "/phases/research",
		"phase audit":               board + "/phase-audit",
		"execution list":            board + "/executions",
		"transcript show --sidecar": board + "/transcript?sidecar",
		"transcript threads":        board + "/transcript/threads",
		"transcript standings":      board + "/transcript/standings",
		"board list":                "/v1/boards",
		"token list":                "/v1/tokens",
		"token whoami":              "/v1/whoami",
	} {
		_, body := askHTTP(t, http.DefaultClient, "GET", url+path, "", http.Header{"Raftboard-As": {"worker-1"}})
		if want := command(line); body != want {
			t.Errorf("GET %s gives\n%sraftboard %s gives\n%s", path, body, line, want)
		}
	}
}

func askHTTP(t *testing.T, c *http.Client, method, url, sent string, header http.Header) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(sent))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = header
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(resp.Body)
	if err = errors.Join(err, resp.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}
