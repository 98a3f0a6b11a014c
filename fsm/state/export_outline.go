package state

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// wholeRecord returns a record together with its value, which it may have to read from disk.
type wholeRecord func() *boardpb.SnapshotRecord

// outline visits the same records as export, but reads no large value from disk. So r may lack its value, and a
// caller that needs the value calls whole.
func (p *published) outline(each func(r *boardpb.SnapshotRecord, whole wholeRecord) error) error {
	out := &exporter{board: p.name, each: func(r *boardpb.SnapshotRecord) error {
		return each(r, func() *boardpb.SnapshotRecord { return r })
	}}
	// putApart visits a record whose value may be on disk. header is the record without that value.
	putApart := func(field protoreflect.Name, header proto.Message, whole func() proto.Message) bool {
		out.err = each(p.record(field, header), func() *boardpb.SnapshotRecord { return p.record(field, whole()) })
		return out.err == nil
	}
	putVersions := func(field protoreflect.Name, versions ...*packed) bool {
		for _, v := range versions {
			if !putApart(field, v.header(), func() proto.Message { return v.entry() }) {
				return false
			}
		}
		return true
	}
	out.put(p.record("head", p.headRecord()))
	for _, t := range tables {
		if out.err != nil {
			break
		}
		switch t {
		case entryTable:
			entryTable.all(p, func(k *Key) bool { return putVersions("entry", k.versions...) })
		case sparedTable:
			sparedTable.all(p, func(v *packed) bool { return putVersions("spared", v) })
		case jobStepTable:
			jobStepTable.all(p, func(v storedStep) bool {
				return putApart("job_step", v.JobStep, func() proto.Message { return v.whole() })
			})
		case partTable:
			partTable.all(p, func(v storedPart) bool {
				return putApart("restore_part", v.RestorePart, func() proto.Message { return v.whole() })
			})
		default:
			t.describe().export(p, out)
		}
	}
	p.changes.export(kindChange, out)
	p.notes.export(kindNote, out)
	return out.err
}

func (p *published) record(field protoreflect.Name, m proto.Message) *boardpb.SnapshotRecord {
	r := recordOf(recordArms.Fields().ByName(field), m)
	r.Board = p.name
	return r
}
