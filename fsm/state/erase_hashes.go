package state

import (
	"encoding/binary"

	boardpb "raftboard/fsm/pb"
)

// A remembered result has a hash of its command's body, to tell a retry from another command with the same identity. Whoever
// has that hash can guess a short secret, so an erasure clears it. The result stays, or a retry would run again.
//
// From feature level 7 on, Kept.BodyHash has two parts: the start of that hash, and then the command's operation and Subject.
// The second part depends on no value. It tells an erasure which hashes to clear, and afterwards it still tells most other
// commands from a retry. An older BodyHash has 16 bytes of hash, and is empty once it is cleared.
const (
	bodyPartBytes = 10
	keptHashBytes = bodyPartBytes + 1 + 4
)

// A Subject is a checksum of the keys to which a command gives a user's text. The zero value is that of a command without text.
type Subject struct {
	sum  uint32 // FNV-1a
	keys int
	last string
}

// SubjectOf is the subject of a command about one key.
func SubjectOf(key string) Subject { return Subject{}.With(key) }

// With adds a key. An empty one stands for keys that the command does not name.
func (s Subject) With(key string) Subject {
	const basis, prime = 2166136261, 16777619
	if s.keys == 0 {
		s.sum = basis
	} else if key == s.last {
		return s
	}
	for i := range len(key) {
		s.sum = (s.sum ^ uint32(key[i])) * prime
	}
	s.keys, s.last = s.keys+1, key
	return s
}

// number is the stored form: 0 without text, odd for exactly one key, and otherwise even.
func (s Subject) number() uint32 {
	switch {
	case s.keys == 0:
		return 0
	case s.keys == 1 && s.last != "":
		return s.sum | 1
	}
	return s.sum&^1 | 2
}

// AppendKeptHash appends a Kept.BodyHash. A hash of zeros gives a cleared one.
func AppendKeptHash(b []byte, hash [16]byte, operation byte, s Subject) []byte {
	return binary.BigEndian.AppendUint32(append(append(b, hash[:bodyPartBytes]...), operation), s.number())
}

// SplitKeptHash returns the parts of a Kept.BodyHash. The second is empty for one from before feature level 7.
func SplitKeptHash(kept []byte) (body, subject []byte) {
	if len(kept) != keptHashBytes {
		return kept, nil
	}
	return kept[:bodyPartBytes], kept[bodyPartBytes:]
}

// IsCleared tells whether a Kept.BodyHash no longer depends on any value.
func IsCleared(kept []byte) bool {
	body, _ := SplitKeptHash(kept)
	return len(body) == 0 || len(body) == bodyPartBytes && [bodyPartBytes]byte(body) == [bodyPartBytes]byte{}
}

// anySubject stands for the hashes that every erasure on their board clears, because they may be of any record.
const anySubject = 0

// clearedWith returns the number of the subject whose erasure clears a result's hash. ok is false if there is nothing to clear.
func clearedWith(k *boardpb.Kept) (subject uint32, ok bool) {
	_, part := SplitKeptHash(k.BodyHash)
	if IsCleared(k.BodyHash) || part == nil {
		return anySubject, !IsCleared(k.BodyHash)
	}
	subject = binary.BigEndian.Uint32(part[1:])
	_, isMessage := MessageOf(k.Key)
	_, isFile := FileOf(k.Key)
	switch {
	case subject == 0 && fieldWithoutQuote(k) == k.Field:
		return 0, false
	case k.Outcome != boardpb.Outcome_OUTCOME_OK: // its key may never have had a record, so no erasure would name it
		return anySubject, true
	case subject&1 == 1:
		return subject, true
	case isMessage, isFile: // only the answer names these
		return SubjectOf(k.Key).number(), true
	}
	return anySubject, true
}

// hashIndex has the ids of remembered results by clearedWith. A result may have gone or changed since it was added.
type hashIndex map[uint32][]string

func newHashIndex(b *board) hashIndex {
	in, k := hashIndex{}, new(boardpb.Kept)
	keptTable.on(b).scan(func(id string, r *Record[*packed]) bool {
		r.newest().readKept(k)
		in.add(id, k)
		return true
	})
	windowTable.on(b).scan(func(loop string, r *Record[*window]) bool {
		for _, a := range r.newest().answers {
			text := reader{b: r.newest().textOf(a), share: true}
			text.kept(k)
			in.add(AnswerID(loop, a.seq), k)
		}
		return true
	})
	return in
}

func (in hashIndex) add(id string, k *boardpb.Kept) {
	if subject, ok := clearedWith(k); ok {
		in[subject] = append(in[subject], id)
	}
}

// addStaged adds the results that a Txn has staged, and returns about how many there are.
func (in hashIndex) addStaged(x *Txn) int {
	for _, ch := range keptTable.staged(x).list {
		if !ch.drop {
			in.add(ch.key, ch.v)
		}
	}
	for _, ch := range x.answers {
		if ch.kept != nil {
			in.add(AnswerID(ch.loop, ch.seq), ch.kept)
		}
	}
	return len(keptTable.staged(x).list) + len(x.answers)
}

// clearHashes clears the hashes of the committed results that go with a subject.
func (x *Txn) clearHashes(at uint64, subject uint32) {
	b := x.b
	for _, id := range b.traces.hashes[subject] {
		k := b.committedKept(id)
		if k == nil {
			continue
		}
		if with, ok := clearedWith(k); !ok || with != subject {
			continue
		}
		_, part := SplitKeptHash(k.BodyHash)
		if k.BodyHash = nil; part != nil {
			k.BodyHash = append(make([]byte, bodyPartBytes, keptHashBytes), part...)
		}
		k.Field = fieldWithoutQuote(k)
		p := x.s.enc.packKept(b.name, k)
		if loop, seq, inWindow := answerOf(id); inWindow {
			x.account(b.window(at, loop).put(seq, p.text(), len(k.Steps), p.sum).sum, p.sum)
			b.unpublished |= 1 << windowTable.position
		} else {
			x.account(keptTable.on(b).put(at, id, p, p.sum), p.sum)
			b.unpublished |= 1 << keptTable.position
		}
	}
	delete(b.traces.hashes, subject)
}

// committedKept returns a copy of the result with an id, from the table or from a window, or nil.
func (b *board) committedKept(id string) *boardpb.Kept {
	if loop, seq, inWindow := answerOf(id); inWindow {
		w, _ := windowTable.on(b).get(loop)
		return w.kept(seq)
	}
	p, _ := keptTable.on(b).get(id)
	return p.kept()
}
