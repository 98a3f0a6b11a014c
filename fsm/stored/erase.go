package stored

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A file is marked as erased when a record that has it is erased. It then has no grace period. That period lets older backups be
// restored, so a scrub that replaces the backups marks every unused file too, and every unfinished upload. The mark stays on the
// discarded bytes until they are deleted, which tells a scrub how long to wait.

// planErasure lists the sweeps that only erasures need. They must be applied in this order, and before the others.
func (s survey) planErasure(v *state.View, due func(t int64) bool) (sweeps []*boardpb.AttachmentSweep) {
	if v.ErasedFiles() == 0 {
		return nil
	}
	var uploads, files, unclaimed []string
	for u := range v.Uploads() {
		if !u.Erased && (v.OwesSweep() || v.StoredFile(u.Sha256).GetErased()) {
			uploads = append(uploads, u.Id)
		}
	}
	lastUpload := lastUploads(v)
	for f := range v.StoredFiles() {
		switch {
		case len(s.users[f.Sha256]) > 0:
		case !f.Erased && v.OwesSweep():
			files = append(files, f.Sha256)
		case f.Erased && len(f.AwaitedBy) > 0 && due(unclaimedAt(f, lastUpload)):
			unclaimed = append(unclaimed, f.Sha256)
		}
	}
	for some := range slices.Chunk(uploads, MaxSwept) {
		sweeps = append(sweeps, &boardpb.AttachmentSweep{ErasedUploads: some})
	}
	for some := range slices.Chunk(files, MaxSwept) {
		sweeps = append(sweeps, &boardpb.AttachmentSweep{ErasedFiles: some})
	}
	for some := range slices.Chunk(unclaimed, MaxSwept) {
		sweeps = append(sweeps, &boardpb.AttachmentSweep{Unclaimed: some})
	}
	if v.OwesSweep() {
		sweeps = append(sweeps, &boardpb.AttachmentSweep{SweptIndex: v.Cluster().BackupsIndex})
	}
	return sweeps
}

// lastUploads gives, for each board, the last sign of life of an upload that no write has attached yet.
func lastUploads(v *state.View) map[string]int64 {
	last := map[string]int64{}
	for u := range v.Uploads() {
		if !u.Discarded {
			last[u.Board] = max(last[u.Board], u.TMs)
		}
	}
	for f := range v.StoredFiles() {
		for _, name := range f.AwaitedBy {
			last[name] = max(last[name], f.TMs)
		}
	}
	return last
}

// unclaimedAt is when no write is expected to attach an uploaded file any more. A write with many files comes only after the last
// of them, so the time counts from the last upload for the same board.
func unclaimedAt(f *boardpb.StoredFile, lastUpload map[string]int64) (t int64) {
	for _, name := range f.AwaitedBy {
		t = max(t, lastUpload[name])
	}
	return t + leastAwaitedMs
}

// markErased stages the marks that a sweep asks for. The caller then judges the files, which clears the marks of those in use.
func markErased(x *state.Txn, o *boardpb.AttachmentSweep) {
	for _, id := range o.ErasedUploads {
		if u := proto.CloneOf(x.Upload(id)); u != nil {
			u.Erased = true
			x.PutUpload(id, u)
		}
	}
	for _, sha := range o.ErasedFiles {
		x.EraseFiles([]*boardpb.Attachment{{Sha256: sha}})
	}
	for _, sha := range o.Unclaimed {
		// The content may have been uploaded again since the sweep was planned.
		if f := proto.CloneOf(x.StoredFile(sha)); f.GetErased() && f.TMs+leastAwaitedMs <= x.T() {
			f.AwaitedBy = nil
			x.PutStoredFile(sha, f)
		}
	}
}
