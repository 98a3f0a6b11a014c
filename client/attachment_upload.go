package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime"
	"slices"
	"time"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// Upload stores the first size bytes of r, and returns what a write needs in order to attach them: see Done, SetOptions,
// AppendOptions, Changes and boardpb.Item. The caller may change the name. Content that nothing attaches is deleted after
// the cluster's grace period. A file keeps its executable bit.
//
//	paper, err := board.Upload(ctx, "paper.pdf", bytes.NewReader(pdf), int64(len(pdf)), client.TransferOptions{})
//	...
//	item := &boardpb.Item{Key: "claims/review", Value: []byte(`{}`), Attachments: []*boardpb.Attachment{paper}}
//
// A transfer has no timeout while bytes move. It waits while its node has too many transfers, continues on another node if one
// fails, and ends with ErrUnavailable once it has made no progress for Config.Timeout. ErrStoreUnavailable means that no node could
// use the store. ErrTooLarge and ErrLimitAttachments come before any byte is sent. If r is a file that changes meanwhile, Upload
// fails.
func (b *Board) Upload(ctx context.Context, name string, r io.ReaderAt, size int64, opts TransferOptions) (*boardpb.Attachment, error) {
	if err := filelist.CheckName(name); err != nil {
		return nil, refuseName(err)
	}
	if size < 0 {
		return nil, refuseFile(boardpb.Code_CODE_BAD_REQUEST, "write data of unknown size to a file first", "the size of %q is below 0", name)
	}
	u := &upload{b: b, name: name, source: r, size: size, opts: opts}
	before := stampOf(r)
	if err := b.runTransfer(ctx, b.c.uploads, u.try); err != nil {
		return nil, err
	}
	if stampOf(r) != before {
		return nil, changedFile(name)
	}
	opts.progress(name, size, size)
	return u.stored, nil
}

// stampOf returns the size and modification time of a file, which change when it is written. It returns zeros if r is no file.
func stampOf(r io.ReaderAt) (sizeAndTime [2]int64) {
	if file, ok := r.(fs.File); ok {
		if info, err := file.Stat(); err == nil {
			return [2]int64{info.Size(), info.ModTime().UnixNano()}
		}
	}
	return sizeAndTime
}

