package gateway_test

import (
	"bufio"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

// This test is not parallel, because it measures what the whole process allocates.
func TestABodyOfManyValuesIsRefusedUndecoded(t *testing.T) {
	const board = "/v1/boards/default"
	list := func(element string, n int) string { return "[" + strings.Repeat(element+",", n-1) + element + "]" }
	empties := list("{}", 1_300_000)
	call := func(params string) string {
		return `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"bb_post",` + params + `}}`
	}
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		for name, r := range map[string][2]string{
			"arguments":          {"/mcp", call(`"arguments":{"items":` + empties + `}`)},
			"_meta":              {"/mcp", call(`"_meta":{"a":` + empties + `}`)},
			"a quoted list":      {"/mcp", call(`"arguments":{"items":"` + empties + `"}`)},
			"a batch of calls":   {"/mcp", list(call(`"arguments":{}`), 1000)},
			"a tool":             {board + "/tools/bb_post", `{"items":` + empties + `}`},
			"a memory command":   {board + "/memory", `{"command":"view","view_range":` + empties + `}`},
			"items":              {board + "/items", `{"items":` + list("{}", 99_000) + `}`},
			"lists within lists": {board + "/items", `{"items":` + list(`{"needs":`+list(`""`, 5000)+`}`, 250) + `}`},
			"an envelope":        {board + "/append/facts/a?envelope", `{"value":1,"attachments":` + empties + `}`},
		} {
			request := post(r[0], r[1], "Host: localhost", "Raftboard-Agent: ann")
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			status, answer := exchange(t, c, 0, request)
			runtime.ReadMemStats(&after)
			// The test's network and the SDK of MCP copy the bytes many times.
			if took := int(after.TotalAlloc - before.TotalAlloc); !strings.Contains(answer, "too many") || took > 1<<20+25*len(request) {
				t.Errorf("%s: %d %.200s, for %d times its size", name, status, answer, took/len(request))
			}
		}
		// A value is stored as it is, so it may have any number of parts.
		if status, answer := exchange(t, c, 0, post(board+"/items", `{"key":"claims/a","value":`+list("0", 60_000)+`}`, "Host: localhost")); status != 200 {
			t.Errorf("a value with many parts: %d %s", status, answer)
		}
	})
}

func TestSlowSendersDelayALargeBodyOnlyForAWhile(t *testing.T) {
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		const senders = 8 // of 4 MiB each, which is all the room
		statuses := make(chan int, senders)
		for range senders {
			conn, err := c.Cluster.Dial(t.Context(), strings.TrimPrefix(c.URL(0), "http://"))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			go func() {
				_, _ = io.WriteString(conn, head(appendPath, "Host: localhost", "Content-Length: 4194304")+`"`)
				if answer, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
					statuses <- answer.StatusCode
				}
			}()
		}
		large := post(appendPath, `"`+strings.Repeat("x", 50_000)+`"`, "Host: localhost")
		want := func(what, request string, want int) {
			t.Helper()
			if status, answer := exchange(t, c, 0, request); status != want {
				t.Errorf("%s: %d %s", what, status, answer)
			}
		}
		time.Sleep(time.Second)
		want("a large body without room", large, 429)
		want("a small body", post(appendPath, "1", "Host: localhost"), 200)
		time.Sleep(5 * time.Second)
		want("a large body once the others count as slow", large, 200)
		if status := <-statuses; status != 429 || len(statuses) > 0 {
			t.Errorf("one slow sender should be told to repeat, but it got %d, and so did %d more", status, len(statuses))
		}
	})
}
