package state

import (
	"bytes"
	"encoding/binary"
	"errors"

	boardpb "raftboard/fsm/pb"
)

// From feature level 2 on, a snapshot holds entries, leases, events and remembered results as they are stored,
// in pages. A page has four parts: a zero byte, the kind of its records, the name of their board, and the records. The name
// and each record have their length before them. The zero tells a page from a protobuf message, which never begins with one.
type recordKind byte

const (
	kindEntry  recordKind = 'E'
	kindLease  recordKind = 'L'
	kindKept   recordKind = 'K'
	kindChange recordKind = 'V'
	kindNote   recordKind = 'N'
)

// pageBytes is the size at which a page is full. A record that is larger gets a page of its own.
const pageBytes = 64 << 10

var errDamagedPage = errors.New("a page of records is damaged")

// IsPage tells whether a frame of a snapshot is a page. Any other frame is a SnapshotRecord.
func IsPage(frame []byte) bool { return len(frame) > 0 && frame[0] == 0 }

// exporter passes on the records of one board. Its methods tell whether to go on.
type exporter struct {
	board string
	each  func(*boardpb.SnapshotRecord) error
	pages func([]byte) error // takes the finished pages; if it is nil, the function each gets all records as messages
	page  []byte
	enc   encoder
	err   error

	unfolded [foldedStates][]byte // buffers that putFolded reuses
	attempts attemptRoom          // also reused by putFolded
}

func (x *exporter) put(r *boardpb.SnapshotRecord) bool {
	r.Board = x.board
	if x.flush() {
		x.err = x.each(r)
	}
	return x.err == nil
}

// putText exports one record, given its encoded bytes.
func (x *exporter) putText(kind recordKind, text []byte) bool {
	if x.pages == nil {
		r := reader{b: text, share: true}
		return x.put(r.record(kind))
	}
	if len(x.page) > 0 && (x.page[1] != byte(kind) || len(x.page)+len(text) > pageBytes) {
		x.flush()
	}
	if len(x.page) == 0 {
		x.page = append(x.page, 0, byte(kind))
		x.page = append(binary.AppendUvarint(x.page, uint64(len(x.board))), x.board...)
	}
	x.page = append(binary.AppendUvarint(x.page, uint64(len(text))), text...)
	return x.err == nil
}

func (x *exporter) putPacked(kind recordKind, all ...*packed) bool {
	for i := 0; i < len(all) && x.err == nil; i++ {
		switch p := all[i]; {
		// A page needs every record as bytes. Without pages, only a record that is stored as plain bytes (size > 0) goes this way.
		case x.pages != nil || p.size > 0:
			x.putText(kind, x.enc.textOf(p))
		case kind == kindEntry:
			x.put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Entry{Entry: p.entry()}})
		default:
			x.put(&boardpb.SnapshotRecord{Record: &boardpb.SnapshotRecord_Lease{Lease: p.lease()}})
		}
	}
	return x.err == nil
}

func (x *exporter) flush() bool {
	if len(x.page) > 0 && x.err == nil {
		x.err = x.pages(x.page)
	}
	x.page = x.page[:0]
	return x.err == nil
}

// record makes a message of a record of any kind.
func (r *reader) record(kind recordKind) *boardpb.SnapshotRecord {
	out := &boardpb.SnapshotRecord{Note: kind == kindNote}
	switch kind {
	case kindEntry:
		out.Record = &boardpb.SnapshotRecord_Entry{Entry: new(boardpb.Entry)}
		r.entry(out.GetEntry())
	case kindLease:
		out.Record = &boardpb.SnapshotRecord_Lease{Lease: new(boardpb.Lease)}
		r.lease(out.GetLease())
	case kindKept:
		out.Record = &boardpb.SnapshotRecord_Kept{Kept: new(boardpb.Kept)}
		r.kept(out.GetKept())
	case kindChange, kindNote:
		out.Record = &boardpb.SnapshotRecord_Event{Event: new(boardpb.Event)}
		r.event(out.GetEvent())
	default:
		r.fail()
	}
	return out
}

