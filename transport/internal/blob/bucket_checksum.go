package blob

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"io"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	heldBytes   = 1 << 20     // the most of an object that is buffered to compute its checksum first
	demandLasts = time.Minute // how long a demand for checksums is believed; it may have been only a temporary failure
)

// checksumDemand is what the node has learned of whether a bucket wants a checksum before the data, as it does under Object Lock.
// Services word that refusal differently, and some only close the connection, so the node goes by what succeeds.
type checksumDemand struct {
	absent atomic.Bool               // there is no demand: the last write without a checksum was accepted
	seenAt atomic.Pointer[time.Time] // when a write last failed without a checksum and then succeeded with one
}

func (d *checksumDemand) isRecent() bool {
	seenAt := d.seenAt.Load()
	return seenAt != nil && time.Since(*seenAt) < demandLasts
}

// PartSize returns how many of the wanted bytes the next call of Create should take. That is fewer than wanted if the bucket may
// demand a checksum, because the object must then be held in memory.
func (s *Store) PartSize(wanted uint64) uint64 {
	if b, is := s.backend.(*bucket); is && !b.checksums.absent.Load() {
		return min(wanted, heldBytes)
	}
	return wanted
}

// sendStream passes the data on as it comes if the bucket is known to need no checksum. Otherwise it holds the data in memory, so
// that it can send it with a checksum if need be.
func (b *bucket) sendStream(ctx context.Context, name string, size int64, data io.Reader) (minio.UploadInfo, error) {
	if b.checksums.absent.Load() {
		return b.sendWithoutChecksum(ctx, name, size, data)
	}
	held := make([]byte, size)
	if _, err := io.ReadFull(data, held); err != nil {
		return minio.UploadInfo{}, err
	}
	demanded := b.checksums.isRecent()
	if !demanded {
		// A Buffer cannot seek, which keeps the library from repeating the request.
		if info, err := b.sendWithoutChecksum(ctx, name, size, bytes.NewBuffer(held)); err == nil {
			return info, nil
		}
	}
	sum := md5.Sum(held)
	info, err := b.sendWhole(ctx, name, bytes.NewReader(held), base64.StdEncoding.EncodeToString(sum[:]))
	if err == nil && !demanded {
		b.checksums.seenAt.Store(new(time.Now()))
	}
	return info, err
}

func (b *bucket) sendWithoutChecksum(ctx context.Context, name string, size int64, data io.Reader) (minio.UploadInfo, error) {
	info, err := b.send(ctx, name, size, data, "")
	if ctx.Err() == nil { // a caller that gave up says nothing of the bucket
		b.checksums.absent.Store(err == nil)
	}
	return info, err
}
