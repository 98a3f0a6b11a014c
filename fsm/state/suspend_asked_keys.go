package state

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A person reads a question, and answers its key later. If the key has asked something else in between, she would answer what she
// never read. A key's history shows an edit or a second post, but a purge leaves no history. So the board remembers the keys of
// removed questions in a Bloom filter, which never forgets a key and never exceeds 128 KiB. Its only possible error is to take a
// new key for an old one, and then the person has to name the question's version.

const (
	askedBlocks     = 256 // a key has all its bits in one block, so that removing a question changes one small record
	askedBlockBytes = 512
	bitsPerAskedKey = 4
)

var askedTable = new(plainTable[*boardpb.AskedKeys]) // constant: the table, indexed by block

func idOfAskedKeys(v *boardpb.AskedKeys) string { return strconv.FormatUint(uint64(v.Block), 10) }

// askedKeysOf returns a block that holds only this key.
func askedKeysOf(key string) *boardpb.AskedKeys {
	hash := sha256.Sum256([]byte(key))
	v := &boardpb.AskedKeys{Block: uint32(hash[0]) % askedBlocks, Bits: make([]byte, askedBlockBytes)}
	for i := range bitsPerAskedKey {
		bit := binary.BigEndian.Uint16(hash[1+2*i:]) % (8 * askedBlockBytes)
		v.Bits[bit/8] |= 1 << (bit % 8)
	}
	return v
}

// hasAllBits tells whether a block, which may be nil, has every bit that is set in part.
func hasAllBits(block, part *boardpb.AskedKeys) bool {
	if block == nil {
		return false
	}
	for i, bits := range part.Bits {
		if block.Bits[i]&bits != bits {
			return false
		}
	}
	return true
}

// rememberQuestion runs when an item is removed. l may be nil. Every item that was for somebody counts as a question.
func (x *Txn) rememberQuestion(l *boardpb.Lease) {
	wasForSomebody := l.GetAssignee() != "" || l.GetFirstAssignee() != ""
	if !wasForSomebody || forgetsRemovedQuestions(x) {
		return
	}
	next := askedKeysOf(l.Key)
	stored, _ := lookup(x, askedTable, idOfAskedKeys(next))
	if hasAllBits(stored, next) {
		return
	}
	for i, bits := range stored.GetBits() {
		next.Bits[i] |= bits
	}
	x.s.budget.Spend(limits.ChangeWork)
	askedTable.put(x, idOfAskedKeys(next), next, false)
}

// AskedOnce tells whether a key holds an item for somebody, and has certainly never asked anything else.
func (b *Board) AskedOnce(key string) bool {
	l := b.Lease(key)
	if l.GetAssignee() == "" || forgetsRemovedQuestions(b) || !b.HeaderAt(key, l.PostedVersion).GetFirst() {
		return false
	}
	wanted := askedKeysOf(key)
	stored, _ := askedTable.in(b.published).get(idOfAskedKeys(wanted), b.at)
	return !hasAllBits(stored, wanted)
}

func (f *forking) askedKeys() {
	askedTable.walk(f.then, func(v *boardpb.AskedKeys) bool { return f.carry("asked_keys", v, 0) })
}

func (e *encoder) askedKeys(board string, v *boardpb.AskedKeys) Sum {
	e.start('?', board)
	e.message(v, nil)
	return e.sum()
}

func isSoundAskedKeys(v *boardpb.AskedKeys) bool {
	return v.Block < askedBlocks && len(v.Bits) == askedBlockBytes
}
