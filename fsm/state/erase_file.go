package state

import (
	"maps"
	"slices"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// An erased file counts as deleted at every rev. Its steps in the files' history stay, without their texts, because the history
// of the other files is numbered through them. That history has at most MaxFileChanges steps, which bounds the work.

// fileSource reads the files of a Txn or a Board, so that an erasure and its preview find the same.
type fileSource struct {
	file    func(number uint64) *boardpb.File
	files   func(each func(*boardpb.File) bool)
	changes func(each func(*boardpb.FileChange) bool) // the newest first
}

func (b *Board) fileSource() fileSource {
	return fileSource{b.Today().File, func(each func(*boardpb.File) bool) { fileTable.all(b.published, each) }, b.FileChanges}
}

func (x *Txn) fileSource() fileSource {
	files := func(each func(*boardpb.File) bool) {
		x.Budget().Spend(limits.KeyWork * fileTable.on(x.b).len())
		fileTable.on(x.b).index.Scan(func(key string, _ *Record[*boardpb.File]) bool {
			f, _ := lookup(x, fileTable, key)
			return each(f)
		})
	}
	changes := func(each func(*boardpb.FileChange) bool) {
		for n := x.head.files.nextChange; n > x.head.files.oldestChange; n-- {
			x.Budget().Spend(limits.KeyWork)
			if c, _ := lookup(x, fileChangeTable, numberKey(n-1)); !each(c) {
				return
			}
		}
	}
	return fileSource{x.File, files, changes}
}

// FilesNamed lists, in order, the numbers of the files that an id or a path names and that are not erased yet. A path names each
// file that has or had it, as far as the board remembers. A deleted file counts while anything is left of it. found is true also
// if all are erased.
func (x *Txn) FilesNamed(name string) (numbers []uint64, found bool) {
	return x.fileSource().named(name)
}

// FilesNamed is that of a Txn.
func (b *Board) FilesNamed(name string) (numbers []uint64, found bool) {
	return b.fileSource().named(name)
}

func (s fileSource) named(name string) (numbers []uint64, found bool) {
	id, isID := ParseFileID(name)
	if f := s.file(id); isID && f != nil {
		if f.Erased {
			return nil, true
		}
		return []uint64{id}, true
	}
	left := map[uint64]bool{}
	look := func(f *boardpb.File) bool {
		hasName := f.GetPath() == name || f.GetMovedFrom() == name
		if hasName || isID && f.GetNumber() == id {
			found = true
			if !f.Erased {
				left[f.Number] = true
			}
		}
		return true
	}
	s.files(look)
	s.changes(func(c *boardpb.FileChange) bool { return look(c.Before) })
	return slices.Sorted(maps.Keys(left)), found
}

// history lists the steps of one file, the newest first.
func (s fileSource) history(number uint64) (steps []*boardpb.FileChange) {
	s.changes(func(c *boardpb.FileChange) bool {
		if c.File != number {
			return true
		}
		steps = append(steps, c)
		return c.Before != nil // else this step made the file
	})
	return steps
}

// FileTextBytes is what EraseFile would return.
func (b *Board) FileTextBytes(number uint64) uint64 {
	bytes := len(b.File(number).GetText())
	for _, c := range b.fileSource().history(number) {
		bytes += len(c.Removed) + len(c.Added)
	}
	return uint64(bytes)
}

// EraseFile deletes a file with the texts of all its versions, and returns how many bytes those had.
func (x *Txn) EraseFile(number uint64) (bytes uint64) {
	const drop = false
	h := &x.head.files
	for _, c := range x.fileSource().history(number) {
		x.Budget().Spend(limits.ChangeWork)
		blank := &boardpb.FileChange{Number: c.Number, File: c.File, Version: c.Version, Rev: c.Rev, Op: c.Op, Before: erasedFile(c.Before)}
		bytes += FileChangeBytes(c) - FileChangeBytes(blank)
		fileChangeTable.put(x, numberKey(c.Number), blank, drop)
	}
	h.changeBytes -= bytes
	x.head.liveBytes -= bytes
	f := x.File(number)
	if f == nil {
		return bytes
	}
	// The text goes before the deletion does, or the step of the deletion would keep it.
	gone, size := erasedFile(f), uint64(len(f.Text))
	h.bytes -= size
	x.head.liveBytes -= size
	fileTable.put(x, numberKey(number), gone, drop)
	if !f.Deleted {
		x.movePath(f, gone)
		x.PutFile(erasedFile(f), boardpb.FileOp_FILE_OP_DELETE)
	}
	return bytes + size
}

// erasedFile is what stays of a state of a file, which may be nil.
func erasedFile(f *boardpb.File) *boardpb.File {
	if f == nil {
		return nil
	}
	gone := withText(f, "")
	gone.Deleted, gone.Erased = true, true
	return gone
}
