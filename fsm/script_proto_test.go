package fsm

import (
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// armOf is the field of a message's oneof that is set, or nil.
func armOf(m proto.Message) protoreflect.FieldDescriptor {
	return m.ProtoReflect().WhichOneof(m.ProtoReflect().Descriptor().Oneofs().Get(0))
}

// protoOperation reads any operation as "op NAME {FIELDS}" in protobuf's text format, so a new one needs no parser.
func protoOperation(cmd *boardpb.Command, c *call) {
	parsed := &boardpb.Command{}
	if err := prototext.Unmarshal([]byte(c.word("operation")+c.word("fields")), parsed); err != nil {
		c.fail("%v", err)
	}
	cmd.Op = parsed.Op
}

// readTable prints any table for "? table NAME", where NAME is its arm of SnapshotRecord.
func (s *script) readTable(b *state.Board, c *call) (lines []string) {
	name := protoreflect.Name(c.word("table"))
	arm := new(boardpb.SnapshotRecord).ProtoReflect().Descriptor().Fields().ByName(name)
	if arm == nil {
		c.fail("no table %q", name)
	}
	err := b.Export(func(r *boardpb.SnapshotRecord) error {
		if armOf(r) == arm {
			lines = append(lines, "→ "+s.value(arm, r.ProtoReflect().Get(arm)))
		}
		return nil
	})
	if err != nil {
		c.fail("%v", err)
	}
	return append(lines, "→ end")
}
