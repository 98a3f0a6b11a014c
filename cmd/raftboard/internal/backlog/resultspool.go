package backlog

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/cmd/raftboard/internal/spool"
	wirepb "raftboard/transport/pb"
)

// spoolMemory is how much a resultSpool holds before it moves to a temporary file.
const spoolMemory = 8 << 20

// resultSpool keeps results for output that cannot begin before the last one has been read.
type resultSpool struct {
	memory  int // the most bytes that stay in memory
	records spool.Spool
	index   []spooled
}

type spooled struct {
	postedPos uint64
	offset    int64
	length    int
}

func (s *resultSpool) add(item *wirepb.ItemResult) error {
	record, err := proto.Marshal(item)
	if err != nil {
		return err
	}
	s.index = append(s.index, spooled{item.PostedPos, s.records.Size(), len(record)})
	s.records.Memory = s.memory
	s.records.Append(record)
	return nil
}

// sortByPosting sorts the results in the order in which their items were posted. The oldest items may have no recorded position.
// They come first, and stay in the order of their keys.
func (s *resultSpool) sortByPosting() {
	slices.SortFunc(s.index, func(a, b spooled) int {
		return cmp.Or(cmp.Compare(a.postedPos, b.postedPos), cmp.Compare(a.offset, b.offset))
	})
}

func (s *resultSpool) each(visit func(*wirepb.ItemResult) error) error {
	for _, at := range s.index {
		record, err := s.records.Record(at.offset, at.offset+int64(at.length))
		if err != nil {
			return err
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

func (s *resultSpool) close() { s.records.Close() }
