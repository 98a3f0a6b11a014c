package files

import (
	"cmp"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// concerned are the file at a path, or the files in the directory, all of which the caller must
// have seen as they are (SPEC SM-10).
func concerned(x *state.Txn, path string) (files []*boardpb.File, r *boardpb.Result) {
	if f := x.FileAt(path); f != nil {
		files = append(files, f)
	} else if files = x.FilesUnder(path); len(files) == 0 {
		return nil, missing(path)
	}
	return files, mustSee(x, path, files...)
}

// done acknowledges what was done to one file, or to so many.
func done(path string, files []*boardpb.File) *boardpb.Result {
	r := &boardpb.Result{Outcome: ok, Key: path, Got: uint64(len(files))}
	if len(files) == 1 {
		r.Key, r.Version = state.FileKey(files[0].Number), files[0].Version
	}
	return r
}

func remove(x *state.Txn, o *boardpb.FileDelete) *boardpb.Result {
	if o.IfVersion != nil { // only a file has a version
		f, r := existing(x, o.Path)
		if r = cmp.Or(r, mustBeAt(o.IfVersion, o.Path, f)); r != nil {
			return r
		}
	}
	files, r := concerned(x, o.Path)
	if r != nil {
		return r
	}
	for i, f := range files {
		gone := &boardpb.File{Number: f.Number, Path: f.Path, Deleted: true}
		put(x, f, gone, boardpb.FileOp_FILE_OP_DELETE, true)
		files[i] = gone
	}
	r = done(o.Path, files)
	r.File = &boardpb.FileAnswer{Deleted: true}
	return r
}

// rename moves a file or a directory to a path where nothing is (SPEC SM-18). The files keep their
// ids.
func rename(x *state.Txn, o *boardpb.FileRename) *boardpb.Result {
	files, r := concerned(x, o.Path)
	if r == nil {
		r = free(x, o)
	}
	if r != nil {
		return r
	}
	moved := make([]*boardpb.File, len(files))
	for i, f := range files {
		moved[i] = &boardpb.File{Number: f.Number, Path: o.NewPath + f.Path[len(o.Path):], Text: f.Text}
		if why := state.CheckPath(moved[i].Path); why != "" {
			return &boardpb.Result{Code: boardpb.Code_CODE_BAD_PATH, Key: state.FileKey(f.Number), Field: board.FieldNewPath,
				Message: "the new path of " + state.FileID(f.Number) + " " + why, Hint: "move it less deep"}
		}
	}
	for i, f := range files {
		put(x, f, moved[i], boardpb.FileOp_FILE_OP_RENAME, true)
	}
	return done(o.Path, moved)
}

// free refuses a new path where something is, below a file, or inside what is moved.
func free(x *state.Txn, o *boardpb.FileRename) *boardpb.Result {
	taken := x.FileAt(o.NewPath)
	switch {
	case taken != nil:
		return &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Key: state.FileKey(taken.Number), Field: board.FieldNewPath}
	case x.IsDirectory(o.NewPath):
		return &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: board.FieldNewPath}
	case x.FileAt(o.Path) == nil && under(o.NewPath, o.Path):
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_PATH, Field: board.FieldNewPath, Message: "new_path is inside the directory that is moved"}
	}
	return below(x, o.NewPath)
}
