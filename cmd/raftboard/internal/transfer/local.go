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

	"raftboard/client/worker/attachfile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
)

// File is a file of this machine, with the name that it gets on the board.
type File = attachfile.File

// Attach has the paths that a command is to attach.
type Attach struct {
	Paths  []string
	Hidden Hidden
}

// AttachFlag declares --attach and --hidden.
func AttachFlag(flags *pflag.FlagSet, attach *Attach) {
	flags.StringArrayVar(&attach.Paths, "attach", nil, "attach this `file`, or the files of a directory below its name; repeatable")
	HiddenFlag(flags, &attach.Hidden, "in an attached directory")
}

// Find returns the files of the paths, in addition to those found before, and checks that one version of a key can hold them all. A file
// is named after the last part of its path. Where names would collide, as with images/1.png and masks/1.png, they keep the directories
// that differ.
func Find(attach Attach, before ...File) ([]File, error) {
	files := slices.Clone(before)
	pathOf := map[string]string{} // maps the name of each of the files to its path
	for _, f := range before {
		pathOf[f.Name] = f.Path
	}
	walked, walkErr := walkApart(attach)
	for i, found := range walked {
		local := attach.Paths[i]
		if len(found) == 0 {
			return nil, refuse("leave it out, or put a file into it", "the directory %q has no files to attach", local)
		}
		for _, f := range found {
			if other, taken := pathOf[f.Name]; taken && cli.FromRoot(other) == cli.FromRoot(f.Path) {
				continue // the same file was given twice
			}
			files = append(files, f)
			pathOf[f.Name] = f.Path
		}
		if len(files) > filelist.MaxFiles {
			return nil, refuse("pack them into an archive, and attach that", "with %q, there are more than %d files", local, filelist.MaxFiles)
		}
	}
	// The error of walkApart is reported only now, so that a fault in an earlier path comes first.
	if walkErr != nil {
		return nil, walkErr
	}
	var names []string
	for _, f := range files {
		names = append(names, f.Name)
	}
	if err := filelist.CheckNames(names); err != nil {
		return nil, refuse("rename the file, or attach an archive that holds the files", "%v", err)
	}
	return files, nil
}

// walkApart returns the files of each path, and keeps their names apart. It stops at an error, or once there are too many files.
//
// It works in three passes. The first lists the files, and notes the paths that give the same name, such as a/images/1.png and
// a/masks/1.png. The second finds the directory above all such paths, here a. The third names their files from that directory
// on, here images/1.png and masks/1.png.
func walkApart(attach Attach) ([][]File, error) {
	var walked [][]File
	var fullPaths []string          // fullPaths[i] is the absolute path that gave walked[i]
	firstDir := map[string]string{} // maps a file's name to the parent directory of the first path that gave this name
	common := commonDirs{}
	for _, local := range attach.Paths {
		if len(firstDir) > filelist.MaxFiles {
			break
		}
		local = asOnDisk(local)
		full := filepath.Clean(cli.FromRoot(local))
		dir, base := filepath.Dir(full), filepath.Base(full)
		found, err := Walk(local, base, attach.Hidden)
		if err != nil {
			return walked, err
		}
		walked = append(walked, found)
		fullPaths = append(fullPaths, full)
		for _, f := range found {
			firstDir[f.Name] = cmp.Or(firstDir[f.Name], dir)
			if firstDir[f.Name] != dir { // a path in another directory gives the same name
				common[base] = dir // only a start: raiseAbove moves it upwards
			}
		}
	}
	for _, path := range fullPaths {
		common.raiseAbove(path)
	}
	for i, path := range fullPaths {
		common.prefixNames(path, walked[i])
	}
	return walked, nil
}

// commonDirs has an entry for each group of paths that collide. The key is the last part that those paths share, and the value is the
// directory above them all.
type commonDirs map[string]string

func (c commonDirs) collides(path string) bool { return c[filepath.Base(path)] != "" }

// wayTo returns the relative path from the common directory to the directory in which path lies.
func (c commonDirs) wayTo(path string) string {
	// Rel fails for paths on different drives. Their names then still collide, so the later check of all names refuses them.
	rel, _ := filepath.Rel(c[filepath.Base(path)], filepath.Dir(path))
	return cmp.Or(rel, ".")
}

// raiseAbove moves the common directory of a path that collides upwards, until the path lies below it.
func (c commonDirs) raiseAbove(path string) {
	if !c.collides(path) {
		return
	}
	base := filepath.Base(path)
	for strings.HasPrefix(filepath.ToSlash(c.wayTo(path))+"/", "../") {
		c[base] = filepath.Dir(c[base])
	}
}

// prefixNames puts the directories between the common one and a path that collides in front of the names of its files.
func (c commonDirs) prefixNames(path string, files []File) {
	if !c.collides(path) {
		return
	}
	for i := range files {
		files[i].Name = filepath.ToSlash(filepath.Join(c.wayTo(path), files[i].Name))
	}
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
func Walk(local, name string, hidden Hidden) ([]File, error) {
	asError := func(r *boardpb.Result) error {
		if r.Field == attachfile.FieldHidden {
			r.Hint = "add --hidden skip to leave them out, or --hidden include to attach them"
		}
		return cli.Refusal(r.Code, r.Message, r.Hint)
	}
	if local == "-" {
		return nil, asError(attachfile.RefuseSpecial(local))
	}
	files, err := attachfile.Walk(local, name, hidden, asError)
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

// hashFile describes a file without uploading it. The description serves only to compare the file with those on a board.
func hashFile(f File) (*boardpb.Attachment, error) {
	in, err := f.Open()
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	size, err := io.Copy(sum, in)
	return &boardpb.Attachment{Name: f.Name, Size: uint64(size), Sha256: hex.EncodeToString(sum.Sum(nil))}, errors.Join(err, in.Close())
}
