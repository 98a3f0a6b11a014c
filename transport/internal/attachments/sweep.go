package attachments

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
)

// The leader has three background tasks. A sweep tells the state machine which files and uploads are no longer used, so that it
// discards them. The second task deletes the discarded bytes from the store, and the third copies restored files under this
// cluster's prefix.

const (
	sweepPause         = time.Second            // the shortest pause between two rounds of a task
	sweepRestRatio     = 50                     // the pause after a sweep, as a multiple of its duration: it reads every file's record
	forcedPause        = 100 * time.Millisecond // the shortest pause between sweeps that are run to make room for an upload
	longestForcedPause = 5 * time.Second
	retryPause         = 10 * time.Second
	missingPause       = time.Hour // before the leader looks again for restored files that it did not find
	sweepBatch         = 256
)

// Run does the background work, most of which is the leader's, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	if s.Configured {
		s.own.start() // a mistake in the settings shows in the log at once
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.copyLoop(ctx) })
	running.Go(func() { s.deleteLoop(ctx) })
	running.Go(func() { s.settleHome(ctx) })
	s.sweepLoop(ctx)
}

// deleteLoop deletes the bytes of discarded uploads from the store.
func (s *Service) deleteLoop(ctx context.Context) {
	s.whileLeading(ctx, "delete files", func(view *state.View) (time.Duration, error) {
		discarded := slices.DeleteFunc(slices.Collect(view.Uploads()), func(u *boardpb.Upload) bool { return !u.Discarded })
		if len(discarded) > 0 {
			return readMarkEvery, s.deleteDiscarded(ctx, view, discarded)
		}
		if files, _ := view.StoredTotals(); files == 0 && !s.history.forked.Load() {
			return 0, nil
		}
		// Even with nothing to delete, the leader must keep checking whether a copy of this cluster uses the store
		// (history.go).
		_, err := s.ownsStore(ctx)
		return readMarkEvery, err
	})
}

// sweepLoop proposes a sweep whenever files or uploads are no longer used.
func (s *Service) sweepLoop(ctx context.Context) {
	var applied uint64
	var seenAt time.Time
	s.whileLeading(ctx, "look for unused files", func(view *state.View) (time.Duration, error) {
		if view.Applied() != applied {
			applied, seenAt = view.Applied(), time.Now()
		}
		began := time.Now()
		// The board time of a view stands still while the cluster is idle, so add the time since the last change. This estimate
		// only decides when to propose a sweep; the state machine has the true time.
		now := view.T() + time.Since(seenAt).Milliseconds()
		sweeps, due := board.PlanSweep(view, now)
		rest := sweepRestRatio * time.Since(began)
		err := errors.Join(s.proposeSweeps(ctx, sweeps...), concurrent.Sleep(ctx, rest))
		if due == 0 {
			return 0, err
		}
		return time.Duration(max(due-now, 1)) * time.Millisecond, err
	})
}

// whileLeading calls work repeatedly while this node leads. The next call comes when the state changes, or when the duration that
// work returned has passed; 0 means that only a change counts. After an error, the next call comes after retryPause.
func (s *Service) whileLeading(ctx context.Context, what string, work func(*state.View) (time.Duration, error)) {
	n := s.node()
	failing := false // the last call of work failed; only the first failure in a row may be logged
	for concurrent.Sleep(ctx, sweepPause) == nil {
		// Take the channels before looking at the node, so that no change is missed.
		changed, leaderChanged := n.Changed(), n.LeaderChanged()
		if !n.IsLeader() {
			select {
			case <-ctx.Done():
			case <-leaderChanged:
			}
			continue
		}
		wait, err := work(n.View())
		if err != nil {
			if !failing && ctx.Err() == nil && refusalIn(err).GetCode() != boardpb.Code_CODE_UNAVAILABLE {
				s.Logger.Warn("the leader cannot "+what+", and keeps trying", "error", err)
			}
			wait = retryPause
			changed = nil // a change of the state does not cut this pause short
		}
		failing = err != nil
		var due <-chan time.Time
		if wait > 0 {
			due = time.After(wait)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-leaderChanged:
		case <-due:
		}
	}
}

func (s *Service) proposeSweeps(ctx context.Context, sweeps ...*boardpb.AttachmentSweep) error {
	for _, sweep := range sweeps {
		if _, err := s.propose(ctx, &boardpb.Command{Op: &boardpb.Command_AttachmentSweep{AttachmentSweep: sweep}}); err != nil {
			return err
		}
	}
	return nil
}

