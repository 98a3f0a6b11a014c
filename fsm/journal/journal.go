package journal

import "encoding/binary"

// Table is a kind of record.
type Table byte

// The tables that a journal follows. Zero marks the end of a block.
const (
	Entries Table = iota + 1
	Messages
	Files
	Leases
	Spared
	Invalidations
	Output // the pieces and the progress of an item
)

const (
	blockBytes  = 1024
	headerBytes = 3 // the table, and the length of the id
)

type block struct {
	data []byte
	next *block
}

// Journal lists which records of a board have changed. It has one writer. It notes nothing before the first call of End, so that
// loading a board costs nothing.
type Journal struct{ end Position }

// Position is a place in a journal. Any goroutine may use it. Blocks link only forwards, so whoever keeps a Position keeps all
// later changes in memory, and the garbage collector frees the rest.
type Position struct {
	Of    *Journal // a board gets a new journal whenever it is created, loaded or replaced
	Bytes int64    // how many bytes the journal holds before this position
	block *block
	used  int
}

// End is the place behind the last change.
func (j *Journal) End() Position {
	if j.end.Of == nil {
		j.end = Position{Of: j, block: new(block)}
	}
	return j.end
}

// Note says that a record was added, changed or removed. It does nothing on a nil Journal.
func (j *Journal) Note(table Table, id string) {
	if j == nil || j.end.Of == nil {
		return
	}
	end := &j.end
	size := headerBytes + len(id)
	if end.used+size > len(end.block.data) {
		// The blocks grow with the journal up to blockBytes, so a board with few changes takes little memory.
		end.block.next = &block{data: make([]byte, max(size, int(min(end.Bytes, blockBytes))))}
		end.block, end.used = end.block.next, 0
	}
	to := end.block.data[end.used:]
	to[0] = byte(table)
	binary.LittleEndian.PutUint16(to[1:], uint16(len(id)))
	copy(to[headerBytes:], id)
	end.used, end.Bytes = end.used+size, end.Bytes+int64(size)
}

// Until visits the changes from p up to end, a later position of the same journal. The callback must not change id.
func (p Position) Until(end Position, each func(table Table, id []byte)) {
	for p.Bytes < end.Bytes {
		from := p.block.data[p.used:]
		if len(from) == 0 || from[0] == 0 {
			p.block, p.used = p.block.next, 0
			continue
		}
		size := headerBytes + int(binary.LittleEndian.Uint16(from[1:]))
		each(Table(from[0]), from[headerBytes:size])
		p.used, p.Bytes = p.used+size, p.Bytes+int64(size)
	}
}
