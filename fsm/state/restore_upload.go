package state

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
)

// A restore uploads a backup in parts, which the cluster stores until the last one has come. A backup spells out the lists
// and texts that the states of a lease or a phase share in memory, so it can be many times as large as its board. The
// cluster therefore stores an upload in a compact form.
//
// In that form, each stored part holds the records that end in it. A record is a list of pieces and then a 0. All numbers are
// uvarints. A piece is either the number 2n followed by n literal bytes, or the number 2n+1 followed by the offset at which the
// previous record has the n bytes.
//
// Part 0 is called the carry. It holds the last whole record as it was sent, and behind it the beginning of the next record.
//
// The memory budget counts the stored bytes and the digest covers them, so all nodes must produce exactly the same bytes. A
// compression library could not promise that.
const (
	carryPart        = 0
	maxRecordBytes   = 8 << 20
	compactFromBytes = 256 // a shorter record is stored as it is
)

var errLongRecord = errors.New("it has a record of more than 8 MiB")

// storedPart is a part of an upload. If apart is set, the data is not in the message but in the store of large values.
type storedPart struct {
	*boardpb.RestorePart
	apart *values.Ref
}

func (s *State) storePart(p *boardpb.RestorePart) storedPart {
	// The carry always stays in memory, because the next part replaces it.
	if p.Part == carryPart || !s.storeTakes(len(p.Data)) {
		return storedPart{RestorePart: p}
	}
	return storedPart{partWithData(p, nil), s.values.Put(p.Data)}
}

func (p storedPart) whole() *boardpb.RestorePart {
	if p.apart == nil {
		return p.RestorePart
	}
	return partWithData(p.RestorePart, p.apart.Bytes())
}

func partWithData(p *boardpb.RestorePart, data []byte) *boardpb.RestorePart {
	return &boardpb.RestorePart{Restore: p.Restore, Part: p.Part, Data: data, Total: p.Total, TMs: p.TMs,
		DataSha256: p.DataSha256, StoredBytes: p.StoredBytes, BookkeepingBytes: p.BookkeepingBytes}
}

func (e *encoder) storedPart(board string, p storedPart) Sum { return e.restorePart(board, p.whole()) }

func (b *board) carry() *boardpb.RestorePart {
	p, _ := partTable.on(b).get(numberKey(carryPart))
	return p.RestorePart
}

// uploadBytes is what all parts up to this one count against the memory or the disk budget: never more than was sent.
func uploadBytes(p *boardpb.RestorePart) uint64 {
	return min(cmp.Or(p.GetStoredBytes(), p.GetTotal()), p.GetTotal())
}

// RepeatsPart tells whether a part is the newest one again.
func (x *Txn) RepeatsPart(o *boardpb.RestorePart) bool {
	last := x.Part()
	if last == nil || o.Restore != last.Restore || o.Part != last.Part {
		return false
	}
	if len(last.DataSha256) == 0 {
		stored, _ := partTable.on(x.s.boards[ClusterBoard]).get(numberKey(last.Part))
		return bytes.Equal(o.Data, stored.whole().Data)
	}
	sum := sha256.Sum256(o.Data)
	return bytes.Equal(sum[:], last.DataSha256)
}

// AddPart stages the next part of a restore. After an error, which may be a BudgetError, nothing is staged.
func (x *Txn) AddPart(o *boardpb.RestorePart) error {
	last, carry := x.Part(), x.b.carry()
	p := &boardpb.RestorePart{Restore: o.Restore, Part: o.Part, Data: o.Data, Total: last.GetTotal() + uint64(len(o.Data)), TMs: x.T()}
	// An upload keeps the form that it began with. Only a compact upload has a carry.
	beginsCompact := carry == nil && last == nil && !storesUploadsAsSent(x)
	if carry != nil || beginsCompact {
		rest, err := compactPart(p, last, carry.GetData())
		if err != nil {
			return err
		}
		carry = &boardpb.RestorePart{Restore: o.Restore, Part: carryPart, Data: rest, TMs: p.TMs}
	}
	if err := x.s.uploadFits(last, p, carry); err != nil {
		return err
	}
	if carry != nil {
		x.PutPart(carry)
	}
	x.PutPart(p)
	return nil
}

// compactPart gives the part p its compact form. last is the part before it, and carried is the data of the carry. It returns the
// data of the next carry.
func compactPart(p, last *boardpb.RestorePart, carried []byte) (rest []byte, err error) {
	sum := sha256.Sum256(p.Data)
	p.DataSha256 = sum[:]
	p.BookkeepingBytes = last.GetBookkeepingBytes()
	var out []byte
	before := firstRecord(carried)                         // the record that was stored last
	stream := slices.Concat(carried, p.Data)[len(before):] // the bytes that are not stored yet
	for {
		if size, n := binary.Uvarint(stream); n < 0 || size > maxRecordBytes {
			return nil, errLongRecord
		}
		record := firstRecord(stream)
		if record == nil {
			break
		}
		from := len(out)
		kind, fields := contentsOf(record)
		if kind == sharingRecord && len(record) >= compactFromBytes {
			out = appendDifference(out, before, record, fields)
		} else {
			out = appendLiteral(out, record)
		}
		out = append(out, 0) // a 0 ends the record
		if kind != contentRecord {
			p.BookkeepingBytes += uint64(len(out) - from)
		}
		before = record
		stream = stream[len(record):]
	}
	p.Data = bytes.Clone(out)
	rest = slices.Concat(before, stream)
	// The new carry replaces the old one, so the old one's bytes no longer count.
	p.StoredBytes = last.GetStoredBytes() - uint64(len(carried)) + uint64(len(out)+len(rest))
	return rest, nil
}

