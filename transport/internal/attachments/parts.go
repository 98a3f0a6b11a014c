package attachments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/internal/units"
	"raftboard/transport/internal/blob"
)

const (
	partsAtOnce     = 3                // how many parts may await the store's confirmation while the next arrives
	checkpointBytes = 64 << 20         // an upload that moves to another node repeats at most this, or about a second of work
	longPause       = 10 * time.Second // a store may drop the request of a caller who sends nothing for so long
	// An upload may have minParts parts, and one more for each smallPieceBytes of its size. That bounds its manifest.
	minParts, smallPieceBytes = 1000, 64 << 10
)

// writeParts stores the next length bytes, and returns when they are durable. Unless they end the file, it also writes a
// checkpoint, from which a later stream can continue the upload. It receives the next part while the store confirms the earlier
// ones, and it handles those confirmations in order.
func (u *upload) writeParts(ctx context.Context, body io.Reader, length uint64) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(1 + partsAtOnce)
	group.Go(func() error {
		buffer := make([]byte, min(length, blockBytes))
		last := u.received + length    // the offset at which this call stops
		earlier := make(chan struct{}) // closed when all earlier parts are durable
		close(earlier)
		var checkpointAt time.Time
		for u.received < last {
			w, err := u.writePart(ctx, body, buffer, u.s.Store.PartSize(min(last-u.received, partBytes)))
			if err != nil {
				return err
			}
			// The goroutine below confirms this part. It runs later, so it needs the upload's state as it is now.
			m := manifest{Parts: u.parts}
			end := u.received
			hashState := u.hash.State()
			// It waits until the previous part has closed its channel (before), and then closes its own (done).
			before := earlier
			done := make(chan struct{})
			earlier = done
			group.Go(func() error {
				select {
				case <-before:
				case <-ctx.Done():
					return context.Cause(ctx)
				}
				err := w.Wait(ctx)
				if err == nil {
					m.HashState, err = hashState()
				}
				checkpointIsDue := end == last || end-u.stored >= checkpointBytes || time.Since(checkpointAt) >= time.Second
				if err == nil && end < u.record.Size && checkpointIsDue {
					checkpointAt = time.Now()
					err = u.putCheckpoint(ctx, m)
				}
				if err == nil {
					close(done)
				}
				return err
			})
		}
		return nil
	})
	err := group.Wait()
	// The caller paused for long, so the store may have dropped the request. Report a broken transfer instead of a faulty store.
	if err != nil && u.paused && !errors.Is(err, blob.ErrFull) {
		return brokeOff(err)
	}
	return err
}

// writePart passes bytes on as they come, because a store drops a request that stays silent for long.
func (u *upload) writePart(ctx context.Context, body io.Reader, buffer []byte, size uint64) (*blob.Writer, error) {
	p := part{Name: fmt.Sprintf("%013d-%.16s", u.received, randomID()), Size: size, Blocks: make([]uint32, (size+blockBytes-1)/blockBytes)}
	w := u.s.Store.Create(ctx, u.at.part(p.Name), int64(size))
	for at := uint64(0); at < size; {
		// Check the free disk space every four blocks.
		if at%(4*blockBytes) == 0 {
			if err := u.s.spareTheLog(0); err != nil {
				return nil, err
			}
		}
		asked := time.Now()
		n, err := io.ReadAtLeast(body, buffer[:min(size-at, blockBytes-at%blockBytes)], 1)
		if err != nil {
			return nil, brokeOff(fmt.Errorf("only %d of %d bytes have come: %w", u.received, u.record.Size, err))
		}
		u.paused = u.paused || time.Since(asked) > longPause
		u.hash.Add(buffer[:n])
		if err := w.Write(ctx, buffer[:n]); err != nil {
			return nil, err
		}
		u.change(func() { u.received += uint64(n) })
		if err := u.report(); err != nil {
			return nil, err
		}
		p.Blocks[at/blockBytes] = blockChecksum(p.Blocks[at/blockBytes], buffer[:n])
		at += uint64(n)
	}
	u.parts = append(u.parts, p)
	return w, nil
}

func (u *upload) putCheckpoint(ctx context.Context, m manifest) error {
	id := randomID()
	m.Previous = u.checkpoint
	err := u.s.putManifest(ctx, u.at.part(checkpointPrefix+id), m)
	if err == nil {
		u.change(func() { u.checkpoint, u.stored = id, m.size() })
	}
	return err
}

// checkRoom refuses a file that is known not to fit, before it is sent.
func (s *Service) checkRoom(ctx context.Context, size uint64) error {
	if !s.Configured {
		return s.spareTheLog(size)
	}
	return s.Store.CheckRoom(ctx, size)
}

// spareTheLog returns blob.ErrFull if size more bytes would leave too little room on the disk of the Raft log. A full disk would
// stop the node.
func (s *Service) spareTheLog(size uint64) error {
	if !s.Store.IsDirectory() {
		return nil
	}
	if free, required, known := s.node().Space(); known && free < 2*required+size {
		return fmt.Errorf("%w: the node's disk has %s free, of which it keeps %s for its log", blob.ErrFull, units.Size(free), units.Size(2*required))
	}
	return nil
}
