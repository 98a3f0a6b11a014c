//go:build medium || long

package blob

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
)

// lockedBucket refuses a write without a checksum while it is locked, as a bucket with Object Lock does.
type lockedBucket struct {
	oneObject
	locked   atomic.Bool
	refusals atomic.Int64
}

func (l *lockedBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	case r.URL.Query().Has("list-type"):
		_, _ = io.WriteString(w, "<ListBucketResult><Contents><Key>dir/part</Key></Contents></ListBucketResult>")
	case r.Method != http.MethodGet && l.locked.Load() && r.Header.Get("Content-Md5") == "":
		l.refusals.Add(1)
		http.Error(w, "<Error><Code>InvalidRequest</Code><Message>Content-MD5 is required</Message></Error>", http.StatusBadRequest)
	default:
		l.oneObject.ServeHTTP(w, r)
	}
}

func (l *lockedBucket) open(t *testing.T) *Store {
	t.Helper()
	isolate(t, l.ServeHTTP, http.NotFound)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	return must(Open("s3://bucket"))
}

func streamPart(t *testing.T, s *Store, data []byte) error {
	t.Helper()
	w := s.Create(t.Context(), "dir/part", int64(len(data)))
	return cmp.Or(w.Write(t.Context(), data), w.Wait(t.Context()))
}

func TestABucketThatDemandsChecksumsTakesEveryKindOfRequest(t *testing.T) {
	service := new(lockedBucket)
	service.locked.Store(true)
	s, ctx := service.open(t), t.Context()
	wantError(t, s.Put(ctx, "marker", []byte("a")), nil)
	wantError(t, s.Put(ctx, "empty", nil), nil)
	for _, size := range []int{1 << 20, 1, 8 << 20} {
		data := bytes.Repeat([]byte("x"), size)
		wantError(t, streamPart(t, s, data), nil)
		if got := must(s.Get(ctx, "dir/part")); !bytes.Equal(got, data) {
			t.Errorf("the bucket has %d of %d bytes", len(got), size)
		}
	}
	wantError(t, s.Remove(ctx, "dir/"+must(s.List(ctx, "dir"))[0].Name), nil)
	if size := s.PartSize(8 << 20); size != heldBytes {
		t.Errorf("parts of %d bytes would wait in memory", size)
	}
	if n := service.refusals.Load(); n != 1 {
		t.Errorf("%d requests were refused, and one is enough to learn from", n)
	}
}

func TestABucketThatIsLockedLaterNeedsNoRestart(t *testing.T) {
	service := new(lockedBucket)
	s := service.open(t)
	wantError(t, streamPart(t, s, []byte("before")), nil)
	service.locked.Store(true)
	if streamPart(t, s, []byte("refused")) == nil {
		t.Error("a stream that the bucket refused was acknowledged")
	}
	wantError(t, streamPart(t, s, []byte("repeated")), nil)
}
