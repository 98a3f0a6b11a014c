package fsm

import (
	"reflect"
	"slices"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// An old node would ignore a new field that the leader proposes at level 1, and come to another state.
func TestLevel1TakesOnlyTheCommandFieldsThatWereReleased(t *testing.T) {
	const released = 554
	c, level1 := new(boardpb.Command), 0
	setEachField(c.ProtoReflect(), nil, func() {
		// Only a job, which needs level 2, gives finish_job a meaning.
		if RequiredLevel(c) == 1 && c.GetTick().GetFinishJob() == 0 {
			level1++
		}
	})
	if level1 != released {
		t.Errorf("level 1 takes %d fields, and was released with %d: name each new field in usesLevel7 of its descriptor", level1, released)
	}
}

func TestLaterLevelsTakeOnlyTheCommandFieldsThatWereReleased(t *testing.T) {
	for level, released := range map[uint32]int{2: 627, 3: 757, 4: 919, 5: 985, 6: 1052} {
		c, taken := new(boardpb.Command), 0
		setEachField(c.ProtoReflect(), nil, func() {
			if RequiredLevel(c) <= level {
				taken++
			}
		})
		if taken != released {
			t.Errorf("level %d takes %d fields, and was released with %d: name each new field in usesLevel7 of its descriptor", level, taken, released)
		}
	}
}

// setEachField calls visit once for each field at any depth, while only that field and its parents are set.
func setEachField(m protoreflect.Message, parents []protoreflect.FullName, visit func()) {
	if slices.Contains(parents, m.Descriptor().FullName()) {
		return
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		var v protoreflect.Value
		if f.IsList() {
			list := m.Mutable(f).List()
			v = nonZero(list.NewElement())
			list.Append(v)
		} else {
			v = nonZero(m.NewField(f))
			m.Set(f, v)
		}
		if visit(); f.Message() != nil {
			setEachField(v.Message(), append(parents, m.Descriptor().FullName()), visit)
		}
		m.Clear(f)
	}
}

func nonZero(zero protoreflect.Value) protoreflect.Value {
	for _, v := range []any{true, int32(1), int64(1), uint32(1), uint64(1), 1.0, "x", []byte("x"), protoreflect.EnumNumber(1)} {
		if reflect.TypeOf(v) == reflect.TypeOf(zero.Interface()) {
			return protoreflect.ValueOf(v)
		}
	}
	return zero // a message
}
