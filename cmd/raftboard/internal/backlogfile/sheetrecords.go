package backlogfile

import (
	"encoding/binary"
	"io"

	"google.golang.org/protobuf/encoding/protowire"

	"raftboard/cmd/raftboard/internal/spool"
)

// sheetRecords keeps the rows of a sheet until the workbook is closed, because the table must know the widest row before it reads the first.
type sheetRecords struct {
	rows    *spool.Spool // each row has its line and its size, and then each cell with its length
	columns int          // of the widest row
	offset  int64        // of the row that next returns
	encoded []byte
}

const sheetRowHead = 8

func (s *sheetRecords) add(line int, cells []string) {
	if width(cells) == 0 {
		return
	}
	s.columns = max(s.columns, width(cells))
	s.encoded = append(s.encoded[:0], make([]byte, sheetRowHead)...)
	for _, cell := range cells {
		s.encoded = protowire.AppendString(s.encoded, cell)
	}
	binary.BigEndian.PutUint32(s.encoded, uint32(line))
	binary.BigEndian.PutUint32(s.encoded[4:], uint32(len(s.encoded)))
	s.rows.Append(s.encoded)
}

func (s *sheetRecords) next() (record, error) {
	if s.offset == s.rows.Size() {
		return record{}, io.EOF
	}
	head, err := s.rows.Record(s.offset, s.offset+sheetRowHead)
	if err != nil {
		return record{}, diskError(err)
	}
	rec := record{line: int(binary.BigEndian.Uint32(head))}
	end := s.offset + int64(binary.BigEndian.Uint32(head[4:]))
	rest, err := s.rows.Record(s.offset+sheetRowHead, end)
	if err != nil {
		return record{}, diskError(err)
	}
	for s.offset = end; len(rest) > 0; {
		cell, n := protowire.ConsumeString(rest)
		rec.cells, rest = append(rec.cells, cell), rest[n:]
	}
	return rec, nil
}

// readSheet reads the rows of a sheet as a table.
func (r *reader) readSheet(rows *sheetRecords) error {
	l := r.layoutOf(rows, true)
	l.from = r.opts.HeaderLine
	// A sheet stores no empty cells, so a column without a name may be missing from the header.
	if l.names != nil && r.opts.Columns == nil {
		l.names = append(l.names, make([]string, max(0, rows.columns-len(l.names)))...)
	}
	return r.readTable(l)
}
