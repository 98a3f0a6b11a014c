package board

import (
	"encoding/json"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Shared files and the data of phases have versions that records can cite. This file lists them in the form of a key's
// history, so that whatever can show a version of a key can show theirs.

// VersionPage is one page of a history, the newest version first.
type VersionPage struct {
	Entries []*boardpb.Entry
	More    bool   // older versions are kept
	Oldest  uint64 // the oldest version that is kept

	before uint64
	room   page
}

func newVersionPage(limit uint32, before uint64) *VersionPage {
	return &VersionPage{before: before, room: newPage(limit, historyDefault, historyMax)}
}

// offer must get every kept version, the newest first. It calls entry only for a version that may belong on the page.
func (p *VersionPage) offer(version uint64, entry func() *boardpb.Entry) {
	p.Oldest = version
	if isTooNew := p.before > 0 && version >= p.before; isTooNew || p.More {
		return
	}
	e := entry()
	p.More = !p.room.fits(proto.Size(e))
	if !p.More {
		p.Entries = append(p.Entries, e)
	}
}

// FileHistory is History for a shared file. A version's value is its text, and its summary is the path that the file had.
func FileHistory(b *state.Board, id string, limit uint32, before uint64) (*VersionPage, *boardpb.Result) {
	number, _ := state.ParseFileID(id)
	if b.File(number) == nil {
		return nil, Explain(missingRecord(b, state.Ref{Kind: state.RefFile, Key: id}))
	}
	p := newVersionPage(limit, before)
	isNewest := true
	b.FileStates(number, func(f *boardpb.File) bool {
		version := f.Version
		if f.Deleted && isNewest { // the earlier states of an erased file count as deleted too, and keep their numbers
			version++ // as with a key, a deletion takes the number after that of the last text
		}
		isNewest = false
		p.offer(version, func() *boardpb.Entry {
			e := state.EntryOfFile(f)
			e.Version, e.Summary, e.Deleted, e.Erased = version, f.Path, f.Deleted, f.Erased
			if !f.Deleted {
				e.Value, _ = json.Marshal(f.Text) // every string can be encoded
			}
			return e
		})
		return true
	})
	return p, nil
}

// PhaseHistory is History for the data of a phase. The caller must have checked that the reader may see that data.
func PhaseHistory(b *state.Board, id string, limit uint32, before uint64) *VersionPage {
	p := newVersionPage(limit, before)
	for _, d := range slices.Backward(b.PhaseVersions(id)) {
		p.offer(d.Version, func() *boardpb.Entry {
			e := &boardpb.Entry{Key: state.PhaseKey(id), Version: d.Version, Value: d.Data, Author: d.Author, ActingFor: d.ActingFor,
				Loop: d.Loop, TMs: d.TMs, WallMs: d.WallMs, Rev: d.Rev, Execution: d.Execution}
			if d.Erased {
				e.Value, e.Deleted, e.Erased = nil, true, true
			}
			return e
		})
	}
	return p
}
