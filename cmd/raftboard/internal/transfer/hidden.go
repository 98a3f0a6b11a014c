package transfer

import (
	"slices"
	"strings"
)

// hiddenNamed is how many hidden files and folders a warning names.
const hiddenNamed = 3

// warnOfHidden names, once, what a directory has brought along that its user may not see, such as .env or .git.
// Everybody who may read the key can download it.
func (u *Uploader) warnOfHidden(files []File) {
	var hidden []string
	for _, f := range files {
		if name := hiddenPart(f.Name); name != "" && !slices.Contains(hidden, name) {
			hidden = append(hidden, name)
		}
	}
	if len(hidden) == 0 || u.hasNamedHidden {
		return
	}
	if len(hidden) > hiddenNamed {
		hidden = append(hidden[:hiddenNamed], "and more")
	}
	u.hasNamedHidden = true
	u.console.Warn("warning: hidden files are attached too: %s; to leave them out, attach the other files by name", strings.Join(hidden, ", "))
}

// hiddenPart is a name up to the end of its first hidden file or folder, or "". The user has typed the first segment, so that does not count.
func hiddenPart(name string) string {
	segments := strings.Split(name, "/")
	for i := 1; i < len(segments); i++ {
		if strings.HasPrefix(segments[i], ".") || segments[i] == "Thumbs.db" {
			return strings.Join(segments[:i+1], "/")
		}
	}
	return ""
}
