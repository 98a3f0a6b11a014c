package state

import (
	"cmp"
	"unsafe"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
)

// packed is one stored entry, lease or remembered result: this header, and behind it in the same allocation
// the bytes that its digest covers and that a snapshot copies. It holds no pointer, so the garbage
// collector never reads it, and it is freed on its own, so it pins no other record. It never changes.
//
// This file has all the unsafe code of the state machine. Only its functions may create a packed.
type packed struct {
	sum     Sum
	Rev     uint64
	Version uint64 // of an entry; a lease has its status here, and foldedFlag
	size    uint32 // of the bytes; 0 if this header is embedded in a struct large or apart (see below)

	Deleted, Appended, First bool  // copies of the record's fields of these names; an erased version is not Deleted
	lists                    uint8 // holds the bits below; separate bools would make every record larger
}

const (
	// These are the bits of packed.lists. The first two say that an entry has citations, and that it has attachments.
	listsCites = 1 << iota
	listsFiles
	isApart      // the value is in the store of large values
	copiedReason // for this bit and the next, see Board.Copied
	copiedValue
	isForOtherKey // it has a value, and was written for the item of another key
	isErased      // as in Entry
)

const packedHeader = unsafe.Sizeof(packed{})

// pack copies the record that the encoder has just written into a new packed with this header.
func (e *encoder) pack(header packed) *packed {
	text := e.written()
	words := make([]uint64, (int(packedHeader)+len(text)+7)/8) // words align the header
	p := (*packed)(unsafe.Pointer(&words[0]))
	*p = header
	p.size = uint32(len(text))
	copy(p.text(), text)
	return p
}

func (p *packed) text() []byte {
	return unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(p), packedHeader)), p.size)
}

// sharedString is b without a copy. Nobody may change b while the string is in use.
func sharedString(b []byte) string {
	if len(b) == 0 {
		return ""
	}
	return unsafe.String(&b[0], len(b))
}

// large is an entry or a lease that is too big to pack, and so stays a protobuf message. That has three benefits: the states of a
// lease share their long lists, a fork shares large values with its source, and a string that somebody keeps from the record does
// not keep all of it in memory.
type large struct {
	packed
	entry *boardpb.Entry
	lease *boardpb.Lease

	needsHash *needsHash // of a lease that is blocked by many
}

// A record is large above so many bytes. No result or digest depends on these numbers.
const (
	largeEntryBytes = 2048
	largeLeaseBytes = 512
)

// large returns the large that has p as its header, or nil if p is not the header of one.
func (p *packed) large() *large {
	if p.size > 0 || p.lists&isApart != 0 {
		return nil
	}
	return (*large)(unsafe.Pointer(p))
}

// apart is an entry whose value lies apart from it, in the store of large values.
type apart struct {
	packed
	rest  string // the bytes of the entry with an empty value
	value *values.Ref
}

// apart returns the apart that has p as its header, or nil if p is not the header of one.
func (p *packed) apart() *apart {
	if p.lists&isApart == 0 {
		return nil
	}
	return (*apart)(unsafe.Pointer(p))
}

// packApart makes an apart. It takes the header of the whole entry, and removes the value from v.
func (e *encoder) packApart(header packed, v *boardpb.Entry, value *values.Ref) *packed {
	header.noteCopied(v)
	v.Value = nil
	e.writeEntry("", v)
	header.size = 0
	header.lists |= isApart
	return &(&apart{packed: header, rest: string(e.written()), value: value}).packed
}

// writeApart writes the whole entry, and reads its value straight into place.
func (e *encoder) writeApart(board string, a *apart) {
	r := a.entryReader()
	key, version := r.str(), r.u64()
	r.bytes() // skip the empty value
	e.start('E', board)
	e.b = e.b.str(key).u64(version).u64(uint64(a.value.Length))
	e.b = a.value.Store.Read(a.value, e.b) // appends the value
	e.b = append(e.b, a.rest[r.at:]...)
}

// forked copies an entry for another board. It hashes it anew, because a digest covers the board's name. The two share a large value.
func (e *encoder) forked(board string, p *packed) *packed {
	if a := p.apart(); a != nil {
		e.writeApart(board, a)
		copied := *a
		copied.sum = e.sum()
		return &copied.packed
	}
	var v boardpb.Entry
	p.readEntry(&v)
	return e.packEntry(board, &v)
}

// textOf returns the encoded bytes of any record, even a large or an apart one. They are valid until the encoder writes again.
func (e *encoder) textOf(p *packed) []byte {
	switch l := p.large(); {
	case p.apart() != nil:
		e.writeApart("", p.apart())
	case l == nil:
		return p.text()
	case l.entry != nil:
		e.writeEntry("", l.entry)
	default:
		e.writeLease("", l.lease)
	}
	return e.written()
}

func (p *packed) reader() reader { return reader{b: p.text(), share: true} }

// entryReader is reader for a record that may be an apart.
func (p *packed) entryReader() reader {
	if a := p.apart(); a != nil {
		return reader{b: unsafe.Slice(unsafe.StringData(a.rest), len(a.rest)), share: true}
	}
	return p.reader()
}

func (p *packed) digest() Sum        { return p.sum }
func (p *packed) GetRev() uint64     { return p.Rev }
func (p *packed) GetVersion() uint64 { return p.Version }
func (p *packed) isDeleted() bool    { return p.Deleted }

func (p *packed) status() boardpb.ItemStatus { return boardpb.ItemStatus(p.Version &^ foldedFlag) }

