package gateway_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

const (
	appendPath = "/v1/boards/default/append/facts/a"
	// toolCall is valid JSON, so it serves as a value too.
	toolCall = `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"bb_append","arguments":{"key":"facts/a","content":"x","summary":"x"}}}`
)

func oneNode(configure func(*transport.Config)) clustertest.Options {
	return clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { configure(c) }}
}

// exchange sends text to a node's HTTP port as it is, and returns the status and body of the answer.
func exchange(t *testing.T, c *gatewaytest.Cluster, node int, text string) (int, string) {
	t.Helper()
	conn, err := c.Cluster.Dial(t.Context(), strings.TrimPrefix(c.URL(node), "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	go func() { _, _ = io.WriteString(conn, text) }() // the node may answer before it has read everything
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, err.Error()
	}
	body, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(body)
}

func head(path string, headers ...string) string {
	return "POST " + path + " HTTP/1.1\r\nContent-Type: application/json\r\nAccept: application/json, text/event-stream\r\n" +
		strings.Join(headers, "\r\n") + "\r\n\r\n"
}

func post(path, body string, headers ...string) string {
	return head(path, append(headers, fmt.Sprint("Content-Length: ", len(body)))...) + body
}

func TestForeignHostsAndOriginsAreRefusedWithAuthOff(t *testing.T) {
	gatewaytest.Run(t, oneNode(func(c *transport.Config) { c.HTTPHosts = []string{"Board.example"} }), func(t *testing.T, c *gatewaytest.Cluster) {
		for headers, want := range map[string]int{
			"Host: localhost:8972": 200,
			"Host: [::1]:8972":     200,
			"Host: board.EXAMPLE\r\nOrigin: https://board.example":  200,
			"Host: 127.0.0.1:8972\r\nOrigin: http://127.0.0.1:8972": 200,
			"Host: other.example":                                   403,
			"Host: localhost.other.example":                         403,
			"Host: 192.0.2.1:8972":                                  403,
			"Host: other.example\r\nOrigin: http://other.example":   403,
			"Host: localhost:8972\r\nOrigin: http://other.example":  403,
			"Host: localhost:8972\r\nOrigin: http://localhost:3000": 403,
			"Host: localhost:8972\r\nOrigin: null":                  403,
			"Host: localhost:8972\r\nSec-Fetch-Site: cross-site":    403,

			"Host: 127.0.0.1:8972\r\nOrigin: https://board.example:8443":       200,
			"Host: board.example\r\nOrigin: http://BOARD.example:8080":         200,
			"Host: 127.0.0.1:8972\r\nOrigin: https://board.example.other.test": 403,
			"Host: 127.0.0.1:8972\r\nOrigin: https://sub.board.example":        403,
			"Host: other.example\r\nOrigin: https://board.example":             403,
			"Host: upstream": 403, // only TLS makes such a name safe

			"Host: board.example\r\nOrigin: https://board.example:3000\r\nSec-Fetch-Site: same-site\r\nSec-Fetch-Dest: document": 403,
		} {
			for _, path := range []string{appendPath, "/mcp"} {
				if got, body := exchange(t, c, 0, post(path, toolCall, headers)); got != want {
					t.Errorf("%s with %q: %d %s, want %d", path, headers, got, body, want)
				}
			}
		}
	})
}

func TestAPageOnAnotherPortOfAProxysNameCannotWrite(t *testing.T) {
	gatewaytest.Run(t, oneNode(func(c *transport.Config) { c.HTTPHosts = []string{"board.example"} }), func(t *testing.T, c *gatewaytest.Cluster) {
		for headers, want := range map[string]int{
			"Accept: */*":              403,
			"Content-Type: text/plain": 403,
			"Content-Type: text/plain; a=application/json":            403,
			"Content-Type: application/x-www-form-urlencoded":         403,
			"Content-Type: text/plain\r\nAuthorization: Basic YTpi":   403, // a browser adds this by itself
			"Content-Type: text/plain\r\nSec-Fetch-Site: same-origin": 200,
			"Content-Type: application/json; charset=utf-8":           200,
		} {
			for _, host := range []string{"board.example:8972", "board.example", "127.0.0.1:8972"} {
				request := "POST " + appendPath + " HTTP/1.1\r\nHost: " + host + "\r\nOrigin: http://board.example:3000\r\n" + headers +
					"\r\nContent-Length: 1\r\n\r\n1"
				if got, body := exchange(t, c, 0, request); got != want {
					t.Errorf("%s with %q: %d %s, want %d", host, headers, got, body, want)
				}
			}
		}
	})
}

func TestLargeDeepAndSlowRequestsAreRefusedInTime(t *testing.T) {
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		const host = "Host: localhost"
		if status, body := exchange(t, c, 0, post(appendPath+"?text", strings.Repeat("[0m", 999), host)); status != 200 {
			t.Errorf("brackets in plain text: %d %s", status, body)
		}
		for _, path := range []string{appendPath, "/mcp"} {
			for _, tc := range []struct {
				name, request string
				status        int
				says          string
				within        time.Duration
			}{
				{"announced as large", head(path, host, "Content-Length: 4194305"), 413, "4194304 bytes", time.Second},
				{"large in chunks", head(path, host, "Transfer-Encoding: chunked") + "fffffff\r\n" + strings.Repeat(" ", 5<<20), 413, "4194304 bytes", time.Second},
				{"deep", post(path, strings.Repeat("[", 1<<20), host), 400, "deeper than 128", time.Second},
				{"brackets in a string", post(path, strings.Replace(toolCall, `"x"`, `"\"`+strings.Repeat("[", 999)+`"`, 1), host), 200, "facts/a", time.Second},
				{"large headers", post(path, toolCall, host, "Cookie: "+strings.Repeat("x", 80<<10)), 431, "Too Large", time.Second},
				{"slow body", head(path, host, "Content-Length: 100") + "{", 408, "only 1 bytes", 11 * time.Second},
				{"slow body of a foreign page", head(path, host, "Origin: null", "Content-Length: 100"), 403, "web pages", time.Second},
				{"slow headers", "POST " + path + " HTTP/1.1\r\n", 0, "EOF", 6 * time.Second},
				{"unset variable", post(path, toolCall, host, "Authorization: Bearer ${RAFTBOARD_TOKEN}"), 400, "variable was not set", time.Second},
			} {
				began := time.Now()
				status, body := exchange(t, c, 0, tc.request)
				if took := time.Since(began); status != tc.status || !strings.Contains(body, tc.says) || took > tc.within {
					t.Errorf("%s, %s: %d %s after %v", path, tc.name, status, body, took)
				}
			}
		}
	})
}

