package node

import (
	"os"
	"path/filepath"
	"runtime"
	"time"

	"raftboard/fsm/values"
	"raftboard/internal/platform"
	"raftboard/internal/testing/planted"
	"raftboard/node/valuefile"
)

// A node keeps large values in a scratch file and not in memory (package valuefile). The space of a removed value becomes free
// only after a garbage collection. So this file starts collections when the boards have shrunk, and returns the free space to
// the file system.

const (
	valuesFileName = "values"
	trimValuesEach = 2 * time.Second

	// An idle process collects garbage only every two minutes. The node starts a collection itself if the boards have shrunk by
	// more than largeShrinkBytes, and also by more than 1/largeShrinkShare of their size.
	largeShrinkBytes = 8 << 20
	largeShrinkShare = 16
	// The first collection finds the unused Views, and the second the values that only those showed.
	collectionsToFree = 2
	// A snapshot that began before the shrink holds the values until it is written, so collections are repeated. A look is one
	// tick of trimValuesLoop. For looksAfterShrink looks after a shrink, the loop may collect once every looksPerRepeat looks.
	looksAfterShrink, looksPerRepeat = 60, 3
)

// openValues opens the file of large values. It returns nil for a directory in memory, where a file would save nothing.
func openValues(dir string) (*valuefile.Store, error) {
	if platform.IsInMemory(dir) && !planted.On {
		_ = os.Remove(filepath.Join(dir, valuesFileName)) // a directory that was copied from a disk has one, which no scrub would reach
		return nil, nil
	}
	store, err := valuefile.Open(filepath.Join(dir, valuesFileName))
	if err == nil {
		store.Everything = planted.On // the fault tests write short values
	}
	return store, err
}

// watchValues makes a failure of that file stop the node, whoever meets it. The next start fills the file again.
func (n *Node) watchValues(s Stores) values.Store {
	if s.Values == nil {
		return nil
	}
	s.Values.Failed = func(err error) { n.fail(storeError(s.Where, err)) }
	s.Values.Full = n.relieveFullVolume
	return s.Values
}

// trimValuesLoop gives the space of removed values back to the file system.
func (n *Node) trimValuesLoop() {
	store := n.stores.Values
	if store == nil {
		return
	}
	every := time.NewTicker(trimValuesEach)
	defer every.Stop()
	var shrinking shrinkWatch
	lastIndexAtStart := n.raft.LastIndex()
	for {
		select {
		case <-n.stop:
			return
		case <-every.C:
		}
		if n.fsm.Applied() < min(lastIndexAtStart, n.raft.LastIndex()) {
			continue // the node is still replaying its log, which may need all blocks that the file had
		}
		n.fsm.ForgetReplaced()
		stored := uint64(store.Used())
		if stored > largeShrinkBytes && shrinking.needsCollection(n.fsm.View().DiskUsed(), stored) {
			runtime.GC()
		}
		if err := store.Trim(); err != nil {
			n.log.Warn("the file of large values keeps space that it does not need now", "directory", n.stores.Where, "error", err)
		}
	}
}

// shrinkWatch notices that the boards have become much smaller.
type shrinkWatch struct {
	peak, last uint64
	looksLeft  int // of those that follow a shrink
}

// needsCollection is called at each look, with the size of the boards and that of the values in the file. It tells whether to
// collect garbage now.
func (w *shrinkWatch) needsCollection(size, stored uint64) bool {
	w.peak = max(w.peak, size)
	stillShrinks := size < w.last
	w.last = size
	if !stillShrinks && w.peak-size > max(largeShrinkBytes, w.peak/largeShrinkShare) {
		w.peak, w.looksLeft = size, looksAfterShrink
	}
	if w.looksLeft == 0 {
		return false
	}
	look := looksAfterShrink - w.looksLeft
	w.looksLeft--
	stillHeld := stored > size+largeShrinkBytes
	return look < collectionsToFree || stillHeld && look%looksPerRepeat == 0
}
