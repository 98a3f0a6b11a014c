package land

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const itemTrailer, generationTrailer = "Raftboard-Item", "Raftboard-Generation"

var generationLine = regexp.MustCompile(`(?m)^` + generationTrailer + `: \d+$`) // constant: that trailer in a message

// commit makes one commit of all that the command has left, and none if that is nothing. The command's own commits do not
// land, because no check has seen them, and because they may hold conflict markers or the hosts' settings.
func (a *attempt) commit(ctx context.Context) error {
	t := a.tree
	if !exists(filepath.Join(t.Dir, ".git")) {
		return errors.New("the command has removed its work tree, or the file .git in it")
	}
	if err := t.reclaim(); err != nil {
		return err
	}
	base, messages, err := a.rewind(ctx)
	if err != nil {
		return err
	}
	work, err := t.stage(ctx, base)
	if err == nil {
		err = a.checkSubmodules(ctx, work)
	}
	if len(t.leftOut) > 0 {
		a.log("these files belong to this machine, so they do not land: %s", someOf(t.leftOut))
	}
	if err == nil { // without the list of changes, it would write over them
		err = t.findStranded(ctx, work)
	}
	if err != nil {
		return err
	}
	if len(work) == 0 && slices.ContainsFunc(t.leftOut, t.wasIgnored) {
		return errors.New("the command's only changes are in another work tree, or among the ignored files of the setup: " + someOf(t.leftOut))
	}
	if len(work) == 0 {
		return nil
	}
	if err = t.checkMarkers(ctx, base); err == nil {
		t.Commit, err = t.commitWithHooks(ctx, base, message(a.Mask(cmp.Or(messages, titleOf(a.Input))), a.id), work)
		t.Refused = statusOf(err) == 1 || t.Refused && err != nil
	}
	if err != nil {
		return mendable{err}
	}
	return t.writeRecord()
}

func (t *tree) commitWithHooks(ctx context.Context, base, message string, work []change) (string, error) {
	commit := func() error {
		return t.git.reading(message).do(ctx, "commit", "--quiet", "--allow-empty", "--cleanup=whitespace", "--file=-")
	}
	err := commit()
	if err != nil { // a hook that formats files fails once
		if formatted, unstaged := t.stage(ctx, base); unstaged == nil && !slices.Equal(formatted, work) {
			err = commit()
		}
	}
	if err != nil {
		return "", err
	}
	_, added, err := t.unstageForeign(ctx, base) // a hook may add files
	switch {
	case err != nil:
		return "", err
	case added || t.git.commitOf(ctx, "HEAD^") != base:
		return t.commitIndex(ctx, base, message)
	}
	return t.git.run(ctx, "rev-parse", "HEAD")
}

// checkMarkers refuses an index in which a file has more conflict markers than it had.
func (t *tree) checkMarkers(ctx context.Context, base string) error {
	marked, err := t.markedFiles(ctx, base)
	if len(marked) > 0 {
		return errors.New("conflict markers are left in " + someOf(marked))
	}
	return err
}

func (t *tree) markedFiles(ctx context.Context, base string) (marked []string, err error) {
	suspects, err := t.git.paths(ctx, "diff-index", "--cached", "-z", "--name-only", "--find-renames", "--text", "--diff-filter=d", "-G^(<{7}|>{7})", base, "--")
	for _, name := range suspects {
		attribute := t.git.value(ctx, "check-attr", "conflict-marker-size", "--", name)
		size, _ := strconv.Atoi(attribute[strings.LastIndex(attribute, " ")+1:])
		now, unread := t.git.run(ctx, "cat-file", "blob", ":0:"+name)
		if err = cmp.Or(err, unread); countMarkers(now, size) > countMarkers(t.git.value(ctx, "cat-file", "blob", base+":"+name), size) {
			marked = append(marked, name)
		}
	}
	return marked, err
}

// countMarkers leaves out the line of equals signs, which also underlines headings.
func countMarkers(text string, size int) (n int) {
	for line := range strings.Lines(text) {
		word, _, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " ")
		if len(word) == max(size, 7) && (strings.Trim(word, "<") == "" || strings.Trim(word, ">") == "") {
			n++
		}
	}
	return n
}

const showChanges = "git add --intent-to-add . && git diff HEAD"

// checkSubmodules refuses work that would be missing from the branch, because it is in another repository.
func (a *attempt) checkSubmodules(ctx context.Context, work []change) error {
	t := a.tree
	for _, c := range work {
		inside := t.git
		inside.dir = filepath.Join(t.Dir, c.path)
		if commit, is := c.submoduleCommit(); is && (!t.hasSubmodules() || inside.value(ctx, "for-each-ref", "--contains", commit, "refs/remotes", "refs/tags") == "") {
			a.log("%s", inside.value(ctx, "log", "--patch", "--max-count=20", commit, "--not", "--remotes"))
			return fmt.Errorf("%s is a repository of its own, and no submodule's remote has its commit %s; the log has the patch", c.path, short(commit))
		}
	}
	changes, err := t.inSubmodules(ctx, showChanges)
	if err == nil && changes != t.submodules && changes != "" {
		a.log("%s", changes)
		return errors.New("changes inside a submodule cannot land; the log has the patch")
	}
	return err
}

// titleOf is the first line of an item's text.
func titleOf(input []byte) string {
	var text string
	var fields struct{ Title, Summary, Task string }
	if json.Unmarshal(input, &text) != nil {
		_ = json.Unmarshal(input, &fields) // other values have no title
	}
	line, _, _ := strings.Cut(strings.TrimSpace(cmp.Or(text, fields.Title, fields.Summary, fields.Task)), "\n")
	return line
}

// message keeps the text from passing for the trailers of another item.
func message(text string, id attemptID) string {
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		return strings.Contains(strings.ToLower(line), strings.ToLower(itemTrailer)) || strings.HasPrefix(line, generationTrailer)
	})
	text = strings.TrimSpace(strings.Map(func(c rune) rune {
		if unicode.IsControl(c) && c != '\n' && c != '\t' {
			return ' '
		}
		return c
	}, strings.Join(lines, "\n")))
	if len(lines) == 1 {
		text = cut(text, 72)
	}
	return fmt.Sprintf("%s\n\n%s: %s\n%s: %d\n", cmp.Or(text, "Complete "+id.Key), itemTrailer, id.Key, generationTrailer, id.Generation)
}

func cut(text string, characters int) string {
	if all := []rune(text); len(all) > characters {
		return string(all[:characters-1]) + "…"
	}
	return text
}