// sweepNow runs a sweep at once, so that unused files no longer count against the boards' limits. Concurrent callers share one
// sweep.
func (s *Service) sweepNow(ctx context.Context) error {
	s.sweeping.expire()
	return s.sweeping.result(ctx)
}

func (s *Service) sweepOnce(ctx context.Context) error {
	if err := concurrent.Sleep(ctx, time.Until(s.nextSweep)); err != nil {
		return err
	}
	view, err := s.freshView(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	sweeps, _ := board.PlanSweep(view, view.T())
	s.nextSweep = time.Now().Add(min(max(forcedPause, sweepRestRatio*time.Since(began)), longestForcedPause))
	return s.proposeSweeps(ctx, sweeps...)
}

func (s *Service) deleteDiscarded(ctx context.Context, view *state.View, discarded []*boardpb.Upload) error {
	var failed error
	for batch := range slices.Chunk(discarded, sweepBatch) {
		if slices.ContainsFunc(batch, func(u *boardpb.Upload) bool { return u.Owner == s.clusterID() }) {
			// In the wrong store, every deletion would seem to work, and the bytes would stay for ever.
			if found, err := s.findMarker(ctx, view); !found {
				return cmp.Or(err, errWrongStore)
			}
			if owns, err := s.ownsStore(ctx); !owns {
				return err
			}
		}
		errs := make([]error, len(batch))
		// An upload that cannot be deleted must not keep the others from being deleted, so the errors are collected in errs.
		_ = concurrent.Each(len(batch), callsAtOnce, func(i int) error {
			errs[i] = s.removeDiscarded(ctx, batch[i])
			return nil
		})
		sweep := &boardpb.AttachmentSweep{}
		for i, u := range batch {
			failed = cmp.Or(failed, errs[i])
			if errs[i] == nil {
				sweep.Deleted = append(sweep.Deleted, u.Id)
			}
		}
		if len(sweep.Deleted) == 0 {
			break
		}
		if err := s.proposeSweeps(ctx, sweep); err != nil {
			return err
		}
	}
	return failed
}

func (s *Service) removeDiscarded(ctx context.Context, u *boardpb.Upload) error {
	at := place{u.Owner, u.Id}
	if err := s.removeUpload(ctx, at, u.Sha256); err != nil || !u.Erased || at.owner != s.clusterID() {
		return err
	}
	return s.Store.SyncRemovals(ctx, at.part("")) // the record goes next, and nothing would delete the bytes again
}

// copyLoop copies the files of restored boards, and those from before a recovery, under this cluster's prefix.
func (s *Service) copyLoop(ctx context.Context) {
	type epoch struct{ term, restores uint64 }
	var lookedIn epoch    // the epoch of the last search that ended without an error
	var retryAt time.Time // when to look again for missing files; zero if none is missing
	s.whileLeading(ctx, "copy restored files", func(view *state.View) (time.Duration, error) {
		// Look for such files in each new term, after each restore, and when it is time to look again for missing ones.
		current := epoch{term: view.Term(), restores: view.Cluster().Restores}
		retryIsDue := !retryAt.IsZero() && !time.Now().Before(retryAt)
		if current != lookedIn || retryIsDue {
			missing, err := s.copyRestored(ctx, view)
			if err != nil {
				return 0, err
			}
			lookedIn = current
			retryAt = time.Time{}
			if missing > 0 {
				s.Logger.Error("the store lacks files of restored boards", "files", missing, "hint", "`raftboard attachments check` names them")
				retryAt = time.Now().Add(missingPause)
			}
		}
		return max(time.Until(retryAt), 0), nil // 0 if no retry is planned
	})
}

func (s *Service) copyRestored(ctx context.Context, view *state.View) (missing int, _ error) {
	// An operator's check copies these files too, from the front. Going backwards, this loop rarely copies the same one.
	for _, file := range slices.Backward(distinctFiles(view, view.BoardNames())) {
		if !s.node().IsLeader() {
			break
		}
		// A file that has been erased since the list was made must not come back as a copy.
		if now := s.node().View(); now.StoredFile(file.Sha256).GetOwner() == s.clusterID() || !now.UsesFile(file.Sha256) {
			continue
		}
		if err := s.copyHere(ctx, file); isLost(err) {
			missing++
			s.losses.add(file, err)
		} else if err != nil {
			return 0, err
		}
	}
	return missing, nil
}
