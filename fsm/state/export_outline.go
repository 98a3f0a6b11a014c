package state

import (
	boardpb "raftboard/fsm/pb"
)

// outline calls each once for every record that export gives, but reads no large value from disk.
func (p *published) outline(each func()) {
	out := &exporter{board: p.name, each: func(*boardpb.SnapshotRecord) error { each(); return nil }}
	each() // the head
	for _, t := range tables {
		switch t {
		case entryTable:
			entryTable.all(p, func(k *Key) bool {
				for range k.versions {
					each()
				}
				return true
			})
		case sparedTable:
			sparedTable.all(p, func(*packed) bool { each(); return true })
		case jobStepTable:
			jobStepTable.all(p, func(storedStep) bool { each(); return true })
		case partTable:
			partTable.all(p, func(storedPart) bool { each(); return true })
		default:
			t.describe().export(p, out)
		}
	}
	p.changes.export(kindChange, out)
	p.notes.export(kindNote, out)
}
