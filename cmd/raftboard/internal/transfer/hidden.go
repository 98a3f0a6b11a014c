package transfer

import (
	"slices"
	"strings"
)

// hiddenNamed is how many hidden files and folders a warning names.
const hiddenNamed = 3

// warnOfHidden warns, once, of hidden files in an attached directory, such as .env or .git, which the user may have overlooked.
// Everybody who may read the key can download them.
func (u *Uploader) warnOfHidden(files []File) {
	if u.hasNamedHidden {
		return
	}
	var hidden []string
	for _, f := range files {
		if name := f.HiddenPart(); name != "" && !slices.Contains(hidden, name) {
			hidden = append(hidden, name)
		}
	}
	if len(hidden) == 0 {
		return
	}
	if len(hidden) > hiddenNamed {
		hidden = append(hidden[:hiddenNamed], "and more")
	}
	u.hasNamedHidden = true
	u.console.Warn("warning: hidden files are attached too: %s; to leave them out, attach a directory without them", strings.Join(hidden, ", "))
}