// firstRecord is the first record of a stream with the length in front of it, or nil if it is not whole.
func firstRecord(stream []byte) []byte {
	if _, n := protowire.ConsumeBytes(stream); n > 0 {
		return stream[:n]
	}
	return nil
}

type uploadedKind int

const (
	contentRecord     uploadedKind = iota // once restored, it counts against the memory budget with all its bytes
	bookkeepingRecord                     // it may have more bytes in the backup than it counts for once restored
	sharingRecord                         // a bookkeeping record that shares most of its bytes with the record before
)

// span is a range of bytes of a record.
type span struct{ from, to int }

// contentsOf finds the message that an encoded SnapshotRecord holds. It accepts any bytes, because the restore checks them later.
func contentsOf(record []byte) (kind uploadedKind, fields span) {
	_, width := binary.Uvarint(record)
	eachField(record, span{width, len(record)}, func(field span) {
		number, typ, n := protowire.ConsumeTag(record[field.from:])
		arm := recordArms.Fields().ByNumber(number)
		if arm == nil || typ != protowire.BytesType {
			return
		}
		switch arm.Name() {
		case "lease", "phase", "phase_state", "past_phase":
			kind = sharingRecord
		case "loop", "kept", "event", "audit", "readers", "read_pair", "wait", "member", "file_seen", "conflict",
			"attempt_log", "item_counts", "failure_streak", "pattern_runs", "ancestry", "group_turn":
			kind = bookkeepingRecord
		default:
			return
		}
		message, _ := protowire.ConsumeBytes(record[field.from+n:])
		fields = span{field.to - len(message), field.to}
	})
	return kind, fields
}

// eachField calls each for the protobuf fields in a range, up to the first that is damaged.
func eachField(record []byte, in span, each func(field span)) {
	for at := in.from; at < in.to; {
		_, _, n := protowire.ConsumeField(record[at:in.to])
		if n < 0 {
			return
		}
		each(span{at, at + n})
		at += n
	}
}

func appendLiteral(out, text []byte) []byte {
	if len(text) == 0 {
		return out
	}
	return append(binary.AppendUvarint(out, 2*uint64(len(text))), text...)
}

// appendDifference writes the pieces of a record. It refers to the record before for each run of fields that both have.
func appendDifference(out, before, record []byte, fields span) []byte {
	offsets := map[string]int{} // where the record before has each of its fields, by the field's bytes
	_, earlier := contentsOf(before)
	eachField(before, earlier, func(field span) { offsets[sharedString(before[field.from:field.to])] = field.from })
	written := 0 // the bytes of record that out already covers
	eachField(record, fields, func(field span) {
		if field.from < written {
			return
		}
		offset, found := offsets[string(record[field.from:field.to])]
		if !found {
			return
		}
		// Extend the match over the following fields, for as long as the record before goes on with the same bytes.
		end := field.to
		for {
			_, _, n := protowire.ConsumeField(record[end:fields.to])
			if n < 0 || !bytes.HasPrefix(before[offset+end-field.from:], record[end:end+n]) {
				break
			}
			end += n
		}
		out = appendLiteral(out, record[written:field.from])
		out = binary.AppendUvarint(out, 2*uint64(end-field.from)+1)
		out = binary.AppendUvarint(out, uint64(offset))
		written = end
	})
	return appendLiteral(out, record[written:])
}

// uploaded returns the bytes of the restore that is under way, as they were sent.
func (b *board) uploaded() io.Reader {
	var parts []io.Reader
	carry, records := b.carry(), new(lastRecords)
	partTable.on(b).scan(func(_ string, r *Record[storedPart]) bool {
		p := r.newest()
		open := func() io.Reader {
			if carry == nil {
				return bytes.NewReader(p.whole().Data)
			}
			return &compactReader{pieces: reader{b: p.whole().Data}, lastRecords: records}
		}
		if p.Part != carryPart {
			parts = append(parts, &lazyReader{open: open})
		}
		return true
	})
	// The upload ends with the unfinished record that the carry holds behind its whole one.
	rest := carry.GetData()
	return io.MultiReader(append(parts, bytes.NewReader(rest[len(firstRecord(rest)):]))...)
}

// lazyReader holds the data of a part only while it is being read.
type lazyReader struct {
	open   func() io.Reader
	opened io.Reader
}

func (r *lazyReader) Read(to []byte) (int, error) {
	if r.opened == nil {
		r.opened = r.open()
	}
	n, err := r.opened.Read(to)
	if errors.Is(err, io.EOF) {
		r.opened = bytes.NewReader(nil)
	}
	return n, err
}

// lastRecords holds the two records that were decoded last. The readers of all parts share it, because the first record of a part
// may refer to the last one of the part before.
type lastRecords struct{ before, record []byte }

// compactReader undoes compactPart, one record at a time.
type compactReader struct {
	*lastRecords
	pieces reader
	unread []byte
}

func (c *compactReader) Read(to []byte) (int, error) {
	if r := &c.pieces; len(c.unread) == 0 {
		if !r.more() {
			return 0, io.EOF
		}
		c.before, c.record = c.record, c.before[:0]
		for piece := r.u64(); piece != 0; piece = r.u64() {
			if n := int(piece / 2); piece%2 == 0 {
				c.record = append(c.record, r.b[r.at:][:n]...) // n literal bytes
				r.at += n
			} else {
				c.record = append(c.record, c.before[r.u64():][:n]...) // n bytes of the previous record
			}
		}
		c.unread = c.record
	}
	n := copy(to, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
