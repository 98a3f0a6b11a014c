package jsonform

import (
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// DiskLimit reads the word for why a worker's disk cannot hold the files of an item, where "" is no
// reason.
func DiskLimit(word string) (_ boardpb.DiskLimit, known bool) {
	switch word {
	case "names":
		return boardpb.DiskLimit_DISK_LIMIT_NAMES, true
	case "case":
		return boardpb.DiskLimit_DISK_LIMIT_CASE, true
	case "unicode":
		return boardpb.DiskLimit_DISK_LIMIT_UNICODE, true
	}
	return boardpb.DiskLimit_DISK_LIMIT_UNSPECIFIED, word == ""
}

// Stranded has the member about the items that wait for a worker with another disk, if a queue has any.
func Stranded(q *wirepb.QueueAnswer) Object {
	s := q.GetStranded()
	if s == nil {
		return nil
	}
	o := Obj("items", s.Items, "needs", s.Needs)
	o.AddSet("key", s.Key)
	return Obj("stranded", o)
}
