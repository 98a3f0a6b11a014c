package filelist

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// MaxFiles is how many files one version of a key may have.
	MaxFiles = 1000
	// NeedsDir is where a job finds the files of its prerequisites, beside its own.
	NeedsDir = "needs"
	// Failed follows the key of an item in the ref of the files that its last failed attempt left.
	Failed = "@failed"
	// HashDigits is the length of a SHA-256 in hex.
	HashDigits = 64

	maxBytes, maxSegmentBytes = 512, 255
)

// CheckName says why a file cannot have this name.
func CheckName(name string) error {
	if len(name) > maxBytes {
		return fmt.Errorf("the file name %.60q… has %d bytes, and the limit is %d", name, len(name), maxBytes)
	}
	if name == "" {
		return errors.New("the file has no name")
	}
	if !utf8.ValidString(name) {
		return fmt.Errorf("the file name %q is not UTF-8", name)
	}
	if strings.ContainsFunc(name, func(r rune) bool { return unicode.IsControl(r) || r == '\\' }) {
		return fmt.Errorf("the file name %q has a control character or a backslash", name)
	}
	if first, _, _ := strings.Cut(name, "/"); first == NeedsDir {
		return fmt.Errorf("the file name %q is reserved, because a job finds the files of its prerequisites in %s/", name, NeedsDir)
	}
	for segment := range strings.SplitSeq(name, "/") {
		if segment == "" || segment == "." || segment == ".." {
			return fmt.Errorf("the file name %q is not a plain relative path, such as pages/1.png", name)
		}
		if len(segment) > maxSegmentBytes {
			return fmt.Errorf("a part of the file name %q has more than %d bytes", name, maxSegmentBytes)
		}
	}
	return nil
}

// CheckNames says why one version cannot have files of these names.
func CheckNames(names []string) error {
	if len(names) > MaxFiles {
		return fmt.Errorf("there are %d files, and the limit is %d", len(names), MaxFiles)
	}
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		if err := CheckName(name); err != nil {
			return err
		}
		if seen[name] {
			return fmt.Errorf("two files have the name %q", name)
		}
		seen[name] = true
	}
	for _, name := range names {
		for i := range len(name) {
			if name[i] == '/' && seen[name[:i]] {
				return fmt.Errorf("%q is a file, so it cannot be the directory of %q", name[:i], name)
			}
		}
	}
	return nil
}

// IsHex tells whether a text consists of exactly that many lower-case hex digits. The check is strict because hashes and
// ids become paths in the store of attachments.
func IsHex(text string, digits int) bool {
	return len(text) == digits && strings.Trim(text, "0123456789abcdef") == ""
}
