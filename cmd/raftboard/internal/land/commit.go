package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"raftboard/fsm/landnote"
)

// draft is what goes into the commit.
type draft struct {
	base     string
	messages []string // of the command's own commits
	work     []change
}

// commit makes one commit of all that the command has left, and none if that is nothing. The command's own commits do not
// land, because no check has seen them, and because they may hold conflict markers or the settings of agent hosts.
func (a *attempt) commit(ctx context.Context) error {
	t := a.tree
	if !exists(filepath.Join(t.Dir, ".git")) {
		return errors.New("the command has removed its work tree, or the file .git in it")
	}
	pending, _ := os.ReadFile(t.own("MERGE_HEAD")) // it is seldom there
	merging := slices.DeleteFunc(strings.Fields(string(pending)), func(word string) bool { return !landnote.IsCommit(word) })
	var d draft
	err := a.retryThroughOutage(ctx, func(ctx context.Context) error { return a.rewind(ctx, &d, merging) })
	if err == nil {
		err = a.retryThroughOutage(ctx, func(ctx context.Context) error { return a.collect(ctx, &d) })
	}
	if err != nil || len(d.work)+len(t.Merged) == 0 {
		return err
	}
	if err = a.retryThroughOutage(ctx, func(ctx context.Context) error { return a.commitDraft(ctx, d) }); err != nil {
		return a.blameCommit(ctx, d, err)
	}
	a.warn(ctx, t.writeRecord()) // if the record lacks the commit, a sweep saves the files instead
	return nil
}

// collect stages the work, and refuses it if a part of it would be missing from the branch.
func (a *attempt) collect(ctx context.Context, d *draft) (err error) {
	t := a.tree
	if d.work, err = t.stage(ctx, d.base); err != nil {
		return err
	}
	// With a nil list, the function without only removes repeats.
	t.leftOut = without(t.leftOut, nil)
	if len(t.leftOut) > 0 {
		a.log("these files belong to this machine, so they do not land: %s", someOf(t.leftOut))
	}
	ignored, err := t.newIgnored(ctx)
	if len(ignored) > 0 {
		a.note.Ignored = fitIntoNote(ignored)
		a.log("Git ignores these new files, so they do not land: %s", someOf(ignored))
	}
	if err = cmp.Or(err, a.keepEarlierMerge(ctx), a.checkSubmodules(ctx, d.work)); err == nil {
		err = t.findStranded(ctx, d.work)
	}
	if err == nil && len(d.work) == 0 && slices.ContainsFunc(t.leftOut, t.wasIgnored) {
		return errors.New("the command's only changes are in another work tree, or among the ignored files of the setup: " + someOf(t.leftOut))
	}
	return err
}

// commitDraft commits the staged work. For the message it prefers the command's own messages,
// then that of the earlier work, and then the worker's own.
func (a *attempt) commitDraft(ctx context.Context, d draft) error {
	t, q := a.tree, a.tree.git.inquire(ctx)
	marked, err := t.markedFiles(ctx, d.base, d.work)
	a.commandsMessage = len(d.messages) > 0
	if !a.commandsMessage && a.note.From != nil {
		if text := q.messageOf(a.note.From.Commit); generationLine.MatchString(text) {
			d.messages = []string{withoutRefusedSubject(text)}
		}
	}
	if err = cmp.Or(err, q.err); err != nil || len(marked) > 0 {
		return cmp.Or(err, errors.New("conflict markers are left in "+someOf(marked)))
	}
	if len(d.messages) > 0 {
		t.Commit, err = a.commitWithHooks(ctx, d, message(a.id, d.messages...))
	}
	// If a hook refuses the command's own message, the worker's subject goes on top only if the user has given a template.
	mayReplaceSubject := !a.commandsMessage || a.CommitMessage != ""
	if len(d.messages) == 0 || is[messageRefused](err) && mayReplaceSubject {
		own := fillTemplate(a.CommitMessage, a.id.Key, a.Mask(titleOf(a.Input)))
		t.Commit, err = a.commitWithHooks(ctx, d, message(a.id, append([]string{own}, d.messages...)...))
		a.commandsMessage = false
		if is[messageRefused](err) {
			// The hooks have refused the worker's own message. Run them on that message without the work, to see which is at fault.
			refusal, runErr := a.tryMessageHooks(ctx, d.base)
			if runErr != nil {
				t.Refused = true
				return runErr
			}
			if refusal != nil && a.needsTemplate(ctx, d.base, refusal) {
				t.Refused = false
				return uncommitted{messageRefused{refusal}}
			}
		}
	}
	refusedNow := is[mendable](err) || is[messageRefused](err)
	t.Refused = refusedNow || t.Refused && err != nil // only a successful commit clears an earlier refusal
	return err
}

