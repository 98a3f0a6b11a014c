package backlogfile

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/internal/spool"
	boardpb "raftboard/fsm/pb"
)

// File has one item for each row that is to be posted, in the file's order. It keeps many items on disk, so it must be closed.
type File struct {
	Format Format
	Notes  []string // guesses that the user should see
	Losses []string // the notes that tell of data which was changed or left out
	// KeyOfID makes the key of an item that is not in the file. It is nil if an id is not enough for that,
	// or if the options name no column of prerequisites.
	KeyOfID func(id string) string
	// Done has the keys of the rows that Options.DoneIf left out. The items still name them as prerequisites.
	Done keynames.Set

	Skipped    []Skipped    // what was left out of a folder
	Repeated   int          // the rows that Options.SharedKeys left out
	identities keynames.Set // with Options.SharedKeys, each row's key followed by the hash of its value

	records *spool.Spool // an encoded item for each row, done or not
	ends    []int64      // the offset at which each record ends, after a leading 0
	lines   []uint32     // the line in which each row starts
	rows    []uint32     // the row of each item
}

// Len counts the items.
func (f *File) Len() int { return len(f.rows) }

// Line returns the line in which an item's row starts.
func (f *File) Line(i int) int { return int(f.lines[f.rows[i]]) }

// Item returns a new copy of an item.
func (f *File) Item(i int) (*boardpb.Item, error) { return f.row(int(f.rows[i])) }

// Find returns the index of the item with a key and a value, in any JSON spelling of that value. It needs Options.SharedKeys.
func (f *File) Find(key string, value []byte) (i int, found bool) {
	row, isRow := f.identities.Find(Identity(key, value))
	i, found = slices.BinarySearch(f.rows, uint32(row))
	return i, isRow && found
}

// Identity is equal for two values under one key if they are the same in any JSON spelling.
func Identity(key string, value []byte) string { return key + hash([]byte(canonical(value))) }

// Close frees the items.
func (f *File) Close() { f.records.Close() }

func (f *File) row(n int) (*boardpb.Item, error) {
	record, err := f.records.Record(f.ends[n], f.ends[n+1])
	if err != nil {
		return nil, diskError(err)
	}
	item := &boardpb.Item{}
	return item, proto.Unmarshal(record, item)
}

func diskError(cause error) error {
	return fmt.Errorf("reading the rows back from a temporary file: %w; set %s to another folder", cause, spool.DirVariable())
}

// store appends the record of the next row.
func (r *reader) store(item *boardpb.Item) (err error) {
	r.record, err = proto.MarshalOptions{}.MarshalAppend(r.record[:0], item)
	r.file.records.Append(r.record)
	r.file.ends = append(r.file.ends, r.file.records.Size())
	return err
}

// rewrite replaces the record of each row with what change makes of it.
func (r *reader) rewrite(change func(line int, item *boardpb.Item) error) error {
	old := r.file // a copy, which keeps the old records
	defer old.Close()
	r.file.records = r.newSpool()
	r.file.ends = make([]int64, 1, len(old.ends)) // only the leading 0
	for n, line := range old.lines {
		item, err := old.row(n)
		if err == nil {
			err = change(int(line), item)
		}
		if err == nil {
			err = r.store(item)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// closeSpools frees all spools but that of the items.
func (r *reader) closeSpools() {
	for _, s := range r.spools {
		if s != r.file.records {
			s.Close()
		}
	}
}
