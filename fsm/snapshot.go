package fsm

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"runtime"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/values"
	"raftboard/internal/testing/planted"
)

// A snapshot is a stream of frames, each a length (uvarint) and a message: one header,
// then records and pages of records (state.IsPage), then a frame of length 0 and the SHA-256 of every byte before it. A
// reader trusts nothing until it has seen the checksum, and the state it built must have
// the digest that the header names.

const maxFrame = 8 << 20 // a record holds one value at most

// errTruncated and its kind make a reader refuse; raft then takes an older snapshot, or
// the node refuses to start and says so.
var (
	errTruncated = errors.New("the snapshot is cut off")
	errChecksum  = errors.New("the snapshot's checksum does not match: a bit of it changed")
)

// ErrNewer says that a newer binary wrote it: nothing is damaged, and this one cannot read it.
var ErrNewer = errors.New("it was written by a newer one; upgrade this node")

// snapshot is a pinned View. Persist streams it while later entries are applied.
type snapshot struct{ view *state.View }

func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	planted.Point("snapshot-write")
	if planted.Bug("M22") { // the bug: what is written is the state as it has become
		s.view = planted.Noted(s).(*FSM).View()
	}
	if err := writeView(sink, s.view); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s *snapshot) Release() { s.view = nil }

type frameWriter struct {
	w   *bufio.Writer
	sum hash.Hash
	buf []byte
	turn
}

// turn lets others run now and then. Whoever writes or checks a snapshot is never in a hurry, and
// would else hold a core for 10 ms at a time while writes wait for one.
type turn struct{ bytes int }

const turnBytes = 32 << 10 // some 100 µs of work

func (t *turn) worked(bytes int) {
	if t.bytes += bytes; t.bytes >= turnBytes {
		t.bytes = 0
		runtime.Gosched()
	}
}

func (f *frameWriter) frame(m proto.Message) error {
	size := proto.Size(m)
	if size > maxFrame {
		return fmt.Errorf("a record of %d bytes, at most %d: a reader would refuse the snapshot", size, maxFrame)
	}
	frame, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(binary.AppendUvarint(f.buf[:0], uint64(size)), m)
	if err != nil {
		return err
	}
	f.buf = frame
	f.worked(len(frame))
	return f.put(frame)
}

func (f *frameWriter) page(page []byte) error {
	if len(page) > maxFrame {
		return fmt.Errorf("a record of %d bytes, at most %d: a reader would refuse the snapshot", len(page), maxFrame)
	}
	f.worked(len(page))
	return cmp.Or(f.put(binary.AppendUvarint(f.buf[:0], uint64(len(page)))), f.put(page))
}

func (f *frameWriter) put(b []byte) error {
	f.sum.Write(b)
	_, err := f.w.Write(b)
	return err
}

func writeView(w io.Writer, v *state.View) (err error) {
	defer values.Recover(&err)
	f := &frameWriter{w: bufio.NewWriterSize(w, 256<<10), sum: sha256.New()}
	digest := v.Digest()
	header := &boardpb.SnapshotHeader{Format: Format, Applied: v.Applied(), Term: v.Term(), Digest: digest[:], Cluster: v.Cluster()}
	if err := f.frame(header); err != nil {
		return err
	}
	export := func(each func(*boardpb.SnapshotRecord) error) error { return v.ExportPages(each, f.page) }
	if snapshotsHaveNoPages(v) {
		export = v.Export
	}
	if err := export(func(r *boardpb.SnapshotRecord) error { return f.frame(r) }); err != nil {
		return err
	}
	if err := f.put([]byte{0}); err != nil {
		return err
	}
	if _, err := f.w.Write(f.sum.Sum(nil)); err != nil {
		return err
	}
	return f.w.Flush()
}

// ReadSnapshot reads a snapshot to its end and calls each for every record. What it was
// told counts only if it returns no error: the checksum comes last.
func ReadSnapshot(r io.Reader, each func(*boardpb.SnapshotRecord) error) (*boardpb.SnapshotHeader, error) {
	return readFrames(r, func(body []byte) error {
		if state.IsPage(body) {
			return state.ReadPage(body, each)
		}
		record := &boardpb.SnapshotRecord{}
		if err := unmarshal(body, record); err != nil {
			return err
		}
		return each(record)
	})
}

