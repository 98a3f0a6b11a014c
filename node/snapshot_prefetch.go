package node

import (
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// aheadSnapshots is a store whose newest snapshot was opened before anybody asked for it. Opening one reads the
// whole file for its checksum, and so that can run beside the check of the log.
type aheadSnapshots struct {
	raft.SnapshotStore
	ahead atomic.Pointer[openedAhead]
}

// openedAhead is what Open returned for an id.
type openedAhead struct {
	id      string
	meta    *raft.SnapshotMeta
	content io.ReadCloser
	err     error
}

func openAhead(store raft.SnapshotStore) *aheadSnapshots {
	s := &aheadSnapshots{SnapshotStore: store}
	if metas, err := store.List(); err == nil && len(metas) > 0 { // whoever lists them next reports the error
		o := &openedAhead{id: metas[0].ID}
		o.meta, o.content, o.err = store.Open(o.id)
		s.ahead.Store(o)
	}
	return s
}

// Open hands the opened snapshot to the first caller only, so every later one has the file checked anew.
func (s *aheadSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	o := s.ahead.Swap(nil)
	if o != nil && o.id == id {
		return o.meta, o.content, o.err
	}
	if err := o.close(); err != nil {
		return nil, nil, err
	}
	return s.SnapshotStore.Open(id)
}

// Close closes the snapshot if nobody took it.
func (s *aheadSnapshots) Close() error { return s.ahead.Swap(nil).close() }

func (o *openedAhead) close() error {
	if o == nil || o.err != nil {
		return nil
	}
	return o.content.Close()
}
