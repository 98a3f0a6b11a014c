package transfer

import (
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

// Find returns the files of the paths, in addition to those found before. All of them can belong to one version.
func Find(paths []string, before ...File) ([]File, error) {
	files, pathOf := slices.Clone(before), map[string]string{}
	for _, f := range before {
		pathOf[f.Name] = f.Path
	}
	for _, local := range paths {
		local = asOnDisk(local)
		found, err := Walk(local, filepath.Base(filepath.Clean(cli.FromRoot(local))))
		if err != nil {
			return nil, err
		}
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
	var names []string
	for _, f := range files {
		names = append(names, f.Name)
	}
	if err := attachname.CheckAll(names); err != nil {
		return nil, refuse("rename the file, or attach an archive that holds the files", "%v", err)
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

// Walk is [attachfile.Walk] with the errors of a command.
func Walk(local, name string) ([]File, error) {
	asError := func(r *boardpb.Result) error { return cli.Refusal(r.Code, r.Message, r.Hint) }
	if local == "-" {
		return nil, asError(attachfile.RefuseSpecial(local))
	}
	files, err := attachfile.Walk(local, name, asError)
	if e, is := errors.AsType[*fs.PathError](err); is {
		return nil, exitcode.Usagef("a relative path starts at the current directory", "%q cannot be attached: %v", e.Path, e.Err)
	}
	return files, err
}

func refuse(hint, format string, args ...any) error {
	return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf(format, args...), hint)
}

// hashFile reads a file without sending it. A board can compare the result with what it has, but not attach it.
func hashFile(f File) (*boardpb.Attachment, error) {
	in, err := os.Open(f.Path)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	size, err := io.Copy(sum, in)
	return &boardpb.Attachment{Name: f.Name, Size: uint64(size), Sha256: hex.EncodeToString(sum.Sum(nil))}, errors.Join(err, in.Close())
}