func TestAllFacesShareAPrincipalsCallsPerSecond(t *testing.T) {
	gatewaytest.Run(t, oneNode(func(c *transport.Config) { c.Limits.CallsPerSecond = 1 }), func(t *testing.T, c *gatewaytest.Cluster) {
		if _, err := c.Dial("ada").Boards(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{appendPath, "/mcp"} {
			if _, body := exchange(t, c, 0, post(path, toolCall, "Host: localhost", "Raftboard-As: ada")); !strings.Contains(body, "limit_requests") {
				t.Errorf("%s after a call over gRPC: %s", path, body)
			}
		}
		if status, body := exchange(t, c, 0, post(appendPath, "1", "Host: localhost", "Raftboard-As: bob")); status != 200 {
			t.Errorf("another principal: %d %s", status, body)
		}
	})
}

func TestAWriteRidesOutAnElectionAndIsRefusedWithoutAMajority(t *testing.T) {
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		leader := c.Leader()
		survivor, request := (leader+1)%3, post(appendPath, "1", "Host: localhost")
		c.Kill(leader)
		if status, body := exchange(t, c, survivor, request); status != 200 || !strings.Contains(body, `"version":1,`) {
			t.Errorf("after the leader died: %d %s", status, body)
		}
		c.Kill((leader + 2) % 3)
		time.Sleep(5 * time.Second)
		began := time.Now()
		if status, body := exchange(t, c, survivor, request); status != 503 || !strings.Contains(body, `"proposed":"no"`) || time.Since(began) > 5*time.Second {
			t.Errorf("without a majority: %d %s after %v", status, body, time.Since(began))
		}
	})
}

// moveApart puts 400 ms between the nodes, and lets them measure that.
func moveApart(c *gatewaytest.Cluster) {
	for i, from := range c.Members {
		to, shape := c.Members[(i+1)%3], clustertest.Shape{Delay: 200 * time.Millisecond}
		c.Net.SetShape(from.Host, to.Host, shape)
		c.Net.SetShape(to.Host, from.Host, shape)
	}
	time.Sleep(15 * time.Second)
}

func TestCallersWaitForAnElectionAmongFarNodesButNotForALostMajority(t *testing.T) {
	faces := map[string]func(*testing.T, *gatewaytest.Cluster, int) bool{
		"HTTP": func(t *testing.T, c *gatewaytest.Cluster, node int) bool {
			status, _ := exchange(t, c, node, post(appendPath, "1", "Host: localhost"))
			return status == 200
		},
		"Go": func(t *testing.T, c *gatewaytest.Cluster, _ int) bool {
			_, _, err := c.Dial("ann").Board("default").List(t.Context(), "**", 1, "", client.ReadOptions{})
			return err == nil
		},
	}
	// Followers wait longer for their leader, so that the election ends as late as after some lost packets.
	slow := clustertest.Options{Configure: func(_ int, c *transport.Config) { c.Timing.Heartbeat = 4500 * time.Millisecond }}
	for face, succeeds := range faces {
		gatewaytest.Run(t, slow, func(t *testing.T, c *gatewaytest.Cluster) {
			leader := c.Leader()
			survivor := (leader + 1) % 3
			moveApart(c)
			c.Isolate(leader)
			began := time.Now()
			if !succeeds(t, c, survivor) {
				t.Errorf("%s: the call should have outlasted a slow election, and ended after %v", face, time.Since(began))
			}
		})
		gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
			follower := c.Follower()
			moveApart(c)
			c.Isolate(0)
			c.Isolate(1)
			time.Sleep(time.Second) // the nodes have not noticed yet
			began := time.Now()
			if succeeds(t, c, follower) || time.Since(began) > 5*time.Second {
				t.Errorf("%s: without a majority, the call should have been refused soon, and ended after %v", face, time.Since(began))
			}
		})
	}
}

func TestANodeThatStopsAnswersRequestsThatWait(t *testing.T) {
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		statuses := make(chan int)
		for _, request := range []string{
			post("/v1/boards/default/claims", `{"next":"claims/*","wait_ms":60000}`, "Host: localhost"),
			"GET /v1/boards/default/wait?pattern=facts/*&wait_ms=60000 HTTP/1.1\r\nHost: localhost\r\n\r\n",
		} {
			go func() {
				status, _ := exchange(t, c, 0, request)
				statuses <- status
			}()
		}
		time.Sleep(20 * time.Second) // longer than a request may take to arrive
		began := time.Now()
		if err := c.Stop(0); err != nil {
			t.Error(err)
		}
		if a, b := <-statuses, <-statuses; a != 503 || b != 503 || time.Since(began) > 5*time.Second {
			t.Errorf("%d and %d after %v, want 503", a, b, time.Since(began))
		}
	})
}
