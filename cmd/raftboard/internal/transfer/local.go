package transfer

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/text/unicode/norm"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/attachname"
	"raftboard/internal/worker/attachfile"
)

// File is a file of this machine, with the name that it gets on the board.
type File = attachfile.File

// AttachFlag declares --attach.
func AttachFlag(flags *pflag.FlagSet, paths *[]string) {
	flags.StringArrayVar(paths, "attach", nil, "attach this `file`, or the files of a directory below its name; repeatable")
}

// Find returns the files of the paths, in addition to those found before, and checks that one version of a key can hold them all. A file
// is named after the last part of its path. Where names would collide, as with images/1.png and masks/1.png, they keep the directories
// that differ.
func Find(paths []string, before ...File) ([]File, error) {
	files, pathOf := slices.Clone(before), map[string]string{}
	for _, f := range before {
		pathOf[f.Name] = f.Path
	}
	walked, err := walkApart(paths)
	for i, found := range walked {
		local := paths[i]
		if len(found) == 0 {
			return nil, refuse("leave it out, or put a file into it", "the directory %q has no files", local)
		}
		for _, f := range found {
			if other, taken := pathOf[f.Name]; !taken || cli.FromRoot(other) != cli.FromRoot(f.Path) {
				files, pathOf[f.Name] = append(files, f), f.Path
			}
		}
		if len(files) > attachname.MaxFiles {
			return nil, refuse("pack them into an archive, and attach that", "with %q, there are more than %d files", local, attachname.MaxFiles)
		}
	}
	// The error of walkApart is reported only now, so that a fault in an earlier path comes first.
	if err != nil {
		return nil, err
	}
	var names []string
	for _, f := range files {
		names = append(names, f.Name)
	}
	if err := attachname.CheckAll(names); err != nil {
		return nil, refuse("rename the file, or attach an archive that holds the files", "%v", err)
	}
	return files, nil
}

// walkApart returns the files of each path, with directories added to the names that would collide. It stops at an
// error, or once there are too many files.
func walkApart(paths []string) ([][]File, error) {
	var walked [][]File
	var whole []string
	dirOf := map[string]string{}  // by the name of a file: where its first path lies
	common := map[string]string{} // by the last part of paths that collide: the directory above them all
	for i, local := range paths {
		if len(dirOf) > attachname.MaxFiles {
			break
		}
		local = asOnDisk(local)
		whole = append(whole, filepath.Clean(cli.FromRoot(local)))
		dir, base := filepath.Dir(whole[i]), filepath.Base(whole[i])
		found, err := Walk(local, base)
		if err != nil {
			return walked, err
		}
		walked = append(walked, found)
		for _, f := range found {
			dirOf[f.Name] = cmp.Or(dirOf[f.Name], dir)
			if dirOf[f.Name] != dir {
				common[base] = dir
			}
		}
	}
	below := func(path string) string {
		rel, _ := filepath.Rel(common[filepath.Base(path)], filepath.Dir(path)) // paths on different drives keep their names, and are refused
		return cmp.Or(rel, ".")
	}
	// Move each common directory upwards until all the paths that collide lie below it.
	for _, path := range whole {
		for base := filepath.Base(path); common[base] != "" && strings.HasPrefix(filepath.ToSlash(below(path))+"/", "../"); {
			common[base] = filepath.Dir(common[base])
		}
	}
	// Put the directories between the common one and each such path in front of the names of its files.
	for i, path := range whole {
		for j := 0; common[filepath.Base(path)] != "" && j < len(walked[i]); j++ {
			walked[i][j].Name = filepath.ToSlash(filepath.Join(below(path), walked[i][j].Name))
		}
	}
	return walked, nil
}

// asOnDisk returns the spelling of a path that exists on disk. It forgives two invisible mistakes: white space around the path, and
// another Unicode encoding of its accents.
func asOnDisk(local string) string {
	trimmed := strings.TrimSpace(local)
	for _, spelling := range []string{local, trimmed, norm.NFC.String(trimmed), norm.NFD.String(trimmed)} {
		if _, err := os.Lstat(spelling); !errors.Is(err, fs.ErrNotExist) {
			return spelling
		}
	}
	return local
}

// Walk is [attachfile.Walk] with the errors of a command.
func Walk(local, name string) ([]File, error) {
	asError := func(r *boardpb.Result) error { return cli.Refusal(r.Code, r.Message, r.Hint) }
	if local == "-" {
		return nil, asError(attachfile.RefuseSpecial(local))
	}
	files, err := attachfile.Walk(local, name, asError)
	if e, is := errors.AsType[*fs.PathError](err); is {
		advice := "a relative path starts at the current directory"
		if strings.ContainsAny(local, "*?") { // the shells of Windows pass them on
			advice += ", and wildcards are not expanded: name each file, or attach their directory"
		}
		return nil, exitcode.Usagef(advice, "%q cannot be attached: %v", e.Path, e.Err)
	}
	return files, err
}

func refuse(hint, format string, args ...any) error {
	return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf(format, args...), hint)
}

// hashFile reads a file without sending it. A board can compare the result with what it has, but not attach it.
func hashFile(f File) (*boardpb.Attachment, error) {
	in, err := f.Open()
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	size, err := io.Copy(sum, in)
	return &boardpb.Attachment{Name: f.Name, Size: uint64(size), Sha256: hex.EncodeToString(sum.Sum(nil))}, errors.Join(err, in.Close())
}
