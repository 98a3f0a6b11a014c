package state

import (
	"cmp"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

var fileTable = new(plainTable[*boardpb.File])     // constant: by number
var seenTable = new(plainTable[*boardpb.FileSeen]) // constant: by loop

// fileHead is boardpb.FileHead by value.
type fileHead struct {
	next, count, bytes, oldestChange, nextChange, changeBytes, trimmed uint64
}

func newFileHead() fileHead { return fileHead{next: 1, oldestChange: 1, nextChange: 1} }

func (h *fileHead) message() *boardpb.FileHead {
	return &boardpb.FileHead{Next: h.next, Count: h.count, Bytes: h.bytes, OldestChange: h.oldestChange, NextChange: h.nextChange,
		ChangeBytes: h.changeBytes, TrimmedRev: h.trimmed}
}

func fileHeadOf(m *boardpb.FileHead) fileHead {
	return fileHead{next: m.GetNext(), count: m.GetCount(), bytes: m.GetBytes(), oldestChange: m.GetOldestChange(),
		nextChange: m.GetNextChange(), changeBytes: m.GetChangeBytes(), trimmed: m.GetTrimmedRev()}
}

// FileLimits are the limits of a board's files, with the defaults filled in. Writes 0 is none.
type FileLimits struct {
	Files, FileBytes, FileLines, Bytes, Writes uint64
	WindowMs, WaitMs                           int64
}

// FileLimitsOf reads them from the settings of a board.
func FileLimitsOf(settings *boardpb.BoardSettings) FileLimits {
	s := settings.GetFiles()
	l := FileLimits{
		Files:     uint64(cmp.Or(s.GetMaxFiles(), DefaultFiles)),
		FileBytes: uint64(cmp.Or(s.GetMaxFileBytes(), DefaultFileBytes)),
		FileLines: uint64(cmp.Or(s.GetMaxFileLines(), DefaultFileLines)),
		Bytes:     uint64(cmp.Or(s.GetMaxBytes(), DefaultFilesBytes)),
		Writes:    uint64(cmp.Or(s.GetWrites(), DefaultFileWrites)),
		WindowMs:  int64(cmp.Or(s.GetWindowMs(), DefaultFileWindowMs)),
		WaitMs:    int64(cmp.Or(s.GetMaxWaitMs(), DefaultFileWaitMs)),
	}
	if s.GetAnyRate() {
		l.Writes = 0
	}
	return l
}

// File returns a file by its number, also one that was deleted, or nil. Callers must not change
// it.
func (x *Txn) File(number uint64) *boardpb.File {
	f, _ := lookup(x, fileTable, revKey(number, ""))
	return f
}

// pathsNow are the paths of files, as this Txn leaves them so far.
func (x *Txn) pathsNow() *numberMap {
	if x.paths != nil {
		return x.paths
	}
	return &x.b.paths
}

// FileAt is the file that has a path, or nil.
func (x *Txn) FileAt(path string) *boardpb.File {
	if number, ok := x.pathsNow().Get(path); ok {
		return x.File(number)
	}
	return nil
}

// FilesUnder are the files in a directory, at any depth, by path.
func (x *Txn) FilesUnder(dir string) (files []*boardpb.File) {
	x.pathsNow().Ascend(dir+"/", func(path string, number uint64) bool {
		if !strings.HasPrefix(path, dir+"/") {
			return false
		}
		files = append(files, x.File(number))
		return true
	})
	return files
}

// IsDirectory tells whether there are files under a path.
func (x *Txn) IsDirectory(path string) (is bool) {
	x.pathsNow().Ascend(path+"/", func(below string, _ uint64) bool {
		is = strings.HasPrefix(below, path+"/")
		return false
	})
	return is || path == FilesRoot
}

// FileTotals are how many files there are, and how many bytes their texts have.
func (x *Txn) FileTotals() (count, bytes uint64) { return x.head.files.count, x.head.files.bytes }

// FileBytes is what a file counts for against the board's cap.
func FileBytes(f *boardpb.File) uint64 {
	if f == nil {
		return 0
	}
	return uint64(fileOverhead + len(f.Text))
}

// PutFile stores what a file is from this commit on: the caller fills in path, text and whether it
// is deleted, and the number of one that exists. Who, when and the version are filled in here.
func (x *Txn) PutFile(f *boardpb.File, op boardpb.FileOp) {
	h, old := &x.head.files, x.File(f.Number)
	if old == nil {
		f.Number = h.next
		h.next++
		h.count++
		x.dropDeletedFile()
	} else if old.Loop != x.cmd.GetLoop() {
		f.OtherRev, f.OtherAuthor = old.Rev, old.Author
	} else {
		f.OtherRev, f.OtherAuthor = old.OtherRev, old.OtherAuthor
	}
	if f.Version = old.GetVersion(); f.Deleted {
		h.count--
	} else {
		f.Version = max(f.Version, x.floor(FileKey(f.Number)).GetVersion()) + 1
	}
	f.Author, f.ActingFor, f.Loop = Principal(x.cmd.GetActor()), x.actingBy(), x.cmd.GetLoop()
	f.Nested = x.Loop(f.Loop).GetParent() != ""
	f.TMs, f.WallMs, f.Rev, f.Execution = x.T(), x.Wall(), x.Rev(), x.head.execution
	h.bytes += uint64(len(f.Text)) - uint64(len(old.GetText()))
	x.head.liveBytes += FileBytes(f) - FileBytes(old)
	fileTable.put(x, revKey(f.Number, ""), f, false)
	x.movePath(old, f)
	x.keepFileChange(old, f, op)
}

// movePath keeps the order of the paths, for what a txn does next; the board has its own until the
// commit.
func (x *Txn) movePath(old, f *boardpb.File) {
	if x.paths == nil {
		x.paths = x.b.paths.Copy()
	}
	if old != nil && !old.Deleted {
		x.paths.Delete(old.Path)
	}
	if !f.Deleted {
		x.paths.Set(f.Path, f.Number)
	}
}

// dropDeletedFile forgets one file that was deleted when too many are remembered: the one that was
// deleted first, so that loops have time to hear of a deletion.
func (x *Txn) dropDeletedFile() {
	if uint64(fileTable.on(x.b).len()) < x.b.head.files.count+MaxDeletedFiles {
		return
	}
	var first *boardpb.File
	fileTable.on(x.b).index.Scan(func(key string, r *Record[*boardpb.File]) bool {
		if f := r.newest(); f.Deleted && (first == nil || f.Rev < first.Rev) && fileTable.staged(x).lookup(key) == nil {
			first = f
		}
		return first == nil || !forgetsDeletedFilesByNumber(x)
	})
	if first == nil {
		return
	}
	x.head.liveBytes -= FileBytes(first)
	fileTable.put(x, numberKey(first.Number), nil, true)
	if ref := FileKey(first.Number); x.Readers(ref) != nil {
		readerTable.put(x, ref, nil, true)
	}
}

// commitFiles applies what was staged of files.
func (x *Txn) commitFiles(at uint64) {
	x.b.paths = *x.pathsNow()
	commitPlain(x, at, fileTable, (*encoder).file)
}

// FileSeen is what a loop has seen of the board's files, or nil.
func (x *Txn) FileSeen(loop string) *boardpb.FileSeen {
	s, _ := lookup(x, seenTable, loop)
	return s
}

// SeesFile marks the current version of a file as seen by the calling loop, or that the loop knows
// of its deletion. A command without a loop marks nothing.
func (x *Txn) SeesFile(f *boardpb.File) {
	loop := x.cmd.GetLoop()
	if x.Loop(loop) == nil {
		return
	}
	old := x.FileSeen(loop)
	next := &boardpb.FileSeen{Loop: loop, EndedRev: old.GetEndedRev(), Cursors: old.GetCursors(), Parts: partsWithout(old, f)}
	all := len(old.GetFiles()) <= fileTable.on(x.b).len()+MaxDeletedFiles/4 // else those of forgotten files go
	for i, number := range old.GetFiles() {
		if number != f.Number && (all || x.File(number) != nil) {
			next.Files, next.Versions = append(next.Files, number), append(next.Versions, old.Versions[i])
		}
	}
	at, _ := slices.BinarySearch(next.Files, f.Number)
	next.Files, next.Versions = slices.Insert(next.Files, at, f.Number), slices.Insert(next.Versions, at, reachedOf(f))
	seenTable.put(x, loop, next, false)
}

// reachedOf is the mark of a loop that knows all of a file.
func reachedOf(f *boardpb.File) uint64 {
	if f.Deleted {
		return f.Version + 1
	}
	return f.Version
}

// SeenVersion is the last version of a file that a loop was shown completely; 0 is none.
func SeenVersion(s *boardpb.FileSeen, number uint64) uint64 {
	if at, found := slices.BinarySearch(s.GetFiles(), number); found {
		return s.Versions[at]
	}
	return 0
}

// HasSeen tells whether the loop was shown the current version of a file.
func HasSeen(s *boardpb.FileSeen, f *boardpb.File) bool {
	return SeenVersion(s, f.Number) == reachedOf(f)
}

// UnseenFiles calls each for the files that other loops changed since a loop viewed them last, in
// the order of their numbers.
func (x *Txn) UnseenFiles(loop string, each func(f *boardpb.File) bool) {
	l, s, going := x.Loop(loop), x.FileSeen(loop), true
	fileTable.on(x.b).index.Scan(func(key string, r *Record[*boardpb.File]) bool {
		f := r.newest()
		if at := fileTable.staged(x).lookup(key); at != nil {
			f = at.v
		}
		going = f == nil || !unseen(f, s, l) || each(f)
		return going
	})
	for i := range fileTable.staged(x).list { // those that this Txn makes
		ch := &fileTable.staged(x).list[i]
		if _, old := fileTable.on(x.b).get(ch.key); going && !old && !ch.drop && unseen(ch.v, s, l) {
			going = each(ch.v)
		}
	}
}

// UnseenFiles calls each for the files that other loops changed since a loop viewed them last, in
// the order of their numbers.
func (b *Board) UnseenFiles(loop string, each func(f *boardpb.File) bool) {
	l, s := b.Loop(loop), b.FileSeen(loop)
	fileTable.in(b.published).ascend("", b.at, func(_ string, f *boardpb.File) bool { return !unseen(f, s, l) || each(f) })
}

// FileSeen is what a loop has seen of the board's files, or nil.
func (b *Board) FileSeen(loop string) *boardpb.FileSeen {
	s, _ := seenTable.in(b.published).get(loop, b.at)
	return s
}

// unseen: a loop that wrote all that it had not seen has seen all (SPEC SM-8), so what it has not
// seen is of others. What was gone before it began is no news to it.
func unseen(f *boardpb.File, s *boardpb.FileSeen, l *boardpb.Loop) bool {
	return !HasSeen(s, f) && !(f.Deleted && f.TMs < l.GetOpenedTMs())
}

func (e *encoder) file(board string, v *boardpb.File) Sum {
	e.start('f', board)
	e.str(v.Path)
	e.str(v.Text)
	e.u64s([]uint64{v.Number, v.Version, v.Rev, v.OtherRev})
	e.flag(v.Deleted)
	e.flag(v.Nested)
	for _, text := range []string{v.Author, v.ActingFor, v.Loop, v.Execution, v.OtherAuthor} {
		e.str(text)
	}
	e.i64(v.TMs)
	e.i64(v.WallMs)
	if v.MovedFrom != "" { // a file that was stored before there was this keeps its digest
		e.str(v.MovedFrom)
	}
	if v.Erased {
		e.added(17, 1)
	}
	return e.sum()
}

func (e *encoder) fileSeen(board string, v *boardpb.FileSeen) Sum {
	e.start('g', board)
	e.str(v.Loop)
	e.u64s(v.Files)
	e.u64s(v.Versions)
	e.u64(v.EndedRev)
	e.added(5, uint64(len(v.Cursors)))
	for _, c := range v.Cursors {
		e.message(c, nil)
	}
	e.added(6, uint64(len(v.Parts)))
	for _, p := range v.Parts {
		e.u64s([]uint64{p.File, p.Version, uint64(p.Through)})
	}
	return e.sum()
}
