package query

import (
	"context"
	"maps"
	"slices"

	"raftboard/fsm/journal"
	"raftboard/fsm/state"
)

// Scrub removes from all indexes the words that their boards no longer have. It reads no value that an index has already, and
// rewrites only the files with such words. Searches of a board scan meanwhile, or wait as they do for any long update.
//
// An index without files needs it too, since a later merge would write its words to one.
func (c *Indexes) Scrub(ctx context.Context, newest func() *state.View) error {
	c.mu.Lock()
	slots := slices.AppendSeq(slices.Collect(maps.Values(c.slots)), maps.Keys(c.emptying))
	c.mu.Unlock()
	for _, s := range slots {
		done := make(chan struct{})
		go func() { // it may wait for a slow search, which must not keep the node from stopping
			defer close(done)
			c.scrubSlot(s, newest)
		}()
		select {
		case <-done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (c *Indexes) scrubSlot(s *indexSlot, newest func() *state.View) {
	b := s.beginUpdate(newest)
	s.held.Lock()
	// Without its place in the journal, the update compares the index with the whole board.
	s.index.at, s.index.scrubbing = journal.Position{}, true
	s.held.Unlock()
	c.update(s, b, newest, func() {})
	if s.ctx.Err() != nil { // the index was dropped or given up, but its files may not be closed yet
		s.held.Lock()
		defer s.held.Unlock()
		s.index.clear()
	}
}

// beginUpdate waits for the running update, and takes its place. It returns the board, or nil if that is gone.
func (s *indexSlot) beginUpdate(newest func() *state.View) *state.Board {
	s.turn.Lock()
	defer s.turn.Unlock()
	for running := s.updating.Load(); running != nil; running = s.updating.Load() {
		s.turn.Unlock()
		<-running.Done
		s.turn.Lock()
	}
	b, build := newest().Board(s.name.board), &Build{Done: make(chan struct{})}
	if b != nil {
		build.liveBytes = b.Head().LiveBytes
	}
	s.updating.Store(build)
	return b
}
