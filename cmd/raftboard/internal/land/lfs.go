package land

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"strings"

	"raftboard/internal/lazyregexp"
)

// uploadLargeFiles uploads a commit's Git LFS files, as the pre-push hook of LFS would. If husky or the user has installed another
// pre-push hook, that of LFS does not run, and other machines could not check out the commit.
func (c *clone) uploadLargeFiles(ctx context.Context, commit string) error {
	if !c.hasLFS || c.remote == "" || !exists(filepath.Join(c.shared, "lfs", "objects")) {
		return nil
	}
	g := c.with("lfs.allowIncompletePush=true") // this clone need not have the files of other machines
	g.silence = hookSilence
	return g.do(ctx, "lfs", "push", c.remote, commit)
}

// smallFile returns the content of a small regular file, and "" for anything else.
func (t *tree) smallFile(name string) string {
	name = filepath.Join(t.Dir, name)
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() || info.Size() > 2048 {
		return ""
	}
	content, _ := os.ReadFile(name) // Git reports a file that cannot be read
	return string(content)
}

// constant: a hook as Git LFS writes it.
var lfsHook = lazyregexp.New(`^#!/bin/sh\ncommand -v git-lfs .*\ngit lfs ([a-z-]+) "\$@"\n?$`)

// isLFSHook finds the hooks that LFS installs whenever Git runs it. With a relative core.hooksPath, they go into the tree.
func (t *tree) isLFSHook(name string) bool {
	base := path.Base(name)
	return (base == "pre-push" || strings.HasPrefix(base, "post-")) && lfsHook.MatchString(t.smallFile(name))
}

// isMergedPointer tells whether a file is the result of merging two LFS pointers as text. A pointer is the small text that Git stores in
// place of a large file. LFS would store the merged text as the file's content.
func (t *tree) isMergedPointer(name string) bool {
	text := t.smallFile(name)
	return strings.HasPrefix(text, "version https://git-lfs.") && strings.Count(text, "\noid sha256:") > 1
}
