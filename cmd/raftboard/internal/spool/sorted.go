package spool

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"
)

// runLength is how many rows are sorted in memory at a time.
const runLength = 1 << 13

// Sorted keeps any number of rows, and returns them in order. The rows stay where they were written. Only their places are sorted,
// in runs that go to a second Spool and are merged for reading. So large rows need no more memory than small ones.
type Sorted[Row proto.Message] struct {
	records, runs Spool
	runEnds       []int64
	pending       []place // the next run
	runLength     int
}

// place says where a row is, and where it belongs.
type place struct {
	rank     string
	from, to int64
}

func comparePlaces(a, b place) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.from, b.from))
}

// NewSorted returns an empty list, which the caller must close.
func NewSorted[Row proto.Message](noDisk func(cause error)) *Sorted[Row] {
	return &Sorted[Row]{records: Spool{Memory: heldBytes, NoDisk: noDisk}, runs: Spool{Memory: heldBytes / 4}, runLength: runLength}
}

// Rank returns a text that sorts as the number does.
func Rank(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

// Add takes a row. Rows are sorted by rank, and those of equal rank keep their order.
func (s *Sorted[Row]) Add(rank string, row Row) error {
	record, err := proto.Marshal(row)
	if err != nil {
		return err
	}
	from := s.records.Size()
	s.records.Append(record)
	s.pending = append(s.pending, place{rank, from, s.records.Size()})
	if len(s.pending) == s.runLength {
		s.endRun()
	}
	return nil
}

// placeHead is the size of the three numbers in front of a stored rank.
const placeHead = 3 * 8

func (s *Sorted[Row]) endRun() {
	slices.SortFunc(s.pending, comparePlaces)
	var stored []byte
	for _, p := range s.pending {
		stored = stored[:0]
		for _, n := range []int64{p.from, p.to, int64(len(p.rank))} {
			stored = binary.BigEndian.AppendUint64(stored, uint64(n))
		}
		stored = append(stored, p.rank...)
		s.runs.Append(stored)
	}
	s.runEnds = append(s.runEnds, s.runs.Size())
	s.pending = s.pending[:0]
}

// run is a sorted run that is being read.
type run struct {
	first place
	rest  *bufio.Reader
}

// advance reads the run's next place, and puts the run among the others, which are sorted by theirs. It drops a run that has ended.
func (r *run) advance(others []*run) ([]*run, error) {
	var head [placeHead]byte
	if _, err := io.ReadFull(r.rest, head[:]); err == io.EOF {
		return others, nil
	} else if err != nil {
		return nil, err
	}
	number := func(i int) int64 { return int64(binary.BigEndian.Uint64(head[8*i:])) }
	rank := make([]byte, number(2))
	if _, err := io.ReadFull(r.rest, rank); err != nil {
		return nil, err
	}
	r.first = place{string(rank), number(0), number(1)}
	at, _ := slices.BinarySearchFunc(others, r, func(a, b *run) int { return comparePlaces(a.first, b.first) })
	return slices.Insert(others, at, r), nil
}

// All yields the rows in order. It may be called again. An error ends the sequence.
func (s *Sorted[Row]) All() iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		if err := s.merge(func(row Row) bool { return yield(row, nil) }); err != nil {
			var none Row
			yield(none, err)
		}
	}
}

func (s *Sorted[Row]) merge(yield func(Row) bool) (err error) {
	s.endRun()
	var runs []*run
	var start int64
	for _, end := range s.runEnds {
		r := &run{rest: bufio.NewReader(io.NewSectionReader(&s.runs, start, end-start))}
		if runs, err = r.advance(runs); err != nil {
			return err
		}
		start = end
	}
	var last place
	for len(runs) > 0 {
		next := runs[0]
		row, err := s.read(next.first, next.first.from == last.to)
		if err != nil || !yield(row) {
			return err
		}
		last = next.first
		if runs, err = next.advance(slices.Delete(runs, 0, 1)); err != nil {
			return err
		}
	}
	return nil
}

// read reads ahead only if the row follows the one before, because a jump would waste that.
func (s *Sorted[Row]) read(at place, follows bool) (row Row, err error) {
	var record []byte
	if follows {
		record, err = s.records.Record(at.from, at.to)
	} else {
		record = make([]byte, at.to-at.from)
		_, err = s.records.ReadAt(record, at.from)
	}
	if err != nil {
		return row, err
	}
	row = row.ProtoReflect().New().Interface().(Row)
	return row, proto.Unmarshal(record, row)
}

// Close frees the memory and the files.
func (s *Sorted[Row]) Close() {
	s.records.Close()
	s.runs.Close()
}
