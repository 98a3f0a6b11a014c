package jsonform

import (
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// DiskLimit parses the word that says why a worker's disk cannot hold the files of an item. The empty word is valid, and means
// that there is no such limit.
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

// Stranded returns an object with the single member "stranded", for the caller to append. It describes the items of a queue that
// wait for a worker whose disk can hold their files. It returns nil if there are none.
func Stranded(q *wirepb.QueueAnswer) Object {
	s := q.GetStranded()
	if s == nil {
		return nil
	}
	o := Obj("items", s.Items, "needs", s.Needs)
	o.AddSet("key", s.Key)
	return Obj("stranded", o)
}
