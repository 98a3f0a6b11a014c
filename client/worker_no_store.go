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

// lackOfStore returns the error that stops a worker which can take only items that need the store, or nil if it knows of none.
func (w *worker) lackOfStore() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.needStore) == 0 {
		return nil
	}
	first := slices.Min(slices.Collect(maps.Keys(w.needStore)))
	return fmt.Errorf("%w: %w", ErrStopWork, w.needStore[first])
}
