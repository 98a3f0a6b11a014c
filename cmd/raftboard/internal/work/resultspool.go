package work

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"google.golang.org/protobuf/proto"

	wirepb "raftboard/transport/pb"
)

// spoolMemory is how much a resultSpool holds before it moves to a temporary file.
const spoolMemory = 64 << 20

// resultSpool keeps results for output that cannot begin before the last one has been read.
type resultSpool struct {
	memory int    // the most bytes that tail may hold
	tail   []byte // what follows the file's content
	file   *os.File
	onDisk int64
	index  []spooled
}

type spooled struct {
	postedPos uint64
	offset    int64
	length    int
}

func (s *resultSpool) add(item *wirepb.ItemResult) (err error) {
	start := len(s.tail)
	if s.tail, err = (proto.MarshalOptions{}).MarshalAppend(s.tail, item); err != nil {
		return err
	}
	s.index = append(s.index, spooled{item.PostedPos, s.onDisk + int64(start), len(s.tail) - start})
	if len(s.tail) <= s.memory {
		return nil
	}
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "raftboard-results-"); err != nil {
			s.memory *= 2 // a container may have no folder to write to, and memory gives the same output
			return nil
		}
		_ = os.Remove(s.file.Name()) // so that a kill leaves nothing behind; where this fails, close removes it
	}
	if _, err := s.file.Write(s.tail); err != nil {
		return fmt.Errorf("keeping the results in a temporary file: %w; set TMPDIR to a folder with more room", err)
	}
	s.onDisk, s.tail = s.onDisk+int64(len(s.tail)), s.tail[:0]
	return nil
}

// sortByPosting keeps the order of keys among items without a position, which are the oldest.
func (s *resultSpool) sortByPosting() {
	slices.SortFunc(s.index, func(a, b spooled) int {
		return cmp.Or(cmp.Compare(a.postedPos, b.postedPos), cmp.Compare(a.offset, b.offset))
	})
}

func (s *resultSpool) each(visit func(*wirepb.ItemResult) error) error {
	var buffer []byte
	for _, at := range s.index {
		var record []byte
		if at.offset >= s.onDisk {
			record = s.tail[at.offset-s.onDisk:][:at.length]
		} else {
			buffer = slices.Grow(buffer[:0], at.length)
			record = buffer[:at.length]
			if _, err := s.file.ReadAt(record, at.offset); err != nil {
				return err
			}
		}
		item := &wirepb.ItemResult{}
		if err := proto.Unmarshal(record, item); err != nil {
			return err
		}
		if err := visit(item); err != nil {
			return err
		}
	}
	return nil
}

func (s *resultSpool) close() {
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name())
	}
}
