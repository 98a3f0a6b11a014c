package fsm

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// decode makes a batch of an entry's bytes. What most entries are full of is read by hand, and gives the
// message that proto.Unmarshal gives, as a fuzz test proves; the commands of one caller share the texts
// that name it. Whatever is not plainly of that kind is left to proto.Unmarshal.
func (d *decoder) decode(data []byte) (*boardpb.Batch, error) {
	batch := &boardpb.Batch{Commands: d.commands[:0]}
	if d.batch(data, batch) {
		d.commands = batch.Commands
		return batch, nil
	}
	batch = &boardpb.Batch{}
	return batch, proto.Unmarshal(data, batch)
}

// decoder remembers what the command before had, since the next one has mostly the same, and the
// memory of commands that were applied.
type decoder struct {
	actorBytes []byte
	actor      *boardpb.Actor
	board      string
	life       string // the incarnation of the board
	commands   []*boardpb.Command
	room       []*slot
	used       int // of them
	steps      stepDecoder
	posts      postDecoder
}

// slot is the memory of one command of the most frequent kinds.
type slot struct {
	command boardpb.Command
	set     boardpb.Set
	opSet   boardpb.Command_Set
	add     boardpb.Append
	opAdd   boardpb.Command_Append
	done    completion
	work    workBatchSlot
}

// completion is the memory of a Complete and of its claim. That claim never waits, so the state does not keep it.
type completion struct {
	op         boardpb.Command_Complete
	complete   boardpb.Complete
	next       boardpb.ClaimNext
	durationMs int64
	pattern    string // outlives the command, since the next one mostly has the same
}

// slotsKept bounds what is kept after an entry with very many commands.
const slotsKept = 1024

func (d *decoder) slot() *slot {
	if d.used == len(d.room) {
		d.room = append(d.room, new(slot))
	}
	d.used++
	return d.room[d.used-1]
}

// release takes back the commands of the last batch, which nobody may look at any more: what the state
// keeps of a command are texts, values and messages below it, which are never used again.
func (d *decoder) release() {
	for _, s := range d.room[:d.used] {
		s.command.Reset()
		s.set.Reset()
		s.add.Reset()
		s.work.batch.Steps = nil
		if s.done.op.Complete != nil {
			s.done = completion{pattern: s.done.pattern}
		}
	}
	d.steps.release()
	d.posts.release()
	clear(d.commands)
	if d.used = 0; len(d.room) > slotsKept {
		d.room, d.commands = slices.Clone(d.room[:slotsKept]), nil // and the others go
	}
}

func (d *decoder) batch(b []byte, to *boardpb.Batch) bool {
	for len(b) > 0 {
		f, rest, ok := next(b)
		if !ok {
			return false
		}
		b = rest
		switch {
		case f.is(1, protowire.VarintType):
			to.Format = uint32(f.number)
		case f.is(2, protowire.BytesType) && to.Stamp == nil:
			to.Stamp = &boardpb.Stamp{}
			if proto.Unmarshal(f.bytes, to.Stamp) != nil {
				return false
			}
		case f.is(3, protowire.BytesType):
			s := d.slot()
			c := &s.command
			if !d.command(f.bytes, s) {
				if c = new(boardpb.Command); proto.Unmarshal(f.bytes, c) != nil {
					return false
				}
			}
			to.Commands = append(to.Commands, c)
		default:
			return false
		}
	}
	return true
}

