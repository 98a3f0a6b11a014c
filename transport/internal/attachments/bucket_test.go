//go:build medium || long

package attachments_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"sync"
	"testing"
	"time"
)

func TestTheFirstUploadsPassABucketThatLimitsWritesAndItsLifecycleRuleIsShown(t *testing.T) {
	if os.Getenv("TEST_S3") == "" {
		t.Skip("it needs the bucket of tools/s3.sh")
	}
	bucket := httputil.NewSingleHostReverseProxy(must(url.Parse(os.Getenv("AWS_ENDPOINT_URL"))))
	var written sync.Map // the names of the last second
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if name := r.URL.Path; r.Method == http.MethodPut {
			if _, tooSoon := written.LoadOrStore(name, true); tooSoon {
				w.WriteHeader(http.StatusTooManyRequests)
				return
			}
			time.AfterFunc(time.Second, func() { written.Delete(name) })
			w.Header().Set("X-Amz-Expiration", `expiry-date="Fri, 21 Dec 2040 00:00:00 GMT", rule-id="backups"`)
		}
		bucket.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	t.Setenv("AWS_ENDPOINT_URL", front.URL)
	store := newStore(t)
	f := start(t, store, store, store)
	var uploads sync.WaitGroup
	for i := range 18 {
		uploads.Go(func() {
			if r := f.piece(i%3, 1, "", []byte{byte(i)}); r.Failure != nil {
				t.Error(r.Failure)
			}
		})
	}
	uploads.Wait()
	if s := f.status(); !f.warns("lifecycle rule") || s.Nodes[0].Attachments.GetIdentity() == "" {
		t.Errorf("the status lacks the rule or the identity: %q, %v", s.Warnings, s.Nodes[0].Attachments)
	}
}
