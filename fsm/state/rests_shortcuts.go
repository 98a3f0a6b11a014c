package state

import (
	"maps"
	"sync/atomic"
)

const (
	shortcutWork = 128 // a shortcut is stored only if it saves following at least this many links
	maxShortcuts = 4096
)

// shortcuts is a cache for readers. A record rests on the records that it was made from, directly or not, and a reader has to
// find the invalidated ones among those. A shortcut is the remembered answer for one record. Without the cache, each stage of a
// long pipeline would walk through all stages before it.
//
// All Views of a board that have the same invalidations share one cache. What a version was made from never changes, so a
// shortcut stays true even when its sources are removed.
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

// publishShortcuts returns the cache for a new View. It makes one only if the board has invalidations, which markTable holds.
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
