package files

import (
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// view shows a file or a directory (SPEC SM-13). A loop that was shown all lines of a file has seen
// it; of files that were deleted it knows once it has viewed their id or a directory they were in.
func view(x *state.Txn, o *boardpb.FileView) *boardpb.Result {
	f, dir, r := named(o.Path, x.File, x.FileAt)
	switch {
	case r != nil:
		return r
	case f == nil && !x.IsDirectory(dir):
		return missing(o.Path)
	case f == nil && len(o.ViewRange) > 0:
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: board.FieldViewRange, Message: "view_range: a directory has no lines"}
	case f == nil:
		return list(x, o.Path, dir)
	}
	r = shownWithin(f, o)
	if r.Outcome != ok || x.ClosedRev() > 0 {
		return r
	}
	if f.Deleted || r.File.FromLine <= 1 && len(r.Value) == len(f.Text) {
		x.SeesFile(f)
	} else if !seesOnlyWholeFiles(x) {
		seePart(x, f, r)
	}
	noteRead(x, r.Key, f.Version, f.Author)
	board.ReadFile(x, f)
	return r
}

// named finds what a path or an id means: a file, or else the path of a directory.
func named(text string, byNumber func(uint64) *boardpb.File, byPath func(string) *boardpb.File) (f *boardpb.File, dir string, r *boardpb.Result) {
	if number, is := state.ParseFileID(text); is {
		if f = byNumber(number); f == nil {
			r = missing(state.FileKey(number))
		}
		return f, "", r
	}
	path, slash := strings.CutSuffix(text, "/")
	if f = byPath(path); f != nil && slash {
		return nil, "", &boardpb.Result{Code: boardpb.Code_CODE_BAD_PATH, Field: "path", Key: state.FileKey(f.Number),
			Message: state.FileID(f.Number) + " is a file, and its path ends with /", Hint: "leave the / out"}
	}
	return f, path, nil
}

// Shown is the answer to a view of a file: the text of the lines asked for.
func Shown(f *boardpb.File, viewRange []int64) *boardpb.Result {
	r := &boardpb.Result{Outcome: ok, Key: state.FileKey(f.Number), Version: f.Version, Author: f.Author, AuthorWallMs: f.WallMs,
		File: &boardpb.FileAnswer{Path: f.Path, Deleted: f.Deleted, Erased: f.Erased}}
	if f.Deleted {
		return r
	}
	lines := countLines(f.Text)
	from, to := int64(1), int64(lines)
	if len(viewRange) == 2 {
		from = viewRange[0]
		if viewRange[1] != -1 {
			to = min(to, viewRange[1])
		}
	}
	if from > max(1, int64(lines)) {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: board.FieldViewRange, Got: uint64(from), Limit: uint64(lines)}
	}
	text := f.Text[lineAt(f.Text, int(from-1)):lineAt(f.Text, int(to))]
	r.File.FromLine, r.File.Lines, r.Value = uint32(from), uint32(lines), []byte(text)
	return r
}

// countLines: an empty file has none, and a last line may lack its end (SPEC SM-4).
func countLines(text string) int {
	n := strings.Count(text, "\n")
	if text != "" && text[len(text)-1] != '\n' {
		n++
	}
	return n
}

// lineAt is the byte behind the first n lines.
func lineAt(text string, n int) (at int) {
	for ; n > 0 && at < len(text); n-- {
		end := strings.IndexByte(text[at:], '\n')
		if end < 0 {
			return len(text)
		}
		at += end + 1
	}
	return at
}

// list shows the files in a directory, and tells the loop which of those it knew were deleted.
func list(x *state.Txn, named, dir string) *boardpb.Result {
	r := Listed(named, x.FilesUnder(dir))
	if x.ClosedRev() > 0 {
		return r
	}
	var gone []*boardpb.File
	x.UnseenFiles(x.Command().Loop, func(f *boardpb.File) bool {
		if f.Deleted && under(f.Path, dir) {
			gone = append(gone, f)
		}
		return true
	})
	for _, f := range gone {
		x.SeesFile(f)
	}
	noteRead(x, "", 0, "")
	return r
}

// Listed is the answer to a view of a directory with these files.
func Listed(path string, files []*boardpb.File) *boardpb.Result {
	r := &boardpb.Result{Outcome: ok, Key: path, Got: uint64(len(files)), File: &boardpb.FileAnswer{}}
	for _, f := range files {
		r.File.Rows = append(r.File.Rows, &boardpb.FileRow{Id: state.FileID(f.Number), Path: f.Path, Version: f.Version, Author: f.Author})
	}
	return r
}

// noteRead says in the feed what was shown: a file at a version, or without one a list.
func noteRead(x *state.Txn, key string, version uint64, author string) {
	board.EmitFile(x, &boardpb.Event{Kind: boardpb.Kind_KIND_READ, Key: key, Version: version, Holder: author})
}

// again completes a view that is answered again: nothing of the text was kept. If the file is not
// what it was, the value is gone, and the loop views it anew.
func again(x *state.Txn, o *boardpb.FileView, r *boardpb.Result) {
	number, one := state.FileOf(r.Key)
	if !one {
		files := x.FilesUnder(strings.TrimSuffix(o.Path, "/"))
		for _, f := range files {
			r.ValueGone = r.ValueGone || f.Rev > r.Rev
		}
		if r.ValueGone = r.ValueGone || uint64(len(files)) != r.Got; !r.ValueGone {
			r.File = Listed(o.Path, files).File
		}
		return
	}
	f := x.File(number)
	if f == nil || f.Rev > r.Rev {
		r.ValueGone = true
		return
	}
	now := shownWithin(f, o)
	r.Value, r.Author, r.AuthorWallMs, r.File = now.Value, now.Author, now.AuthorWallMs, now.File
}
