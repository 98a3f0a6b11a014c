package gateway_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

// slowReader passes so many bytes a second.
type slowReader struct {
	io.Reader
	rate int
}

func (r slowReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), r.rate)])
	time.Sleep(time.Duration(n) * time.Second / time.Duration(r.rate))
	return n, err
}

func TestATransferTakesAnyTimeAboveTheLeastRate(t *testing.T) {
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		const size = 400_000
		upload := func(path, body string, rate, want int) {
			resp, err := c.HTTP.Post(c.URL(0)+path, "application/json", slowReader{strings.NewReader(body), rate})
			if err != nil || resp.StatusCode != want {
				t.Fatalf("%s at %d bytes a second: %v, %v", path, rate, resp, err)
			}
			_ = resp.Body.Close()
		}
		value := `"` + strings.Repeat("x", size) + `"`
		upload(appendPath, value, 500, http.StatusRequestTimeout)
		upload(appendPath, value, 4000, http.StatusOK)
		upload(appendPath, value, size, http.StatusOK)
		upload(appendPath, value, size, http.StatusOK)

		for rate, arrives := range map[int]bool{4000: true, 500: false} {
			resp, err := c.HTTP.Get(c.URL(0) + "/v1/boards/default/events?values")
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.CopyN(io.Discard, slowReader{resp.Body, rate}, int64(100*rate)) // the next read fails too
			if _, err := io.Copy(io.Discard, resp.Body); (err == nil) != arrives {
				t.Errorf("a page at %d bytes a second: %v", rate, err)
			}
			_ = resp.Body.Close()
		}
	})
}

func TestAStreamOutlivesAnEventThatTakesLongToRead(t *testing.T) {
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		conn, err := c.Cluster.Dial(t.Context(), strings.TrimPrefix(c.URL(0), "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		const events, size = 6, 500_000
		for range events {
			if status, body := exchange(t, c, 0, post(appendPath+"?text", strings.Repeat("x", size), "Host: localhost")); status != 200 {
				t.Fatal(body)
			}
		}
		_, _ = io.WriteString(conn, "GET /v1/boards/default/events?values&after_rev=0 HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
		if n, err := io.CopyN(io.Discard, slowReader{conn, 20_000}, events*size); err != nil {
			t.Errorf("the stream ended after %d bytes: %v", n, err)
		}
	})
}
