package client

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// noStoreError marks an attempt that a worker with UntilEmpty has postponed because the cluster has no store for attachments.
// Only a person can change that, so the worker finishes the other items and then stops.
type noStoreError struct{ error }

func (e noStoreError) Unwrap() error { return e.error }

// noteNeedOfStore keeps track of the items whose last attempt has ended with a noStoreError. The caller holds w.mu.
func (w *worker) noteNeedOfStore(a Attempt) {
	refusal, needsStore := errors.AsType[noStoreError](a.Err)
	if !needsStore || a.Outcome != AttemptPostponed {
		delete(w.needStore, a.Key)
		return
	}
	if w.needStore == nil {
		w.needStore = map[string]error{}
	}
	w.needStore[a.Key] = refusal.error
}

// restNeedsStore returns the error that stops the worker, once all remaining items need the store or are blocked. Until then it returns nil.
func (w *worker) restNeedsStore(p WorkProgress) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	counts := p.Queue.GetCounts()
	// The worker still has work if more items are unblocked than it must leave alone. It leaves alone the items that need
	// the store, those that are assigned to other names, and the stranded ones, whose files no running worker's disk can hold.
	unblocked := counts.GetReady() + counts.GetDelayed() + counts.GetHeld()
	hasOtherWork := unblocked > uint64(len(w.needStore))+p.Queue.GetForOthers()+p.Queue.GetStranded().GetItems()
	if len(w.needStore) == 0 || hasOtherWork {
		return nil
	}
	first := slices.Min(slices.Collect(maps.Keys(w.needStore)))
	return fmt.Errorf("%w: %w", ErrStopWork, w.needStore[first])
}
