package node

import (
	"maps"
	"sync"

	"github.com/hashicorp/raft"
)

// Raft reads committed entries as fast as it can, and queues up to 1,024 of them for the state machine. In a replay, or
// on a follower that applies slowly, those could take 512 MiB. So a read waits while too many bytes are ahead of its entry,
// as Raft would at a full queue.
const (
	maxBacklogBytes   = 4 * maxAppendBytes
	countedEntryBytes = maxBacklogBytes / 1024 // smaller entries are not counted, because a whole queue of them is within the bound
)

// pacedLog is the log that Raft reads.
type pacedLog struct {
	raft.LogStore
	progress logProgress

	mu      sync.Mutex
	waiting map[uint64]int // the sizes of committed entries that were read, by index
}

// logProgress tells a pacedLog how far the node is.
type logProgress struct {
	committed, applied func() uint64
	changed            func() <-chan struct{} // closed when more is applied
	stop               <-chan struct{}
}

func (n *Node) paced(log raft.LogStore) *pacedLog {
	committed := func() uint64 {
		if !n.opened.Load() {
			return 0
		}
		return n.raft.CommitIndex()
	}
	return &pacedLog{LogStore: log, waiting: map[uint64]int{},
		progress: logProgress{committed: committed, applied: n.fsm.Applied, changed: n.fsm.Changed, stop: n.stop}}
}

// IsMonotonic forwards what the store says of itself.
func (p *pacedLog) IsMonotonic() bool {
	m, ok := p.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

func (p *pacedLog) GetLog(index uint64, entry *raft.Log) error {
	if err := p.LogStore.GetLog(index, entry); err != nil {
		return err
	}
	if len(entry.Data) < countedEntryBytes || index > p.progress.committed() {
		return nil
	}
	for {
		changed := p.progress.changed()
		if p.admits(index, len(entry.Data)) {
			return nil
		}
		select {
		case <-changed:
		case <-p.progress.stop:
			return nil
		}
	}
}

// admits tells whether Raft may have this entry now, and notes its size. It counts only the earlier entries that wait to be
// applied. Later ones may have been read for a follower, and cannot be applied before this one.
func (p *pacedLog) admits(index uint64, size int) bool {
	applied := p.progress.applied()
	var entriesAhead, bytesAhead int
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.waiting, func(at uint64, _ int) bool { return at <= applied })
	for at, bytes := range p.waiting {
		if at < index {
			entriesAhead++
			bytesAhead += bytes
		}
	}
	p.waiting[index] = size
	// Raft reads a whole batch before it queues any of it, so waiting with less than a batch ahead might never end.
	return entriesAhead < maxAppendEntries || bytesAhead < maxBacklogBytes
}

// LoggedBytes grows by the size of each entry that this node stores.
func (n *Node) LoggedBytes() uint64 { return n.cuts.bytes.Load() }
