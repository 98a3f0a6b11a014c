package blob

import (
	"context"
	"time"
)

// progress signals that a bucket has taken more bytes of an object. A nil channel drops the signals.
type progress chan struct{}

type progressKey struct{}

// Read signals progress. The S3 library reports the bytes that it has sent by passing them to an io.Reader.
func (p progress) Read(sent []byte) (int, error) {
	select {
	case p <- struct{}{}:
	default:
	}
	return len(sent), nil
}

// waitWhileSending waits for the end of an upload to a bucket, for as long as its bytes move. A fixed limit would not do,
// because an object that was buffered for its checksum is sent only after its last Write.
func (w *Writer) waitWhileSending(ctx context.Context) error {
	for {
		select {
		case <-w.progress:
		case <-w.done:
			return w.err
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(patience):
			return ErrSilent
		}
	}
}
