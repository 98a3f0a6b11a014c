package filearchive

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

const (
	magic = "raftboard files 1\n"

	fileMark, endMark   = 'F', 'E'
	wholeMark, lostMark = 'W', 'L'
	bufferBytes         = 256 << 10
)

var (
	// ErrLost says that the store has no sound copy of a file.
	ErrLost = errors.New("the store has no sound copy of the file")

	errCutOff  = errors.New("its attached files are cut off")
	errDamaged = errors.New("its attached files are damaged")
)

// Sizes maps the SHA-256 of each file, in hex, to the file's size.
type Sizes map[string]uint64

// Add adds the contents of attached files.
func (s Sizes) Add(files []*boardpb.Attachment) {
	for _, f := range files {
		s[f.Sha256] = f.Size
	}
}

// Bytes is the size of all files.
func (s Sizes) Bytes() (total uint64) {
	for _, size := range s {
		total += size
	}
	return total
}

// Source writes the content of one file. If it returns ErrLost, what it has written does not count.
type Source func(w io.Writer, sum string, size uint64) error

// Write writes an archive of the files. One that is lost is marked as such.
func Write(w io.Writer, files Sizes, source Source) error {
	out := bufio.NewWriterSize(w, bufferBytes) // it keeps its first error, which a piece or Flush then returns
	_, _ = out.WriteString(magic)
	for _, sum := range slices.Sorted(maps.Keys(files)) {
		_, _ = out.Write(binary.AppendUvarint(append([]byte{fileMark}, sum...), files[sum]))
		mark := byte(wholeMark)
		if err := source(pieceWriter{out}, sum, files[sum]); errors.Is(err, ErrLost) {
			mark = lostMark
		} else if err != nil {
			return err
		}
		_, _ = out.Write([]byte{0, mark})
	}
	_ = out.WriteByte(endMark)
	return out.Flush()
}

type pieceWriter struct{ out *bufio.Writer }

func (p pieceWriter) Write(data []byte) (int, error) {
	if len(data) == 0 { // a length of 0 would end the file
		return 0, nil
	}
	_, _ = p.out.Write(binary.AppendUvarint(nil, uint64(len(data))))
	return p.out.Write(data)
}

// Visitor gets one file of an archive. It need not read the content, which is valid until it returns.
type Visitor func(sum string, size uint64, content io.Reader) error

// Contents are the files of an archive.
type Contents struct{ Whole, Lost Sizes }

// Read checks an archive to its end. If r does not begin with one, the contents are empty. visit may be nil. It also gets the files
// that turn out to be lost, so a caller needs the result of an earlier Read to choose among them.
func Read(r io.Reader, visit Visitor) (Contents, error) {
	in := bufio.NewReaderSize(r, bufferBytes)
	found := Contents{Whole: Sizes{}, Lost: Sizes{}}
	head, err := in.Peek(len(magic))
	if err != nil && !errors.Is(err, io.EOF) {
		return found, err
	}
	if len(head) == 0 || !strings.HasPrefix(magic, string(head)) { // nothing, or the padding of a tape or an editor
		return found, nil
	}
	_, _ = in.Discard(len(head)) // these bytes are in the buffer
	for {
		switch mark, err := in.ReadByte(); {
		case err != nil:
			return found, cutOff(err)
		case mark == endMark:
			return found, nil
		case mark != fileMark:
			return found, errDamaged
		}
		if err := found.readFile(in, visit); err != nil {
			return found, err
		}
	}
}

func (c Contents) readFile(in *bufio.Reader, visit Visitor) error {
	digits := make([]byte, hex.EncodedLen(sha256.Size))
	if _, err := io.ReadFull(in, digits); err != nil {
		return cutOff(err)
	}
	sum := string(digits)
	size, err := binary.ReadUvarint(in)
	if err != nil {
		return cutOff(err)
	}
	content := &pieceReader{in: in, hash: sha256.New()}
	if visit != nil {
		if err := visit(sum, size, content); err != nil {
			return err
		}
	}
	if _, err := io.Copy(io.Discard, content); err != nil {
		return err
	}
	isSound := content.total == size && hex.EncodeToString(content.hash.Sum(nil)) == sum
	switch mark, err := in.ReadByte(); {
	case err != nil:
		return cutOff(err)
	case mark == lostMark:
		c.Lost[sum] = size
	case mark == wholeMark && isSound:
		c.Whole[sum] = size
	default:
		return fmt.Errorf("%w: %q does not match its checksum", errDamaged, sum)
	}
	return nil
}

// pieceReader joins the pieces of one file.
type pieceReader struct {
	in          *bufio.Reader
	hash        hash.Hash
	left, total uint64 // the bytes that the present piece still has, and those of the file so far
	ended       bool
}

func (p *pieceReader) Read(into []byte) (n int, err error) {
	if p.left == 0 && !p.ended {
		if p.left, err = binary.ReadUvarint(p.in); err != nil {
			return 0, cutOff(err)
		}
		p.ended = p.left == 0
	}
	if p.ended {
		return 0, io.EOF
	}
	n, err = p.in.Read(into[:min(uint64(len(into)), p.left)])
	p.hash.Write(into[:n])
	p.left -= uint64(n)
	p.total += uint64(n)
	return n, cutOff(err)
}

// cutOff tells an early end from a failing disk or connection, where the archive may well be whole.
func cutOff(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errCutOff
	}
	return err
}
