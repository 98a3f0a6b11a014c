package transfer

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/text/unicode/norm"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/attachname"
)

// File is a file of this machine, with the name that it gets on the board.
type File struct {
	Path, Name string
	Size       uint64
}

// AttachFlag declares --attach.
func AttachFlag(flags *pflag.FlagSet, paths *[]string) {
	flags.StringArrayVar(paths, "attach", nil, "attach this `file`, or the files of a directory below its name; repeatable")
}

// Find returns the files of the paths, in addition to those found before. All of them can belong to one version.
func Find(paths []string, before ...File) ([]File, error) {
	files := slices.Clone(before)
	for _, local := range paths {
		local = asOnDisk(local)
		found, err := Walk(local, filepath.Base(filepath.Clean(cli.FromRoot(local))))
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, refuse("leave it out, or put a file into it", "the directory %q has no files", local)
		}
		files = append(files, slices.DeleteFunc(found, func(f File) bool { return slices.ContainsFunc(files, f.repeats) })...)
	}
	var names []string
	for _, f := range files {
		names = append(names, f.Name)
	}
	if err := attachname.CheckAll(names); err != nil {
		return nil, refuse("rename the file, or attach a directory or an archive that holds the files", "%v", err)
	}
	return files, nil
}

// asOnDisk forgives what nobody can see in a list of paths: white space around one, and how its accents are encoded.
func asOnDisk(local string) string {
	trimmed := strings.TrimSpace(local)
	for _, spelling := range []string{local, trimmed, norm.NFC.String(trimmed), norm.NFD.String(trimmed)} {
		if _, err := os.Lstat(spelling); !errors.Is(err, fs.ErrNotExist) {
			return spelling
		}
	}
	return local
}

func (f File) repeats(other File) bool {
	return f.Name == other.Name && filepath.Clean(cli.FromRoot(f.Path)) == filepath.Clean(cli.FromRoot(other.Path))
}

// Walk returns a file under this name, or the files of a directory below it. It follows only a link that the user has
// named, because one inside a directory could send a file that nobody meant to share.
func Walk(local, name string) (files []File, err error) {
	var visit func(local, name string, stat func(string) (fs.FileInfo, error)) error
	visit = func(local, name string, stat func(string) (fs.FileInfo, error)) error {
		info, err := stat(local)
		switch {
		case local == "-", err == nil && info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0:
			return refuse("save its content to a file, and attach that", "%q is a pipe or a special file, and an upload must be able to read a part again", local)
		case err != nil:
			return err
		case info.Mode()&fs.ModeSymlink != 0:
			return refuse("replace it with a copy, or attach it by its own name", "%q is a link, which is not followed inside a directory", local)
		case info.IsDir():
			entries, err := os.ReadDir(local)
			for i := 0; i < len(entries) && err == nil; i++ {
				err = visit(filepath.Join(local, entries[i].Name()), path.Join(name, entries[i].Name()), os.Lstat)
			}
			return err
		case len(files) == attachname.MaxFiles:
			return cli.Refusal(boardpb.Code_CODE_TOO_LARGE, fmt.Sprintf("%q is past the limit of %d files", local, len(files)), "pack them into an archive, and attach that")
		}
		readable, err := os.Open(local)
		if err != nil {
			return err
		}
		files = append(files, File{local, name, uint64(info.Size())})
		return readable.Close()
	}
	err = visit(local, name, os.Stat)
	if e, is := errors.AsType[*fs.PathError](err); is {
		return nil, exitcode.Usagef("a relative path starts at the current directory", "%q cannot be attached: %v", e.Path, e.Err)
	}
	return files, err
}

func refuse(hint, format string, args ...any) error {
	return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf(format, args...), hint)
}

// hash reads a file without sending it. A board can compare the result with what it has, but not attach it.
func (f File) hash() (*boardpb.Attachment, error) {
	in, err := os.Open(f.Path)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	size, err := io.Copy(sum, in)
	return &boardpb.Attachment{Name: f.Name, Size: uint64(size), Sha256: hex.EncodeToString(sum.Sum(nil))}, errors.Join(err, in.Close())
}
