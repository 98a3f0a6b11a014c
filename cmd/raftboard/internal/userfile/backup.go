package userfile

import (
	"bufio"
	"io"

	"raftboard/cmd/raftboard/exitcode"
)

const gzipMagic = "\x1f\x8b\x08"

// OpenBackup is Open for a snapshot or a board file. It names a compressed one, which its parser would call damaged.
func (r *Reader) OpenBackup(name string) (io.ReadCloser, error) {
	in, err := r.Open(name)
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewReader(in)
	if head, _ := buffered.Peek(len(gzipMagic)); string(head) == gzipMagic { // the next read meets an error again
		_ = in.Close()
		return nil, &exitcode.Error{Status: exitcode.Unacceptable, Msg: Label(name) + " is compressed with gzip",
			Hint: "pipe it through gunzip, and give - as the file name"}
	}
	return struct {
		io.Reader
		io.Closer
	}{buffered, in}, nil
}
