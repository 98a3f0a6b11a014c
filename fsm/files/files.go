package files

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

const (
	ok      = boardpb.Outcome_OUTCOME_OK
	notSeen = boardpb.Outcome_OUTCOME_NOT_SEEN
)

// Apply runs an operation on files; it is nil for any other command.
func Apply(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	switch o := c.Op.(type) {
	case *boardpb.Command_FileNotice:
		return notice(x)
	case *boardpb.Command_FileWait:
		return wait(x, o.FileWait)
	case *boardpb.Command_FileInstructions:
		return instructions(x)
	case *boardpb.Command_MemberStart:
		return memberStart(x, o.MemberStart)
	case *boardpb.Command_MemberEnd:
		return memberEnd(x, o.MemberEnd)
	}
	if board.FileOp(c) == nil {
		return nil
	}
	if o := c.GetFileView(); o != nil {
		return view(x, o)
	}
	if r := mayWrite(x); r != nil {
		return r
	}
	if r := board.FileFenced(x); r != nil {
		return r
	}
	if number := board.WrittenFileID(c); number > 0 {
		f := x.File(number)
		if f == nil || f.Deleted { // another file may have its path by now
			return missing(state.FileKey(number))
		}
		c = board.WithFilePath(c, f.Path)
	}
	board.EmitFile(x, &boardpb.Event{Kind: boardpb.Kind_KIND_SENT}) // a refusal discards it, and is noted itself
	switch o := c.Op.(type) {
	case *boardpb.Command_FileCreate:
		return create(x, o.FileCreate)
	case *boardpb.Command_FileStrReplace:
		return strReplace(x, o.FileStrReplace)
	case *boardpb.Command_FileInsert:
		return insert(x, o.FileInsert)
	case *boardpb.Command_FileAppend:
		return add(x, o.FileAppend)
	case *boardpb.Command_FileDelete:
		return remove(x, o.FileDelete)
	case *boardpb.Command_FileRename:
		return rename(x, o.FileRename)
	}
	return nil
}

// InTxn runs a write of a file that stands in a txn. If it is applied it counts at once, for the rate
// of those behind it; an answer that is remembered has no room for more than the file and its version.
func InTxn(x *state.Txn, one *boardpb.Command) *boardpb.Result {
	r := Apply(x, one)
	if r.Outcome == ok {
		m := x.MemberFor(board.Caller(x))
		tally(x, m, one, r)
		x.PutMember(m)
		if r.Field = ""; r.Version > 0 {
			r.Got = 0
		}
	}
	return r
}

// Tell completes the answer to an operation on files after its commit: a view that is answered
// again gets its text, and whoever has a loop hears what changed elsewhere (SPEC SM-20).
func Tell(x *state.Txn, c *boardpb.Command, r *boardpb.Result) {
	if c.GetFileNotice() != nil && r.Replayed && r.Outcome == ok {
		noticeAgain(x, r)
	}
	if c.GetFileWait() != nil && r.Replayed && r.File.GetWoken() {
		newsAgain(x, c.GetFileWait(), r)
	}
	if !board.AboutFiles(c) && c.GetFileWait() == nil {
		return
	}
	if r.File == nil {
		r.File = &boardpb.FileAnswer{}
	}
	if o := c.GetFileView(); o != nil && r.Replayed && r.Outcome == ok {
		again(x, o, r)
	}
	if board.Has(x.Settings(), boardpb.Surface_SURFACE_FILE) != nil {
		return
	}
	if l := x.Loop(c.Loop); l != nil && l.Principal == state.Principal(c.Actor) {
		r.File.Status = status(func(each func(f *boardpb.File) bool) { x.UnseenFiles(l.Id, each) })
	}
}

// StatusOf is what Tell says of the files that a loop has not seen, from a board that is read; nil
// for a loop that is not the principal's.
func StatusOf(b *state.Board, loop, principal string) *boardpb.FileStatus {
	if l := b.Loop(loop); l == nil || l.Principal != principal {
		return nil
	}
	return status(func(each func(f *boardpb.File) bool) { b.UnseenFiles(loop, each) })
}

func status(unseen func(each func(f *boardpb.File) bool)) *boardpb.FileStatus {
	s := &boardpb.FileStatus{}
	unseen(func(f *boardpb.File) bool {
		if s.Changed++; s.Changed <= state.ListedFiles {
			s.Ids = append(s.Ids, state.FileID(f.Number))
		}
		return true
	})
	return s
}

// unseenFiles is what state.Txn and state.Board both know.
type unseenFiles interface {
	UnseenFiles(loop string, each func(f *boardpb.File) bool)
}

// Unseen lists the files at or under a path, or that were moved away from there, or that with an id, which other loops changed since a
// loop viewed them last, by number; "" is every file. It is asked of a state.Txn or a state.Board.
func Unseen(of unseenFiles, loop, path string) (numbers []uint64) {
	id, byID := state.ParseFileID(path)
	of.UnseenFiles(loop, func(f *boardpb.File) bool {
		if path == "" || byID && f.Number == id || !byID && (under(f.Path, path) || under(f.MovedFrom, path)) {
			numbers = append(numbers, f.Number)
		}
		return true
	})
	return numbers
}

// under tells whether a path is another one, or below it.
func under(path, dir string) bool {
	return path == dir || len(path) > len(dir) && path[:len(dir)] == dir && path[len(dir)] == '/'
}

// missing answers not_found for the path that the caller named.
func missing(path string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: path}
}

func sees(x *state.Txn, f *boardpb.File) bool {
	if planted.Bug("M38") { // the bug: any version will do
		return state.SeenVersion(x.FileSeen(x.Command().Loop), f.Number) > 0
	}
	return state.HasSeen(x.FileSeen(x.Command().Loop), f)
}

// mustSee refuses what needs that the caller has seen the current version of files (SPEC SM-6,
// SM-10). The path is the one that was named.
func mustSee(x *state.Txn, path string, files ...*boardpb.File) *boardpb.Result {
	var numbers []uint64
	for _, f := range files {
		if !sees(x, f) {
			numbers = append(numbers, f.Number)
		}
	}
	switch {
	case len(numbers) == 0:
		return nil
	case len(files) == 1:
		f := files[0]
		return &boardpb.Result{Outcome: notSeen, Key: state.FileKey(f.Number), Version: f.Version, Author: f.Author, AuthorWallMs: f.WallMs}
	}
	return &boardpb.Result{Outcome: notSeen, Key: path, Got: uint64(len(numbers)),
		File: &boardpb.FileAnswer{Numbers: numbers[:min(len(numbers), state.ListedFiles)]}}
}
