package files

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// clean makes every line end with a line feed (SPEC SM-4).
func clean(text string) string {
	if !strings.Contains(text, "\r") {
		return text
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
}

// create makes a file, or replaces one that the loop has seen.
func create(x *state.Txn, o *boardpb.FileCreate) *boardpb.Result {
	f, r := place(x, o.Path)
	if r == nil {
		r = mustBeAt(o.IfVersion, o.Path, f)
	}
	if r == nil && f != nil {
		r = mustSee(x, o.Path, f)
	}
	if r != nil {
		return r
	}
	return store(x, f, o.Path, clean(o.Text), boardpb.FileOp_FILE_OP_CREATE)
}

// place finds the file at a path, which may be nil if one can be made there.
func place(x *state.Txn, path string) (*boardpb.File, *boardpb.Result) {
	if f := x.FileAt(path); f != nil {
		return f, nil
	}
	if x.IsDirectory(path) {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_IS_DIRECTORY}
	}
	return nil, below(x, path)
}

// below refuses a path that goes through a file.
func below(x *state.Txn, path string) *boardpb.Result {
	for _, dir := range state.Parents(path) {
		if f := x.FileAt(dir); f != nil {
			return &boardpb.Result{Code: boardpb.Code_CODE_PATH_CONFLICT, Key: state.FileKey(f.Number)}
		}
	}
	return nil
}

// existing is place for what changes a file.
func existing(x *state.Txn, path string) (*boardpb.File, *boardpb.Result) {
	f := x.FileAt(path)
	switch {
	case f != nil:
		return f, nil
	case x.IsDirectory(path):
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_IS_DIRECTORY}
	}
	return nil, missing(path)
}

// strReplace replaces a text that the file has exactly once, places that overlap counted too
// (SPEC SM-15).
func strReplace(x *state.Txn, o *boardpb.FileStrReplace) *boardpb.Result {
	f, r := existing(x, o.Path)
	if r != nil {
		return r
	}
	text, r := replaced(f, o)
	if r != nil {
		loop := x.Command().Loop
		if state.SeenVersion(x.FileSeen(loop), f.Number) > 0 && !sees(x, f) && !failedReplaceOmitsAuthor(x) {
			_, r.Author = byOthers(f, loop)
		}
		return r
	}
	return store(x, f, f.Path, text, boardpb.FileOp_FILE_OP_STR_REPLACE)
}

func replaced(f *boardpb.File, o *boardpb.FileStrReplace) (text string, r *boardpb.Result) {
	old, now := clean(o.OldStr), clean(o.NewStr)
	at := strings.Index(f.Text, old)
	if at < 0 {
		return "", &boardpb.Result{Code: boardpb.Code_CODE_NO_MATCH, Key: state.FileKey(f.Number), Version: f.Version}
	}
	if lines := linesOf(f.Text, old, at); lines != nil {
		return "", &boardpb.Result{Code: boardpb.Code_CODE_MULTIPLE_MATCHES, Key: state.FileKey(f.Number), Version: f.Version,
			File: &boardpb.FileAnswer{Numbers: lines}}
	}
	return f.Text[:at] + now + f.Text[at+len(old):], nil
}

// maxMatches bounds how many places of one text are looked for.
const maxMatches = 1000

// linesOf are the first lines on which a text begins, nil if it is there only once.
func linesOf(text, part string, first int) (lines []uint64) {
	line, from := uint64(1), 0
	at, n := first, 0
	for ; n < maxMatches && len(lines) < state.ListedFiles; n++ {
		line += uint64(strings.Count(text[from:at], "\n"))
		if from = at; !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
		next := strings.Index(text[at+1:], part)
		if next < 0 {
			break
		}
		at += 1 + next
	}
	if n == 0 {
		return nil
	}
	return lines
}

