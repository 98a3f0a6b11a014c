package fsm

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file decodes a WorkBatch by hand, into memory that is used again for the next log entry, because batches are the
// most frequent command of a busy queue. The numbers are those of the fields in board.proto. Whatever the fast path does
// not know goes to proto.Unmarshal. A function here returns false for such input.
//
// A WorkBatch carries many completions and claims of one worker. Each of them is called a step.

// workBatchSlot is the memory of a WorkBatch.
type workBatchSlot struct {
	op    boardpb.Command_WorkBatch
	batch boardpb.WorkBatch
}

// stepSlot is the memory of one step of a WorkBatch. The field done has room for a completion and for the claim that
// follows it. A step that only claims uses that same room.
type stepSlot struct {
	step       boardpb.WorkStep
	opComplete boardpb.WorkStep_Complete
	opClaim    boardpb.WorkStep_ClaimNext
	opStore    boardpb.WorkStep_StoreSteps
	done       completion
	store      stepStore
}

// stepStore is the memory of a StoreSteps that saves one step of a job, as nearly all do.
type stepStore struct {
	op    boardpb.StoreSteps
	list  [1]*boardpb.StepValue
	saved boardpb.StepValue
}

// stepDecoder holds the memory of the steps of an entry, and the ids of the loops (sessions) that were named lately.
type stepDecoder struct {
	room  []*stepSlot         // all allocated slots; the first len(list) are in use
	list  []*boardpb.WorkStep // the steps in use; each batch has a part of it
	loops map[string]string
	keys  state.Texts // allocates the keys of completions, which are short-lived because the state copies them
}

// loopsKept bounds the ids that a stepDecoder remembers.
const loopsKept = 4096

func (d *stepDecoder) batch(b []byte, to *workBatchSlot) bool {
	first := len(d.list)
	for len(b) > 0 {
		f, rest, ok := next(b)
		if !ok || !f.is(1, protowire.BytesType) || len(d.list)-first == boardpb.MaxWorkSteps {
			return false
		}
		// Move on to the next field, and allocate a slot if all are in use.
		b = rest
		if len(d.list) == len(d.room) {
			d.room = append(d.room, new(stepSlot))
		}
		s := d.room[len(d.list)]
		// Decode the step by hand, or else with proto.Unmarshal.
		d.list = append(d.list, &s.step)
		if !d.step(f.bytes, s) && proto.Unmarshal(f.bytes, &s.step) != nil {
			return false
		}
	}
	to.op.WorkBatch = &to.batch
	to.batch.Steps = d.list[first:len(d.list):len(d.list)]
	return true
}

// step reads a completion, a claim or a StoreSteps.
func (d *stepDecoder) step(b []byte, s *stepSlot) bool {
	return inOrder(b, func(f field) (ok bool) {
		switch {
		case f.is(1, protowire.BytesType):
			s.step.Loop, ok = d.loop(f.bytes)
		case f.is(2, protowire.BytesType):
			s.opComplete.Complete = &s.done.complete
			s.step.Op = &s.opComplete
			ok = s.done.decode(f.bytes, &d.keys)
		case f.is(5, protowire.BytesType) && s.step.Op == nil:
			s.opClaim.ClaimNext = &s.done.next
			s.step.Op = &s.opClaim
			ok = s.done.decodeNext(f.bytes)
		case f.is(6, protowire.VarintType):
			s.step.Joins = f.number != 0 // number is the field's value
			ok = true
		case f.is(7, protowire.BytesType) && s.step.Op == nil:
			s.opStore.StoreSteps = &s.store.op
			s.step.Op = &s.opStore
			ok = s.store.decode(f.bytes)
		}
		return ok
	})
}

func (s *stepStore) decode(b []byte) bool {
	return inOrder(b, func(f field) (ok bool) {
		switch {
		case f.is(1, protowire.BytesType):
			s.op.Key, ok = text(f.bytes)
		case f.is(2, protowire.VarintType):
			s.op.Generation, ok = f.number, true
		case f.is(3, protowire.BytesType):
			s.list[0], s.op.Steps = &s.saved, s.list[:]
			ok = s.decodeSaved(f.bytes)
		}
		return ok
	})
}

func (s *stepStore) decodeSaved(b []byte) bool {
	return inOrder(b, func(f field) (ok bool) {
		switch {
		case f.is(1, protowire.BytesType):
			s.saved.Name, ok = text(f.bytes)
		case f.is(2, protowire.BytesType):
			s.saved.Value, ok = slices.Clip(f.bytes), true // the state copies what it keeps
		}
		return ok
	})
}

// loop decodes a loop's id. It caches the strings, because a worker sends the same ids in every command or
// batch.
func (d *stepDecoder) loop(b []byte) (string, bool) {
	if id, known := d.loops[string(b)]; known {
		return id, true
	}
	id, ok := text(b)
	if ok && len(id) <= state.MaxOpaque {
		if d.loops == nil || len(d.loops) == loopsKept {
			d.loops = map[string]string{}
		}
		d.loops[id] = id
	}
	return id, ok
}

// release clears the steps of the last entry for reuse. It keeps the memory of at most slotsKept steps.
func (d *stepDecoder) release() {
	for _, s := range d.room[:len(d.list)] {
		*s = stepSlot{done: completion{pattern: s.done.pattern}}
	}
	d.list = d.list[:0]
	if len(d.room) > slotsKept {
		d.room, d.list = slices.Clone(d.room[:slotsKept]), nil
	}
}
