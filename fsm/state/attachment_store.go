package state

import (
	"cmp"
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// The bytes of attachments lie in a store outside the replicated state. This file has the records that say what that store
// holds: one for each upload, and one for each distinct content (a stored file). All boards share these records, so they are
// on the cluster's own board. Callers change only copies of them. A stored file lists the boards that refer to it in Boards.
// AwaitedBy lists those for which it was uploaded, and which have not attached it yet.

var (
	uploadTable     = new(plainTable[*boardpb.Upload])     // constant: the table, indexed by id
	storedFileTable = new(plainTable[*boardpb.StoredFile]) // constant: the table, indexed by hash
)

// storedFileMemory is the price of both kinds of record in the memory budget. With one price, a record of one kind can
// replace one of the other kind, as at the end of an upload, even if the budget is used up.
const storedFileMemory = 1024

// storeIndex is derived from the records of uploads and stored files.
type storeIndex struct {
	bytes    totals // by board, what counts against its limit; under ClusterBoard, the size of all files
	arriving totals // the part of those bytes which is not attached yet
	uploads  totals // the ids of the uploads that became files
	erased   int    // the files and uploads for which a scrub waits
}

func (e *encoder) upload(board string, v *boardpb.Upload) Sum {
	e.start('d', board)
	e.message(v, nil)
	return e.sum()
}

func (e *encoder) storedFile(board string, v *boardpb.StoredFile) Sum {
	e.start('e', board)
	e.message(v, nil)
	return e.sum()
}

func (b *board) storeMemory() uint64 {
	if b.name != ClusterBoard {
		return 0
	}
	return uint64(storedFileMemory * (uploadTable.on(b).len() + storedFileTable.on(b).len()))
}

// followUpload adds an upload to the index, or with sign -1 takes it out. u may be nil.
func (s *storeIndex) followUpload(u *boardpb.Upload, sign int) {
	if u.GetErased() {
		s.erased += sign
	}
	if u.GetBoard() != "" && !u.Discarded {
		s.bytes.add(u.Board, u.Size, sign)
		s.arriving.add(u.Board, u.Size, sign)
	}
}

// followFile does the same for a stored file.
func (s *storeIndex) followFile(f *boardpb.StoredFile, sign int) {
	if f == nil {
		return
	}
	if f.Erased {
		s.erased += sign
	}
	s.uploads.add(f.Upload, 1, sign)
	for _, name := range f.AwaitedBy {
		s.arriving.add(name, f.Size, sign)
	}
	names := slices.Concat([]string{ClusterBoard}, f.Boards, f.AwaitedBy)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		s.bytes.add(name, f.Size, sign)
	}
}

// stored makes the index on first use, so that it takes no memory on the boards that have none.
func (b *board) stored() *storeIndex {
	if b.store == nil {
		b.store = new(storeIndex)
	}
	return b.store
}

func (b *board) publishStoredBytes() *numberMap {
	if b.store == nil {
		return nil
	}
	return b.store.bytes.publish()
}

func (b *board) recountStore() {
	b.store = nil
	uploadTable.on(b).scan(func(_ string, r *Record[*boardpb.Upload]) bool { b.stored().followUpload(r.newest(), +1); return true })
	storedFileTable.on(b).scan(func(_ string, r *Record[*boardpb.StoredFile]) bool {
		b.stored().followFile(r.newest(), +1)
		return true
	})
}

func (x *Txn) commitUploads(at uint64) {
	for _, ch := range uploadTable.staged(x).list {
		x.b.stored().followUpload(x.Upload(ch.key), -1)
		x.b.stored().followUpload(ch.v, +1)
	}
	commitPlain(x, at, uploadTable, (*encoder).upload)
}

// commitStoredFiles commits the staged records of stored files. They go to the cluster's board even if the Txn belongs to
// another board, because attaching a file changes both boards.
func (x *Txn) commitStoredFiles(at uint64) {
	own, cluster := x.b, x.s.boards[ClusterBoard]
	for _, ch := range storedFileTable.staged(x).list {
		old, _ := storedFileTable.on(cluster).get(ch.key)
		cluster.stored().followFile(old, -1)
		cluster.stored().followFile(ch.v, +1)
	}
	x.b = cluster
	commitPlain(x, at, storedFileTable, (*encoder).storedFile)
	x.b = own
	cluster.unpublished |= 1 << storedFileTable.position
	x.s.touch(cluster)
}

// Upload returns the record of an upload, or nil. What this Txn staged does not show.
func (x *Txn) Upload(id string) *boardpb.Upload {
	u, _ := uploadTable.on(x.s.boards[ClusterBoard]).get(id)
	return u
}

// UploadIsFile tells whether an upload has become a stored file.
func (x *Txn) UploadIsFile(id string) bool {
	return x.s.boards[ClusterBoard].stored().uploads.of(id) > 0
}

// PutUpload stages the record of an upload, or removes it if u is nil. The Txn must belong to the cluster's board.
func (x *Txn) PutUpload(id string, u *boardpb.Upload) { uploadTable.put(x, id, u, u == nil) }

// StoredFile returns the record of a content as this Txn leaves it, or nil.
func (x *Txn) StoredFile(sha string) *boardpb.StoredFile {
	if at := storedFileTable.staged(x).lookup(sha); at != nil {
		return at.v
	}
	f, _ := storedFileTable.on(x.s.boards[ClusterBoard]).get(sha)
	return f
}

