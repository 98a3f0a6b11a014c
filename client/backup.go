package client

import (
	"context"
	"errors"
	"io"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Snapshot copies a snapshot of the whole state to w, and returns the index and term of the last Raft entry that it covers. The
// snapshot holds every write that was acknowledged before the call, so it needs a majority. The attached files of the
// node's own store follow it. If a node fails before the first byte is
// written, other nodes are tried. A stream that breaks later is an error: begin anew with an empty w.
func (cl *Cluster) Snapshot(ctx context.Context, w io.Writer) (index, term uint64, err error) {
	return cl.snapshot(ctx, w, false)
}

// SnapshotStale is Snapshot without a majority. It copies what one node has, which may lack acknowledged writes.
func (cl *Cluster) SnapshotStale(ctx context.Context, w io.Writer) (index, term uint64, err error) {
	return cl.snapshot(ctx, w, true)
}

func (cl *Cluster) snapshot(ctx context.Context, w io.Writer, stale bool) (index, term uint64, err error) {
	err = cl.c.backUp(ctx, func(opening context.Context, ep *endpoint) (begun bool, err error) {
		ctx, cancel := context.WithCancel(cl.c.outgoing(ctx))
		defer cancel()
		node := wirepb.NewClusterClient(ep.conn)
		if !stale {
			// A snapshot may take any time to begin. This read shows quickly that the node answers and has a majority.
			if _, err := node.Settings(cl.c.outgoing(opening), &wirepb.SettingsRequest{}); err != nil {
				refused := fromStatus(err)
				if errors.Is(refused, ErrUnavailable) {
					refused.Result.ExplainUnconfirmedBackup()
				}
				return false, refused
			}
		}
		stream, err := node.Snapshot(ctx, &wirepb.SnapshotRequest{Stale: stale})
		for err == nil {
			var chunk *wirepb.SnapshotChunk
			chunk, err = stream.Recv()
			if errors.Is(err, io.EOF) {
				return true, nil
			}
			if err != nil {
				break
			}
			begun = true
			index, term = chunk.Index, chunk.Term
			if _, err := w.Write(chunk.Data); err != nil {
				return true, err
			}
		}
		index, term = 0, 0
		return begun, fromStatus(err)
	})
	return index, term, err
}

// backUp tries node after node until one has begun to send a backup, or Config.Timeout is over.
// Each try gets the context opening, which ends early enough to leave time for the next node. The try must use it only to start the
// transfer, not for the transfer itself.
func (c *Client) backUp(ctx context.Context, try func(opening context.Context, ep *endpoint) (begun bool, err error)) error {
	limited, stop := c.withCallLimits(ctx)
	defer stop()
	allTries, cancel := context.WithTimeout(limited, c.cfg.Timeout)
	defer cancel()
	until, _ := allTries.Deadline()
	var last *Error
	for n := 0; ; n++ {
		ep, err := c.connected(allTries, anywhere)
		if err != nil && last != nil {
			return last
		} else if err != nil {
			return err
		}
		opening, end := context.WithTimeout(allTries, tryTime(until, n+1))
		begun, err := try(opening, ep)
		end()
		ep.exit()
		refused, _ := errors.AsType[*Error](err)
		const safeToRepeat = true // a backup changes nothing
		if begun || refused == nil || !tryElsewhere(refused.Result, safeToRepeat) {
			return err
		}
		// A node's own reason says more than the timeout of a later try.
		if last == nil || refused.Result.Proposed == boardpb.Proposed_PROPOSED_NO {
			last = refused
		}
		c.routes.failed(ep, failedSoon, errors.New(refused.Result.Message), nil)
	}
}

// RestoreAttachment stores the content of an attached file from a backup, so that restored boards find it. sum is its SHA-256 in
// hex. If the store has a sound copy, r is not read. The caller must be an operator without a scope.
func (cl *Cluster) RestoreAttachment(ctx context.Context, sum string, r io.ReaderAt, size int64) error {
	u := &upload{b: &Board{c: cl.c}, name: sum, source: r, size: size, restores: sum}
	return cl.c.runTransfer(ctx, u.try)
}
