package userfile

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/transport/compressed"
)

// pipedMemory is how much of a piped backup stays in memory before it moves to a temporary file.
const pipedMemory = 8 << 20

// Backup is an open snapshot or board file, which may be compressed.
type Backup struct {
	ctx   context.Context
	name  string
	input io.ReadCloser
	file  *io.SectionReader // nil for a pipe
	piped *spool.Spool      // what has come through the pipe, if that is kept
}

// OpenBackup is Open for a snapshot or a board file.
func (r *Reader) OpenBackup(name string) (*Backup, error) {
	if name == Standard {
		if file := restOfFile(r.stdin); file != nil {
			r.stdin = nil
			return &Backup{ctx: r.ctx, name: name, input: io.NopCloser(file), file: file}, nil
		}
	}
	in, err := r.Open(name)
	if err != nil {
		return nil, err
	}
	return &Backup{ctx: r.ctx, name: name, input: in, file: restOfFile(in)}, nil
}

// restOfFile returns nil unless the input is a regular file.
func restOfFile(in io.Reader) *io.SectionReader {
	file, isFile := in.(*os.File)
	if !isFile {
		return nil
	}
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	at, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil
	}
	return io.NewSectionReader(file, at, math.MaxInt64-at)
}

// KeepPiped lets Read be called more than once for a pipe too. noDisk learns why its bytes stay in memory, if they do.
func (b *Backup) KeepPiped(noDisk func(cause error)) {
	b.piped = &spool.Spool{Memory: pipedMemory, NoDisk: noDisk}
}

// Read gives parse the plain bytes, from their beginning. An error from parse or from decompression goes through damaged, which rewords
// it.
func (b *Backup) Read(parse func(io.Reader) error, damaged func(error) error) error {
	in := bufio.NewReader(stoppable{b.ctx, b.fromStart()})
	if err := b.refuseOtherMethod(in); err != nil {
		return err
	}
	switch err := compressed.Read(in, parse); {
	case err == nil:
		return nil
	case errors.Is(err, compressed.ErrWindow):
		return b.unpackFirst(": "+compressed.ErrWindow.Error(), "zstd -d --long=31")
	default:
		return cmp.Or(b.ctx.Err(), damaged(err))
	}
}

func (b *Backup) fromStart() io.Reader {
	switch {
	case b.file != nil:
		return io.NewSectionReader(b.file.Outer())
	case b.piped != nil:
		return io.MultiReader(b.piped.Reader(), io.TeeReader(b.input, b.piped))
	}
	return b.input
}

// Close also removes the copy of a pipe.
func (b *Backup) Close() {
	_ = b.input.Close() // it was only read
	if b.piped != nil {
		b.piped.Close()
	}
}

// refuseOtherMethod refuses a file that is compressed with another method than zstd, and names the method. The parser would only call
// the file damaged.
func (b *Backup) refuseOtherMethod(in *bufio.Reader) error {
	head, _ := in.Peek(8) // the next read meets an error again
	for _, method := range []struct{ magic, name, unpack string }{
		{"\x1f\x8b\x08", "gzip", "gunzip"},
		{"\xfd7zXZ\x00", "xz", "xz -d"},
		{"BZh", "bzip2", "bunzip2"},
		{"\x04\x22\x4d\x18", "lz4", "lz4 -d"},
		{"PK\x03\x04", "zip", "funzip"},
	} {
		if strings.HasPrefix(string(head), method.magic) {
			return b.unpackFirst(" is compressed with "+method.name, method.unpack)
		}
	}
	return nil
}

func (b *Backup) unpackFirst(cause, command string) error {
	return &exitcode.Error{Status: exitcode.Unacceptable, Msg: Label(b.name) + cause,
		Hint: "pipe it through " + command + ", and give - as the file name"}
}

// stoppable lets an interrupt end a pass over a large file.
type stoppable struct {
	ctx context.Context
	r   io.Reader
}

func (s stoppable) Read(to []byte) (int, error) {
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	return s.r.Read(to)
}
