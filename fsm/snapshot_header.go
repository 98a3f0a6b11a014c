package fsm

import (
	"bufio"
	"cmp"
	"errors"
	"io"

	boardpb "raftboard/fsm/pb"
)

// ReadSnapshotHeader reads the beginning of a snapshot, and may read beyond the header. It verifies no checksum.
func ReadSnapshotHeader(r io.Reader) (*boardpb.SnapshotHeader, error) {
	return (&frameReader{r: bufio.NewReader(r)}).header()
}

func (f *frameReader) header() (*boardpb.SnapshotHeader, error) {
	body, err := f.next()
	if err != nil || body == nil {
		return nil, cmp.Or(err, errTruncated)
	}
	header := &boardpb.SnapshotHeader{}
	if err := unmarshal(body, header); err != nil {
		return nil, errors.Join(errTruncated, err)
	}
	return header, nil
}
