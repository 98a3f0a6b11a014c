package board

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A write can name a shared file by its id in place of its path. These functions find such writes, and put a path in.

// WrittenFileID is the number of the file that a write names by id, or 0.
func WrittenFileID(c *boardpb.Command) uint64 { return writtenID(FileOp(c)) }

func writtenID(message any) uint64 {
	if op, writes := message.(fileWrite); writes {
		if number, byID := state.ParseFileID(op.GetPath()); byID {
			return number
		}
	}
	return 0
}

// WritesByFileID tells whether a command, or an operation of its txn, writes a file that it names by id.
func WritesByFileID(c *boardpb.Command) bool {
	found := false
	eachOperation(c, func(_ *descriptor, o any) { found = found || writtenID(o) > 0 })
	return found
}

// WithFilePath returns a copy of a write of a file, with another path.
func WithFilePath(c *boardpb.Command, path string) *boardpb.Command {
	c = proto.CloneOf(c)
	m := FileOp(c).(fileWrite).ProtoReflect()
	m.Set(m.Descriptor().Fields().ByName("path"), protoreflect.ValueOfString(path))
	return c
}
