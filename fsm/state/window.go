package state

import (
	"slices"
	"sort"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

var keptTable = new(table[*packed, *boardpb.Kept]) // constant: answers to idempotency keys
var windowTable = new(plainTable[*window])         // constant: answers by loop; a Txn stages them in its answers

// window is what a loop was answered, by seq: at most as many as it may have in flight. Within an entry
// it is changed in its place, since nobody was shown it yet.
type window struct {
	answers []answer
	text    []byte // of the answers, and of some forgotten ones; Views share it, so it only grows at its end
}

// answer is a boardpb.Kept as text: there are 256 of each busy loop, and hardly one is ever asked for.
type answer struct {
	seq      uint64
	from, to uint32 // in the window's text
	steps    uint32 // bytes of its Steps
	sum      Sum
}

func (w *window) textOf(a answer) []byte { return w.text[a.from:a.to] }

// size is that of the answers that are not forgotten.
func (w *window) size() (n int) {
	for _, a := range w.answers {
		n += int(a.to - a.from)
	}
	return n
}

// busyWindowBytes is the size that the text of a busy loop reaches, however few answers it keeps.
const busyWindowBytes = 2048

// repack moves the answers that are left to a new text, with room for at least so many more bytes.
func (w *window) repack(more int) {
	more += w.size()
	text := make([]byte, 0, max(2*more, min(2*cap(w.text), busyWindowBytes)))
	for i, a := range w.answers {
		w.answers[i].from = uint32(len(text))
		text = append(text, w.textOf(a)...)
		w.answers[i].to = uint32(len(text))
	}
	w.text = text
}

// find is the place of a seq, or of the first one above it.
func (w *window) find(seq uint64) (i int, found bool) {
	n := len(w.answers)
	if n == 0 || w.answers[n-1].seq < seq {
		return n, false // nearly always
	}
	i = sort.Search(n, func(i int) bool { return w.answers[i].seq >= seq })
	return i, w.answers[i].seq == seq
}

// put adds an answer with so many bytes of Steps, and returns the one in whose place it stands.
func (w *window) put(seq uint64, text []byte, steps int, sum Sum) (was answer) {
	if len(w.text)+len(text) > cap(w.text) {
		w.repack(len(text))
	}
	a := answer{seq, uint32(len(w.text)), uint32(len(w.text) + len(text)), uint32(steps), sum}
	w.text = append(w.text, text...)
	i, found := w.find(a.seq)
	if found {
		was = w.answers[i]
		w.answers[i] = a
		return was
	}
	w.answers = slices.Insert(w.answers, i, a)
	return was
}

// AnswerID names what a loop was answered: the seq in 16 hex digits, so that its answers stand in order.
func AnswerID(loop string, seq uint64) string {
	return string(appendAnswerID(make([]byte, 0, 64), loop, seq))
}

func appendAnswerID(b []byte, loop string, seq uint64) []byte {
	const digits = "0123456789abcdef"
	b = append(append(b, loop...), '/')
	for shift := 60; shift >= 0; shift -= 4 {
		b = append(b, digits[seq>>shift&15])
	}
	return b
}

// answerOf reads such a name. Those of idempotency keys, and what only a file from elsewhere could
// hold, stand in the table beside the windows.
func answerOf(id string) (loop string, seq uint64, ok bool) {
	i := len(id) - 17
	if i <= 0 || id[i] != '/' || !hasWindow(id[:i]) {
		return "", 0, false
	}
	seq, err := strconv.ParseUint(id[i+1:], 16, 64)
	return id[:i], seq, err == nil && AnswerID(id[:i], seq) == id
}

// hasWindow: what is before a "!" is a principal, and no loop.
func hasWindow(loop string) bool { return strings.IndexByte(loop, '!') < 0 }

// answered is one change to a window: an answer, or that those of some seqs are forgotten.
type answered struct {
	loop     string
	seq      uint64
	kept     *boardpb.Kept // nil: those from seq on and below the next field go
	forgotTo uint64
	all      bool // all go
}

func (x *Txn) stageAnswer(a answered) {
	x.answers = append(x.answers, a)
	x.changed |= 1 << windowTable.position
}

// Answer returns what a loop was answered to a seq, or nil.
func (x *Txn) Answer(loop string, seq uint64) *boardpb.Kept {
	if !hasWindow(loop) {
		return x.Kept(AnswerID(loop, seq))
	}
	for i := len(x.answers) - 1; i >= 0; i-- {
		switch ch := &x.answers[i]; {
		case ch.loop != loop:
		case ch.kept == nil && (ch.all || seq >= ch.seq && seq < ch.forgotTo):
			return nil
		case ch.kept != nil && ch.seq == seq:
			ch.kept.Id = AnswerID(loop, seq)
			return ch.kept
		}
	}
	w, _ := windowTable.on(x.b).get(loop)
	return w.kept(seq)
}

// kept returns the answer to a seq, or nil. It takes a nil window.
func (w *window) kept(seq uint64) *boardpb.Kept {
	if w != nil {
		if i, found := w.find(seq); found {
			return readKept(w.textOf(w.answers[i]))
		}
	}
	return nil
}

// NewAnswer is what PutAnswer takes. Its memory is used again after the commit.
func (x *Txn) NewAnswer() *boardpb.Kept {
	a := x.s.answer.next()
	a.BodyHash, a.Numbers = a.hash[:0], a.numbers[:0]
	return &a.Kept
}

// pooledAnswer has room for its BodyHash, and for the Numbers of a completion.
type pooledAnswer struct {
	boardpb.Kept
	hash    [16]byte
	numbers [4]uint64
}

// PutAnswer remembers what a loop was answered to a seq, under its AnswerID.
func (x *Txn) PutAnswer(loop string, seq uint64, k *boardpb.Kept) {
	if !hasWindow(loop) {
		k.Id = AnswerID(loop, seq)
		x.PutKept(proto.CloneOf(k))
		return
	}
	x.stageAnswer(answered{loop: loop, seq: seq, kept: k})
}

// ForgetAnswers forgets what a loop was answered to the seqs from one on and below another.
func (x *Txn) ForgetAnswers(loop string, from, below uint64) {
	if hasWindow(loop) {
		x.stageAnswer(answered{loop: loop, seq: from, forgotTo: below})
		return
	}
	for seq := from; seq < below; seq++ {
		if id := AnswerID(loop, seq); x.Kept(id) != nil {
			x.DropKept(id)
		}
	}
}

// dropAnswers forgets all that a loop was answered.
func (x *Txn) dropAnswers(loop string) {
	all := func(of string) { x.stageAnswer(answered{loop: of, all: true}) }
	all(loop)
	windowTable.on(x.b).index.Ascend(loop+"/", func(of string, _ *Record[*window]) bool {
		under := strings.HasPrefix(of, loop+"/")
		if under {
			all(of)
		}
		return under
	})
	keptTable.on(x.b).index.Ascend(loop+"/", func(id string, _ *Record[*packed]) bool {
		under := strings.HasPrefix(id, loop+"/")
		if under {
			keptTable.put(x, id, nil, true)
		}
		return under
	})
}

func (x *Txn) commitAnswers(at uint64) {
	for i := range x.answers {
		ch := &x.answers[i]
		if ch.kept == nil {
			x.commitForgotten(at, ch)
			continue
		}
		w := x.b.window(at, ch.loop)
		sum := x.s.enc.answer(x.b.name, ch.loop, ch.seq, ch.kept)
		if planted.Bug("M6") { // the bug: the window is in no snapshot, and so in no digest
			sum = Sum{}
		}
		was := w.put(ch.seq, x.s.enc.written(), len(ch.kept.Steps), sum)
		x.account(was.sum, sum)
		x.b.idem.stepBytes += len(ch.kept.Steps) - int(was.steps)
	}
	for i := range loopTable.staged(x).list {
		if ch := &loopTable.staged(x).list[i]; ch.drop {
			windowTable.on(x.b).drop(at, ch.key)
		}
	}
}

func (x *Txn) commitForgotten(at uint64, ch *answered) {
	w, _ := windowTable.on(x.b).get(ch.loop)
	if w == nil {
		return
	}
	from, _ := w.find(ch.seq)
	to, _ := w.find(ch.forgotTo)
	if ch.all {
		from, to = 0, len(w.answers)
	}
	if from >= to {
		return
	}
	for _, a := range w.answers[from:to] {
		x.account(a.sum, Sum{})
		x.b.idem.stepBytes -= int(a.steps)
	}
	w = x.b.window(at, ch.loop)
	w.answers = slices.Delete(w.answers, from, to)
	if cap(w.text) > 4*busyWindowBytes && cap(w.text) > 4*w.size() { // the budget no longer counts the answers to large batches
		w.repack(0)
	}
}

// window is that of a loop, to be changed: what a View may hold is copied.
func (b *board) window(at uint64, loop string) *window {
	r := windowTable.on(b).record(loop)
	if r != nil && r.head.Load().stamp == at {
		return r.newest()
	}
	next := new(struct { // one allocation for a loop that has one call in flight
		window
		link version[*window]
		few  [2]answer
	})
	next.answers = next.few[:0]
	if r != nil {
		was := r.newest()
		if len(was.answers) > len(next.few) {
			next.answers = make([]answer, 0, len(was.answers)*3/2+2)
		}
		next.text, next.answers = was.text, append(next.answers, was.answers...)
	}
	next.link.stamp, next.link.value = at, &next.window
	windowTable.on(b).link(loop, &next.link)
	return &next.window
}

// loadKept takes a remembered answer from a snapshot.
func loadKept(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	k := r.GetKept()
	p := s.enc.packKept(b.name, k)
	if loop, seq, ok := answerOf(k.Id); ok {
		was := b.window(0, loop).put(seq, p.text(), len(k.Steps), p.sum)
		b.idem.stepBytes += len(k.Steps) - int(was.steps)
		return p.sum
	}
	keptTable.on(b).put(0, k.Id, p, p.sum)
	b.idem.follow(k, +1)
	return p.sum
}

func exportWindows(p *published, out *exporter) bool {
	return planted.Bug("M6") || windowTable.all(p, func(w *window) bool {
		return !slices.ContainsFunc(w.answers, func(a answer) bool { return !out.putText(kindKept, w.textOf(a)) })
	})
}

func exportKept(p *published, out *exporter) bool {
	return planted.Bug("M6") || keptTable.all(p, func(k *packed) bool { return out.putPacked(kindKept, k) })
}
