package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
)

// FileOptions of a write of a shared file.
type FileOptions struct {
	Fence *boardpb.LeaseRef // only while this lease of the caller lives

	// IfVersion refuses CreateFile, InsertIntoFile and DeleteFile as not_seen unless the file has this version.
	// 0 is no file.
	IfVersion *uint64
}

func (o FileOptions) fence() *boardpb.FileFence {
	if o.Fence == nil {
		return nil
	}
	return &boardpb.FileFence{Key: o.Fence.Key, Generation: o.Fence.Generation}
}

// ViewFile shows a shared file, or lists a directory; "/shared_memory" is all there are. Instead
// of the path of a file its id will do, f-3, in writes too. Lines are none, or the first and the last one, where
// -1 is the end. What a Loop was shown completely it has seen, and so may replace, insert into,
// rename and delete it; on a Board, which has no memory of what it saw, these always answer
// not_seen. Board.ViewFileVersion reads earlier versions.
//
// The Result's Value is the text of the lines, File.Text all of it in the words for a model.
// Every answer about files, also an Error's Result, has them, and File.Status: what other loops
// changed since this one viewed it.
func (w writes) ViewFile(ctx context.Context, path string, lines ...int64) (*boardpb.Result, error) {
	return w.viewFile(ctx, &boardpb.FileView{Path: path, ViewRange: lines})
}

func (w writes) viewFile(ctx context.Context, op *boardpb.FileView) (*boardpb.Result, error) {
	for n := 1; ; n++ {
		res, err := w.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileView{FileView: op}})
		if !res.GetValueGone() || n == viewTries || stringFrom(ctx, identityKey) != "" {
			return res, err
		}
	}
}

// viewTries is how often a file is viewed whose text is gone: the answer was lost, and by the time it was
// asked for again another had changed the file. Under an identity of the caller it would stay gone.
const viewTries = 4

// CreateFile makes a file, or replaces one that the loop has seen as it is; else the outcome is
// not_seen, as of all that follow but ReplaceInFile and AppendToFile.
func (w writes) CreateFile(ctx context.Context, path, text string, opts FileOptions) (*boardpb.Result, error) {
	op := &boardpb.FileCreate{Path: path, Text: text, Fence: opts.fence(), IfVersion: opts.IfVersion}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileCreate{FileCreate: op}})
}

// ReplaceInFile replaces a text that the file has exactly once; ErrNoMatch and ErrMultipleMatches
// tell that it is not there, or more than once.
func (w writes) ReplaceInFile(ctx context.Context, path, old, now string, opts FileOptions) (*boardpb.Result, error) {
	op := &boardpb.FileStrReplace{Path: path, OldStr: old, NewStr: now, Fence: opts.fence()}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileStrReplace{FileStrReplace: op}})
}

// InsertIntoFile puts text behind a line; 0 is before the first.
func (w writes) InsertIntoFile(ctx context.Context, path string, line int64, text string, opts FileOptions) (*boardpb.Result, error) {
	op := &boardpb.FileInsert{Path: path, InsertLine: &line, InsertText: text, Fence: opts.fence(), IfVersion: opts.IfVersion}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileInsert{FileInsert: op}})
}

// AppendToFile adds lines at the end, and makes the file if there is none. It never conflicts.
func (w writes) AppendToFile(ctx context.Context, path, text string, opts FileOptions) (*boardpb.Result, error) {
	op := &boardpb.FileAppend{Path: path, Text: text, Fence: opts.fence()}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileAppend{FileAppend: op}})
}

// DeleteFile deletes a file, or a directory with all that is in it.
func (w writes) DeleteFile(ctx context.Context, path string, opts FileOptions) (*boardpb.Result, error) {
	op := &boardpb.FileDelete{Path: path, Fence: opts.fence(), IfVersion: opts.IfVersion}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileDelete{FileDelete: op}})
}

// RenameFile moves a file or a directory to a path where nothing is; ids stay.
func (w writes) RenameFile(ctx context.Context, path, newPath string, opts FileOptions) (*boardpb.Result, error) {
	op := &boardpb.FileRename{Path: path, NewPath: newPath, Fence: opts.fence()}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_FileRename{FileRename: op}})
}
