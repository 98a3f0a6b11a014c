package workpath

import (
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/text/unicode/norm"

	"raftboard/internal/lazyregexp"
)

// constant: what any version of Windows forbids, or changes in silence.
var notOnWindows = lazyregexp.New(`(?i)[<>:"|?*\\]|[. ]$|^(con|prn|aux|nul|com[\d¹²³]|lpt[\d¹²³]|conin\$|conout\$) *(\.|$)`)

// Forbidden tells whether Windows allows no file or folder with this name, which has no slash.
func Forbidden(segment string) bool { return notOnWindows.MatchString(segment) }

// fold is the same for all names that a disk may take for one.
func fold(name string) string {
	return strings.ReplaceAll(strings.ToLower(strings.ToUpper(norm.NFKD.String(name))), "ß", "ss")
}

// AsOnDisk returns name, a path with slashes below dir, with each existing part in the letter case in which it was created.
func AsOnDisk(dir, name string) string {
	segments, seen := strings.Split(name, "/"), listings{}
	for i, segment := range segments {
		segments[i] = seen.spelling(dir, segment)
		dir = filepath.Join(dir, segment)
	}
	return strings.Join(segments, "/")
}

// listings caches the entries of some directories. The first key is the directory, and the second is an entry's folded name.
type listings map[string]map[string][]string

// spelling returns the name under which dir lists the entry that name opens. The two differ only on a disk that ignores case. A
// difference in Unicode form does not count, because some disks change the form themselves.
func (l listings) spelling(dir, name string) string {
	otherCase := strings.ToUpper(name)
	if otherCase == name {
		otherCase = strings.ToLower(name)
	}
	// Only if the entry opens under both spellings may the disk ignore case, and the listing show another spelling.
	opensUnderBoth := otherCase != name && exists(filepath.Join(dir, otherCase)) && exists(filepath.Join(dir, name))
	if !opensUnderBoth {
		return name
	}
	if l[dir] == nil {
		l[dir] = map[string][]string{}
		entries, _ := os.ReadDir(dir) // a directory may allow its use but no listing
		for _, entry := range entries {
			folded := fold(entry.Name())
			l[dir][folded] = append(l[dir][folded], entry.Name())
		}
	}
	found := name
	for _, entry := range l[dir][fold(name)] {
		if norm.NFC.String(entry) == norm.NFC.String(name) {
			return name
		}
		found = entry
	}
	return found
}
