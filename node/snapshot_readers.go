package node

import (
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

var errSnapshotScrubbed = errors.New("a scrub has removed this snapshot; ask for a new one")

// snapshotReaders knows the snapshots that are open, to be restored, sent to a follower or saved by an operator.
type snapshotReaders struct {
	mu   sync.Mutex
	open map[*snapshotReader]bool
}

// snapshotReader is an open snapshot that a scrub may close under its reader.
type snapshotReader struct {
	of      *snapshotReaders
	id      string
	opened  chan struct{} // closed when content is set, or never will be
	content io.ReadCloser
	bytes   atomic.Uint64
	closed  atomic.Bool
}

// begin notes the reader before it opens the snapshot, because opening reads the whole file.
func (s *snapshotReaders) begin(store raft.SnapshotStore, id string) (meta *raft.SnapshotMeta, r *snapshotReader, err error) {
	r = &snapshotReader{of: s, id: id, opened: make(chan struct{})}
	defer close(r.opened)
	s.mu.Lock()
	if s.open == nil {
		s.open = map[*snapshotReader]bool{}
	}
	s.open[r] = true
	s.mu.Unlock()
	if meta, r.content, err = store.Open(id); err != nil {
		r.closed.Store(true)
		s.forget(r)
		return nil, nil, err
	}
	return meta, r, nil
}

func (s *snapshotReaders) forget(r *snapshotReader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, r)
}

func (s *snapshotReaders) all() []*snapshotReader {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.open))
}

func (r *snapshotReader) Read(b []byte) (n int, err error) {
	if !r.isClosed() {
		n, err = r.content.Read(b)
	}
	if r.isClosed() {
		return 0, errSnapshotScrubbed
	}
	r.bytes.Add(uint64(n))
	return n, err
}

func (r *snapshotReader) isClosed() bool { return r.closed.Load() }

// Close may come twice, and beside Read.
func (r *snapshotReader) Close() error {
	if r.closed.Swap(true) {
		return nil
	}
	defer r.of.forget(r)
	return r.content.Close()
}
