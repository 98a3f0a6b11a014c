package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/filearchive"
	wirepb "raftboard/transport/pb"
)

// An export is text, one JSON object a line. The first line says of which board and rev it
// is, and what digest that board had; then comes a line per record; the last line says how
// how many records there were and the SHA-256 of every byte before it, so that a file that was
// cut off or changed is noticed. Each line ends with a checksum of its own, which tells the line
// that was changed. The value of an entry is its document as a string, byte for byte; all else is
// the record as protobuf writes it in JSON.

// exportFormat is the form of the lines. A reader refuses a form it does not know.
const exportFormat = 1

// maxExportLine bounds one line: a record holds one value at most.
const maxExportLine = 16 << 20

// zstdMagic begins a compressed file. This package does not unpack one, so that its users need no further library.
const zstdMagic = "\x28\xb5\x2f\xfd"

// exportOpening is how long a node may take until an export begins.
const exportOpening = 10 * time.Second

// Exported says what an export holds.
type Exported struct {
	Format      int    `json:"format"`
	Board       string `json:"board"`
	Incarnation string `json:"incarnation"`
	Rev         uint64 `json:"rev"`
	Digest      string `json:"digest"` // of the board at Rev, in hex
	TMs         int64  `json:"t_ms"`
	WallMs      int64  `json:"wall_ms"`
	Records     uint64 `json:"-"`
	SHA256      string `json:"-"` // of all lines but the last
}

// exportEnd is the last line, but for attached files.
type exportEnd struct {
	Records     uint64 `json:"records"`
	SHA256      string `json:"sha256"`
	FilesFollow bool   `json:"files_follow,omitempty"`
}

// ErrExportDamaged is an export that is cut off or was changed.
var ErrExportDamaged = errors.New("the export is cut off or was changed")

// Export writes all that the board holds, as it was at one revision, to w: history, leases,
// loops, events, and the attached files of the node's own store.
// It takes the role operator or backup, and holds every write that was acknowledged
// before the call. No more than a page is in memory. Until the first line is written other nodes
// are tried; a stream that breaks later is an error: begin anew with an empty w.
func (b *Board) Export(ctx context.Context, w io.Writer) (Exported, error) {
	return b.exportAnywhere(ctx, w, false)
}

// ExportStale is Export without a majority. It writes what one node has, which may lack acknowledged writes.
func (b *Board) ExportStale(ctx context.Context, w io.Writer) (Exported, error) {
	return b.exportAnywhere(ctx, w, true)
}

func (b *Board) exportAnywhere(ctx context.Context, w io.Writer, stale bool) (Exported, error) {
	x := &exportWriter{w: bufio.NewWriterSize(w, 64<<10), sum: sha256.New()}
	err := b.c.backUp(ctx, func(_ context.Context, ep *endpoint) (bool, error) {
		err := b.export(ctx, ep, x, stale)
		return x.begun, err
	})
	return x.head, errors.Join(err, x.failed)
}