// insert puts lines behind a line. They are whole lines: text that ends without a line feed gets
// one, but at the end of a file whose last line has none (SPEC SM-16).
func insert(x *state.Txn, o *boardpb.FileInsert) *boardpb.Result {
	f, r := existing(x, o.Path)
	if r == nil {
		r = cmp.Or(mustBeAt(o.IfVersion, o.Path, f), mustSee(x, o.Path, f))
	}
	if r != nil {
		return r
	}
	text, r := inserted(f, o)
	if r != nil {
		return r
	}
	return store(x, f, f.Path, text, boardpb.FileOp_FILE_OP_INSERT)
}

func inserted(f *boardpb.File, o *boardpb.FileInsert) (text string, r *boardpb.Result) {
	lines := countLines(f.Text)
	if *o.InsertLine > int64(lines) {
		return "", &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: board.FieldLine, Got: uint64(*o.InsertLine), Limit: uint64(lines)}
	}
	at := lineAt(f.Text, int(*o.InsertLine))
	before, added := f.Text[:at], clean(o.InsertText)
	switch open := before != "" && before[len(before)-1] != '\n'; {
	case open:
		before += "\n"
	case added[len(added)-1] != '\n' && f.Text != "":
		added += "\n"
	}
	return before + added + f.Text[at:], nil
}

// add appends to the file as it is at the commit, or makes it: appends of many all land (SPEC
// SM-17).
func add(x *state.Txn, o *boardpb.FileAppend) *boardpb.Result {
	f, r := place(x, o.Path)
	if r != nil {
		return r
	}
	return store(x, f, o.Path, appended(f, o), boardpb.FileOp_FILE_OP_APPEND)
}

func appended(f *boardpb.File, o *boardpb.FileAppend) string {
	text := f.GetText()
	if text != "" && text[len(text)-1] != '\n' {
		text += "\n"
	}
	return text + clean(o.Text)
}

// Preview is the text that a file would have after a write that changes a part of it, and the file as
// it is on a board, nil if there is none. The text is "" where the one it has does not allow the
// write; edits is false for every other command.
func Preview(b *state.Board, c *boardpb.Command) (f *boardpb.File, text string, edits bool) {
	if c.GetFileStrReplace() == nil && c.GetFileInsert() == nil && c.GetFileAppend() == nil {
		return nil, "", false
	}
	if b != nil {
		f = b.FileAt(board.FileOp(c).GetPath())
	}
	switch {
	case c.GetFileAppend() != nil:
		text = appended(f, c.GetFileAppend())
	case f == nil:
	case c.GetFileInsert() != nil:
		text, _ = inserted(f, c.GetFileInsert())
	default:
		text, _ = replaced(f, c.GetFileStrReplace())
	}
	return f, text, true
}

// store keeps a changed text of a file, or makes the file if there is none. The loop has seen the
// new version if it saw the one before (SPEC SM-8).
func store(x *state.Txn, f *boardpb.File, path, text string, op boardpb.FileOp) *boardpb.Result {
	if f != nil && f.Text == text {
		return &boardpb.Result{Outcome: ok, Key: state.FileKey(f.Number), Version: f.Version, Field: board.FieldUnchanged}
	}
	if r := fits(x, f, text); r != nil {
		return r
	}
	saw := f == nil || sees(x, f)
	next := &boardpb.File{Number: f.GetNumber(), Path: path, Text: text}
	put(x, f, next, op, saw)
	return &boardpb.Result{Outcome: ok, Key: state.FileKey(next.Number), Version: next.Version}
}

// put stores a file, says so in the feed, and marks it as seen where the loop knows all of it.
func put(x *state.Txn, old, next *boardpb.File, op boardpb.FileOp, saw bool) {
	if next.MovedFrom = old.GetMovedFrom(); op == boardpb.FileOp_FILE_OP_RENAME {
		next.MovedFrom = old.Path
	}
	x.PutFile(next, op)
	if saw {
		x.SeesFile(next)
	}
	ev := &boardpb.Event{Kind: boardpb.Kind_KIND_DELIVERED, Key: state.FileKey(next.Number), Version: next.Version, PriorVersion: old.GetVersion()}
	if next.Deleted {
		ev.Version = 0
	}
	board.EmitFile(x, ev)
}
