package node

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/fsm"
)

// The sign of a follower that installs the same snapshot for ever (RAFT P4, hashicorp/raft#697):
// so many restores within the time, none of a later entry than the first.
const (
	loopRestores = 3
	loopWithin   = time.Minute
)

// watchedFSM is the state machine as raft sees it, with an eye on restores.
type watchedFSM struct {
	*fsm.FSM
	n   *Node
	end atomic.Pointer[snapshotEnd] // of the newest restore, or of a scrub's snapshot since

	arriving atomic.Int32 // snapshots of a leader that raft was given, and has not answered

	work atomic.Int64 // the nanoseconds that applying has taken since the start

	installing  atomic.Bool
	replayTimer reportTimer

	storedTerm uint64 // at the start; this process leads, and so proposes, only in later terms
	replaying  bool   // no entry that is being applied is of a later term, so nobody here waits for its answer

	mu       sync.Mutex
	installs []install     // the newest loopRestores of a snapshot the log contradicts
	took     time.Duration // of the newest restore; -1: none
}

var (
	_ raft.BatchingFSM        = (*watchedFSM)(nil)
	_ raft.ConfigurationStore = (*watchedFSM)(nil)
)

type install struct {
	at    time.Duration // monotonic
	index uint64        // of the snapshot
}

// noteStoredTerm comes before raft starts. Raft reads the term too, and reports it if that fails.
func (w *watchedFSM) noteStoredTerm(stable raft.StableStore) {
	if term, err := stable.GetUint64([]byte(keyCurrentTerm)); err == nil {
		w.storedTerm = term
	}
}

// ApplyBatch moves the commit mark before raft answers anybody, and tells how long it took, if anybody wants to know.
func (w *watchedFSM) ApplyBatch(logs []*raft.Log) []any {
	if len(logs) > 0 {
		w.reportReplay(logs[0].Index)
	}
	if !w.n.marker.admit(logs) {
		return make([]any, len(logs))
	}
	defer w.n.marker.advance()
	w.replaying = len(logs) > 0 && logs[len(logs)-1].Term <= w.storedTerm
	began := time.Now()
	answers := w.FSM.ApplyBatch(logs)
	took := time.Since(began)
	w.work.Add(int64(took))
	if w.n.cfg.Applied != nil {
		w.n.cfg.Applied(took, answers)
	}
	return answers
}

// restoreFrom answers a function that makes a snapshot the state, which proves that it adds up. Open reads the
// whole file for its checksum first: without that a flipped bit in the header would pass for a newer binary's,
// and a leader would send damage for minutes (RAFT P22).
func (n *Node) restoreFrom(snaps raft.SnapshotStore) func(id string) error {
	return func(id string) error {
		_, rc, err := snaps.Open(id)
		if err != nil {
			return err
		}
		if err := n.restores.Restore(rc); err != nil { // which closes it
			return err
		}
		n.log.Info("restored a snapshot", "snapshot", id, "ms", n.restores.restoreTook().Milliseconds())
		return nil
	}
}

// Restore replaces the state, and ends the process when this has become a loop. What is
// restored at the start does not count: the log is compared with it.
func (w *watchedFSM) Restore(rc io.ReadCloser) error {
	w.installing.Store(true)
	defer w.installing.Store(false)
	mono := w.n.clock.source.Mono
	began := mono()
	opened := openedOf(rc)
	if opened != nil && isChecked(opened.content) {
		rc = selfChecking{rc}
	}
	if err := w.FSM.Restore(rc); err != nil {
		return err
	}
	w.n.marker.advance()
	w.n.noteSnapshotted()
	index, known := uint64(0), opened != nil
	if known {
		index = opened.index
		w.n.cuts.proved.Store(&opened.id)
		w.end.Store(&snapshotEnd{opened.index, opened.term})
	}
	w.mu.Lock()
	w.took = mono() - began
	looping := known && w.n.opened.Load() && w.n.logReaches(index) && w.note(install{at: mono(), index: index})
	w.mu.Unlock()
	if looping {
		w.n.fail(&DirError{Dir: w.n.stores.Where,
			What: fmt.Sprintf("the snapshot of entry %d was installed %d times within a minute and led no further: the log holds entries "+
				"that never committed, and the Raft library does not get past them (hashicorp/raft#697)", index, loopRestores),
			Hint: "start the node again: at its start it empties such a log, and then it catches up; nothing acknowledged is lost"})
	}
	if known && w.n.opened.Load() { // raft's main goroutine waits for this call, so it appends nothing meanwhile
		if err := w.n.dropContradictedLog(snapshotEnd{index, opened.term}); err != nil {
			return err
		}
		return dropReplacedLog(w.n.cachedLog, index)
	}
	return nil
}

// Installing tells whether the node is loading a snapshot beside its present state.
func (n *Node) Installing() bool { return n.restores.installing.Load() }

// note adds an install and tells whether the newest ones are a loop.
func (w *watchedFSM) note(i install) bool {
	w.installs = append(w.installs, i)
	if extra := len(w.installs) - loopRestores; extra > 0 {
		w.installs = w.installs[extra:]
	}
	first := w.installs[0]
	for _, later := range w.installs {
		if later.index > first.index {
			return false
		}
	}
	return len(w.installs) == loopRestores && i.at-first.at <= loopWithin
}

// restoreTook is how long the newest restore took; -1: there was none.
func (w *watchedFSM) restoreTook() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.took
}

// logReaches tells whether the log has entries at or above a snapshot's. Without any the
// snapshot came again because an answer was lost, which a working network ends.
func (n *Node) logReaches(index uint64) bool {
	last, err := n.stores.Log.LastIndex()
	return err != nil || last >= index || n.raft.LastIndex() > index
}

// openedOf finds the snapshot behind what raft hands to Restore, or nil.
func openedOf(rc io.ReadCloser) *openedSnapshot {
	if outer, ok := rc.(raft.ReadCloserWrapper); ok {
		rc = outer.WrappedReadCloser()
	}
	opened, _ := rc.(*openedSnapshot)
	return opened
}
