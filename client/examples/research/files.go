package main

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// These keep a run short, whatever the directory holds.
const (
	maxPassages  = 1000
	maxFileBytes = 4 << 20
)

const maxNameBytes = 400 // a file's name must fit into the source of a finding, and into the reason for invalidating one

// survey returns the passages of all files that are not hidden, in a fixed order, and says what it left out.
func survey(files fs.FS) (found []passage, skipped []error) {
	_ = fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error { // errors go to skipped
		var lines []string
		switch {
		case err != nil: // it is added to skipped below
		case name != "." && strings.HasPrefix(d.Name(), "."):
			if d.IsDir() {
				return fs.SkipDir
			}
		case len(found) >= maxPassages:
			skipped = append(skipped, fmt.Errorf("%q and all after it: %d findings are enough", name, len(found)))
			return fs.SkipAll
		case !d.IsDir():
			lines, err = readLines(files, name)
		}
		if err != nil {
			skipped = append(skipped, fmt.Errorf("%q: %w", name, err))
		}
		found = append(found, passagesOf(name, lines)...)
		return nil
	})
	return found, skipped
}

// readLines reads UTF-8, or the UTF-16 that a byte order mark announces, with the line ends of any system.
func readLines(files fs.FS, name string) ([]string, error) {
	switch info, err := fs.Stat(files, name); {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, errors.New("it is not a regular file")
	case info.Size() > maxFileBytes:
		return nil, fmt.Errorf("it is larger than %d MiB", maxFileBytes>>20)
	case len(name) > maxNameBytes || strings.ContainsFunc(name, unicode.IsControl):
		return nil, errors.New("its name is too long, or has a control character")
	}
	data, err := fs.ReadFile(files, name)
	if err != nil {
		return nil, err
	}
	text, _, err := transform.String(textunicode.BOMOverride(encoding.Nop.NewDecoder()), string(data))
	if err != nil || !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return nil, errors.New("it is not text in UTF-8, or in UTF-16 with a byte order mark")
	}
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n"), nil
}
