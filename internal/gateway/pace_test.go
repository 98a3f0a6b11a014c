package gateway_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"raftboard/internal/gateway/gatewaytest"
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
