package node

import (
	"context"
	"reflect"
	"sync"

	"github.com/hashicorp/raft"
)

// inflight counts goroutines that wait for raft. Raft abandons some futures when it stops, so
// waiting for these goroutines is bounded (RAFT P9).
type inflight struct {
	mu   sync.Mutex
	n    int
	idle chan struct{} // closed when n falls to zero; nil while nobody waits
}

// Go runs f in a goroutine of its own.
func (i *inflight) Go(f func()) {
	i.mu.Lock()
	i.n++
	i.mu.Unlock()
	go func() {
		defer i.done()
		f()
	}()
}

func (i *inflight) done() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.n--; i.n == 0 && i.idle != nil {
		close(i.idle)
		i.idle = nil
	}
}

// wait returns when none is left, or with the context.
func (i *inflight) wait(ctx context.Context) {
	i.mu.Lock()
	if i.n == 0 {
		i.mu.Unlock()
		return
	}
	if i.idle == nil {
		i.idle = make(chan struct{})
	}
	idle := i.idle
	i.mu.Unlock()
	select {
	case <-idle:
	case <-ctx.Done():
	}
}

// errorOrAbandoned is future.Error, but returns raft.ErrRaftShutdown once ended is closed. Raft has a field
// for that and leaves it unset in the future of an entry, so whoever waited for an abandoned one would wait for ever.
func errorOrAbandoned(future raft.Future, ended chan struct{}) error {
	if v := reflect.ValueOf(future); v.Kind() == reflect.Pointer {
		v.Elem().FieldByName("ShutdownCh").Set(reflect.ValueOf(ended))
	}
	return future.Error()
}
