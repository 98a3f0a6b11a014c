package land

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
)

// The board cannot see the repository, and shows what the notes of attempts say. So whoever resumes or forgets a landing corrects
// the notes that name commits or refs which are gone.

// noteDropped marks the commits that the branch has lost. It takes the mark from those that the branch has again.
func (b *Branch) noteDropped(ctx context.Context, s State) error {
	keys := map[string]bool{}
	for _, id := range s.dropped {
		keys[id.Key] = true
	}
	done, err := b.listItems(ctx, boardpb.LeaseState_LEASE_STATE_DONE)
	for _, row := range done {
		if row.Landing.Stage == landnote.Dropped {
			keys[row.Lease.Key] = true
		}
	}
	if err != nil || len(keys) == 0 {
		return err
	}
	q := b.clone.inquire(ctx)
	var onBranch map[attemptID]bool
	if s.Head != "" {
		onBranch = attemptsOf(b.mentions(q, s.Head, ""))
	}
	if q.err != nil {
		return q.err
	}
	return b.correctNotes(ctx, keys, func(id attemptID, note *landnote.Note) {
		note.Dropped = slices.Contains(s.dropped, id) || note.Dropped && !onBranch[id]
	})
}

// noteGoneRefs takes the refs of saved work out of the notes.
func (b *Branch) noteGoneRefs(ctx context.Context, gone map[string]bool) error {
	keys := map[string]bool{}
	for ref := range gone {
		if kind, id := parseAttemptRef(ref); kind == workRefs {
			keys[id.Key] = true
		}
	}
	return b.correctNotes(ctx, keys, func(_ attemptID, note *landnote.Note) {
		if gone[note.Ref] && note.Stage != landnote.Landed {
			note.Ref, note.OnlyOn = "", ""
		}
	})
}

// correctNotes passes each of the items' notes for this branch to correct, and stores those that it has changed.
func (b *Branch) correctNotes(ctx context.Context, keys map[string]bool, correct func(attemptID, *landnote.Note)) (first error) {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		item, err := b.readItem(ctx, key)
		for _, stored := range item.GetReview().GetNotes() {
			id := attemptID{key, stored.Generation}
			note := id.noteIn(item.Review)
			before := asJSON(note)
			correct(id, &note)
			if note.Branch == b.Name && !slices.Equal(asJSON(note), before) {
				err = cmp.Or(err, b.storeNote(ctx, id, note))
			}
		}
		if err != nil && !isFinal(err) { // the other items would each wait as long
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}

// warnOfNotes only warns, because the landing itself has been resumed or forgotten.
func (b *Branch) warnOfNotes(ctx context.Context, err error) {
	if err != nil {
		b.warn(ctx, fmt.Errorf("results and why may still name commits or refs that are gone; "+
			"to correct another worker's notes takes an orchestrator or an operator, and feature level 7: %w", err))
	}
}
