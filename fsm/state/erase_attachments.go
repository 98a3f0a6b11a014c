package state

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// EraseFiles takes the grace period from the files of a record that this Txn erases. The next sweep then discards those that no
// other record of any board uses, and treats the others as before. The files may be nil.
func (x *Txn) EraseFiles(files []*boardpb.Attachment) {
	for _, a := range files {
		if f := x.StoredFile(a.GetSha256()); f != nil && !f.Erased {
			f = proto.CloneOf(f)
			f.Erased = true
			x.PutStoredFile(f.Sha256, f)
		}
	}
}

// EraseFilesOfReview is EraseFiles for all files of a review: those offered, carried over, and of a failed attempt. v may be nil.
func (x *Txn) EraseFilesOfReview(v *boardpb.ItemReview) { x.EraseFiles(reviewFiles(v)) }

func (b *board) erasedFiles() int {
	if b.store == nil {
		return 0
	}
	return b.store.erased
}

// ErasedFiles counts the erased files and uploads that the store of attachments may still have. It is above 0 too while the files
// that lose their grace period with the old backups have yet to be found.
func (v *View) ErasedFiles() uint64 {
	n := uint64(treesOf(v.clusterBoard()).erasedFiles)
	if v.OwesSweep() {
		return max(n, 1)
	}
	return n
}

// OwesSweep tells that the backups are to be replaced, and that no sweep has ended the grace period of the unused files since.
func (v *View) OwesSweep() bool { return v.cluster.SweptIndex < v.cluster.BackupsIndex }
