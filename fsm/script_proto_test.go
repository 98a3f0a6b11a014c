package fsm

import (
	"fmt"
	"regexp"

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

// In an operation, ID(a) is the id of an upload, SHA(a) a hash, and FILE(a) a file of ten bytes with its ticket.
var fileShorthand = regexp.MustCompile(`(ID|SHA|FILE)\((\w+)\)`)

func spellOut(short string) string {
	m := fileShorthand.FindStringSubmatch(short)
	return fmt.Sprintf(map[string]string{"ID": `"%032s"`, "SHA": `"%064s"`, "FILE": `{name: "%s.pdf" size: 10 sha256: "%064[1]s" ticket: "t%[1]s"}`}[m[1]], m[2])
}

// protoOperation reads any operation as "op NAME {FIELDS}" in protobuf's text format, so a new one needs no parser.
func protoOperation(cmd *boardpb.Command, c *call) {
	parsed := &boardpb.Command{}
	if err := prototext.Unmarshal([]byte(c.word("operation")+fileShorthand.ReplaceAllStringFunc(c.word("fields"), spellOut)), parsed); err != nil {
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
	export := b.Export
	if name == "upload" || name == "stored_file" {
		export = s.main.View().Export
	}
	err := export(func(r *boardpb.SnapshotRecord) error {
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
