package client

import (
	"cmp"
	"context"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// Attachments lists the files that are attached to a version of a key, or the files that an item's job gets.
func (b *Board) Attachments(ctx context.Context, q *wirepb.AttachmentsQuery, opts ReadOptions) (*wirepb.AttachmentsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Attachments{Attachments: q}})
	return resp.GetAttachments(), at, err
}

// Download writes one attached file to w. The ref is key@version, or a key for its newest version. Download checks the SHA-256
// before it writes the last bytes, and returns ErrAttachmentLost for a missing or damaged file. After any error, discard what was
// written to w. Download survives the failure of a node, as [Board.Upload] does.
func (b *Board) Download(ctx context.Context, ref, name string, w io.Writer, opts TransferOptions) (*boardpb.Attachment, error) {
	return (&download{b: b, ref: ref, name: name, w: w, opts: opts}).run(ctx)
}

// DownloadRange is Download for at most length bytes from offset on; a length of 0 means all the rest. A part of a file
// has passed the store's checksums, but cannot be compared with the SHA-256.
func (b *Board) DownloadRange(ctx context.Context, ref, name string, offset, length int64, w io.Writer) (*boardpb.Attachment, error) {
	if offset < 0 || length < 0 {
		return nil, refuseFile(boardpb.Code_CODE_BAD_REQUEST, "use 0 or more", "the offset %d or the length %d is below 0", offset, length)
	}
	return (&download{b: b, ref: ref, name: name, w: w, offset: uint64(offset), left: uint64(length)}).run(ctx)
}

// download is the state of one file's download. It outlasts a change of the node, so the next node goes on at offset.
type download struct {
	b         *Board
	ref, name string
	w         io.Writer
	opts      TransferOptions

	offset, left uint64 // the next byte to fetch, and how many are still wanted
	file         *boardpb.Attachment
	sum          *transfer.Hasher // nil for a part of the file
	whole        bool             // all wanted bytes have been written
}

func (d *download) request() *wirepb.DownloadRequest {
	return &wirepb.DownloadRequest{Board: d.b.name, Incarnation: d.b.Incarnation(), Ref: d.ref, Name: d.name, Offset: d.offset, Length: d.left}
}

func (d *download) run(ctx context.Context) (*boardpb.Attachment, error) {
	err := d.b.c.checkEncoding(d.request())
	if err != nil {
		return nil, err
	}
	if node, inside := d.b.c.node.(inprocess.Transfers); inside {
		err = d.runInProcess(ctx, node)
	} else {
		err = d.b.runTransfer(ctx, d.b.c.downloads, d.try)
	}
	if !d.whole {
		return nil, cmp.Or(err, io.ErrUnexpectedEOF)
	}
	return d.file, nil
}

// runInProcess downloads without gRPC, from the node inside which this client runs. An error of take wins over the node's refusal.
func (d *download) runInProcess(ctx context.Context, node inprocess.Transfers) error {
	var err error
	refused := node.Download(ctx, d.request(), func(m *wirepb.DownloadResponse) error {
		if err == nil {
			err = d.take(m)
		}
		return err
	})
	if refused != nil && err == nil {
		return &Error{Result: refused}
	}
	return err
}

// downloadStream receives every message into the same buffer.
type downloadStream struct {
	grpc.ClientStream
	buffer []byte
}

func (s *downloadStream) Recv() (*wirepb.DownloadResponse, error) {
	m := &wirepb.DownloadResponse{}
	// Field 4 of the message is Data. Its bytes are read into the reused buffer.
	err := s.RecvMsg(transfer.Piece{Message: m, Field: 4, Data: &m.Data, Buffer: &s.buffer})
	return m, err
}

// try downloads the rest of the file from one node. The leg g holds the connection and the state of this try.
func (d *download) try(ctx context.Context, g *leg) error {
	stream, err := g.node.Download(ctx, d.request(), grpc.ForceCodecV2(transfer.Codec{CodecV2: encoding.GetCodecV2("proto")}))
	if err != nil {
		return g.broken(err)
	}
	err = receiveAll(g, &downloadStream{ClientStream: stream}, func(m *wirepb.DownloadResponse) (bool, error) {
		g.advanced = g.advanced || len(m.Data) > 0
		return len(m.Data) > 0, d.take(m)
	})
	if d.whole {
		return nil
	}
	return err
}

// take checks one message of a node, and writes its data. A node's first message describes the file.
func (d *download) take(m *wirepb.DownloadResponse) error {
	switch {
	// The download is complete already, or the message only shows that the node is alive.
	case d.whole, m.Attachment == nil && len(m.Data) == 0:
		return nil
	// This is the first description of the file. If all of the file is wanted, its hash can be checked.
	case m.Attachment != nil && d.file == nil:
		d.file, d.ref = m.Attachment, m.Ref
		rest := d.file.Size - min(d.offset, d.file.Size)
		d.left = min(cmp.Or(d.left, rest), rest) // a requested length of 0 means all the rest
		if d.left == d.file.Size {
			d.sum = transfer.NewHasher()
		}
	// A later try describes other content than the first try did.
	case m.Attachment != nil && m.Attachment.Sha256 != d.file.Sha256:
		return replacedFile(d.ref, d.name)
	}
	n := uint64(len(m.Data))
	if d.sum != nil {
		d.sum.Add(m.Data)
	}
	if d.isDamaged(n) {
		damaged := refuseFile(boardpb.Code_CODE_ATTACHMENT_LOST, "upload the same content again to repair it",
			"the file %q of %s is damaged: it does not match its SHA-256", d.name, d.ref)
		damaged.Result.Field = "damaged"
		return damaged
	}
	if n > 0 {
		if _, err := d.w.Write(m.Data); err != nil {
			return err
		}
	}
	d.offset += n
	d.left -= n
	d.whole = d.left == 0
	d.opts.progress(d.name, int64(d.offset), int64(d.file.Size))
	return nil
}

// isDamaged tells whether n more bytes, which are in the sum already, show that this is not the announced file.
func (d *download) isDamaged(n uint64) bool {
	if d.file == nil || n > d.left {
		return true
	}
	endsWholeFile := n == d.left && d.sum != nil
	return endsWholeFile && d.sum.Sum() != d.file.Sha256
}

func replacedFile(ref, name string) error {
	return refuseFile(boardpb.Code_CODE_NOT_FOUND, "read the key again", "the file %q of %s has been replaced", name, ref)
}