// isProgram tells whether the attachment should get the executable bit.
func isProgram(r io.ReaderAt) bool {
	file, ok := r.(fs.File)
	if !ok {
		return false
	}
	// Windows has no executable bit, so the first bytes decide. Otherwise a script from Windows would not run on a worker with
	// Linux.
	if runtime.GOOS == "windows" {
		start := make([]byte, 4)
		_, _ = r.ReadAt(start, 0) // the upload reports a file that cannot be read
		return string(start[:2]) == "#!" || string(start) == "\x7fELF"
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&0o100 != 0
}

func changedFile(name string) error {
	return fmt.Errorf("the file %q changed while it was sent; attach it when nothing writes to it any more", name)
}

func refuseName(why error) error {
	return refuseFile(boardpb.Code_CODE_BAD_REQUEST, "give the file another name", "%v", why)
}

// upload is the state of one file's upload. It outlasts a change of the node, so the next node goes on where the last one stopped.
type upload struct {
	b        *Board
	name     string
	source   io.ReaderAt
	size     int64
	opts     TransferOptions
	restores string // the SHA-256 of a file that comes from a backup, or ""

	// resume is a token that a node has issued. With it, any node continues after the bytes that are already stored.
	resume   string
	furthest int64 // the most bytes that a node has confirmed
	stored   *boardpb.Attachment
}

// try uploads the rest of the file to one node. A second goroutine sends the data, and this one reads the confirmations.
// The leg g holds the connection and the state of this try.
func (u *upload) try(ctx context.Context, g *leg) error {
	stream, err := g.node.Upload(ctx)
	if err != nil {
		return g.broken(err)
	}
	// If Send fails, Recv reports the failure.
	_ = stream.Send(&wirepb.UploadRequest{Start: &wirepb.UploadStart{
		Board: u.b.name, Incarnation: u.b.Incarnation(), Name: u.name, Size: uint64(u.size), Resume: u.resume, RestoresSha256: u.restores}})
	var flow *transfer.Flow                    // paces the sending; nil until the node accepts the upload
	var received int64                         // the bytes that the node has confirmed
	var movedAt time.Time                      // when the node accepted the upload, or last confirmed more bytes
	confirmed := make(chan struct{}, 1)        // wakes the sending goroutine
	awaitSender := func() error { return nil } // waits for that goroutine, once it has been started, and returns its error
	err = receiveAll(g, stream, func(m *wirepb.UploadResponse) (bool, error) {
		if m.Attachment != nil {
			u.stored = m.Attachment
			u.stored.Executable = m.TakesExecutable && isProgram(u.source)
		}
		before := received
		if m.Accepted {
			if u.restores == "" { // the node discards a restored file whose stream breaks
				u.resume = cmp.Or(m.Resume, u.resume)
			}
			received = max(received, int64(m.Received))
			if flow == nil || received > before {
				movedAt = time.Now()
			}
			// The node has just accepted the upload, so sending begins after the bytes that it has stored.
			if flow == nil {
				flow = g.window.Open(int64(m.Stored))
				awaitSender = concurrent.Start(func() error { return u.send(ctx, g, stream, flow, int64(m.Stored), confirmed) })
			}
			flow.Confirm(received)
			concurrent.Notify(confirmed)
		}
		if received > u.furthest {
			u.furthest = received
			g.advanced = true
			// Progress stops short of the total here. Upload reports the total once the file is stored.
			if received < u.size {
				u.opts.progress(u.name, received, u.size)
			}
		}
		// Once all bytes have arrived, every message counts as progress. The node may then need a long time to read an earlier copy
		// of the same content, to see whether that copy is sound.
		// A restored file gets that check before it is accepted.
		isBeingChecked := received == u.size || u.restores != "" && flow == nil
		return received > before || isBeingChecked, nil
	})
	g.end(nil) // cancels the context of this try, which stops the sending goroutine
	readFailure := awaitSender()
	if flow != nil {
		flow.Close()
		g.flowing = time.Since(movedAt) < transferSilence // the node did not hang before the end
	}
	if readFailure != nil {
		return readFailure
	}
	if u.stored != nil { // receiveAll returns an error even after a success
		return nil
	}
	// The node cannot resume the upload, so the next try starts from the beginning.
	if errors.Is(err, ErrNotFound) && resultOf(err).Field == "resume" {
		u.resume = ""
		return unanswered(boardpb.Proposed_PROPOSED_NO, nil, "%s", resultOf(err).Message)
	}
	return err
}

// send sends the file from offset on, as fast as flow allows. It returns an error only if the source cannot be read. A failure of
// the stream is reported to the goroutine that receives from it.
func (u *upload) send(ctx context.Context, g *leg, stream wirepb.Attachments_UploadClient, flow *transfer.Flow, offset int64, confirmed <-chan struct{}) error {
	var data []byte
	for offset < u.size && ctx.Err() == nil {
		n := flow.Next(u.size - offset)
		if n == 0 {
			select {
			case <-confirmed:
			case <-ctx.Done():
			}
			continue
		}
		data = slices.Grow(data[:0], int(n))[:n]
		if got, err := u.source.ReadAt(data, offset); got < len(data) {
			g.end(nil)
			if errors.Is(err, io.EOF) {
				return changedFile(u.name)
			}
			return fmt.Errorf("reading %q: %w", u.name, err)
		}
		if stream.Send(&wirepb.UploadRequest{Data: data}) != nil {
			break
		}
		offset += n
	}
	if offset == u.size {
		_ = stream.CloseSend()
	}
	return nil
}