// command reads one whose fields come once and in the order of their numbers, as every encoder
// writes them. The leader writes entropy behind the rest; of a number the last one counts.
func (d *decoder) command(b []byte, s *slot) bool {
	c, last := &s.command, protowire.Number(0)
	for len(b) > 0 {
		f, rest, ok := next(b)
		if !ok || f.num != 9 && (f.num <= last || c.Op != nil) {
			return false
		}
		b, last = rest, f.num
		switch {
		case f.is(1, protowire.BytesType):
			c.Board, ok = same(&d.board, f.bytes)
		case f.is(2, protowire.BytesType):
			c.Actor, ok = d.caller(f.bytes)
		case f.is(3, protowire.BytesType):
			c.Loop, ok = d.steps.loop(f.bytes)
		case f.is(4, protowire.VarintType):
			c.Seq = f.number
		case f.is(5, protowire.VarintType):
			c.Floor = f.number
		case f.is(6, protowire.BytesType):
			c.IdempotencyKey, ok = text(f.bytes)
		case f.is(7, protowire.BytesType):
			c.CallId, ok = text(f.bytes)
		case f.is(8, protowire.BytesType):
			c.Incarnation, ok = same(&d.life, f.bytes)
		case f.is(9, protowire.VarintType):
			c.Entropy = f.number
		case f.is(12, protowire.BytesType):
			c.WithReport = new(boardpb.Report)
			ok = proto.Unmarshal(f.bytes, c.WithReport) == nil
		case f.is(13, protowire.VarintType):
			c.TakesAttachments = f.number != 0
		case f.is(15, protowire.BytesType):
			c.Trace = new(boardpb.TraceContext)
			ok = proto.Unmarshal(f.bytes, c.Trace) == nil
		case f.is(53, protowire.BytesType):
			ok = d.posts.txn(f.bytes, c)
		case f.is(64, protowire.BytesType):
			s.done.op.Complete, c.Op = &s.done.complete, &s.done.op
			ok = s.done.decode(f.bytes, &d.steps.keys)
		case f.is(70, protowire.BytesType):
			ok = d.posts.enqueue(f.bytes, c)
		case f.is(183, protowire.BytesType):
			c.Op, ok = &s.work.op, d.steps.batch(f.bytes, &s.work)
		case f.kind == protowire.BytesType && f.num != 9:
			ok = s.op(f.num, f.bytes)
		default:
			return false
		}
		if !ok {
			return false
		}
	}
	return true
}

// op reads the operations that come most often.
func (s *slot) op(num protowire.Number, b []byte) bool {
	c := &s.command
	switch num {
	case 41:
		o := &boardpb.Command_LoopKeepalive{LoopKeepalive: &boardpb.LoopKeepalive{}}
		c.Op = o
		return proto.Unmarshal(b, o.LoopKeepalive) == nil
	case 50:
		s.opSet.Set, c.Op = &s.set, &s.opSet
		return decodeSet(b, &s.set)
	case 51:
		s.opAdd.Append, c.Op = &s.add, &s.opAdd
		return decodeAppend(b, &s.add)
	case 60:
		o := &boardpb.Command_Claim{Claim: &boardpb.Claim{}}
		c.Op = o
		return proto.Unmarshal(b, o.Claim) == nil
	case 61:
		o := &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{}}
		c.Op = o
		return proto.Unmarshal(b, o.ClaimNext) == nil
	case 62:
		o := &boardpb.Command_Heartbeat{Heartbeat: &boardpb.Heartbeat{}}
		c.Op = o
		return proto.Unmarshal(b, o.Heartbeat) == nil
	case 63:
		o := &boardpb.Command_Release{Release: &boardpb.Release{}}
		c.Op = o
		return proto.Unmarshal(b, o.Release) == nil
	}
	return false
}

func (d *decoder) caller(b []byte) (*boardpb.Actor, bool) {
	if d.actor == nil || !bytes.Equal(d.actorBytes, b) {
		actor := &boardpb.Actor{}
		if proto.Unmarshal(b, actor) != nil {
			return nil, false
		}
		d.actor, d.actorBytes = actor, bytes.Clone(b)
	}
	return d.actor, true
}

func decodeSet(b []byte, o *boardpb.Set) bool {
	return inOrder(b, func(f field) (ok bool) {
		switch ok = true; {
		case f.is(1, protowire.BytesType):
			o.Key, ok = text(f.bytes)
		case f.is(2, protowire.BytesType):
			o.Value = slices.Clip(f.bytes) // the state copies what it keeps
		case f.is(3, protowire.VarintType):
			o.IfVersion = f.number
		case f.is(4, protowire.VarintType):
			o.Overwrite = f.number != 0
		case f.is(5, protowire.VarintType):
			o.Generation = f.number
		case f.is(6, protowire.BytesType):
			o.Source, ok = text(f.bytes)
		case f.is(10, protowire.BytesType):
			o.Summary, ok = text(f.bytes)
		default:
			return false
		}
		return ok
	})
}

