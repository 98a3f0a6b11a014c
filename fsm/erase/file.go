package erase

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// hasFile tells whether an id or a path names a file. It may have been deleted, moved or erased.
func hasFile(x *state.Txn, ref state.Ref) bool {
	_, found := x.FilesNamed(ref.Key)
	return found
}

func fileRef(number uint64) state.Ref {
	return state.Ref{Kind: state.RefFile, Key: state.FileID(number)}
}

// file erases each file that an id or a path names. If it has not finished, the step must end, and the next must call it again.
func (e *eraser) file(name state.Ref) (finished bool) {
	x := e.x
	numbers, _ := x.FilesNamed(name.Key)
	for _, number := range numbers {
		ref := fileRef(number)
		if e.mustEnd() || !e.uses(ref) {
			return false
		}
		e.hasMoved = true
		e.tally.Purged++
		e.tally.PurgedBytes += x.EraseFile(number)
		x.EraseTraces(ref)
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_ERASE, Surface: boardpb.Surface_SURFACE_FILE, Key: ref.String(),
			PriorVersion: x.File(number).GetVersion()})
	}
	return true
}

func (p *previewer) file(name state.Ref) (found bool) {
	numbers, found := p.b.FilesNamed(name.Key)
	for _, number := range numbers {
		if p.record(fileRef(number)) {
			p.tally.PurgedBytes += p.b.FileTextBytes(number)
		}
	}
	return found
}