// PutStoredFile stages the record of a content, or removes it if f is nil.
func (x *Txn) PutStoredFile(sha string, f *boardpb.StoredFile) {
	storedFileTable.put(x, sha, f, f == nil)
}

// noteAttached records that the board uses the files of a new version. It skips a file that has no record, as can happen on a
// restored board.
func (x *Txn) noteAttached(files []*boardpb.Attachment) {
	x.attaches = true
	for _, a := range files {
		f := x.StoredFile(a.Sha256)
		at, uses := slices.BinarySearch(f.GetBoards(), x.b.name)
		awaits := slices.Contains(f.GetAwaitedBy(), x.b.name)
		if f == nil || uses && !awaits {
			continue
		}
		f = proto.CloneOf(f)
		if !uses {
			f.Boards = slices.Insert(f.Boards, at, x.b.name)
		}
		// A file that was uploaded for this board counts against its limit already.
		if !awaits {
			x.attachedBytes += f.Size
		}
		f.AwaitedBy = slices.DeleteFunc(f.AwaitedBy, func(name string) bool { return name == x.b.name })
		x.PutStoredFile(f.Sha256, f)
	}
}

// StoredBytes is what counts against the max_board_attachment_bytes of a board, with what this Txn has attached.
func (x *Txn) StoredBytes(board string) uint64 {
	return x.s.boards[ClusterBoard].stored().bytes.of(board) + x.attachedBytes
}

// StoredBytes is what counts against the board's max_board_attachment_bytes.
func (b *Board) StoredBytes() uint64 {
	return totalIn(treesOf(b.view.clusterBoard()).storedBytes, b.name)
}

// HoldsItem tells whether a principal holds an item of a board. It is linear in the leases that are held there.
func (s *State) HoldsItem(board, principal string) (holds bool) {
	if b := s.boards[board]; b != nil {
		s.holdingsOf(b).Scan(func(h holding) bool {
			loop, _ := loopTable.on(b).get(h.loop)
			holds = loop.GetPrincipal() == principal && b.lease(h.key).GetPosted()
			return !holds
		})
	}
	return holds
}

// FileUsers returns, for each hash, the sorted names of the boards that refer to that content. complete is false while a fork
// or a restore is under way, because the new board may refer to any file.
func (s *State) FileUsers(hashes []string) (users map[string][]string, complete bool) {
	users = make(map[string][]string, len(hashes))
	for name, b := range s.boards { // the lists are sorted, so this order does not matter
		for i := 0; i < len(hashes) && b.references.byKey.Len() > 0; i++ {
			if sha := hashes[i]; refersTo(&b.references.byKey, sha) {
				if at, listed := slices.BinarySearch(users[sha], name); !listed {
					users[sha] = slices.Insert(users[sha], at, name)
				}
			}
		}
	}
	return users, s.Job() == nil && s.boards[ClusterBoard].newestPart() == nil
}

// FileUsers is State.FileUsers for all contents.
func (v *View) FileUsers() (users map[string][]string, complete bool) {
	users = map[string][]string{}
	boardsOf(v).Scan(func(name string, p *published) bool {
		if references := treesOf(&Board{published: p}).references; references != nil {
			references.Scan(func(file string, _ uint64) bool {
				sha := hashOfReference(file)
				users[sha] = slices.Compact(append(users[sha], name))
				return true
			})
		}
		return true
	})
	cluster := v.clusterBoard().published
	return users, jobTable.in(cluster).len()+partTable.in(cluster).len() == 0
}

// UsesFile tells whether any board refers to a content.
func (v *View) UsesFile(sha string) (uses bool) {
	boardsOf(v).Scan(func(_ string, p *published) bool {
		uses = refersTo(treesOf(&Board{published: p}).references, sha)
		return !uses
	})
	return uses
}

func (v *View) clusterBoard() *Board {
	p, _ := boardsOf(v).Get(ClusterBoard)
	return &Board{published: p, view: v}
}

// StoredFile returns the record of a content, or nil. Its ticket is a secret.
func (v *View) StoredFile(sha string) *boardpb.StoredFile {
	b := v.clusterBoard()
	f, _ := storedFileTable.in(b.published).get(sha, b.at)
	return f
}

// StoredFile is View.StoredFile of the board's View.
func (b *Board) StoredFile(sha string) *boardpb.StoredFile { return b.view.StoredFile(sha) }

// Upload returns the record of an upload, or nil.
func (v *View) Upload(id string) *boardpb.Upload {
	b := v.clusterBoard()
	u, _ := uploadTable.in(b.published).get(id, b.at)
	return u
}

// StoredFiles lists the files by hash.
func (v *View) StoredFiles() iter.Seq[*boardpb.StoredFile] {
	return func(yield func(*boardpb.StoredFile) bool) { storedFileTable.all(v.clusterBoard().published, yield) }
}

// Uploads lists the running and the discarded uploads by id.
func (v *View) Uploads() iter.Seq[*boardpb.Upload] {
	return func(yield func(*boardpb.Upload) bool) { uploadTable.all(v.clusterBoard().published, yield) }
}

// StoredTotals counts the files, also those in their grace period.
func (v *View) StoredTotals() (files, bytes uint64) {
	b := v.clusterBoard()
	return uint64(storedFileTable.in(b.published).len()), b.StoredBytes()
}

// AttachmentGraceMs is how long a file outlives its last reference.
func (v *View) AttachmentGraceMs() int64 {
	return cmp.Or(v.cluster.AttachmentGraceMs, limits.DefaultAttachmentGraceMs)
}
