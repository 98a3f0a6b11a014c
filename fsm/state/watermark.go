package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

var watermarkTable = new(plainTable[*boardpb.Watermark]) // constant: by participant and conversation

func keyOfWatermark(v *boardpb.Watermark) string { return watermarkKey(v.Principal, v.Desk, v.Thread) }

// Limits of what is kept of one participant (SPEC TR-23).
const (
	MaxConversations = 64
	MaxPresent       = 64 // messages behind a watermark that are known as well
)

// WatermarkBytes is what a watermark counts for against the board's cap, however many messages it
// holds: so nobody who was shown something new meets a full board.
const WatermarkBytes = 1024

func watermarkKey(principal, desk string, thread uint64) string {
	return principal + "\x00" + desk + "\x00" + revKey(thread, "")
}

// Watermark is up to where a participant was shown a conversation, or nil.
func (x *Txn) Watermark(principal, desk string, thread uint64) *boardpb.Watermark {
	w, _ := lookup(x, watermarkTable, watermarkKey(principal, desk, thread))
	return w
}

// PutWatermark keeps a watermark; DropWatermark forgets one that there is.
func (x *Txn) PutWatermark(w *boardpb.Watermark) {
	key := watermarkKey(w.Principal, w.Desk, w.Thread)
	if _, known := lookup(x, watermarkTable, key); !known {
		x.head.liveBytes += WatermarkBytes
	}
	watermarkTable.put(x, key, w, false)
}

func (x *Txn) DropWatermark(w *boardpb.Watermark) {
	x.head.liveBytes -= WatermarkBytes
	watermarkTable.put(x, watermarkKey(w.Principal, w.Desk, w.Thread), nil, true)
}

// Watermarks are those that a participant had before this Txn, by desk and thread.
func (x *Txn) Watermarks(principal string) (all []*boardpb.Watermark) {
	from := principal + "\x00"
	watermarkTable.on(x.b).index.Ascend(from, func(key string, r *Record[*boardpb.Watermark]) bool {
		if !strings.HasPrefix(key, from) {
			return false
		}
		all = append(all, r.newest())
		return true
	})
	return all
}

// Watermarks are those of a participant, by desk and thread.
func (b *Board) Watermarks(principal string) (all []*boardpb.Watermark) {
	from := principal + "\x00"
	watermarkTable.in(b.published).ascend(from, b.at, func(key string, w *boardpb.Watermark) bool {
		if !strings.HasPrefix(key, from) {
			return false
		}
		all = append(all, w)
		return true
	})
	return all
}

func (e *encoder) watermark(board string, v *boardpb.Watermark) Sum {
	e.start('w', board)
	e.str(v.Principal)
	e.str(v.Desk)
	e.u64s([]uint64{v.Thread, v.Sequence})
	e.u64s(v.PresentAbove)
	e.u64(v.Version)
	return e.sum()
}
