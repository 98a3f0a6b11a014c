package state

import (
	"maps"
	"sync/atomic"
)

const (
	shortcutWork = 128 // the links that a shortcut must save
	maxShortcuts = 4096
)

// shortcuts is a cache for the readers that look for the invalidated records which a record rests on. All Views of a board
// that have the same invalidations share it. Without it, each stage of a long pipeline would walk through all stages
// before it. What a version was made from never changes, so a shortcut stays true, even when its sources are removed.
type shortcuts struct {
	byRef atomic.Pointer[map[string]*resting] // neither the map nor its values change
}

func (s *shortcuts) load() map[string]*resting {
	if s == nil || s.byRef.Load() == nil {
		return nil
	}
	return *s.byRef.Load()
}

// add stores the shortcuts that a reader has found, and takes the map over. If two readers add at once, one of them may
// have to walk again.
func (s *shortcuts) add(found map[string]*resting) {
	if s == nil || len(found) == 0 {
		return
	}
	if old := s.load(); len(old)+len(found) <= maxShortcuts {
		maps.Copy(found, old)
	}
	s.byRef.Store(new(found))
}

func (b *board) publishShortcuts() *shortcuts {
	index := &b.lineage.ancestry
	if index.shortcuts == nil && markTable.on(b).len() > 0 {
		index.shortcuts = new(shortcuts)
	}
	return index.shortcuts
}

// shortcutsOf is nil for a read of an earlier rev, which may have had other invalidations.
func shortcutsOf(b *Board) *shortcuts {
	if b.Past() {
		return nil
	}
	return treesOf(b).shortcuts
}