// Page is a page of a snapshot on its way into a Loader. Several goroutines may each decode one.
type Page struct {
	kind   recordKind
	board  string
	texts  [][]byte  // parts of the frame
	packed []*packed // of entries and leases
	enc    encoder

	attempts attemptRoom
	folding  foldRoom
}

func (p *Page) split(frame []byte) error {
	r := reader{b: frame, checkText: true}
	_ = r.u64() // the zero byte
	p.kind = recordKind(r.u64())
	p.board = r.str()
	p.texts = p.texts[:0]
	for r.more() && len(p.texts) < pageBytes { // a sound page has fewer records than that, since each takes some bytes
		p.texts = append(p.texts, r.bytes())
	}
	return r.end()
}

// end is an error unless the reader took exactly its bytes.
func (r *reader) end() error {
	if r.failed || r.more() {
		return errDamagedPage
	}
	return nil
}

func (p *Page) messages(each func(*boardpb.SnapshotRecord) error) error {
	for _, text := range p.texts {
		r := reader{b: bytes.Clone(text), checkText: true}
		record := r.record(p.kind)
		record.Board = p.board
		if err := r.end(); err != nil {
			return err
		}
		if err := each(record); err != nil {
			return err
		}
	}
	return nil
}

// ReadPage calls each for the records of a page.
func ReadPage(frame []byte, each func(*boardpb.SnapshotRecord) error) error {
	var p Page
	if err := p.split(frame); err != nil {
		return err
	}
	return p.messages(each)
}

// Decode does the part of loading a page that needs no State. The frame must stay as it is until LoadPage has returned. Each
// record is encoded anew, so that the state holds only bytes that this binary would write.
func (p *Page) Decode(frame []byte) error {
	p.packed = p.packed[:0]
	if err := p.split(frame); err != nil {
		return err
	}
	if p.kind != kindEntry && p.kind != kindLease { // LoadPage decodes the other kinds
		return nil
	}
	var e boardpb.Entry
	var l boardpb.Lease
	for i := 0; i < len(p.texts); i++ {
		// The next three states of a lease may fit into one folded record (see record_folded.go).
		if folded := p.foldFirst(p.texts[i:]); folded != nil {
			p.packed = append(p.packed, folded)
			i += foldedStates - 1
			continue
		}
		text := p.texts[i]
		r := reader{b: text, share: true, checkText: true, attempts: &p.attempts}
		if p.kind == kindEntry {
			r.entry(&e)
			p.packed = append(p.packed, p.enc.packEntry(p.board, &e))
		} else {
			r.lease(&l)
			p.packed = append(p.packed, p.enc.packLease(p.board, &l))
		}
		if err := r.end(); err != nil {
			return err
		}
		// A large record stays a message, which still points into the frame and into p.attempts. Both will be reused, so the
		// record is read again, this time with copies.
		if big := p.packed[len(p.packed)-1].large(); big != nil {
			r = reader{b: text}
			if p.kind == kindEntry {
				r.entry(big.entry) // LoadPage copies the value
			} else {
				r.lease(big.lease)
			}
		}
	}
	return nil
}

// LoadPage takes the records of a decoded page.
func (l *Loader) LoadPage(p *Page) error {
	if err := l.enter(p.board); err != nil {
		return err
	}
	switch p.kind {
	case kindEntry, kindLease:
		for _, record := range p.packed {
			switch {
			case p.kind == kindEntry:
				l.gather(kindEntry, l.s.ownValue(record))
			case record.isFolded():
				l.loadFolded(record)
			default:
				l.gather(kindLease, record)
			}
		}
	case kindChange, kindNote:
		var ev boardpb.Event
		for _, text := range p.texts {
			r := reader{b: text, share: true, checkText: true}
			r.event(&ev)
			if err := r.end(); err != nil {
				return err
			}
			l.loadEvent(&ev, p.kind == kindNote)
		}
	default:
		return p.messages(l.Load)
	}
	return nil
}
