package attachfile

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Hidden says what becomes of the hidden files below a folder: those whose name, or whose folder's name, begins with a dot. The
// zero value refuses them, because .env and .git/config hold secrets, and leaving them out unasked could break a project.
type Hidden string

// The choices that settle hidden files.
const (
	Include Hidden = "include"
	Skip    Hidden = "skip"
)

// IsValid tells whether h is one of the choices, or the zero value.
func (h Hidden) IsValid() bool { return h == "" || h == Include || h == Skip }

// LeavesOut tells whether a file is not meant to be attached. Its path begins below the attached folder.
func (h Hidden) LeavesOut(path string) bool {
	return slices.ContainsFunc(partsOf(path), isLitter) || h == Skip && isHidden(path)
}

// isHidden tells whether a path, which begins below an attached folder, is hidden or leads through a hidden folder.
func isHidden(path string) bool {
	return slices.ContainsFunc(partsOf(path), func(name string) bool { return name != "." && strings.HasPrefix(name, ".") })
}

func partsOf(path string) []string { return strings.Split(filepath.ToSlash(path), "/") }

// isLitter tells whether Finder or Explorer leaves files of this name in folders.
func isLitter(name string) bool {
	litter := []string{".ds_store", ".localized", "thumbs.db", "desktop.ini"}
	return strings.HasPrefix(name, "._") || slices.Contains(litter, strings.ToLower(name))
}

// hasFiles tells whether attaching a folder would send anything. What cannot be read counts as a file.
func hasFiles(dir string) (found bool) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if found = err != nil || !entry.IsDir() && !isLitter(entry.Name()); found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// FieldHidden is the field of the refusal of hidden files. That refusal has no hint, because each caller has its own words for
// the option.
const FieldHidden = "hidden"

// refuseHidden names only the first few, so that the advice behind them still fits into the reason of a parked item.
func refuseHidden(names []string) *boardpb.Result {
	const named = 5
	var quoted []string
	for _, name := range names[:min(len(names), named)] {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	list := strings.Join(quoted, ", ")
	if len(names) > named {
		list += fmt.Sprintf(" and %d more", len(names)-named)
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: FieldHidden, Message: "hidden files may hold secrets, so nothing was sent: " + list}
}
