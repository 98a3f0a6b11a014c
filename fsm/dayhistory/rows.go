package dayhistory

import (
	"encoding/binary"
	"iter"

	boardpb "raftboard/fsm/pb"
)

// The size of the history is a rule of feature level 5.
const (
	MinuteMs  = 60_000
	Minutes   = 24 * 60
	MaxSeries = 32
	MaxBytes  = Minutes * Columns * binary.MaxVarintLen64 // of the rows of one series
)

// The columns of a Row.
const (
	Minute = iota // the end of the minute, in minutes since 1970
	Posted
	Done
	Failed
	Parked
	Cancelled
	Waiting // by how much the number of waiting items has changed
	Held    // by how much the number of held items has changed
	Columns
)

// Row is one minute of a series.
type Row [Columns]int64

// MinuteOf is the minute that contains a time. It rounds up, because a minute is named by its end.
func MinuteOf(wallMs int64) int64 { return (wallMs + MinuteMs - 1) / MinuteMs }

// ColumnOf is the column that counts a kind of event, or 0.
func ColumnOf(kind boardpb.Kind) int {
	switch kind {
	case boardpb.Kind_KIND_POST:
		return Posted
	case boardpb.Kind_KIND_COMPLETE:
		return Done
	case boardpb.Kind_KIND_FAIL, boardpb.Kind_KIND_LEASE_EXPIRED:
		return Failed
	case boardpb.Kind_KIND_PARK:
		return Parked
	case boardpb.Kind_KIND_CANCEL:
		return Cancelled
	}
	return 0
}

// Rows yields the rows of a series, the oldest first. A series stores its newest row as numbers, and the earlier ones as
// varints.
func Rows(earlier []byte, newest []int64) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		for rest := earlier; len(rest) > 0; {
			var row Row
			for i := range row {
				value, n := binary.Varint(rest)
				if n <= 0 { // only a forged backup has such bytes
					return
				}
				row[i], rest = value, rest[n:]
			}
			if !yield(row) {
				return
			}
		}
		yield(Row(newest))
	}
}

// DayBefore encodes, in the form that Rows reads, those rows that lie within the 24 hours before a minute.
func DayBefore(minute int64, rows iter.Seq[Row]) (earlier []byte) {
	next := minute - Minutes // the earliest minute that the next row may have, so the rows stay in strict order
	for row := range rows {
		if next <= row[Minute] && row[Minute] < minute {
			next = row[Minute] + 1
			for _, value := range row {
				earlier = binary.AppendVarint(earlier, value)
			}
		}
	}
	return earlier
}
