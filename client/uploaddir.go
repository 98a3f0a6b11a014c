package client

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/attachname"
)

// readNow opens a file without waiting for a writer, should it be a named pipe.
const readNow = os.O_RDONLY | syscall.O_NONBLOCK

// UploadFile is [Board.Upload] for a regular file, under its base name.
func (b *Board) UploadFile(ctx context.Context, path string, opts TransferOptions) (*boardpb.Attachment, error) {
	return b.uploadFrom(ctx, os.OpenFile, path, filepath.Base(path), opts)
}

func (b *Board) uploadFrom(ctx context.Context, open func(string, int, fs.FileMode) (*os.File, error), path, name string, opts TransferOptions) (*boardpb.Attachment, error) {
	file, err := open(path, readNow, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, refuseIrregular(path)
	}
	stored, err := b.Upload(ctx, name, file, info.Size(), opts)
	if more, _ := file.ReadAt(make([]byte, 1), info.Size()); err == nil && more > 0 {
		return nil, changedFile(name)
	}
	return stored, err
}

func refuseIrregular(path string) error {
	return refuseFile(boardpb.Code_CODE_BAD_REQUEST, "attach a copy of its content", "%q is a link or something else that is not a regular file", path)
}

// UploadDir uploads all files below dir, several at once, and names them by their paths from there. It sends nothing
// if it finds a link or a special file, or more than one version of a key may have. Without files, it makes no call.
func (b *Board) UploadDir(ctx context.Context, dir string, opts TransferOptions) ([]*boardpb.Attachment, error) {
	files, err := listFiles(dir)
	if err == nil && len(files) > 0 {
		err = b.uploadListed(ctx, dir, files, opts)
	}
	if err != nil {
		return nil, err
	}
	return files, nil
}

// listFiles returns the names and sizes of the files below dir.
func listFiles(dir string) (files []*boardpb.Attachment, err error) {
	if _, err := os.Stat(dir); err != nil { // the walk would call it "."
		return nil, err
	}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || entry.IsDir():
			return err
		case !entry.Type().IsRegular():
			return refuseIrregular(name)
		case len(files) == attachname.MaxFiles:
			return refuseFile(boardpb.Code_CODE_TOO_LARGE, "pack them into an archive", "%q has more than %d files", dir, attachname.MaxFiles)
		}
		if err := attachname.Check(name); err != nil {
			return refuseName(err)
		}
		info, err := entry.Info()
		if err == nil {
			files = append(files, &boardpb.Attachment{Name: name, Size: uint64(info.Size())})
		}
		return err
	})
	return files, err
}

// uploadListed replaces each file that has no ticket yet by its upload, so a second call sends only the rest.
func (b *Board) uploadListed(ctx context.Context, dir string, files []*boardpb.Attachment, opts TransferOptions) error {
	if err := b.checkFileSizes(ctx, files); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	return eachFile(ctx, files, opts, func(ctx context.Context, i int, opts TransferOptions) error {
		if files[i].Ticket != "" {
			return nil
		}
		stored, err := b.uploadFrom(ctx, root.OpenFile, files[i].Name, files[i].Name, opts)
		files[i] = cmp.Or(stored, files[i])
		return err
	})
}

func (b *Board) checkFileSizes(ctx context.Context, files []*boardpb.Attachment) error {
	board, _, err := b.Describe(ctx, ReadOptions{})
	if err != nil {
		return err
	}
	settings, total := board.GetHead().GetSettings(), uint64(0)
	for _, file := range files {
		if limit := cmp.Or(settings.GetMaxAttachmentBytes(), boardpb.DefaultAttachmentBytes); file.Size > limit {
			return refuseFile(boardpb.Code_CODE_TOO_LARGE, "split the file, or raise the board's max_attachment_bytes",
				"the file %q has %d bytes, and the limit is %d", file.Name, file.Size, limit)
		}
		total += file.Size
	}
	if limit := cmp.Or(settings.GetMaxItemAttachmentBytes(), boardpb.DefaultItemAttachmentBytes); total > limit {
		return refuseFile(boardpb.Code_CODE_TOO_LARGE, "attach fewer files, or raise the board's max_item_attachment_bytes",
			"the files have %d bytes together, and the limit is %d", total, limit)
	}
	if limit := cmp.Or(settings.GetMaxBoardAttachmentBytes(), boardpb.DefaultBoardAttachmentBytes); total > limit {
		return refuseFile(boardpb.Code_CODE_TOO_LARGE, "attach less, or raise the board's max_board_attachment_bytes",
			"the files have %d bytes together, and the limit of the whole board is %d", total, limit)
	}
	return nil
}