// export takes one stream from its header to its end.
func (b *Board) export(ctx context.Context, ep *endpoint, x *exportWriter, stale bool) error {
	ctx, cancel := context.WithCancel(b.c.outgoing(ctx))
	defer cancel()
	silence := time.AfterFunc(exportOpening, cancel)
	defer silence.Stop()
	b.mu.Lock()
	req := &wirepb.ExportRequest{Board: b.name, Incarnation: b.incarnation, Stale: stale}
	b.mu.Unlock()
	if err := b.c.checkEncoding(req); err != nil {
		return err
	}
	stream, err := ep.board.Export(ctx, req)
	for err == nil {
		var resp *wirepb.ExportResponse
		if resp, err = stream.Recv(); err != nil {
			break
		}
		silence.Stop()
		switch m := resp.GetMessage().(type) {
		case *wirepb.ExportResponse_Header:
			b.learned(m.Header.Incarnation, m.Header.Rev)
			x.header(m.Header)
		case *wirepb.ExportResponse_Records:
			for _, r := range m.Records.Records {
				x.record(r)
			}
		case *wirepb.ExportResponse_End:
			if err := x.end(m.End); err != nil || !m.End.FilesFollow {
				return err
			}
			return x.files(stream, m.End.Level)
		}
		if x.failed != nil {
			return nil // the caller's writer, or a record that has no line
		}
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fromStatus(err)
}

// exportWriter writes the lines of one export.
type exportWriter struct {
	w      *bufio.Writer
	sum    hash.Hash
	head   Exported
	begun  bool
	failed error
}

func (x *exportWriter) header(h *wirepb.ExportHeader) {
	x.begun = true
	x.head = Exported{Format: exportFormat, Board: h.Board, Incarnation: h.Incarnation, Rev: h.Rev,
		Digest: hex.EncodeToString(h.Digest), TMs: h.TMs, WallMs: h.WallMs}
	x.line(map[string]any{"export": x.head})
}

func (x *exportWriter) record(r *boardpb.SnapshotRecord) {
	line, err := exportLine(r)
	if err != nil {
		x.failed = cmp.Or(x.failed, err)
		return
	}
	x.head.Records++
	x.line(line)
}

// exportLine is a record as a line. A value is told apart, as the text it is.
func exportLine(r *boardpb.SnapshotRecord) (map[string]any, error) {
	value, said := r.GetEntry().GetValue(), r
	if r.GetEntry() != nil {
		e := proto.CloneOf(r.GetEntry())
		e.Value = nil
		said = &boardpb.SnapshotRecord{Board: r.Board, Record: &boardpb.SnapshotRecord_Entry{Entry: e}}
	}
	raw, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(said)
	if err != nil {
		return nil, fmt.Errorf("a record that cannot be written as JSON: %w", err)
	}
	members, line := map[string]json.RawMessage{}, map[string]any{}
	if err := json.Unmarshal(raw, &members); err != nil {
		return nil, err
	}
	for name, member := range members {
		line[name] = member
	}
	if len(value) > 0 {
		line["value"] = string(value)
	}
	delete(line, "board") // the first line names it
	return line, nil
}

func (x *exportWriter) line(v any) {
	raw, err := json.Marshal(v) // compact, members in order
	if err == nil {
		raw = append(withSum(raw[:len(raw)-1]), '\n')
		x.sum.Write(raw)
		_, err = x.w.Write(raw)
	}
	x.failed = cmp.Or(x.failed, err)
}

// withSum closes an object, of which all but the brace is there, with the checksum of what is there.
func withSum(open []byte) []byte {
	return fmt.Appendf(open, `,"sum":"%08x"}`, crc32.Checksum(open, crc32.MakeTable(crc32.Castagnoli)))
}

// intact tells whether a line is as withSum left it.
func intact(line []byte) bool {
	open := line[:max(len(line)-exportSumBytes, 0)]
	return bytes.Equal(withSum(slices.Clip(open)), line)
}

func (x *exportWriter) end(end *wirepb.ExportEnd) error {
	sent := end.Records
	if x.failed != nil {
		return nil
	}
	if sent != x.head.Records {
		return fmt.Errorf("%w: the node sent %d records, %d arrived", ErrExportDamaged, sent, x.head.Records)
	}
	x.head.SHA256 = hex.EncodeToString(x.sum.Sum(nil))
	x.line(map[string]any{"end": exportEnd{Records: sent, SHA256: x.head.SHA256, FilesFollow: end.FilesFollow}})
	x.failed = cmp.Or(x.failed, x.w.Flush())
	return nil
}

// ReadExport reads an export to its end and calls each for every record, in order. What it
// was told counts only if it returns no error: the count and the checksum come last.
func ReadExport(r io.Reader, each func(*boardpb.SnapshotRecord) error) (Exported, error) {
	return ReadExportAndFiles(r, each, func(archive io.Reader) error {
		if _, err := filearchive.Read(archive, nil); err != nil {
			return fmt.Errorf("%w: %w", ErrExportDamaged, err)
		}
		return nil
	})
}

// ReadExportAndFiles is ReadExport for a restore. It leaves the archive of attached files, which may be empty, to the function
// files, and does not check it.
func ReadExportAndFiles(r io.Reader, each func(*boardpb.SnapshotRecord) error, files func(archive io.Reader) error) (Exported, error) {
	var head Exported
	split := bufio.ScanLines
	sum, lines := sha256.New(), bufio.NewScanner(r)
	lines.Buffer(make([]byte, 0, 64<<10), maxExportLine)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) { return split(data, atEOF) })
	for n := 1; lines.Scan() && lines.Err() == nil; n++ { // after a read error the scanner still yields the partial line
		if n == 1 && bytes.HasPrefix(lines.Bytes(), []byte(zstdMagic)) {
			return head, errors.New("the export is compressed with zstd; read it through a zstd decoder")
		}
		line, value, err := splitExportLine(lines.Bytes())
		if err != nil {
			return head, fmt.Errorf("%w: line %d is no JSON object", ErrExportDamaged, n)
		}
		delete(line, "sum")
		switch {
		case !intact(lines.Bytes()):
			return head, fmt.Errorf("%w: line %d is not as it was written", ErrExportDamaged, n)
		case n == 1:
			if json.Unmarshal(line["export"], &head) != nil {
				return head, fmt.Errorf("%w: line 1 does not say of what board it is", ErrExportDamaged)
			}
			if head.Format != exportFormat {
				return head, fmt.Errorf("the export has format %d, this binary knows %d", head.Format, exportFormat)
			}
		case line["end"] != nil:
			head.SHA256 = hex.EncodeToString(sum.Sum(nil))
			split = scanUnindented
			return head, checkEnd(head, line["end"], lines, files)
		default:
			record, err := exportedRecord(line, value, head.Board)
			if err != nil {
				return head, fmt.Errorf("%w: line %d: %w", ErrExportDamaged, n, err)
			}
			if err := each(record); err != nil {
				return head, err
			}
			head.Records++
		}
		sum.Write(lines.Bytes())
		sum.Write([]byte{'\n'})
	}
	if err := lines.Err(); errors.Is(err, bufio.ErrTooLong) || errors.Is(err, io.ErrUnexpectedEOF) {
		return head, fmt.Errorf("%w: %w", ErrExportDamaged, err)
	} else if err != nil {
		return head, fmt.Errorf("the export cannot be read: %w", err)
	}
	return head, fmt.Errorf("%w: it ends after %d records, without its last line", ErrExportDamaged, head.Records)
}

