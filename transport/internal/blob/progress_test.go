package blob

import (
	"crypto/md5"
	"encoding/hex"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"raftboard/internal/concurrent"
)

// slowLink leads to a bucket in this process, and pauses for so long after each 64 KiB.
type slowLink time.Duration

func (pause slowLink) RoundTrip(r *http.Request) (*http.Response, error) {
	hash := md5.New()
	for must(io.Copy(hash, io.LimitReader(r.Body, 64<<10))) > 0 {
		if err := concurrent.Sleep(r.Context(), time.Duration(pause)); err != nil {
			return nil, err
		}
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Etag": {hex.EncodeToString(hash.Sum(nil))}}, Body: http.NoBody}, nil
}

func TestASlowBucketIsGivenUpOnlyWhenNothingMoves(t *testing.T) {
	for pause, want := range map[time.Duration]error{patience / 2: nil, 2 * patience: ErrSilent} {
		synctest.Test(t, func(t *testing.T) {
			options := &minio.Options{Region: "eu-west-1", Creds: credentials.NewStaticV4("id", "hush", ""), Transport: slowLink(pause)}
			s := &Store{backend: &bucket{name: "bucket", core: must(minio.NewCore("127.0.0.1", options))}}
			w := s.Create(t.Context(), "part", heldBytes)
			wantError(t, w.Write(t.Context(), make([]byte, heldBytes)), nil)
			wantError(t, w.Wait(t.Context()), want)
		})
	}
}
