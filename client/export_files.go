package client

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"

	wirepb "raftboard/transport/pb"
)

// If the node keeps attached files in its own store, an export has them behind the line with its checksum. They form an archive
// (package filearchive), which checks itself. Each line holds a piece of it in base64.

// filesLine is one such line.
type filesLine struct {
	Files []byte `json:"files"`
}

// lastLevelOf060 is the highest feature level whose exports the release 0.6.0 can import.
const lastLevelOf060 = 6

// files writes the rest of the stream. level is that of the cluster.
func (x *exportWriter) files(stream grpc.ServerStreamingClient[wirepb.ExportResponse], level uint32) error {
	// While the level is held, the way back must stay open. 0.6.0 refuses any text behind the checksum, but it stops reading at a
	// line that is too long for it. To every other reader, these spaces mean nothing.
	if level <= lastLevelOf060 {
		spaces := bytes.Repeat([]byte{' '}, 4096)
		for range maxExportLine / len(spaces) {
			_, _ = x.w.Write(spaces) // the writer keeps its error for the next call
		}
	}
	lines := json.NewEncoder(x.w)
	for x.failed == nil {
		switch m, err := stream.Recv(); {
		case errors.Is(err, io.EOF):
			x.failed = x.w.Flush()
			return nil
		case err != nil:
			return fromStatus(err)
		default:
			x.failed = lines.Encode(filesLine{m.GetFiles()})
		}
	}
	return nil
}

// scanUnindented is bufio.ScanLines that skips spaces before a line, however many there are.
func scanUnindented(data []byte, atEOF bool) (advance int, line []byte, err error) {
	text := bytes.TrimLeft(data, " ")
	advance, line, err = bufio.ScanLines(text, atEOF)
	return len(data) - len(text) + advance, line, err
}

// filesReader joins the lines behind the checksum of an export.
type filesReader struct {
	lines  *bufio.Scanner
	unread []byte
}

func (r *filesReader) Read(into []byte) (int, error) {
	for len(r.unread) == 0 {
		if !r.lines.Scan() {
			return 0, cmp.Or(r.lines.Err(), io.EOF)
		}
		if len(bytes.TrimSpace(r.lines.Bytes())) == 0 { // editors add blank lines
			continue
		}
		var line filesLine
		if json.Unmarshal(r.lines.Bytes(), &line) != nil || len(line.Files) == 0 {
			return 0, fmt.Errorf("%w: there is more behind its last line", ErrExportDamaged)
		}
		r.unread = line.Files
	}
	n := copy(into, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// readFiles reads what follows the checksum. announced says that the line with the checksum promises files.
func readFiles(lines *bufio.Scanner, announced bool, files func(archive io.Reader) error) error {
	archive := bufio.NewReader(&filesReader{lines: lines})
	_, err := archive.Peek(1)
	switch isEmpty := errors.Is(err, io.EOF); {
	case err != nil && !isEmpty:
		return err
	case isEmpty && announced:
		return fmt.Errorf("%w: it ends before its attached files", ErrExportDamaged)
	}
	if err := files(archive); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, archive)
	return err
}
