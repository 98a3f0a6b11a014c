package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// record follows the feed of the board from its first revision and writes it down, one event as JSON a
// line. The watch finds another node when its own is killed, and misses nothing.
type record struct {
	file  *os.File
	watch *client.Watch
	ended chan struct{}

	mu     sync.Mutex
	events []*boardpb.Event
	more   chan struct{} // closed, and replaced, with each event
	err    error         // why it ended
}

func openRecord(ctx context.Context, b *client.Board, name string) (*record, error) {
	file, err := os.CreateTemp("", "raftboard-"+name+"-watch-*.jsonl")
	if err != nil {
		return nil, err
	}
	r := &record{file: file, ended: make(chan struct{}), more: make(chan struct{})}
	if r.watch, err = b.Watch(ctx, client.WatchOptions{Patterns: []string{"**"}, FromRev: 1}); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	go r.run(ctx)
	return r, nil
}

// run ends with the watch.
func (r *record) run(ctx context.Context) {
	defer close(r.ended)
	for {
		m, err := r.watch.Next(ctx)
		if err == nil && m.Kind != client.MessageEvent {
			continue
		}
		if err == nil {
			err = r.write(m.Event)
		}
		r.mu.Lock()
		r.events, r.err = append(r.events, m.Event), err
		close(r.more)
		r.more = make(chan struct{})
		r.mu.Unlock()
		if err != nil {
			return
		}
	}
}

func (r *record) write(e *boardpb.Event) error {
	line, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(e)
	if err == nil {
		_, err = r.file.Write(append(line, '\n'))
	}
	return err
}

func (r *record) close() {
	r.watch.Close()
	<-r.ended
	r.file.Close()
}

// Events returns what the feed has shown so far. Call Await first for the last event that matters.
func (h *Host) Events() []*boardpb.Event {
	h.record.mu.Lock()
	defer h.record.mu.Unlock()
	return slices.Clone(h.record.events)
}

// patience is how long the host waits for one event.
const patience = time.Minute

// Await waits until the feed has an event that matches, from the first one on.
func (h *Host) Await(ctx context.Context, what string, matches func(*boardpb.Event) bool) error {
	late := time.After(patience)
	for seen := 0; ; {
		r := h.record
		r.mu.Lock()
		events, more, err := r.events[seen:], r.more, r.err
		r.mu.Unlock()
		if err != nil {
			return fmt.Errorf("the watch ended: %w", err)
		}
		for _, e := range events {
			if matches(e) {
				return nil
			}
		}
		seen += len(events)
		select {
		case <-more:
		case <-late:
			return fmt.Errorf("nobody %s within %v", what, patience)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
