package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// This file saves work that has not landed, after a failure or the death of its worker. The work becomes a commit under
// a ref of its own, which is pushed if the hooks pass it, so that the item's next attempt can go on with it on any machine.

// These limit the list of changed files in a note: its length, and its size as JSON.
const maxFiles, maxFileBytes = 100, 8 << 10

// describe puts the files that a commit changes into a note.
func (b *Branch) describe(ctx context.Context, note *landnote.Note, commit string) error {
	changes, err := b.clone.changes(ctx, "diff-tree", commit+"^", commit)
	note.Files, note.FilesChanged = nil, uint32(len(changes))
	size := 0
	for _, c := range changes[:min(len(changes), maxFiles)] {
		size += len(asJSON(c.path))
		if size <= maxFileBytes {
			note.Files = append(note.Files, c.path)
		}
	}
	return err
}

// save points the tree's ref in this clone at the work, if there is any. After an error, the caller must not remove the
// tree.
func (t *tree) save(ctx context.Context) (err error) {
	if t.Commit == "" && t.InUse && exists(t.Dir) {
		if t.Commit, err = t.commitLeftovers(ctx); err == nil {
			err = t.writeRecord() // a second try must not make another commit
		}
	}
	if err == nil && t.Commit != "" {
		err = t.clone.do(ctx, "update-ref", t.Ref, t.Commit)
	}
	if err != nil {
		return fmt.Errorf("cannot save the work on %s, so it stays in %s: %w", t.Attempt.Key, t.Dir, err)
	}
	return nil
}

func (t *tree) commitLeftovers(ctx context.Context) (string, error) {
	q := t.git.inquire(ctx)
	q.err = t.reclaim()
	t.restoreBranches(q)
	base := cmp.Or(t.baseOfWork(q, t.Start), t.Start)
	if q.err != nil {
		return "", q.err
	}
	work, err := t.stage(ctx, base)
	if err != nil || len(work)+len(t.Merged) == 0 {
		return "", err
	}
	subject := savedSubject
	if t.Refused {
		subject = refusedSubject
	}
	commit, err := t.commitIndex(ctx, base, strings.TrimSpace(subject+t.Attempt.Key+"\n\n"+t.message)+"\n")
	if err != nil && t.clone.signs { // this commit never lands, so a locked key must not keep it from being saved
		t.clone = new(*t.clone) // a copy, so that other trees still sign their commits
		t.clone.signs = false
		return t.commitLeftovers(ctx)
	}
	return commit, err
}

// saveOwn saves the work of an attempt that ends without landing. It stores the note before the item is given back, so
// that the next attempt finds the work.
func (a *attempt) saveOwn(ctx context.Context) error {
	t, note := a.tree, a.note
	if !t.InUse && t.Commit == "" {
		return nil
	}
	planted.Point("land.saving")
	// Try twice, because another Git command may have held a lock.
	if t.save(ctx) != nil {
		if err := t.save(ctx); err != nil {
			return err
		}
	}
	// The note keeps its stage and problem only if finished work is held up.
	isFinished := note.Next != nil && note.Next.FinishedFor != ""
	keepsStage := isFinished && note.Stage == landnote.HeldUp
	if !keepsStage {
		note.Stage, note.Problem = landnote.Saved, ""
	}
	a.share(ctx, t, &note)
	item, err := a.readItem(ctx, a.id.Key)
	if err == nil && item.Lease != nil && !a.mayHaveCompleted(item.Lease) {
		err = a.storeNote(ctx, a.id, note)
	}
	if err != nil && t.Commit != "" {
		a.warn(ctx, fmt.Errorf("the board has not heard that the work on %s is saved in %s: %w", a.id.Key, t.Ref, err))
	}
	return nil
}

// mayHaveCompleted tells whether the attempt's completion was applied, or may still be on its way. The note that comes
// with a completion must not be overwritten.
func (a *attempt) mayHaveCompleted(l *boardpb.Lease) bool {
	return a.id.completed(l) || a.inDoubt && a.id.holds(l)
}

