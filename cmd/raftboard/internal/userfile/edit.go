package userfile

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/platform"
)

// Edit replaces the text of a user's file in one step, or creates the file and its directory. It follows a symbolic
// link and keeps the mode. It writes UTF-8 without a byte order mark, which every program reads, and reports whether
// the file's bytes changed.
func Edit(path string, edit func(text string) (string, error)) (changed bool, err error) {
	if IsStdout(path) || path == "" {
		return false, exitcode.Usagef(nameHint, "%q is not the name of a file", path)
	}
	// These values are for a new file. readToEdit replaces them if the file exists.
	target := path
	mode := fs.FileMode(0o644)
	var old []byte
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		if target, mode, old, err = readToEdit(path); err != nil {
			return false, exitcode.Usagef("make it a file that you may write, or "+nameHint, "cannot edit %s: %v", path, cmp.Or(errors.Unwrap(err), err))
		}
	}
	decoded, err := io.ReadAll(Decoded(bytes.NewReader(old)))
	if err = cmp.Or(err, CheckText(path, string(decoded))); err != nil {
		return false, err
	}
	text, err := edit(string(decoded))
	if err != nil || text == string(old) {
		return false, err
	}
	if err := platform.MakeDirs(filepath.Dir(target), 0o777); err != nil {
		return false, cannotCreate(path, err)
	}
	content := Content{Write: func(w io.Writer) error { _, err := io.WriteString(w, text); return err }}
	return true, writeBeside(target, content, func(temp, target string) error {
		if err := os.Chmod(temp, mode); err != nil {
			return err
		}
		return platform.Rename(temp, target)
	})
}

func readToEdit(path string) (target string, mode fs.FileMode, data []byte, err error) {
	if target, err = filepath.EvalSymlinks(path); err != nil {
		return "", 0, nil, err
	}
	if !isRegular(target) {
		return "", 0, nil, errors.New("it is not a regular file")
	}
	// Opening for writing checks the permission. The later rename would replace even a read-only file.
	f, err := os.OpenFile(target, os.O_RDWR, 0)
	if err != nil {
		return "", 0, nil, err
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return "", 0, nil, err
	}
	data, err = io.ReadAll(f)
	return target, info.Mode().Perm(), data, err
}
