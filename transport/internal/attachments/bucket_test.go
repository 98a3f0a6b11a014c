//go:build medium || long

package attachments_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// anyBucket is the bucket of tools/s3.sh, or else one in memory that does no more than an upload needs.
func anyBucket(t *testing.T) http.Handler {
	t.Helper()
	if os.Getenv("TEST_S3") != "" {
		return httputil.NewSingleHostReverseProxy(must(url.Parse(os.Getenv("AWS_ENDPOINT_URL"))))
	}
	for name, value := range map[string]string{"TEST_S3": "s3://bucket", "AWS_REGION": "eu-west-1", "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"} {
		t.Setenv(name, value)
	}
	var objects sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch data, found := objects.Load(r.URL.Path); {
		case r.Method == http.MethodPut:
			objects.Store(r.URL.Path, must(io.ReadAll(r.Body)))
		case r.URL.Query().Has("prefix"):
			list := ""
			for name, data := range objects.Range {
				if key := strings.TrimPrefix(name.(string), "/bucket/"); strings.HasPrefix(key, r.URL.Query().Get("prefix")) {
					list += fmt.Sprintf("<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, len(data.([]byte)))
				}
			}
			_, _ = io.WriteString(w, "<ListBucketResult>"+list+"</ListBucketResult>")
		case found:
			http.ServeContent(w, r, "", time.Now(), bytes.NewReader(data.([]byte)))
		default:
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		}
	})
}

func TestTheFirstUploadsPassABucketThatLimitsWritesAndItsLifecycleRuleIsShown(t *testing.T) {
	bucket := anyBucket(t)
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
	t.Setenv("AWS_ENDPOINT_URL_S3", front.URL)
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

func TestFilesPassABucketThatDemandsChecksums(t *testing.T) {
	bucket := anyBucket(t)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.Header.Get("Content-Md5") == "" {
			http.Error(w, "<Error><Code>InvalidRequest</Code></Error>", http.StatusBadRequest)
			return
		}
		if r.ContentLength > 1<<20 {
			t.Errorf("the node held an object of %d bytes in memory", r.ContentLength)
		}
		bucket.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	t.Setenv("AWS_ENDPOINT_URL_S3", front.URL)
	f := start(t, newStore(t))
	for _, data := range [][]byte{content(1, 9<<20+1), content(2, 10), nil} {
		f.put("facts/a", data)
		f.want(0, "facts/a", data)
	}
}