// commitWithHooks commits the staged work, and returns the commit. The error is a mendable if the pre-commit hook refuses, and a
// messageRefused if a hook that gets the message does.
func (a *attempt) commitWithHooks(ctx context.Context, d draft, message string) (string, error) {
	t := a.tree
	commit := func() error {
		_ = os.Remove(t.own(messageFile)) // it may be missing
		if err := cmp.Or(t.git.do(ctx, "update-ref", "--no-deref", "HEAD", d.base), t.beginMerge()); err != nil {
			return err
		}
		return t.git.reading(message).do(ctx, "commit", "--quiet", "--allow-empty", "--cleanup=whitespace", "--file=-")
	}
	const refused = 1 // Git's exit status if a hook refuses
	err := commit()
	// A hook that formats files fails after it has changed them. So stage again, and if the files have changed, try once more.
	if statusOf(err) == refused && !exists(t.own(messageFile)) {
		formatted, stageErr := t.stage(ctx, d.base)
		if stageErr != nil {
			t.Refused = true
			return "", stageErr
		}
		if !slices.Equal(formatted, d.work) {
			err = commit()
		}
	}
	switch {
	case err == nil:
	case statusOf(err) != refused:
		return "", err
	case exists(t.own(messageFile)):
		return "", messageRefused{namingHooks(a.withholdOutput(ctx, err), t.clone.messageHooks()...)}
	case t.clone.hasHook("pre-commit"):
		return "", mendable{namingHooks(a.withholdOutput(ctx, err), "pre-commit")}
	default:
		return "", mendable{err}
	}
	q := t.git.inquire(ctx)
	// A hook may have added files that must not land, or moved HEAD. The commit is then made again, from the index.
	var added bool
	_, added, q.err = t.unstageForeign(ctx, d.base)
	if moved := q.commitOf("HEAD^") != d.base; q.err == nil && (added || moved) {
		return t.commitIndex(ctx, d.base, message)
	}
	head := q.commitOf("HEAD")
	return head, q.err
}

// namingHooks says which hook has failed a commit, because Git does not.
func namingHooks(err error, hooks ...string) error {
	if len(hooks) == 0 {
		return err
	}
	return fmt.Errorf("the %s hook rejected the commit: %w", strings.Join(hooks, " or "), err)
}

// messageFile is written by Git once the pre-commit hook has passed, so it shows which hook has failed.
const messageFile = "COMMIT_EDITMSG"

// markedFiles lists the staged files that have more conflict markers than they had.
func (t *tree) markedFiles(ctx context.Context, base string, work []change) (marked []string, err error) {
	q := t.git.inquire(ctx)
	for _, name := range q.fields("diff-index", "--cached", "-z", "--name-only", "--find-renames", "--text", "--diff-filter=d", "-G^(<{7}|>{7})", base, "--") {
		attribute := q.run("check-attr", "conflict-marker-size", "--", name)
		size, _ := strconv.Atoi(attribute[strings.LastIndex(attribute, " ")+1:])
		had := 0
		for _, parent := range append([]string{base}, t.Merged...) {
			if object := q.objectOf(parent + ":" + name); object != "" {
				had = max(had, countMarkers(q.run("cat-file", "-p", object), size))
			}
		}
		if countMarkers(q.run("cat-file", "blob", ":0:"+name), size) > had {
			marked = append(marked, name)
		}
	}
	for _, c := range work {
		if t.isMergedPointer(c.path) {
			marked = append(marked, c.path)
		}
	}
	return without(marked, nil), q.err
}

// countMarkers counts the lines that begin or end a conflict. It leaves out the line of equals signs, which also underlines headings.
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
		inside := t.git.inquire(ctx)
		inside.git.dir = filepath.Join(t.Dir, c.path)
		// A changed link to a repository can land only if it is a submodule, and a remote branch or a tag of it contains the commit.
		if commit, is := c.submoduleCommit(); is && (!t.hasSubmodules() || inside.run("for-each-ref", "--contains", commit, "refs/remotes", "refs/tags") == "") {
			patch := inside.run("log", "--patch", "--binary", "--max-count=20", commit, "--not", "--remotes")
			failure := fmt.Errorf("%s is a repository of its own, and no submodule's remote has its commit %s", c.path, short(commit))
			return errors.Join(t.withholdPatch(failure, patch), inside.err)
		}
	}
	changes, err := t.inSubmodules(ctx, showChanges)
	if err == nil && changes != t.submodules && changes != "" {
		return t.withholdPatch(errors.New("changes inside a submodule cannot land"), changes)
	}
	return err
}
