package gitrepo

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// Staged lists the files in which the next commit differs from each of its parents, and the top directory to which their paths are relative.
// So a merge does not change a file that it takes unchanged from one side. A renamed file has both its names.
func Staged(ctx context.Context) (top string, files []string, err error) {
	if top, err = git(ctx, "", "rev-parse", "--show-toplevel"); err != nil {
		return "", nil, err
	}
	if files, err = stagedAgainst(ctx); err != nil {
		return "", nil, err
	}
	parents, err := mergeHeads(ctx)
	if err != nil {
		return "", nil, err
	}
	for _, parent := range parents {
		changed, err := stagedAgainst(ctx, parent)
		if err != nil {
			return "", nil, err
		}
		files = slices.DeleteFunc(files, func(file string) bool {
			_, found := slices.BinarySearch(changed, file)
			return !found
		})
	}
	return top, files, nil
}

// stagedAgainst compares the index with a commit, by default with HEAD, and sorts the names. Its flags overrule the
// user's settings that would hide a file.
func stagedAgainst(ctx context.Context, commit ...string) ([]string, error) {
	diff := []string{"diff", "--cached", "--name-only", "-z", "--no-renames", "--no-relative", "--ignore-submodules=none"}
	out, err := git(ctx, "", slices.Concat(diff, commit, []string{"--"})...)
	return slices.Sorted(strings.FieldsFuncSeq(out, func(r rune) bool { return r == 0 })), err
}

// mergeHeads lists the commits that are being merged.
func mergeHeads(ctx context.Context) (heads []string, err error) {
	path, err := ownFile(ctx, "", "MERGE_HEAD")
	if err != nil {
		return nil, err
	}
	if text, err := os.ReadFile(path); !errors.Is(err, fs.ErrNotExist) {
		return strings.Fields(string(text)), err
	}
	for _, variable := range os.Environ() { // the hook pre-merge-commit runs before Git writes that file
		name, _, _ := strings.Cut(variable, "=")
		if head, is := strings.CutPrefix(name, "GITHEAD_"); is {
			heads = append(heads, head)
		}
	}
	return heads, nil
}
