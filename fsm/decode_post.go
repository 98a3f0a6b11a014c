package fsm

import (
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// postDecoder decodes by hand the two commands that post many items: an Enqueue, and a txn of sets. It reuses the memory of
// the items and sets for the next log entry. Field numbers in this file are those of board.proto. An item or a set that the
// fast path does not know goes to proto.Unmarshal.
type postDecoder struct {
	items reused[boardpb.Item]
	sets  reused[setSlot]
	keys  state.Texts // allocates the items' keys, which are short-lived because the state copies them
}

// setSlot is the memory of one set in a txn: op points to arm, which points to set.
type setSlot struct {
	op  boardpb.TxnOp
	arm boardpb.TxnOp_Set
	set boardpb.Set
}

// reused is a pool of values. next hands out a zero value, which is valid until release.
type reused[T any] struct {
	room []*T // all values of the pool
	used int  // how many of them, from the start, have been handed out
}

func (r *reused[T]) next() *T {
	if r.used == len(r.room) {
		r.room = append(r.room, new(T))
	}
	r.used++
	return r.room[r.used-1]
}

func (r *reused[T]) release() {
	for _, v := range r.room[:r.used] {
		*v = *new(T)
	}
	r.used = 0
	if len(r.room) > slotsKept {
		r.room = slices.Clone(r.room[:slotsKept])
	}
}

func (d *postDecoder) release() {
	d.items.release()
	d.sets.release()
}

// eachMember decodes the bytes b into the message to, except for the repeated field with the number num. It passes each element
// of that field to take instead. It returns false if b is malformed, or if take returns false.
func eachMember(b []byte, num protowire.Number, to proto.Message, take func([]byte) bool) bool {
	for len(b) > 0 {
		f, rest, ok := next(b)
		switch {
		case !ok: // b is malformed
		case f.is(num, protowire.BytesType):
			ok = take(f.bytes)
		default:
			ok = proto.UnmarshalOptions{Merge: true}.Unmarshal(b[:len(b)-len(rest)], to) == nil
		}
		b = rest
		if !ok {
			return false
		}
	}
	return true
}

func (d *postDecoder) enqueue(b []byte, c *boardpb.Command) bool {
	o := new(boardpb.Enqueue)
	c.Op = &boardpb.Command_Enqueue{Enqueue: o}
	return eachMember(b, 1, o, func(b []byte) bool {
		item := d.items.next()
		o.Items = append(o.Items, item)
		return d.item(b, item) || proto.Unmarshal(b, item) == nil
	})
}

// item is the fast path for one item. It returns false if it cannot decode b, as when b has a field that it does not know.
func (d *postDecoder) item(b []byte, item *boardpb.Item) bool {
	return inOrder(b, func(f field) bool {
		switch {
		case f.is(1, protowire.BytesType):
			item.Key = d.keys.Of(f.bytes)
			return utf8.Valid(f.bytes)
		case f.is(2, protowire.BytesType):
			item.Value = slices.Clip(f.bytes) // the state copies what it keeps
			return true
		case f.is(3, protowire.VarintType):
			item.Priority = new(uint32(f.number))
			return true
		}
		return false
	})
}

func (d *postDecoder) txn(b []byte, c *boardpb.Command) bool {
	o := new(boardpb.Txn)
	c.Op = &boardpb.Command_Txn{Txn: o}
	return eachMember(b, 2, o, func(b []byte) bool {
		s := d.sets.next()
		s.op.Op = &s.arm
		s.arm.Set = &s.set
		o.Ops = append(o.Ops, &s.op)
		f, rest, ok := next(b)
		isOnlySet := ok && len(rest) == 0 && f.is(1, protowire.BytesType)
		return isOnlySet && decodeSet(f.bytes, &s.set) || proto.Unmarshal(b, &s.op) == nil
	})
}
