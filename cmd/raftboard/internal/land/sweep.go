package land

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/fsm/landnote"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// sweep saves what dead workers have left in this clone, and removes the refs that nobody needs.
func (b *Branch) sweep(ctx context.Context) {
	b.sweepHomes(ctx)
	b.warn(ctx, b.sweepRefs(ctx))
}

// sweepHomes clears the directories in .git/raftboard whose workers have died. A live worker holds the lock on its own.
func (b *Branch) sweepHomes(ctx context.Context) {
	homes, err := os.ReadDir(filepath.Dir(b.home))
	b.warn(ctx, err)
	for _, entry := range homes {
		home := filepath.Join(filepath.Dir(b.home), entry.Name())
		if strings.HasPrefix(entry.Name(), ".") || home == b.home {
			continue
		}
		if lock, err := lockHome(home); err == nil {
			b.warn(ctx, errors.Join(b.clearHome(ctx, home), lock.Close()))
		}
	}
}

// clearHome removes the trees, refs and records of a process that has ended.
func (b *Branch) clearHome(ctx context.Context, home string) error {
	entries, err := os.ReadDir(home)
	for _, entry := range entries {
		if record := filepath.Join(home, entry.Name()); strings.HasSuffix(record, ".json") {
			err = errors.Join(err, b.rescueRecord(ctx, record))
		}
	}
	if err = errors.Join(err, b.clone.deleteRefs(ctx, mirror(home))); err != nil {
		return err
	}
	return os.RemoveAll(home)
}

func (b *Branch) rescueRecord(ctx context.Context, record string) error {
	t := new(tree)
	text, err := os.ReadFile(record)
	if err == nil {
		err = json.Unmarshal(text, t)
	}
	if err != nil {
		return fmt.Errorf("%s is damaged, so look at its work tree and delete both: %w", record, err)
	}
	t.attach(b.clone, record, b.clone.env)
	return b.rescue(ctx, t)
}

// sweepRefs deletes the refs of ended attempts that are no longer needed, and pushes saved work that the remote lacks.
// A work ref holds an attempt's saved work, and a landing ref holds the commit that it meant to merge. The tip is the commit of the last
// done item, which the board records.
//
// The order of the reads makes that safe: first the refs, then their items, and then the tip. An attempt that had ended
// by then cannot move the tip any more, so its landing ref is not needed once the branch contains that tip.
func (b *Branch) sweepRefs(ctx context.Context) error {
	remote, err := b.clone.remoteRefs(ctx, b.refs())
	if err != nil {
		return err
	}
	local, err := b.clone.localRefs(ctx, b.refs())
	if err != nil {
		return err
	}
	all := maps.Clone(local)
	maps.Copy(all, remote)
	names := slices.Sorted(maps.Keys(all))
	items, err := b.itemsOfRefs(ctx, names)
	if err != nil {
		return err
	}
	v, err := b.catchUp(ctx)
	if err != nil {
		return err
	}
	var copies, deletions []string     // refspecs to push to the remote
	var localDeletions strings.Builder // commands for git update-ref
	q := b.clone.inquire(ctx)
	for i, name := range names {
		ref, commit, item := b.refs()+name, all[name], items[i]
		kind, id := parseAttemptRef(ref)
		goneMeanwhile := kind == landingRefs && v.refs[name] == ""
		// Leave the ref alone if it is not an attempt's, if its attempt still runs, or if it is gone already.
		if kind == "" || id.holds(item.Lease) || goneMeanwhile {
			continue
		}
		needed := isCommitNeeded(q, v, kind, id, item)
		if needed && kind == workRefs {
			if remote[name] == "" {
				b.warn(ctx, b.pushLate(ctx, id, ref, commit, item))
			}
			continue
		}
		// Every other ref is deleted. A landing ref's commit that is still needed is saved as work first, because its machine may
		// never come back.
		saved := workRefs + id.inRef()
		if needed && all[saved] == "" {
			copies = append(copies, commit+":"+b.refs()+saved)
			all[saved] = commit
		}
		if remote[name] != "" {
			deletions = append(deletions, ":"+ref)
		}
		if local[name] != "" {
			fmt.Fprintln(&localDeletions, "delete", ref)
			b.clone.forgetRefusal(ref)
		}
	}
	if q.err != nil {
		return q.err
	}
	if b.clone.moveRefs(ctx, copies...) != nil {
		return nil // another worker was faster, or the next sweep does it
	}
	err = b.clone.moveRefs(ctx, deletions...)
	if err != nil {
		err = b.clone.moveRefs(ctx, deletions...) // it may have met another sweep
	}
	return errors.Join(err, b.clone.reading(localDeletions.String()).do(ctx, "update-ref", "--stdin"))
}

// itemsOfRefs reads the item of each ref. The names are relative to b.refs(). The item is nil for a ref that is not an attempt's.
func (b *Branch) itemsOfRefs(ctx context.Context, names []string) ([]*wirepb.ReviewAnswer, error) {
	const readsAtOnce = 16
	items := make([]*wirepb.ReviewAnswer, len(names))
	err := concurrent.Each(len(names), readsAtOnce, func(i int) (err error) {
		kind, id := parseAttemptRef(b.refs() + names[i])
		if kind != "" {
			items[i], err = b.readItem(ctx, id.Key)
		}
		return err
	})
	return items, err
}

// isCommitNeeded tells whether the commit in a ref of an ended attempt must be kept.
func isCommitNeeded(q *inquiry, v view, kind string, id attemptID, item *wirepb.ReviewAnswer) bool {
	if kind == checkRefs || isPurged(id, item) {
		return false
	}
	landed := id.completed(item.Lease) && isMerged(q, v, id.noteIn(item.Review).Commit)
	return !landed
}

// isMerged tells whether the branch has the commit of a done item. It does not if a person has resumed landing without
// that item.
func isMerged(q *inquiry, v view, landed string) bool {
	// An item that has changed no file has no commit, and so counts as merged.
	return !landnote.IsCommit(landed) || q.contains(v.head, landed)
}

// isPurged tells whether the attempt's item has been removed from the board, even if a new item has taken its key.
func isPurged(id attemptID, item *wirepb.ReviewAnswer) bool {
	// The board lists an item's last MaxPrevious attempts. If that list is not full and lacks this attempt, the item is a new one.
	return !item.Lease.GetPosted() || id.ending(item.Lease) == 0 && len(item.Lease.Previous) < state.MaxPrevious
}

// pushLate pushes work that was saved while the remote was down.
func (b *Branch) pushLate(ctx context.Context, id attemptID, ref, commit string, item *wirepb.ReviewAnswer) error {
	err := b.clone.mayLeave(ctx, commit)
	// The hooks are not asked now. Outside the work's own tree they may lack their tools, and pass what they have refused there.
	if errors.Is(err, errRefused) || errors.Is(err, errUnchecked) || b.refused[ref] {
		return nil
	}
	if err == nil {
		_, err = b.pushCommit(ctx, commit, commit+":"+ref)
	}
	if err == nil {
		err = b.clone.uploadLargeFiles(ctx, commit)
	}
	if note := id.noteIn(item.Review); err == nil && note.OnlyOn != "" {
		note.OnlyOn = ""               // the work is no longer on one host only
		_ = b.storeNote(ctx, id, note) // if this fails, the old note still leads to the work, because the clone keeps the ref
	}
	// The push was rejected, as by a hook, so this process does not try it again. The worker that saved the work has warned of that.
	if statusOf(err) == 1 {
		b.refused[ref] = true
		return nil
	}
	return err
}
