package gitrepo

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"raftboard/client/worker/workpath"
)

// locate returns the directory and the name of a file, after following links. found is false if the file is missing, or
// outside every work tree.
func locate(path string) (dir, name string, found bool) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", "", false
	}
	_, found = workpath.TopAbove(filepath.Dir(path))
	return filepath.Dir(path), filepath.Base(path), found
}

// Tracks tells whether a file is in Git's index.
func Tracks(ctx context.Context, path string) (bool, error) {
	dir, name, found := locate(path)
	if !found {
		return false, nil
	}
	out, err := git(ctx, dir, "ls-files", "--", ":(literal)"+name)
	return out != "", err
}

// Exclude keeps "git add -A" from adding a file, in this clone only. It returns the path of the exclude file that it has extended,
// or "" if there was no need.
func Exclude(ctx context.Context, path string) (list string, err error) {
	dir, name, found := locate(path)
	if !found {
		return "", nil
	}
	exposed := func() (fromTop string, err error) {
		out, err := git(ctx, dir, "ls-files", "-z", "--full-name", "--others", "--exclude-standard", "--", ":(literal)"+name)
		return strings.TrimSuffix(out, "\x00"), err
	}
	fromTop, err := exposed()
	if err != nil || fromTop == "" {
		return "", err
	}
	if list, err = ownFile(ctx, dir, "info/exclude"); err != nil {
		return "", err
	}
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, " ", `\ `, "\n", "?")
	if err := addLine(list, "/"+escape.Replace(fromTop)); err != nil {
		return "", err
	}
	if still, err := exposed(); err != nil || still != "" {
		return "", cmp.Or(err, errors.New("a rule that begins with ! includes it again"))
	}
	return list, nil
}

// addLine adds a line to a file unless the file has it. It appends instead of rewriting the file, because Git takes the other lines as
// bytes, in whatever encoding they are.
func addLine(path, line string) error {
	old, _ := os.ReadFile(path) // it may be missing, and opening it reports any other trouble
	if strings.Contains("\n"+string(old), "\n"+line+"\n") {
		return nil
	}
	if len(old) > 0 && old[len(old)-1] != '\n' {
		line = "\n" + line
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return err
	}
	_, err = f.WriteString(line + "\n")
	return cmp.Or(err, f.Close())
}
