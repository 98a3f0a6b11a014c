package mcp_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type args = map[string]any

// host is the official client.
type host struct {
	t *testing.T
	*sdk.ClientSession
}

func connect(t *testing.T, transport sdk.Transport) host { return connectWith(t, transport, "") }

// connectWith asks for a version of the protocol; "" is the newest.
func connectWith(t *testing.T, transport sdk.Transport, version string) host {
	opts := &sdk.ClientSessionOptions{ProtocolVersion: version}
	session := must(sdk.NewClient(&sdk.Implementation{Name: "test"}, nil).Connect(t.Context(), transport, opts))
	t.Cleanup(func() { _ = session.Close() })
	return host{t, session}
}

// call returns the last group that want matched. The text of a refusal begins with "error: ".
func (h host) call(tool string, input args, want string) string {
	h.t.Helper()
	result := must(h.CallTool(h.t.Context(), &sdk.CallToolParams{Name: tool, Arguments: input}))
	text := result.Content[0].(*sdk.TextContent).Text
	if result.IsError {
		text = "error: " + text
	}
	match := regexp.MustCompile(`(?s)^` + want).FindStringSubmatch(text)
	if match == nil || len(result.Content) != 1 || result.StructuredContent != nil {
		h.t.Fatalf("%s %v: want only a text like %s, got %s", tool, input, want, text)
	}
	return match[len(match)-1]
}

const granted = `claimed .*?\nlease: (\S+)`

func request(id int, tool, input string) string {
	return fmt.Sprintf(`{"jsonrpc":"2.0","id":%d,"method":"tools/call","params":{"name":%q,"arguments":%s}}`, id, tool, input)
}

// post calls a tool as a client of the older protocol does, and returns the status and the body.
func post(ctx context.Context, c *gatewaytest.Cluster, url, key, tool, input string) string {
	return postMessage(ctx, c, url, key, request(1, tool, input))
}

func postMessage(ctx context.Context, c *gatewaytest.Cluster, url, key, message string) string {
	r := must(http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(message)))
	r.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json, text/event-stream"},
		"Raftboard-Agent": {"ann"}, "Idempotency-Key": {key}}
	response, err := c.HTTP.Do(r)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	return response.Status + "\n" + string(must(io.ReadAll(response.Body)))
}

func wantText(t *testing.T, text, want string) {
	t.Helper()
	if !regexp.MustCompile(`(?s)` + want).MatchString(text) {
		t.Errorf("want %s, got %.2000s", want, text)
	}
}

func TestTheServerDescribesTheCallersBoard(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		must(c.Dial("lead").CreateBoard(t.Context(), "jobs", &boardpb.BoardSettings{Without: []boardpb.Surface{boardpb.Surface_SURFACE_FILE},
			Namespaces: []*boardpb.Namespace{{Pattern: "job/*", Mode: boardpb.Mode_MODE_LEASED}}}))
		h := connect(t, &sdk.StreamableClientTransport{Endpoint: c.URL(0) + "/mcp?board=jobs&toolsets=transcript", HTTPClient: c.HTTP})
		wantText(t, h.InitializeResult().Instructions, `jobs.*job/\*`)
		list, loaded := must(h.ListTools(t.Context(), nil)), 0
		for _, tool := range list.Tools {
			loaded += len(tool.Meta)
			if hints := tool.Annotations; tool.OutputSchema != nil || *hints.OpenWorldHint || hints.ReadOnlyHint && *hints.DestructiveHint {
				t.Errorf("%s: %+v", tool.Name, hints)
			}
		}
		if len(list.Tools) != 18 || loaded != 5 || list.CacheScope != "private" || list.TTLMs != 0 {
			t.Errorf("%d tools, %d always loaded, cached as %+v", len(list.Tools), loaded, list.Cacheable)
		}

		must(c.Dial("lead").Board("jobs").Set(t.Context(), "job/a", []byte(`"dig"`), client.SetOptions{}))
		for _, name := range []string{"view", "keys", "claims", "keys/job/a", "keys/job%2Fa@1"} {
			wantText(t, must(h.ReadResource(t.Context(), &sdk.ReadResourceParams{URI: "raftboard://" + name})).Contents[0].Text, `<board_view.*job/a`)
		}
		_, err := h.ReadResource(t.Context(), &sdk.ReadResourceParams{URI: "raftboard://keys/job/b"})
		wantText(t, fmt.Sprint(err), `not found`)

		for query, want := range map[string]string{"toolsets=x": "^400.*phases", "bord=jobs": "^400.*board", "board=${BOARD}": "^400.*literal",
			"board=a%0Ab": "^400", "board=missing": `^200.*not_found.*"isError":true`} {
			wantText(t, post(t.Context(), c, c.URL(0)+"/mcp?"+query, "", "bb_list", "{}"), want)
		}
	})
}

func TestAnyNodeServesTheNextCallOrARetry(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		everywhere := func(key, tool, input, want string) (first string) {
			t.Helper()
			for node := range 3 {
				got := regexp.MustCompile(want).FindString(post(t.Context(), c, c.URL(node)+"/mcp", key, tool, input))
				if node == 0 {
					first = got
				}
				if got == "" || got != first {
					t.Fatalf("%s at node %d: %q, and at first %q", tool, node, got, first)
				}
			}
			return first
		}
		everywhere("k1", "bb_write", `{"key":"claims/a","content":"x","expected_version":0,"summary":"s"}`, `claims/a@1 — s`)
		lease := everywhere("k2", "bb_claim", `{"next":"claims/*"}`, `claims~a[\w.]+`)
		everywhere("k3", "bb_finish", `{"lease":"`+lease+`","action":"save","content":"x"}`, `saved \S+`)
		everywhere("k4", "bb_finish", `{"lease":"`+lease+`","action":"complete"}`, `completed claims/a`)
		for node := range 3 { // each node knows that the agent has seen the file
			input := fmt.Sprintf(`{"path":"/shared_memory/a","file_text":"by node %d","expected_version":%[1]d}`, node)
			if got := post(t.Context(), c, c.URL(node)+"/mcp", "", "mem_create", input); strings.Contains(got, "isError") {
				t.Error(got)
			}
		}
	})
}

func TestAWaitSendsKeepalivesAndEndsWithItsCallerOrNode(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		c.HTTP.Transport.(*http.Transport).ResponseHeaderTimeout = 35 * time.Second
		wait := func(ctx context.Context) string {
			return post(ctx, c, c.URL(0)+"/mcp", "", "bb_claim", `{"next":"claims/*","wait":45}`)
		}
		wantText(t, wait(t.Context()), `^200 OK\n:.*timeout`)

		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantText(t, wait(impatient), `deadline`)
		time.Sleep(time.Second)
		must(c.Dial("lead").Board("").Set(t.Context(), "claims/a", []byte("1"), client.SetOptions{}))
		wantText(t, wait(t.Context()), `generation 1, attempt 1`)

		answer := make(chan string)
		go func() { answer <- wait(t.Context()) }()
		time.Sleep(time.Second)
		if err := c.Stop(0); err != nil {
			t.Error(err)
		}
		wantText(t, <-answer, `unavailable.*"isError":true`)
	})
}
