//go:build compat

package faces

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftboard/deploy/localcluster"
)

// patience bounds every wait. Only a failing test uses it up.
const patience = 90 * time.Second

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type node struct {
	t     *testing.T
	url   string
	saved map[string]string // members of earlier answers, by their names
}

func startNode(t *testing.T, variable string) *node {
	t.Helper()
	if os.Getenv(variable) == "" {
		t.Fatalf("this test needs a binary in $%s: run tools/compat.sh faces", variable)
	}
	ports, releasePorts, err := localcluster.ReservePorts(3)
	t.Cleanup(releasePorts)
	must(t, err)
	addr := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[i]) }
	p, err := localcluster.Spawn(os.Getenv(variable), t.TempDir(), "n", "demo-node", "--node-name=n", "--data-dir=n", "--bootstrap-expect=1",
		"--auth=off", "--admin-addr=", "--grpc-addr", addr(0), "--raft-addr", addr(1), "--http-addr", addr(2))
	must(t, err)
	t.Cleanup(p.Kill)
	n := &node{t: t, url: "http://" + addr(2), saved: map[string]string{}}
	for poll, deadline := time.Tick(100*time.Millisecond), time.Now().Add(patience); ; <-poll {
		if status, _, _ := n.try("GET", "/v1/boards", ""); status == http.StatusOK {
			return n
		} else if time.Now().After(deadline) {
			t.Fatalf("the node does not serve:\n%s", p.LastWords())
		}
	}
}

// try returns the decoded answer, or nil for one that is not JSON.
func (n *node) try(method, path, body string) (status int, answer any, err error) {
	request, err := http.NewRequestWithContext(n.t.Context(), method, n.url+path, strings.NewReader(body))
	must(n.t, err)
	request.Header = http.Header{"Raftboard-As": {"w1"}, "Content-Type": {"application/json"}, "Accept": {"application/json"}}
	if strings.HasPrefix(path, "/mcp") {
		request.Header.Add("Accept", "text/event-stream")
	}
	response, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		return 0, nil, err
	}
	data, err := io.ReadAll(response.Body)
	if json.Unmarshal([]byte(strings.TrimPrefix(string(data), "event: message\ndata: ")), &answer) != nil {
		answer = nil
	}
	return response.StatusCode, answer, errors.Join(err, response.Body.Close())
}

// call fills in each $name from the newest answer that had such a member.
func (n *node) call(method, path, body string) (status int, answer any) {
	n.t.Helper()
	fill := func(text string) string { return os.Expand(text, func(name string) string { return n.saved[name] }) }
	status, answer, err := n.try(method, fill(path), fill(body))
	must(n.t, err)
	for name, value := range at[object](answer) {
		n.saved[name] = fmt.Sprint(value)
	}
	return status, answer
}

func (n *node) get(path string) any {
	n.t.Helper()
	status, answer := n.call("GET", path, "")
	if status != http.StatusOK {
		n.t.Fatalf("GET %s gives %d %v", path, status, answer)
	}
	return answer
}

func report(t *testing.T, breaks []string) {
	t.Helper()
	for _, change := range breaks {
		t.Error(change)
	}
}

// eachRoute visits the routes of an OpenAPI document in the order of their paths.
func eachRoute(document any, visit func(method, path string, route any)) {
	paths := at[object](document, "paths")
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		for _, method := range slices.Sorted(maps.Keys(at[object](paths, path))) {
			visit(strings.ToUpper(method), path, at[any](paths, path, method))
		}
	}
}

// The calls of testdata/calls.txt fill a board. Then every route of the release is called on it, the reads first.
func TestBothNodesAnswerTheSameCallsAlike(t *testing.T) {
	t.Parallel()
	old, now := startNode(t, "COMPAT_OLD_BINARY"), startNode(t, "COMPAT_NEW_BINARY")
	both := func(method, path, body string) int {
		t.Helper()
		want, was := old.call(method, path, body)
		got, is := now.call(method, path, body)
		if got != want {
			t.Errorf("%s %s gave %d, and gives %d %v", method, path, want, got, is)
		} else {
			report(t, lostMembers(method+" "+path+" ", withoutTiming(was), withoutTiming(is)))
		}
		return want
	}
	script, err := os.ReadFile("testdata/calls.txt")
	must(t, err)
	for _, call := range regexp.MustCompile(`(?m)^(\d+) (\w+) (\S+) ?(.*)$`).FindAllStringSubmatch(string(script), -1) {
		if status := both(call[2], strings.Replace(call[3], "~", "/v1/boards/b", 1), call[4]); strconv.Itoa(status) != call[1] {
			t.Errorf("the release answers %d to %s", status, call[0])
		}
	}

	document := old.get("/openapi.json")
	samples := strings.NewReplacer("{board}", "b", "{key}", "claims/a", "{phase}", "p", "{sequence}", "1", "{path}", "shared_memory/a.md")
	queries := map[string]string{"pattern": "claims/*", "ref": "facts/a@1", "version_read": "0"}
	for _, reads := range []bool{true, false} {
		eachRoute(document, func(method, path string, route any) {
			if reads != (method == "GET") || path == "/openapi.json" {
				return
			}
			path = samples.Replace(path) + "?"
			for _, parameter := range at[[]any](route, "parameters") {
				if name := at[string](parameter, "name"); at[string](parameter, "in") == "query" && at[bool](parameter, "required") {
					path += name + "=" + queries[name] + "&"
				} else if name == "wait_ms" {
					path += "wait_ms=1&"
				}
			}
			if !reads { // a write may close or delete its board
				both("POST", "/v1/boards", `{"board":"scratch"}`)
				path = strings.Replace(path, "/boards/b", "/boards/scratch", 1)
			}
			both(method, path, "")
			if !reads {
				both("DELETE", "/v1/boards/scratch", "")
			}
		})
	}
}

