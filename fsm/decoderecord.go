package fsm

import (
	"google.golang.org/protobuf/encoding/protowire"

	boardpb "raftboard/fsm/pb"
)

// recordDecoder makes records of a snapshot's bytes. Most of a large one is entries and changes, which are read
// by hand, as decoder does with commands. Records share the texts that name the same thing.
type recordDecoder struct {
	key   string // of the entry before: the versions of a key come together
	names map[string]string
}

func newRecordDecoder() *recordDecoder { return &recordDecoder{names: map[string]string{}} }

// namesKept bounds how many names are remembered.
const namesKept = 4096

// recordSlot is the memory of one record.
type recordSlot struct {
	record   boardpb.SnapshotRecord
	entry    boardpb.SnapshotRecord_Entry
	event    boardpb.SnapshotRecord_Event
	happened boardpb.Event // used again: no state keeps one
}

// decode makes a record in a slot that may have held another one.
func (d *recordDecoder) decode(body []byte, s *recordSlot) error {
	if d.common(body, s) {
		return nil
	}
	return unmarshal(body, &s.record)
}

// common reads a record of an entry or an event; it is false for any other.
func (d *recordDecoder) common(b []byte, s *recordSlot) bool {
	s.record.Reset()
	return inOrder(b, func(f field) (ok bool) {
		switch {
		case f.is(1, protowire.BytesType):
			s.record.Board, ok = d.name(f.bytes)
		case f.is(3, protowire.BytesType):
			s.entry.Entry = &boardpb.Entry{}
			s.record.Record, ok = &s.entry, d.version(f.bytes, s.entry.Entry)
		case f.is(7, protowire.BytesType):
			s.happened.Reset()
			s.event.Event = &s.happened
			s.record.Record, ok = &s.event, d.happened(f.bytes, &s.happened)
		}
		return ok
	}) && s.record.Record != nil
}

func (d *recordDecoder) version(b []byte, e *boardpb.Entry) bool {
	return inOrder(b, func(f field) (ok bool) {
		switch ok = true; {
		case f.is(1, protowire.BytesType):
			e.Key, ok = same(&d.key, f.bytes)
		case f.is(2, protowire.VarintType):
			e.Version = f.number
		case f.is(3, protowire.BytesType):
			e.Value = append([]byte(nil), f.bytes...)
		case f.is(4, protowire.VarintType):
			e.Deleted = f.number != 0
		case f.is(5, protowire.BytesType):
			e.Author, ok = d.name(f.bytes)
		case f.is(6, protowire.BytesType):
			e.ActingFor, ok = d.name(f.bytes)
		case f.is(7, protowire.BytesType):
			e.Loop, ok = d.name(f.bytes)
		case f.is(8, protowire.VarintType):
			e.TMs = int64(f.number)
		case f.is(9, protowire.VarintType):
			e.WallMs = int64(f.number)
		case f.is(10, protowire.VarintType):
			e.Rev = f.number
		case f.is(11, protowire.BytesType):
			e.Source, ok = text(f.bytes)
		case f.is(12, protowire.VarintType):
			e.Generation = f.number
		case f.is(13, protowire.VarintType):
			e.Late = f.number != 0
		case f.is(16, protowire.BytesType):
			e.Summary, ok = text(f.bytes)
		case f.is(17, protowire.BytesType):
			e.Execution, ok = d.name(f.bytes)
		case f.is(18, protowire.VarintType):
			e.First = f.number != 0
		case f.is(19, protowire.VarintType):
			e.Appended = f.number != 0
		case f.is(20, protowire.VarintType):
			e.Keep = f.number != 0
		default:
			return false
		}
		return ok
	})
}

func (d *recordDecoder) happened(b []byte, ev *boardpb.Event) bool {
	return inOrder(b, func(f field) (ok bool) {
		if f.kind == protowire.BytesType {
			switch f.num {
			case 6:
				ev.Author, ok = d.name(f.bytes)
			case 7:
				ev.ActingFor, ok = d.name(f.bytes)
			case 8:
				ev.Loop, ok = d.name(f.bytes)
			case 10:
				ev.IdempotencyKey, ok = text(f.bytes)
			case 12:
				ev.Key, ok = text(f.bytes)
			case 20:
				ev.Holder, ok = d.name(f.bytes)
			case 25:
				ev.Execution, ok = d.name(f.bytes)
			}
			return ok
		}
		switch f.num {
		case 1:
			ev.Rev = f.number
		case 2:
			ev.Sub = uint32(f.number)
		case 3:
			ev.TMs = int64(f.number)
		case 4:
			ev.WallMs = int64(f.number)
		case 5:
			ev.Kind = boardpb.Kind(f.number)
		case 9:
			ev.Seq = f.number
		case 11:
			ev.Surface = boardpb.Surface(f.number)
		case 13:
			ev.Version = f.number
		case 14:
			ev.PriorVersion = f.number
		case 15:
			ev.Generation = f.number
		case 21:
			ev.PriorGeneration = f.number
		default:
			return false
		}
		return true
	})
}

// name is a text that many records have: a board, a principal, a loop.
func (d *recordDecoder) name(b []byte) (string, bool) {
	if name, known := d.names[string(b)]; known {
		return name, true
	}
	name, ok := text(b)
	if len(d.names) >= namesKept {
		clear(d.names)
	}
	if ok {
		d.names[name] = name
	}
	return name, ok
}
