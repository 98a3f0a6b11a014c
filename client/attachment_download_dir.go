package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"raftboard/client/worker/attachfile"
	"raftboard/client/worker/workpath"
	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
)

// DownloadAll writes the given files of the version ref to dir/below/NAME, several at once. The parameter below is a path with
// slashes, such as a key, or "".
// It makes the directories, follows no link below dir, and gives a file its name only when it is whole.
//
// It skips a file that is there with the right hash, so a second call fetches the rest. It overwrites nothing: anything else in a
// file's place is ErrExists. That includes what another call has put there with other content, and a file or folder whose name differs
// but is the same to the disk, as Makefile and makefile are on a Mac. On Windows, a name that Windows forbids is ErrBadPath.
func (b *Board) DownloadAll(ctx context.Context, ref string, files []*boardpb.Attachment, dir, below string, opts TransferOptions) error {
	// A caller can choose a file's path through ctx (workpath.WithPlace). The file's own name then need not suit the disk.
	if workpath.Place(ctx) == "" {
		if err := checkNames(workpath.NamesIn(dir), below, files); err != nil {
			return err
		}
	}
	return eachFile(ctx, files, opts, func(ctx context.Context, i int, opts TransferOptions) error {
		return b.downloadTo(ctx, ref, files[i], dir, below, nil, opts)
	})
}

// pathBelow is the path of a file within the directory of a download.
func pathBelow(below string, file *boardpb.Attachment) (string, error) {
	if err := filelist.CheckName(file.GetName()); err != nil {
		return "", refuseName(err)
	}
	name := file.Name
	if below != "" && below != "." {
		name = filepath.ToSlash(below) + "/" + name // path.Join would hide a ".."
	}
	if !fs.ValidPath(name) || strings.Contains(name, "\x00") {
		return "", refuseFile(boardpb.Code_CODE_BAD_PATH, underAnotherName, "%q cannot be the path of a file on this system", name)
	}
	return name, nil
}

const underAnotherName = "download this file alone, under another name"

// checkNames refuses files that the disk cannot hold side by side, before any of them is fetched.
func checkNames(names *workpath.NameSet, below string, files []*boardpb.Attachment) error {
	for _, file := range files {
		name, err := pathBelow(below, file)
		if err == nil {
			err = names.Add(name)
		}
		if unfit, is := errors.AsType[*workpath.NameError](err); is {
			refused := refuseFile(boardpb.Code_CODE_EXISTS, "download them to different directories", "%v", unfit)
			if unfit.Limit == boardpb.DiskLimit_DISK_LIMIT_NAMES {
				refused = refuseFile(boardpb.Code_CODE_BAD_PATH, underAnotherName, "%v", unfit)
			}
			if unfit.InTheWay() {
				refused.Result.Hint = "rename " + unfit.Other + ", or use another directory"
			}
			refused.cause = unfit
			return refused
		} else if err != nil {
			return err
		}
	}
	return nil
}

// downloadTo writes one file under a temporary name, and renames it once it is whole. The cache may be nil.
func (b *Board) downloadTo(ctx context.Context, ref string, file *boardpb.Attachment, dir, below string, cache *attachfile.Cache, opts TransferOptions) error {
	name, err := pathBelow(below, file)
	if err != nil {
		return err
	}
	name = cmp.Or(workpath.Place(ctx), name)
	parent, err := openBelow(dir, path.Dir(name))
	if err != nil {
		return err
	}
	defer func() { _ = parent.Close() }()
	if there, err := hasFile(parent, path.Base(name), file); err != nil {
		return err
	} else if there {
		opts.progress(file.Name, int64(file.Size), int64(file.Size))
		return nil
	}
	partial := ".raftboard-" + randomHex(8) + ".part"
	mode := fs.FileMode(0o666)
	if file.Executable {
		mode = 0o777
	}
	out, err := parent.OpenFile(partial, os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	defer func() { _ = parent.Remove(partial) }()
	cached := true
	err = cache.Fill(ctx, out, file.Sha256, file.Size, func() error {
		// Fill calls this function only if the cache lacks the content.
		got, err := b.Download(ctx, ref, file.Name, &platform.SteadyWriter{File: out}, opts)
		cached = false
		if err == nil && got.Sha256 != file.Sha256 {
			return replacedFile(ref, file.Name)
		}
		return err
	})
	if closing := out.Close(); err == nil {
		err = closing
	}
	if err != nil {
		return err
	}
	if cached {
		opts.progress(file.Name, int64(file.Size), int64(file.Size))
	}
	// Another download may have taken the name meanwhile. Among this client's downloads, the lock makes the check and the rename one action.
	b.c.naming.Lock()
	defer b.c.naming.Unlock()
	return platform.WhenNotInUse(func() error {
		// Each try checks anew, because another process may take the name during a pause.
		if there, err := hasFile(parent, path.Base(name), file); there || err != nil {
			return err
		}
		return parent.Rename(partial, path.Base(name))
	})
}

// openBelow makes and opens dir/below. It opens one segment at a time and refuses links, because an os.Root alone would follow the
// links that stay inside it.
func openBelow(dir, below string) (*os.Root, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	for segment := range strings.SplitSeq(below, "/") {
		if err != nil || segment == "." {
			break
		}
		parent := root
		root, err = openChild(parent, segment)
		_ = parent.Close()
	}
	return root, err
}

func openChild(parent *os.Root, name string) (*os.Root, error) {
	if err := parent.Mkdir(name, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	if info, err := parent.Lstat(name); err == nil && !info.IsDir() {
		return nil, inTheWay(parent, name, "a file or a link, where a directory is needed")
	}
	return parent.OpenRoot(name)
}

// hasFile tells whether the file is in its directory already. It is an error if something else has its name.
func hasFile(parent *os.Root, name string, file *boardpb.Attachment) (bool, error) {
	info, err := parent.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case !info.Mode().IsRegular():
		return false, inTheWay(parent, name, "a directory, a link or a special file")
	case uint64(info.Size()) == file.Size:
		// O_NONBLOCK keeps the call from hanging if a named pipe has replaced the file since Lstat.
		in, err := parent.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			return false, err
		}
		defer func() { _ = in.Close() }()
		sum := sha256.New()
		if _, err := io.Copy(sum, in); err != nil {
			return false, err
		}
		if hex.EncodeToString(sum.Sum(nil)) == file.Sha256 {
			return true, nil
		}
	}
	return false, inTheWay(parent, name, "a file with other content")
}

func inTheWay(parent *os.Root, name, what string) error {
	return refuseFile(boardpb.Code_CODE_EXISTS, "a download overwrites nothing, so remove it or use another directory",
		"%q is already %s", filepath.Join(parent.Name(), name), what)
}