// SnapshotReader buffers r so that ReadSnapshot needs no buffer of its own. What follows the snapshot can then be read from the
// result.
func SnapshotReader(r io.Reader) *bufio.Reader { return bufio.NewReaderSize(r, 256<<10) }

// VerifySnapshot reads a whole snapshot and checks its checksum. It does not decode the records:
// they are what was written, or the checksum is wrong.
func VerifySnapshot(r io.Reader) (*boardpb.SnapshotHeader, error) {
	var t turn
	return readFrames(r, func(body []byte) error {
		t.worked(len(body))
		return nil
	})
}

// readFrames calls each for the bytes of every record, which are valid until it returns.
func readFrames(r io.Reader, each func(body []byte) error) (*boardpb.SnapshotHeader, error) {
	in := &frameReader{r: SnapshotReader(r)}
	if _, is := r.(selfChecking); !is {
		in.sum = sha256.New()
	}
	header, err := in.header()
	if err != nil {
		return nil, err
	}
	if header.Format != Format {
		return nil, fmt.Errorf("the snapshot has format %d, this binary knows %d: %w", header.Format, Format, ErrNewer)
	}
	if level := header.Cluster.GetLevel(); level > MaxLevel {
		return nil, fmt.Errorf("the snapshot is of feature level %d, this binary knows %d: %w", level, MaxLevel, ErrNewer)
	}
	for {
		body, err := in.next()
		if err != nil {
			return nil, err
		}
		if body == nil {
			break
		}
		if err := each(body); err != nil {
			return nil, err
		}
	}
	if err := in.checkEnd(); err != nil {
		return nil, err
	}
	return header, nil
}

// selfChecking is a snapshot whose SHA-256 was right when it was stored, and whose Read fails before the end if
// a byte has changed since. It is not hashed again.
type selfChecking interface{ ChecksItself() }

// checkEnd reads what follows the last frame.
func (f *frameReader) checkEnd() error {
	stated := make([]byte, sha256.Size)
	if _, err := io.ReadFull(f.r, stated); err != nil {
		return readFailure(err)
	}
	if f.sum == nil { // a changed length can look like the mark of the end, so the source must get to its real end
		if _, err := io.Copy(io.Discard, f.r); err != nil {
			return readFailure(err)
		}
	} else if !bytes.Equal(stated, f.sum.Sum(nil)) {
		return errChecksum
	}
	return nil
}

// readFailure tells a short file from a failing disk or connection, where the snapshot may well be whole.
func readFailure(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errTruncated
	}
	return fmt.Errorf("the snapshot cannot be read: %w", err)
}

func unmarshal(body []byte, m proto.Message) error {
	if err := proto.Unmarshal(body, m); err != nil {
		return fmt.Errorf("%w (%w)", errChecksum, err)
	}
	return nil
}

// frameReader hashes what it reads. A frame that fits is looked at where it was read to.
type frameReader struct {
	r    *bufio.Reader
	sum  hash.Hash // nil: nothing is hashed
	seen int       // bytes of r that were looked at and are still in it
	buf  []byte    // of frames that do not fit
}

func (f *frameReader) hash(frame []byte) {
	if f.sum != nil {
		f.sum.Write(frame)
	}
}

// next is the body of the next frame, until the next call; nil is the mark of the end.
func (f *frameReader) next() (body []byte, err error) {
	if _, err := f.r.Discard(f.seen); err != nil {
		return nil, errTruncated
	}
	f.seen = 0
	head, err := f.r.Peek(binary.MaxVarintLen64) // fewer at the end
	size, width := binary.Uvarint(head)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, readFailure(err)
	case width <= 0:
		return nil, errTruncated
	case size > maxFrame:
		return nil, fmt.Errorf("a frame of %d bytes: %w", size, errChecksum)
	case size == 0 || width+int(size) <= f.r.Size():
		frame, err := f.r.Peek(width + int(size))
		if err != nil {
			return nil, readFailure(err)
		}
		f.hash(frame)
		if f.seen = len(frame); size == 0 {
			_, err := f.r.Discard(f.seen)
			f.seen = 0
			return nil, err
		}
		return frame[width:], nil
	}
	if whole := width + int(size); cap(f.buf) < whole {
		f.buf = make([]byte, whole)
	}
	frame := f.buf[:width+int(size)]
	if _, err := io.ReadFull(f.r, frame); err != nil {
		return nil, readFailure(err)
	}
	f.hash(frame)
	return frame[width:], nil
}
