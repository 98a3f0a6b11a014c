package state

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
	"raftboard/node/valuefile"
	"raftboard/node/valuefile/memfile"
)

// The operations that are written by hand have the bytes that any operation has: with every field, with
// each one alone, without each one, and without any.
func TestBodiesWrittenByHandAreThoseOfAnyOperation(t *testing.T) {
	n, byHand := 0, 0
	ops := (&boardpb.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("op").Fields()
	for i := range ops.Len() {
		arm := ops.Get(i)
		check := func(what string, change func(op protoreflect.Message, fields protoreflect.FieldDescriptors)) {
			c := &boardpb.Command{}
			op := c.ProtoReflect().Mutable(arm).Message()
			fill(op, &n)
			change(op, op.Descriptor().Fields())
			var hand, any encoder
			if hand.body(c) {
				byHand++
				if any.anyBody(c); !bytes.Equal(hand.b, any.b) {
					t.Errorf("%s %s: got %x, want %x", arm.Name(), what, hand.b, any.b)
				}
			}
		}
		check("filled", func(protoreflect.Message, protoreflect.FieldDescriptors) {})
		check("empty", func(op protoreflect.Message, all protoreflect.FieldDescriptors) {
			for j := range all.Len() {
				op.Clear(all.Get(j))
			}
		})
		for j := range arm.Message().Fields().Len() {
			name := string(arm.Message().Fields().Get(j).Name())
			check("without "+name, func(op protoreflect.Message, all protoreflect.FieldDescriptors) { op.Clear(all.Get(j)) })
			check("with nothing but "+name, func(op protoreflect.Message, all protoreflect.FieldDescriptors) {
				for k := range all.Len() {
					if k != j {
						op.Clear(all.Get(k))
					}
				}
			})
		}
	}
	if byHand < 40 {
		t.Errorf("%d bodies were written by hand", byHand)
	}
}

func TestEachKindOfStepIsHashedByHandAsByReflection(t *testing.T) {
	n, batch := 0, &boardpb.WorkBatch{Steps: []*boardpb.WorkStep{{}}}
	arms := batch.Steps[0].ProtoReflect().Descriptor().Oneofs().ByName("op").Fields()
	for i := range arms.Len() {
		empty, full := &boardpb.WorkStep{}, &boardpb.WorkStep{Loop: "l-1"}
		empty.ProtoReflect().Mutable(arms.Get(i))
		fill(full.ProtoReflect().Mutable(arms.Get(i)).Message(), &n)
		batch.Steps = append(batch.Steps, empty, full)
	}
	c := &boardpb.Command{Op: &boardpb.Command_WorkBatch{WorkBatch: batch}}
	var hand, reflected encoder
	if reflected.anyBody(c); !hand.body(c) || !bytes.Equal(hand.b, reflected.b) {
		t.Errorf("got %x, want %x", hand.b, reflected.b)
	}
}

func TestAStoredStepIsHashedByHandAsByReflection(t *testing.T) {
	n, full := 0, &boardpb.JobStep{}
	fill(full.ProtoReflect(), &n)
	full.WallMs = -full.WallMs
	file := valuefile.New(new(memfile.File))
	for _, v := range []storedStep{{JobStep: &boardpb.JobStep{}}, {JobStep: full}, {stepWithValue(full, nil), file.Put(full.Value)}} {
		var hand, reflected encoder
		hand.storedStep("b", v)
		reflected.start('l', "b")
		reflected.message(v.whole(), nil)
		if !bytes.Equal(hand.b, reflected.b) {
			t.Errorf("got %x, want %x", hand.b, reflected.b)
		}
	}
}