func decodeAppend(b []byte, o *boardpb.Append) bool {
	return inOrder(b, func(f field) (ok bool) {
		switch ok = true; {
		case f.is(1, protowire.BytesType):
			o.Key, ok = text(f.bytes)
		case f.is(2, protowire.BytesType):
			o.Value = slices.Clip(f.bytes) // the state copies what it keeps
		case f.is(3, protowire.VarintType):
			o.Generation = f.number
		case f.is(4, protowire.BytesType):
			o.Source, ok = text(f.bytes)
		case f.is(8, protowire.BytesType):
			o.Summary, ok = text(f.bytes)
		case f.is(9, protowire.VarintType):
			o.Unique = f.number != 0
		default:
			return false
		}
		return ok
	})
}

func (c *completion) decode(b []byte, keys *state.Texts) bool {
	o := &c.complete
	return inOrder(b, func(f field) (ok bool) {
		switch ok = true; {
		case f.is(1, protowire.BytesType):
			o.Key, ok = keys.Of(f.bytes), utf8.Valid(f.bytes)
		case f.is(2, protowire.VarintType):
			o.Generation = f.number
		case f.is(3, protowire.BytesType):
			o.Result = slices.Clip(f.bytes)
		case f.is(4, protowire.BytesType):
			o.ResultsKey, ok = text(f.bytes)
		case f.is(6, protowire.BytesType):
			o.Next, ok = &c.next, c.decodeNext(f.bytes)
		default:
			return false
		}
		return ok
	})
}

func (c *completion) decodeNext(b []byte) bool {
	return inOrder(b, func(f field) (ok bool) {
		switch ok = true; {
		case f.is(1, protowire.BytesType):
			c.next.Pattern, ok = same(&c.pattern, f.bytes)
		case f.is(2, protowire.VarintType):
			c.durationMs, c.next.DurationMs = int64(f.number), &c.durationMs
		case f.is(6, protowire.VarintType):
			c.next.MaxAttempts = uint32(f.number)
		case f.is(7, protowire.VarintType):
			c.next.TimeLimitMs = int64(f.number)
		default:
			return false
		}
		return ok
	})
}

// inOrder gives the fields of a message to take, which must come once and in the order of their numbers.
func inOrder(b []byte, take func(f field) bool) bool {
	last := protowire.Number(0)
	for len(b) > 0 {
		f, rest, ok := next(b)
		if !ok || f.num <= last || !take(f) {
			return false
		}
		b, last = rest, f.num
	}
	return true
}

// field is one field as it stands in the bytes.
type field struct {
	num    protowire.Number
	kind   protowire.Type
	number uint64 // of a varint
	bytes  []byte // of a field with a length
}

func (f *field) is(num protowire.Number, kind protowire.Type) bool {
	return f.num == num && f.kind == kind
}

// next reads a field that is a number or has a length; ok is false for any other, and for a broken one.
func next(b []byte) (f field, rest []byte, ok bool) {
	if len(b) >= 2 && b[0]|b[1] < 0x80 && b[0] >= 1<<3 { // most tags, and most numbers and lengths, take one byte
		f.num, f.kind = protowire.Number(b[0]>>3), protowire.Type(b[0]&7)
		switch end := 2 + int(b[1]); {
		case f.kind == protowire.VarintType:
			f.number = uint64(b[1])
			return f, b[2:], true
		case f.kind == protowire.BytesType && end <= len(b):
			f.bytes = b[2:end]
			return f, b[end:], true
		}
	}
	num, kind, n := protowire.ConsumeTag(b)
	if n < 0 {
		return f, nil, false
	}
	f.num, f.kind, b = num, kind, b[n:]
	switch kind {
	case protowire.VarintType:
		f.number, n = protowire.ConsumeVarint(b)
	case protowire.BytesType:
		f.bytes, n = protowire.ConsumeBytes(b)
	default:
		return f, nil, false
	}
	if n < 0 {
		return f, nil, false
	}
	return f, b[n:], true
}

// text is false for what is not UTF-8, as no text of a message may be.
func text(b []byte) (string, bool) { return string(b), utf8.Valid(b) }

// same is text, which the last one is taken for if it has the same bytes.
func same(last *string, b []byte) (string, bool) {
	if *last != string(b) {
		if !utf8.Valid(b) {
			return "", false
		}
		*last = string(b)
	}
	return *last, true
}
