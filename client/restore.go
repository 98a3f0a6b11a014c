package client

import (
	"bytes"
	"context"

	"google.golang.org/protobuf/encoding/protodelim"

	boardpb "raftboard/fsm/pb"
)

// restorePart is how many bytes one command of a restore brings.
const restorePart = 256 << 10

// Restorer brings a saved board back, record by record. It is not safe for concurrent use.
type Restorer struct {
	c     *Client
	board string
	id    string
	parts uint64
	buf   bytes.Buffer
}

// RestoreBoard begins to bring back a board of that name; its records come from ReadExport,
// or from a snapshot. It takes the role operator. One restore runs at a time in a cluster:
// beginning another one ends this one, and so do 15 minutes of silence. Nothing changes before
// Finish, and to give it up takes nothing.
// The new board's schedules are paused; see [Board.ResumeSchedule]. Unlike `raftboard board import`, it does not know
// how old the records are, so it cannot refuse those from before an erasure.
func (c *Client) RestoreBoard(name string) *Restorer {
	return &Restorer{c: c, board: name, id: randomHex(16)}
}

// Record brings one record; the head of the board is the first. At most 256 KiB and a record
// are in memory. ErrWrongState says that the cluster no longer has what was brought before.
func (r *Restorer) Record(ctx context.Context, record *boardpb.SnapshotRecord) error {
	if _, err := protodelim.MarshalTo(&r.buf, record); err != nil {
		return err
	}
	for r.buf.Len() >= restorePart {
		if err := r.send(ctx, r.buf.Next(restorePart)); err != nil {
			return err
		}
	}
	return nil
}

func (r *Restorer) send(ctx context.Context, data []byte) error {
	r.parts++
	op := &boardpb.RestorePart{Restore: r.id, Part: r.parts, Data: bytes.Clone(data)}
	ans, err := r.c.do(ctx, &boardpb.Command{CallId: stringFrom(ctx, callIDKey), Op: &boardpb.Command_RestorePart{RestorePart: op}})
	if err != nil {
		return err
	}
	_, err = refusal(ans.result)
	return err
}

// Finish makes the board of the records, which must add up to the digest (16 bytes) at the
// revision. It takes the place of the board whose incarnation replaces is; "" means that there
// is none. The new one has another incarnation, which the result names: handles and watches of
// the old one get ErrReset. Its loops have ended, what was held is free, and generations go on
// above every one the cluster ever gave for it. ErrExists, ErrNotFound and ErrReset say that
// another board is there than replaces says; ErrBadRequest that the records do not add up.
func (r *Restorer) Finish(ctx context.Context, rev uint64, digest []byte, replaces string) (*boardpb.Result, error) {
	if r.buf.Len() > 0 || r.parts == 0 {
		if err := r.send(ctx, r.buf.Next(r.buf.Len())); err != nil {
			return nil, err
		}
	}
	op := &boardpb.BoardRestore{Name: r.board, Restore: r.id, Parts: r.parts, Rev: rev, Digest: digest, Replaces: replaces}
	return r.c.admin(ctx, &boardpb.Command{Op: &boardpb.Command_BoardRestore{BoardRestore: op}})
}
