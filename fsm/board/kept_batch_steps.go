package board

import (
	"encoding/binary"
	"unicode/utf8"

	boardpb "raftboard/fsm/pb"
)

// The board remembers each command's result (boardpb.Kept), so that a repeated command gets the same answer. For a work
// batch, Kept.steps holds one summary for each step, such as a completion or a claim. A summary is a 16-bit mask of the
// fields that are not zero, followed by those fields. A number is a varint. Each text, and the list Kept.Numbers,
// begins with its length. These bytes are part of the digest (the checksum of the state that nodes compare), so their
// layout is a rule of feature level 3.
const (
	stepScalars = 9
	stepTexts   = 3
	stepHasList = 1 << (stepScalars + stepTexts)
)

// appendStep appends the summary of one step. It writes only those fields of k that the function summarize fills in.
func appendStep(b []byte, k *boardpb.Kept) []byte {
	scalars := [stepScalars]uint64{uint64(k.Outcome), uint64(k.Code), k.Rev, k.Version, k.Generation, k.Number,
		uint64(k.ExpiresTMs), uint64(k.Flags), k.Got}
	texts := [stepTexts]string{k.Key, k.Who, k.Field}
	var mask uint16
	at := len(b)
	b = append(b, 0, 0) // room for the mask, which is filled in last
	for i, v := range scalars {
		if v != 0 {
			mask |= 1 << i
			b = binary.AppendUvarint(b, v)
		}
	}
	for i, text := range texts {
		if text != "" {
			mask |= 1 << (stepScalars + i)
			b = binary.AppendUvarint(b, uint64(len(text)))
			b = append(b, text...)
		}
	}
	if len(k.Numbers) > 0 {
		mask |= stepHasList
		b = binary.AppendUvarint(b, uint64(len(k.Numbers)))
		for _, v := range k.Numbers {
			b = binary.AppendUvarint(b, v)
		}
	}
	binary.LittleEndian.PutUint16(b[at:], mask)
	return b
}

// stepReader reads what appendStep wrote. It panics on other bytes, which can only come from a forged board file.
// The state machine turns that panic into a refusal.
type stepReader []byte

func (r *stepReader) step() *boardpb.Kept {
	mask := binary.LittleEndian.Uint16(r.take(2))
	var scalars [stepScalars]uint64
	for i := range scalars {
		if mask&(1<<i) != 0 {
			scalars[i] = r.number()
		}
	}
	var texts [stepTexts]string
	for i := range texts {
		if mask&(1<<(stepScalars+i)) != 0 {
			texts[i] = string(r.take(r.number()))
		}
	}
	k := &boardpb.Kept{Outcome: boardpb.Outcome(scalars[0]), Code: boardpb.Code(scalars[1]), Rev: scalars[2], Version: scalars[3],
		Generation: scalars[4], Number: scalars[5], ExpiresTMs: int64(scalars[6]), Flags: uint32(scalars[7]), Got: scalars[8],
		Key: validText(texts[0]), Who: validText(texts[1]), Field: validText(texts[2])}
	if mask&stepHasList != 0 {
		for n := r.number(); n > 0; n-- {
			k.Numbers = append(k.Numbers, r.number())
		}
	}
	return k
}

const brokenSteps = "board: the remembered answer to a work batch is broken"

func (r *stepReader) number() uint64 {
	v, n := binary.Uvarint(*r)
	if n <= 0 {
		panic(brokenSteps)
	}
	*r = (*r)[n:]
	return v
}

func (r *stepReader) take(n uint64) (b []byte) {
	if n > uint64(len(*r)) {
		panic(brokenSteps)
	}
	b, *r = (*r)[:n], (*r)[n:]
	return b
}

// validText panics if s is not UTF-8, because an answer with such a string could not be sent.
func validText(s string) string {
	if !utf8.ValidString(s) {
		panic(brokenSteps)
	}
	return s
}
