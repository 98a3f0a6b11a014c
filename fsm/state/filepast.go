package state

import (
	"cmp"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

var fileChangeTable = new(plainTable[*boardpb.FileChange]) // constant: by number

// keepFileChange adds a step to the files' history, and lets the oldest go: the history has a
// number of steps, a part of the board's bytes, and nothing that the board has no room for. Only the
// last is told, as of keys. At the memory budget it stops growing, because an edit that does not grow
// its file is never refused.
func (x *Txn) keepFileChange(old, f *boardpb.File, op boardpb.FileOp) {
	h := &x.head.files
	c := &boardpb.FileChange{Number: h.nextChange, File: f.Number, Version: f.Version, Rev: f.Rev, Op: op}
	c.At, c.Removed, c.Added = difference(old.GetText(), f.Text)
	if old != nil {
		c.Before = withText(old, "")
	}
	mostBytes := x.b.maxBytes() / FileHistoryPart
	if x.s.atBudget() {
		mostBytes = min(mostBytes, h.changeBytes)
	}
	h.nextChange++
	h.changeBytes += FileChangeBytes(c)
	x.head.liveBytes += FileChangeBytes(c)
	fileChangeTable.put(x, revKey(c.Number, ""), c, false)
	x.dropFileChanges(func(*boardpb.FileChange) bool {
		return h.nextChange-h.oldestChange > MaxFileChanges || h.changeBytes > mostBytes
	})
	x.gaveUp(x.dropFileChanges(func(*boardpb.FileChange) bool { return x.head.liveBytes > x.b.maxBytes() }))
}

// dropFileChanges gives up steps of the history, the oldest first, while more says so of the next. It
// returns the rev of the last one, 0 is none: from it on, the history is whole.
func (x *Txn) dropFileChanges(more func(c *boardpb.FileChange) bool) (highest uint64) {
	h := &x.head.files
	for h.oldestChange < h.nextChange {
		key := revKey(h.oldestChange, "")
		c, _ := lookup(x, fileChangeTable, key)
		if !more(c) {
			break
		}
		h.oldestChange++
		h.trimmed, highest = c.Rev, c.Rev
		h.changeBytes -= FileChangeBytes(c)
		x.head.liveBytes -= FileChangeBytes(c)
		fileChangeTable.put(x, key, nil, true)
	}
	return highest
}

// FileChangeBytes is what a step of the history counts for against the board's cap.
func FileChangeBytes(c *boardpb.FileChange) uint64 {
	return uint64(fileOverhead + len(c.Removed) + len(c.Added))
}

// difference is the one place where two texts differ: what stood there, and what stands there now.
func difference(old, now string) (at uint64, removed, added []byte) {
	n := min(len(old), len(now))
	i, j := 0, 0
	for i < n && old[i] == now[i] {
		i++
	}
	for j < n-i && old[len(old)-1-j] == now[len(now)-1-j] {
		j++
	}
	return uint64(i), []byte(old[i : len(old)-j]), []byte(now[i : len(now)-j])
}

// withText copies a file, with another text.
func withText(f *boardpb.File, text string) *boardpb.File {
	return &boardpb.File{Number: f.Number, Path: f.Path, Version: f.Version, Text: text, Deleted: f.Deleted, Author: f.Author,
		ActingFor: f.ActingFor, Loop: f.Loop, Nested: f.Nested, TMs: f.TMs, WallMs: f.WallMs, Rev: f.Rev, Execution: f.Execution,
		OtherRev: f.OtherRev, OtherAuthor: f.OtherAuthor, MovedFrom: f.MovedFrom, Erased: f.Erased}
}

// undone is a file as it was before a step of its history; nil: it did not exist. It is not ok where
// the step does not fit, which only a board that was brought from outside can have.
func undone(f *boardpb.File, c *boardpb.FileChange) (before *boardpb.File, ok bool) {
	if c.Before == nil {
		return nil, true
	}
	text, end := f.GetText(), c.At+uint64(len(c.Added))
	if c.At > end || end > uint64(len(text)) || text[c.At:end] != string(c.Added) {
		return nil, false
	}
	return withText(c.Before, text[:c.At]+string(c.Removed)+text[end:]), true
}

// FileChanges calls each for the steps of the files' history, the newest first, until it answers
// false.
func (b *Board) FileChanges(each func(c *boardpb.FileChange) bool) {
	h := &b.head.files
	for n := h.nextChange; n > h.oldestChange; n-- {
		if c, ok := fileChangeTable.in(b.published).get(revKey(n-1, ""), b.at); !ok || !each(c) {
			return
		}
	}
}

// Files are the files there are, by number, and those that were deleted as far as they are
// remembered. A board that shows an earlier rev undoes what came since.
func (b *Board) Files() (files []*boardpb.File) {
	fileTable.in(b.published).ascend("", b.at, func(_ string, f *boardpb.File) bool {
		files = append(files, f)
		return true
	})
	if b.past == nil || b.implicit {
		return files
	}
	now := map[uint64]*boardpb.File{}
	for _, f := range files {
		now[f.Number] = f
	}
	b.past.miss(b.head.files.trimmed)
	b.FileChanges(func(c *boardpb.FileChange) bool {
		if c.Rev <= b.past.rev {
			return false
		}
		b.meter.spend(1 + len(now[c.File].GetText())/bytesPerWork)
		before, ok := undone(now[c.File], c)
		if !ok {
			b.past.miss(c.Rev)
			return false
		}
		if now[c.File] = before; before == nil {
			delete(now, c.File)
		}
		return true
	})
	files = files[:0]
	for _, f := range now {
		files = append(files, f)
	}
	slices.SortFunc(files, func(a, b *boardpb.File) int { return int(int64(a.Number - b.Number)) })
	return files
}

// File returns a file by its number, or nil; FileAt the one that has a path.
func (b *Board) File(number uint64) *boardpb.File {
	if b.past == nil {
		f, _ := fileTable.in(b.published).get(revKey(number, ""), b.at)
		return f
	}
	return find(b.Files(), func(f *boardpb.File) bool { return f.Number == number })
}

func (b *Board) FileAt(path string) *boardpb.File {
	return find(b.Files(), func(f *boardpb.File) bool { return !f.Deleted && f.Path == path })
}

func find(files []*boardpb.File, is func(*boardpb.File) bool) *boardpb.File {
	if i := slices.IndexFunc(files, is); i >= 0 {
		return files[i]
	}
	return nil
}

// FilesUnder are the files in a directory, at any depth, by path.
func (b *Board) FilesUnder(dir string) (files []*boardpb.File) {
	for _, f := range b.Files() {
		if !f.Deleted && strings.HasPrefix(f.Path, dir+"/") {
			files = append(files, f)
		}
	}
	slices.SortFunc(files, func(a, b *boardpb.File) int { return strings.Compare(a.Path, b.Path) })
	return files
}

// FileVersion is a file as one of its versions, or nil if that is not kept or never was.
func (b *Board) FileVersion(number, version uint64) (found *boardpb.File) {
	b.FileStates(number, func(f *boardpb.File) bool {
		if f.Version == version && !f.Deleted {
			found = f
		}
		return found == nil
	})
	return found
}

// FileStates calls each for the states of a file that are kept, the newest first, until it answers false. The newest may be a
// deletion, which has the version of the text that it has deleted.
func (b *Board) FileStates(number uint64, each func(*boardpb.File) bool) {
	f := b.Today().File(number)
	if f == nil || !each(f) {
		return
	}
	b.FileChanges(func(c *boardpb.FileChange) bool {
		if c.File != number {
			return true
		}
		f, _ = undone(f, c)
		return f != nil && each(f)
	})
}

// FileByRef is what a ref to a file means, as one of its versions; without a number the last one. If
// it is nil, oldest is the first version that is kept, 0 if none is.
func (b *Board) FileByRef(ref Ref) (f *boardpb.File, oldest uint64) {
	number, _ := ParseFileID(ref.Key)
	f = b.Today().File(number)
	if ref.Number == 0 && !f.GetDeleted() {
		return f, 0
	}
	if !f.GetDeleted() {
		oldest = f.GetVersion()
	}
	if f = b.FileVersion(number, cmp.Or(ref.Number, f.GetVersion())); f != nil {
		return f, 0
	}
	b.FileChanges(func(c *boardpb.FileChange) bool {
		if c.File == number && c.Before != nil && !c.Before.Erased {
			oldest = c.Before.Version
		}
		return true
	})
	return nil, oldest
}

// fileEntry is a version of a file as a record that others cite, without its text; nil if it is not
// kept. A ref without a version means the last one.
func (b *Board) fileEntry(ref Ref) *boardpb.Entry {
	f, _ := b.FileByRef(ref)
	if f == nil {
		return nil
	}
	return EntryOfFile(f)
}

// EntryOfFile is a state of a file in the form of a key's version, without its text.
func EntryOfFile(f *boardpb.File) *boardpb.Entry {
	return &boardpb.Entry{Key: FileKey(f.Number), Version: f.Version, Author: f.Author, ActingFor: f.ActingFor, Loop: f.Loop, TMs: f.TMs,
		WallMs: f.WallMs, Rev: f.Rev, Execution: f.Execution}
}

func (e *encoder) fileChange(board string, v *boardpb.FileChange) Sum {
	var inner Sum
	if v.Before != nil {
		inner = e.file(board, v.Before)
	}
	before := inner.Bytes()
	e.start('h', board)
	e.u64s([]uint64{v.Number, v.File, v.Version, v.Rev, uint64(v.Op), v.At})
	e.bytes(v.Removed)
	e.bytes(v.Added)
	e.bytes(before[:])
	return e.sum()
}

func (f *forking) files() {
	h, was := &f.b.head.files, &f.then.head.files
	*h = fileHead{next: was.next, oldestChange: was.oldestChange, nextChange: was.oldestChange, trimmed: was.trimmed}
	for _, file := range f.then.Files() {
		f.carry("file", file, FileBytes(file))
		if !file.Deleted {
			h.count++
			h.bytes += uint64(len(file.Text))
		}
	}
}

func (f *forking) fileChanges() {
	h := &f.b.head.files
	fileChangeTable.walk(f.then, func(c *boardpb.FileChange) bool {
		if c.Rev > f.then.Rev() {
			return false
		}
		h.nextChange, h.changeBytes = c.Number+1, h.changeBytes+FileChangeBytes(c)
		return f.carry("file_change", c, FileChangeBytes(c))
	})
}

// files proves that the files of a board from outside are ones that this code could have made.
func (s *soundness) files() {
	h, was, paths := &s.b.head.files, fileHead{}, map[string]bool{}
	fileTable.on(s.b).scan(func(key string, r *Record[*boardpb.File]) bool {
		f := r.newest()
		s.bytes += FileBytes(f)
		if !f.Deleted {
			was.count++
			was.bytes += uint64(len(f.Text))
		}
		s.must(!f.Erased || f.Deleted, "file %d is erased, but not deleted", f.Number)
		taken := !f.Deleted && paths[f.Path]
		paths[f.Path] = paths[f.Path] || !f.Deleted
		return s.must(key == revKey(f.Number, "") && f.Number > 0 && f.Number < h.next && f.Version > 0 && f.Version < most && f.Rev <= s.b.head.rev && within(f.TMs) &&
			CheckPath(f.Path) == "" && f.Path != FilesRoot && (!f.Deleted || f.Text == "") && !taken, "file %d is incomplete", f.Number)
	})
	fileChangeTable.on(s.b).scan(func(_ string, r *Record[*boardpb.FileChange]) bool {
		c := r.newest()
		was.changeBytes += FileChangeBytes(c)
		return s.must(c.Number >= h.oldestChange && c.Number < h.nextChange && c.Rev <= s.b.head.rev && c.File < h.next, "the history of its files is not in order")
	})
	s.bytes += was.changeBytes
	s.must(h.next > 0 && h.next < most && h.nextChange < most && h.oldestChange > 0 && h.nextChange >= h.oldestChange &&
		h.nextChange-h.oldestChange == uint64(fileChangeTable.on(s.b).len()) && h.count == was.count && h.bytes == was.bytes && h.changeBytes == was.changeBytes,
		"its files do not add up")
	seenTable.on(s.b).scan(func(loop string, r *Record[*boardpb.FileSeen]) bool {
		v := r.newest()
		_, lives := loopTable.on(s.b).get(loop)
		return s.must(lives && len(v.Files) == len(v.Versions) && slices.IsSorted(v.Files), "what a loop has seen of files is incomplete")
	})
	memberTable.on(s.b).scan(func(name string, r *Record[*boardpb.Member]) bool {
		m := r.newest()
		hasValidWindow := areWindowTimes(append(slices.Clip(m.WritesTMs), m.RefusedTMs)...) && slices.IsSorted(m.WritesTMs)
		return s.must(name != "" && hasValidWindow && within(m.LastTMs, m.WaitMs, m.IdleMs, m.IdleTMs), "member %q is incomplete", name)
	})
}