// share pushes a tree's saved work, and describes it in a note.
func (b *Branch) share(ctx context.Context, t *tree, note *landnote.Note) {
	if t.Commit == "" {
		note.Stage, note.Ref, note.Next = landnote.Unchanged, "", nil
		return
	}
	b.warn(ctx, b.describe(ctx, note, t.Commit))
	pushing, cancel := b.partingContext(ctx)
	defer cancel()
	there, err := t.isShared(pushing)
	if err == nil && !there {
		err = b.sideHooks.run(func() error { return b.pushSaved(pushing, t) })
	}
	note.Commit, note.Ref, note.OnlyOn = t.Commit, t.Ref, ""
	if note.Next != nil {
		note.Next.Commit, note.Next.Ref, note.Next.Unpushed = t.Commit, t.Ref, err != nil
	}
	if err != nil {
		b.warn(ctx, fmt.Errorf("the work on %s is saved only in this clone, as %s: %w", t.Attempt.Key, t.Ref, err))
	}
	if err != nil || b.clone.remote == "" {
		note.OnlyOn = client.ThisProcess().Host
	}
}

// isShared tells whether the remote has the work already, as is usual for the work of an earlier attempt.
func (t *tree) isShared(ctx context.Context) (bool, error) {
	if t.InUse || t.shared == t.Commit {
		return t.shared == t.Commit, nil
	}
	found, err := t.clone.remoteRefs(ctx, t.Ref)
	return found[""] == t.Commit, err // found is keyed by what follows t.Ref in a ref's name, so "" is that ref itself
}

func (b *Branch) pushSaved(ctx context.Context, t *tree) error {
	err := t.clone.mayLeave(ctx, t.Commit)
	if errors.Is(err, errUnchecked) {
		limited, cancel := b.limited(ctx)
		defer cancel()
		err = t.passCommitHooks(limited)
	}
	if err != nil {
		return err
	}
	if t.clone.hasPushHook() {
		if err := t.reset(ctx, t.Commit); err != nil { // the hook must judge these files and no others
			return err
		}
	}
	rejected, err := t.clone.pushFrom(ctx, t.git, t.Commit+":"+t.Ref)
	// The remote already has the ref, because another worker's sweep has saved the same work from this attempt's landing ref. Use that
	// commit.
	if len(rejected) > 0 && t.clone.fetch(ctx, "+"+t.Ref+":"+t.Ref) == nil {
		saved, err := t.clone.commitOf(ctx, t.Ref)
		t.Commit = cmp.Or(saved, t.Commit)
		return err
	}
	if err != nil {
		return err
	}
	return t.clone.uploadLargeFiles(ctx, t.Commit)
}

// rescue saves and removes the tree of a worker that has died. If that worker served another branch or board, the work
// stays in the clone until a worker of that branch and board sweeps.
func (b *Branch) rescue(ctx context.Context, t *tree) error {
	if err := t.save(ctx); err != nil {
		return err
	}
	if t.InUse && strings.HasPrefix(t.Ref, b.refs()) {
		item, err := b.readItem(ctx, t.Attempt.Key)
		if err != nil {
			return err
		}
		if item.Lease != nil && !t.Attempt.completed(item.Lease) {
			last := t.Attempt.noteIn(item.Review)
			note := landnote.Note{Branch: b.Name, Stage: landnote.Saved, From: last.From, Next: last.Next, Ignored: last.Ignored}
			b.share(ctx, t, &note)
			if !t.Attempt.holds(item.Lease) {
				// The board refuses the note if the dead worker had another name. The next attempt finds the work all the same,
				// because the dead attempt's first note already names the ref.
				_ = b.storeNote(ctx, t.Attempt, note)
			}
		}
	}
	return t.remove()
}
