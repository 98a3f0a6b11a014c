package compressed

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// Suffix ends the name of a compressed file.
const Suffix = ".zst"

const (
	// The window is the memory that a reader needs. Write uses writtenWindow, and Read accepts up to largestWindow, which is also
	// the default limit of the zstd program.
	writtenWindow = 1 << 20
	largestWindow = 128 << 20

	frameMagic = "\x28\xb5\x2f\xfd"
)

var (
	// ErrWindow says that a file may well be whole, but needs too much memory.
	ErrWindow = errors.New("it was compressed with a zstd window of more than 128 MiB")
	errCutOff = errors.New("its zstd data is cut off")
)

// Write compresses what write produces, on the caller's goroutine. After an error, the stream has no valid end.
func Write(w io.Writer, write func(io.Writer) error) error {
	encoder, err := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(writtenWindow))
	if err != nil {
		return err
	}
	if err := write(encoder); err != nil {
		return err
	}
	return encoder.Close()
}

// Read gives parse the plain bytes of a backup, whether it is compressed or not. parse must notice a missing end itself.
func Read(r io.Reader, parse func(io.Reader) error) error { return read(r, parse, true) }

// ReadStart is Read for a parser that looks only at the beginning. It does not check the rest.
func ReadStart(r io.Reader, parse func(io.Reader) error) error { return read(r, parse, false) }

// read implements Read and ReadStart. With toEnd, it checks the compressed stream to its end after parse has returned.
func read(r io.Reader, parse func(io.Reader) error, toEnd bool) error {
	from := &source{Reader: r}
	buffered := bufio.NewReader(from)
	// An error of Peek can be ignored, because source returns it again at the next read.
	if head, _ := buffered.Peek(len(frameMagic)); !isZstd(string(head)) {
		return parse(buffered)
	}
	decoder, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(largestWindow))
	if err != nil {
		return err
	}
	defer decoder.Close()
	plain := plainReader{decoder, from}
	if err := parse(plain); err != nil || !toEnd {
		return err
	}
	_, err = io.Copy(io.Discard, plain) // zstd's own checksum comes last
	return err
}

func isZstd(head string) bool {
	isSkippableFrame := strings.HasSuffix(head, "\x2a\x4d\x18") && head[0]>>4 == 5 // files of pzstd begin so
	return head == frameMagic || isSkippableFrame
}

// source remembers a failure of the disk or the pipe, so that it is not reported as damage to the file.
type source struct {
	io.Reader
	failure error
}

func (s *source) Read(to []byte) (int, error) {
	if s.failure != nil {
		return 0, s.failure
	}
	n, err := s.Reader.Read(to)
	if !errors.Is(err, io.EOF) {
		s.failure = err
	}
	return n, err
}

// plainReader reads the decompressed bytes, and translates the errors of the zstd library into messages for the user.
type plainReader struct {
	decoder *zstd.Decoder
	from    *source
}

func (r plainReader) Read(to []byte) (int, error) {
	n, err := r.decoder.Read(to)
	switch {
	case err == nil:
		return n, nil
	case r.from.failure != nil:
		return n, r.from.failure
	case errors.Is(err, io.EOF), errors.Is(err, zstd.ErrMagicMismatch): // padding may follow the last frame
		return n, io.EOF
	case errors.Is(err, io.ErrUnexpectedEOF):
		return n, errCutOff
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return n, ErrWindow
	case errors.Is(err, zstd.ErrUnknownDictionary):
		return n, errors.New("it needs a zstd dictionary, so unpack it with zstd -d -D first")
	}
	return n, fmt.Errorf("its zstd data is damaged (%w)", err)
}