// withoutTiming removes what two nodes of the same release can differ in, because one of them was held up.
func withoutTiming(answer any) any {
	members := at[object](answer)
	// No call here has an idempotency key, but a gateway repeats a slow one.
	delete(members, "replayed")
	if at[string](answer, "field") == "timeout" { // a wait for news, which names the incarnation only when repeated
		delete(members, "incarnation")
	}
	// A leader opens its term again after a stall, and a released one sometimes does so at its start.
	if all := at[[]any](answer, "leaderships"); len(all) > 1 {
		members["leaderships"] = all[:1]
	}
	// The loop of a claim ends a few seconds after its last use.
	if events := at[[]any](answer, "events"); events != nil {
		members["events"] = slices.DeleteFunc(events, func(event any) bool {
			return at[string](event, "kind") == "loop_end" && at[string](event, "reason") == "silent"
		})
	}
	return answer
}

func TestTheComparisonOfAnswersExcusesOnlyWhatBreaksNoCaller(t *testing.T) {
	for _, c := range []struct {
		old, now string
		breaks   bool
	}{
		{`{"replayed":true}`, `{}`, false},
		{`{"field":"timeout","incarnation":"b"}`, `{"field":"timeout"}`, false},
		{`{"incarnation":"b"}`, `{}`, true},
		{`{"input_schema":{"required":["key","text"]}}`, `{"input_schema":{"required":["text"]}}`, false},
		{`{"input_schema":{"required":["text"]}}`, `{"input_schema":{"required":["text","to"]}}`, true},
		{`{"events":[{"kind":"loop_end","reason":"closed"}]}`, `{"events":[]}`, true},
		{`{"leaderships":[{"term":2},{"term":2}]}`, `{"leaderships":[{"term":2}]}`, false},
		{`{"leaderships":[{"term":2},{"term":2}]}`, `{"leaderships":[{}]}`, true},
		{`{"leaderships":[{"term":2}]}`, `{"leaderships":[]}`, true},
		{`{"events":[{"key":"a"}]}`, `{"events":[{"kind":"loop_end","reason":"silent"},{"key":"a"}]}`, false},
		{`{"events":[{"key":"a"}]}`, `{"events":[{"kind":"loop_end","reason":"silent"}]}`, true},
	} {
		var old, now any
		must(t, json.Unmarshal([]byte(c.old), &old))
		must(t, json.Unmarshal([]byte(c.now), &now))
		if found := lostMembers("", withoutTiming(old), withoutTiming(now)); len(found) > 0 != c.breaks {
			t.Errorf("from %s to %s, the comparison finds %q", c.old, c.now, found)
		}
	}
}

// lostMembers compares the form of two answers, and the members by which programs decide.
func lostMembers(where string, was, is any) (found []string) {
	if fmt.Sprintf("%T", was) != fmt.Sprintf("%T", is) {
		return []string{fmt.Sprintf("%s was %v, and is %v", where, was, is)}
	}
	inToolInput := strings.Contains(where, ".input_schema.")
	if inToolInput && strings.HasSuffix(where, ".required") { // a caller breaks if more is required, not less
		for _, name := range at[[]any](is) {
			if !slices.Contains(at[[]any](was), name) {
				found = append(found, fmt.Sprintf("%s has gained %v", where, name))
			}
		}
		return found
	}
	for name, member := range at[object](was) {
		switch now := at[any](is, name); name {
		case "outcome", "code", "key", "version", "generation", "state", "status", "value", "input", "result", "is_error", "isError":
			_, isText := member.(string) // a version that is text is that of the binary
			if fmt.Sprint(member) != fmt.Sprint(now) && at[object](member) == nil && (name != "version" || !isText) {
				found = append(found, fmt.Sprintf("%s.%s was %v, and is %v", where, name, member, now))
				continue
			}
			fallthrough
		default:
			found = append(found, lostMembers(where+"."+name, member, now)...)
		}
	}
	for i, element := range at[[]any](was) {
		if i >= len(at[[]any](is)) {
			return append(found, fmt.Sprintf("%s has lost %v", where, element))
		}
		found = append(found, lostMembers(fmt.Sprint(where, ".", i), element, at[[]any](is)[i])...)
	}
	return found
}
