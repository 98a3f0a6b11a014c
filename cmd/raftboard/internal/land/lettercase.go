package land

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/text/unicode/norm"
)

var errSameName = errors.New("keep the clone and RAFTBOARD_TREES on a case-sensitive volume, or rename one of the files")

// checkLetterCase returns an error if the branch has two files whose names differ only in case, and the disk ignores case, as a Mac's
// usually does. Git checks out Makefile and makefile as one file there, so every item would land a change that replaces the content of
// one with that of the other.
func (t *tree) checkLetterCase(ctx context.Context) error {
	if !t.clone.ignoresCase {
		return nil
	}
	names, err := t.git.paths(ctx, "ls-files", "-z")
	seen := make(map[string]string, len(names))
	for _, name := range names {
		folded := strings.ToLower(norm.NFC.String(name))
		if other, clashes := seen[folded]; clashes {
			return fmt.Errorf("the branch has %q and %q, which are one file on this disk; %w", other, name, errSameName)
		}
		seen[folded] = name
	}
	return err
}