func checkEnd(head Exported, raw json.RawMessage, lines *bufio.Scanner, files func(io.Reader) error) error {
	var end exportEnd
	switch err := json.Unmarshal(raw, &end); {
	case err != nil:
		return fmt.Errorf("%w: its last line: %w", ErrExportDamaged, err)
	case end.Records != head.Records:
		return fmt.Errorf("%w: the last line says %d records, there are %d", ErrExportDamaged, end.Records, head.Records)
	case end.SHA256 != head.SHA256:
		return fmt.Errorf("%w: the last line says %s, the lines add up to %s", ErrExportDamaged, end.SHA256, head.SHA256)
	}
	return readFiles(lines, end.FilesFollow, files)
}

// exportedRecord is the record a line tells of.
func exportedRecord(line map[string]json.RawMessage, value []byte, board string) (*boardpb.SnapshotRecord, error) {
	if raw := line["value"]; raw != nil {
		var text string
		if err := json.Unmarshal(raw, &text); err != nil {
			return nil, err
		}
		value = []byte(text)
		delete(line, "value")
	}
	raw, err := json.Marshal(line)
	if err != nil {
		return nil, err
	}
	r := &boardpb.SnapshotRecord{}
	if err := protojson.Unmarshal(bytes.TrimSpace(raw), r); err != nil {
		return nil, err
	}
	r.Board = board
	if e := r.GetEntry(); e != nil && len(value) > 0 {
		e.Value = value
	}
	return r, nil
}
