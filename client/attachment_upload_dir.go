package client

import (
	"cmp"
	"context"
	"path/filepath"

	"raftboard/client/worker/attachfile"
	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
)

// Hidden says what becomes of the hidden files below a directory, whose name or whose folder's name begins with a dot. With the zero
// value, an upload that meets one sends nothing, and fails with ErrBadRequest.
type Hidden = attachfile.Hidden

// The choices for [TransferOptions].Hidden.
const (
	HiddenInclude = attachfile.Include
	HiddenSkip    = attachfile.Skip
)

// UploadFile is [Board.Upload] for a regular file, under its base name.
func (b *Board) UploadFile(ctx context.Context, path string, opts TransferOptions) (*boardpb.Attachment, error) {
	return b.uploadFrom(ctx, attachfile.File{Path: path, Name: filepath.Base(path)}, opts)
}

func (b *Board) uploadFrom(ctx context.Context, f attachfile.File, opts TransferOptions) (*boardpb.Attachment, error) {
	file, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, refuseFile(boardpb.Code_CODE_BAD_REQUEST, "attach a copy of its content", "%q is not a regular file", f.Path)
	}
	stored, err := b.Upload(ctx, f.Name, file, info.Size(), opts)
	// A byte beyond the size that was sent shows that the file has grown.
	if more, _ := file.ReadAt(make([]byte, 1), info.Size()); err == nil && more > 0 {
		return nil, changedFile(f.Name)
	}
	return stored, err
}

// UploadDir uploads all files below dir, several at once, and names them by their paths from there. A link to something
// inside dir is stored as its target. UploadDir sends nothing if it finds any other link, a special file, or a hidden file that
// opts.Hidden does not settle, or if the files exceed the limits for one version of a key. It always skips what Finder and Explorer
// leave in folders, such as .DS_Store. Without files, it makes no call.
func (b *Board) UploadDir(ctx context.Context, dir string, opts TransferOptions) ([]*boardpb.Attachment, error) {
	found, files, err := listFiles(dir, opts.Hidden)
	if err == nil && len(files) > 0 {
		if err = b.checkFileSizes(ctx, files); err == nil {
			err = b.uploadListed(ctx, found, files, opts)
		}
	}
	if err != nil {
		return nil, err
	}
	return files, nil
}

// listFiles lists the files below dir twice, in the same order: as they were found on disk, and as attachments with only a name and
// a size.
func listFiles(dir string, hidden Hidden) (found []attachfile.File, files []*boardpb.Attachment, err error) {
	const choices = "set TransferOptions.Hidden to HiddenInclude or HiddenSkip"
	if !hidden.IsValid() {
		return nil, nil, refuseFile(boardpb.Code_CODE_BAD_REQUEST, choices, "%q is no choice for hidden files", hidden)
	}
	found, err = attachfile.Walk(dir, "", hidden, func(r *boardpb.Result) error {
		if r.Field == attachfile.FieldHidden {
			r.Hint = choices
		}
		return &Error{Result: r}
	})
	for _, f := range found {
		if err := filelist.CheckName(f.Name); err != nil {
			return nil, nil, refuseName(err)
		}
		files = append(files, &boardpb.Attachment{Name: f.Name, Size: f.Size})
	}
	return found, files, err
}

// uploadListed uploads the files, and replaces each entry of files by the stored attachment. A stored attachment has a ticket, which
// proves the upload. Entries with a ticket are skipped, so a second call sends only the rest.
func (b *Board) uploadListed(ctx context.Context, found []attachfile.File, files []*boardpb.Attachment, opts TransferOptions) error {
	return eachFile(ctx, files, opts, func(ctx context.Context, i int, opts TransferOptions) error {
		if files[i].Ticket != "" {
			return nil
		}
		stored, err := b.uploadFrom(ctx, found[i], opts)
		files[i] = cmp.Or(stored, files[i])
		return err
	})
}

func (b *Board) checkFileSizes(ctx context.Context, files []*boardpb.Attachment) error {
	board, _, err := b.Describe(ctx, ReadOptions{})
	if err != nil {
		return err
	}
	settings := board.GetHead().GetSettings()
	var total uint64
	var named []attachfile.File
	for _, file := range files {
		named = append(named, attachfile.File{Path: file.Name, Size: file.Size})
		total += file.Size
	}
	if refused := cmp.Or(attachfile.CheckSizes(settings, named), attachfile.CheckTotal(settings, total)); refused != nil {
		return &Error{Result: refused}
	}
	return nil
}