// packEntry and packLease return a record that shares the strings, lists and value of v if it is large. A smaller one shares nothing.
func (e *encoder) packEntry(board string, v *boardpb.Entry) *packed {
	sum := e.entry(board, v) // this also writes the bytes that e.written returns
	header := packed{sum: sum, Rev: v.Rev, Version: v.Version, Deleted: isTombstone(v), Appended: v.Appended, First: v.First}
	if len(v.Cites) > 0 {
		header.lists |= listsCites
	}
	if len(v.Attachments) > 0 {
		header.lists |= listsFiles
	}
	if v.ForClaim != nil && v.ForClaim.Key != v.Key && !v.Deleted {
		header.lists |= isForOtherKey
	}
	if v.Erased {
		header.lists |= isErased
	}
	if len(e.written()) > largeEntryBytes {
		return &(&large{packed: header, entry: copyEntry(new(boardpb.Entry), v)}).packed
	}
	return e.pack(header)
}

func leaseHeader(v *boardpb.Lease, sum Sum) packed {
	return packed{sum: sum, Rev: v.Rev, Version: uint64(v.Status()), First: v.First}
}

func (e *encoder) packLease(board string, v *boardpb.Lease) *packed {
	header := leaseHeader(v, e.lease(board, v))
	if len(e.written()) > largeLeaseBytes {
		return &(&large{packed: header, lease: keptLease(v)}).packed
	}
	return e.pack(header)
}

func (e *encoder) packKept(board string, v *boardpb.Kept) *packed {
	return e.pack(packed{sum: e.kept(board, v)})
}

// key returns the key of a record, which is its first field. It does not work for a folded record (see record_folded.go). The
// caller must copy the string in order to keep it.
func (p *packed) key() string {
	if l := p.large(); l != nil {
		return cmp.Or(l.entry.GetKey(), l.lease.GetKey())
	}
	r := p.entryReader()
	return r.str()
}

// author returns the author of an entry. The caller must copy the string in order to keep it.
func (p *packed) author() string {
	if l := p.large(); l != nil {
		return l.entry.Author
	}
	r := p.entryReader()
	_, _, _, _ = r.bytes(), r.u64(), r.bytes(), r.flag() // skip the fields before the author
	return r.str()
}

// hasExpired tells whether a lease is free because it ran out.
func (p *packed) hasExpired() bool {
	if p.leaseState() != boardpb.LeaseState_LEASE_STATE_FREE {
		return false
	}
	if l := p.large(); l != nil {
		return l.lease.EndedBy == boardpb.EndedBy_ENDED_BY_EXPIRED
	}
	var start boardpb.Lease
	r := p.reader()
	r.leaseStart(&start)
	return start.EndedBy == boardpb.EndedBy_ENDED_BY_EXPIRED
}

func (p *packed) leaseState() boardpb.LeaseState {
	if l := p.large(); l != nil {
		return l.lease.State
	}
	if p.isFolded() {
		return boardpb.LeaseState_LEASE_STATE_DONE
	}
	r := p.reader()
	r.bytes() // skip the key
	return boardpb.LeaseState(r.u64())
}

// entryBytes is what EntryBytes returns for the whole entry, but does not load the value.
func (p *packed) entryBytes() uint64 {
	var e boardpb.Entry
	length := p.readHeader(&e)
	if p.Deleted {
		return 0
	}
	return EntryBytes(&e) + uint64(length)
}

func (p *packed) valueLength() int {
	if a := p.apart(); a != nil {
		return a.value.Len()
	}
	if l := p.large(); l != nil {
		return len(l.entry.Value)
	}
	r := p.reader()
	_, _ = r.bytes(), r.u64() // skip the key and the version
	return len(r.bytes())
}

// entry, lease and kept make a new message at each call. They return nil if p is nil.
// A walk over many records should use Key.History, Board.PeekLeases or Board.NewestFirstLazily instead.
func (p *packed) entry() *boardpb.Entry {
	if p == nil {
		return nil
	}
	e := new(boardpb.Entry)
	p.readEntry(e)
	return e
}

func (p *packed) lease() *boardpb.Lease {
	if p == nil {
		return nil
	}
	l := new(boardpb.Lease)
	p.readLease(l)
	return l
}

func (p *packed) kept() *boardpb.Kept {
	if p == nil {
		return nil
	}
	k := new(boardpb.Kept)
	p.readKept(k)
	return k
}

func (p *packed) readEntry(e *boardpb.Entry) {
	if p.large() != nil {
		copyEntry(e, p.large().entry)
		return
	}
	r := p.entryReader()
	r.entry(e)
	if a := p.apart(); a != nil {
		e.Value = a.value.Bytes()
	}
}

// readHeader is readEntry without the value, whose length it returns.
func (p *packed) readHeader(e *boardpb.Entry) (length int) {
	if a := p.apart(); a != nil {
		r := p.entryReader()
		r.entry(e)
		length = a.value.Len()
	} else {
		p.readEntry(e)
		length = len(e.Value)
	}
	e.Value = nil
	return length
}

func (p *packed) readLease(l *boardpb.Lease) {
	if p.large() != nil {
		copyLease(l, p.large().lease)
		return
	}
	if p.isFolded() {
		p.readDone(l, nil)
		return
	}
	r := p.reader()
	r.lease(l)
}

func (p *packed) readKept(k *boardpb.Kept) { r := p.reader(); r.kept(k) }
