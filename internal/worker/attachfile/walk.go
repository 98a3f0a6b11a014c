package attachfile

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/attachname"
)

// File is a file of this machine, with the name that it gets on the board.
type File struct {
	Path, Name string
	Size       uint64
}

// Walk returns a file under the name top, or the files of a directory below that name, which may be "". It follows only
// a link that the caller has named, because one inside a directory could send a file that nobody meant to share.
func Walk(local, top string, asError func(*boardpb.Result) error) (files []File, err error) {
	var visit func(local, name string, stat func(string) (fs.FileInfo, error)) error
	visit = func(local, name string, stat func(string) (fs.FileInfo, error)) error {
		shown := local
		if top == "" && name != "" { // the path of a job's directory tells its user nothing
			shown = name
		}
		info, err := stat(local)
		switch {
		case err != nil:
			return err
		case info.Mode()&fs.ModeSymlink != 0:
			return asError(refusal(boardpb.Code_CODE_BAD_REQUEST, "replace it with a copy", "%q is a link, which is not followed inside a directory", shown))
		case info.IsDir():
			entries, err := os.ReadDir(local)
			for i := 0; i < len(entries) && err == nil; i++ {
				err = visit(filepath.Join(local, entries[i].Name()), path.Join(name, entries[i].Name()), os.Lstat)
			}
			return err
		case name == "":
			return fmt.Errorf("%q is not a directory", local)
		case !info.Mode().IsRegular():
			return asError(RefuseSpecial(shown))
		case len(files) == attachname.MaxFiles:
			return asError(refusal(boardpb.Code_CODE_TOO_LARGE, "pack them into an archive, and attach that", "%q is past the limit of %d files", shown, len(files)))
		}
		readable, err := os.Open(local)
		if err != nil {
			return err
		}
		files = append(files, File{local, name, uint64(info.Size())})
		return readable.Close()
	}
	if err := visit(local, top, os.Stat); err != nil {
		return nil, err
	}
	return files, nil
}

// RefuseSpecial is the refusal of a pipe, a socket or a device.
func RefuseSpecial(local string) *boardpb.Result {
	return refusal(boardpb.Code_CODE_BAD_REQUEST, "save its content to a file, and attach that",
		"%q is a pipe or a special file, and an upload must be able to read a part again", local)
}

func refusal(code boardpb.Code, hint, format string, args ...any) *boardpb.Result {
	return &boardpb.Result{Code: code, Field: "attachments", Message: fmt.Sprintf(format, args...), Hint: hint}
}
