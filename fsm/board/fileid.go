package board

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// WrittenFileID is the number of the file that a write names by id, or 0.
func WrittenFileID(c *boardpb.Command) uint64 {
	if op := FileOp(c); op != nil && c.GetFileView() == nil {
		if number, byID := state.ParseFileID(op.GetPath()); byID {
			return number
		}
	}
	return 0
}

// WritesByFileID tells whether a command, or an operation of its txn, writes a file that it names by id.
func WritesByFileID(c *boardpb.Command) bool {
	return WrittenFileID(c) > 0 || slices.ContainsFunc(c.GetTxn().GetOps(), func(op *boardpb.TxnOp) bool { return WrittenFileID(Alone(c, op)) > 0 })
}

// WithFilePath returns a copy of a write of a file, with another path.
func WithFilePath(c *boardpb.Command, path string) *boardpb.Command {
	c = proto.CloneOf(c)
	switch o := FileOp(c).(type) {
	case *boardpb.FileCreate:
		o.Path = path
	case *boardpb.FileStrReplace:
		o.Path = path
	case *boardpb.FileInsert:
		o.Path = path
	case *boardpb.FileAppend:
		o.Path = path
	case *boardpb.FileDelete:
		o.Path = path
	case *boardpb.FileRename:
		o.Path = path
	}
	return c
}
