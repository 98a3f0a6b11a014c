package boardpb

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

type handEncoded interface {
	proto.Message
	EncodedSize() int
	AppendEncoded([]byte) ([]byte, error)
}

func samples(f protoreflect.FieldDescriptor) []any {
	switch f.Kind() {
	case protoreflect.StringKind:
		return []any{"", "é", strings.Repeat("x", 20_000), "\xff"}
	case protoreflect.BytesKind:
		return []any{[]byte{}, bytes.Repeat([]byte{1, 2, 3}, 50)}
	case protoreflect.BoolKind:
		return []any{false, true}
	case protoreflect.EnumKind:
		return []any{protoreflect.EnumNumber(0), protoreflect.EnumNumber(-1), protoreflect.EnumNumber(2)}
	case protoreflect.Int64Kind:
		return []any{int64(0), int64(-1), int64(300)}
	case protoreflect.Uint64Kind:
		return []any{uint64(0), uint64(1 << 63)}
	case protoreflect.Uint32Kind:
		return []any{uint32(0), uint32(1 << 31)}
	}
	return []any{f.Default().Interface()}
}

// vary sets one field after the other, down to some depth, and leaves the message as it was.
func vary(m protoreflect.Message, depth int, check func(what protoreflect.FullName, unknown bool)) {
	was := proto.Clone(m.Interface())
	check(m.Descriptor().FullName(), false)
	m.SetUnknown([]byte{0xf8, 0x7f, 1})
	check(m.Descriptor().FullName(), true)
	m.SetUnknown(nil)
	for i := 0; depth > 0 && i < m.Descriptor().Fields().Len(); i++ {
		switch f := m.Descriptor().Fields().Get(i); {
		case f.IsList() && f.Message() != nil:
			vary(m.Mutable(f).List().AppendMutable().Message(), depth-1, check)
		case f.Message() != nil:
			vary(m.Mutable(f).Message(), depth-1, check)
		default:
			for _, v := range samples(f) {
				if f.IsList() {
					m.Mutable(f).List().Append(protoreflect.ValueOf(v))
				} else {
					m.Set(f, protoreflect.ValueOf(v))
				}
				check(f.FullName(), false)
			}
		}
		proto.Reset(m.Interface())
		proto.Merge(m.Interface(), was)
	}
}

func TestEncodingByHandGivesProtobufsBytesForEveryField(t *testing.T) {
	command := &Command{Board: "b", Seq: 7, Actor: &Actor{Principal: "w"}, Op: &Command_Set{Set: &Set{Key: "k", Value: []byte("1")}}}
	if !command.IsPlain() {
		t.Error("a simple set is not encoded by hand")
	}
	for _, m := range []handEncoded{command, &Result{Outcome: Outcome_OUTCOME_OK, Key: "k", TMs: 5}} {
		vary(m.ProtoReflect(), 3, func(what protoreflect.FullName, unknown bool) {
			want, wantErr := proto.MarshalOptions{}.MarshalAppend([]byte("before"), m)
			got, err := m.AppendEncoded([]byte("before"))
			if (err == nil) != (wantErr == nil) || !bytes.Equal(got, want) || m.EncodedSize() != proto.Size(m) {
				t.Errorf("encode.go gets %s wrong: %d bytes (%v), want %d (%v)", what, len(got), err, len(want), wantErr)
			}
			if unknown && m == handEncoded(command) && command.IsPlain() {
				t.Errorf("an unknown field in %s goes unnoticed", what)
			}
		})
	}
}
