package watch

import (
	"slices"
	"sync/atomic"
	"weak"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// Many watchers often wait for the same event. This file encodes each event once, and lets all their streams send the same
// bytes.

// Sending is a message of a watch, with its encoding if that has been made already. Many watchers may share a Sending, so nobody
// may change it.
type Sending struct {
	*wirepb.WatchResponse
	bytes mem.BufferSlice
}

// live returns the message with the field live set, which tells the watcher that it has caught up. It appends that field to the
// shared bytes, so nothing is encoded again.
func (m *Sending) live() *Sending {
	if m.bytes == nil {
		return m
	}
	field := protowire.AppendVarint(protowire.AppendTag(nil, liveField, protowire.VarintType), 1)
	return &Sending{WatchResponse: m.WatchResponse, bytes: append(slices.Clip(m.bytes), mem.SliceBuffer(field))}
}

// liveField is the number of WatchResponse.live.
const liveField = 7

// ReadyCodec is gRPC's codec, except that it passes on messages that are encoded already.
type ReadyCodec struct{ encoding.CodecV2 }

func (c ReadyCodec) Marshal(v any) (mem.BufferSlice, error) {
	if m, ok := v.(*Sending); ok && m.bytes != nil {
		return m.bytes, nil
	}
	if b, ok := v.(mem.Buffer); ok {
		return mem.BufferSlice{b}, nil
	}
	return c.CodecV2.Marshal(v)
}

// eventCache holds the encoded messages of recent events. The first watcher that wants an event encodes it, and the others find
// it here. The pointers are weak, so the garbage collector frees a message that no stream is sending.
type eventCache [eventCacheSize]atomic.Pointer[weak.Pointer[encodedEvent]]

const eventCacheSize = 1024

// encodedEvent is a message with a single event.
type encodedEvent struct {
	Sending
	values bool // it was made for a watcher that asked for values
}

func (t *encodedEvent) event() *wirepb.WatchEvent { return t.GetEvents().Events[0] }

// matches tells whether t is the message of this event, with its value or without as the watcher needs it.
func (t *encodedEvent) matches(e *boardpb.Event, hasEntry, values bool) bool {
	return t.event().Event == e && (t.event().Entry != nil) == hasEntry && t.values == values
}

// of returns the message of an event, from the cache if possible. key is nil unless the watcher wants the value.
//
// The cache compares events by their pointers, so it never confuses those of two boards or incarnations. Only very old events
// get a new pointer at each read, and so miss the cache.
func (t *eventCache) of(e *boardpb.Event, key *state.Key, values bool, mark *boardpb.Mark) *encodedEvent {
	// retained means that the watcher wants the value, and the board still has that version.
	retained := key.Retains(e.Version) && !key.IsErased(e.Version)
	place := &t[(e.Rev+uint64(e.Sub))%eventCacheSize]
	if last := place.Load(); last != nil && mark == nil {
		if m := last.Value(); m != nil && m.matches(e, retained, values) {
			return m
		}
	}
	one := &wirepb.WatchEvent{Event: e, ValueGone: values && !retained && hasValue(e), Mark: mark}
	if retained {
		one.Entry = key.Version(e.Version)
	}
	m := &encodedEvent{Sending: Sending{WatchResponse: eventsOf(one)}, values: values}
	if bytes, err := proto.Marshal(m.WatchResponse); err == nil { // otherwise the stream encodes it, and reports the error
		m.bytes = mem.BufferSlice{mem.SliceBuffer(bytes)}
	}
	// Two kinds of messages are not shared. What the input of a triggered item shows depends on its reader, and the mark that
	// warns of an invalidation can change.
	if !one.Entry.GetTriggered() && mark == nil {
		made := weak.Make(m)
		place.Store(&made)
	}
	return m
}

func eventsOf(events ...*wirepb.WatchEvent) *wirepb.WatchResponse {
	return &wirepb.WatchResponse{Message: &wirepb.WatchResponse_Events{Events: &wirepb.WatchEvents{Events: events}}}
}

// joinEvents makes one message of several, without encoding them again. Each encoding is a tag, a length and a list with one
// event. Protobuf lists can be concatenated, so the result is that tag, the total length, and all the lists.
func joinEvents(page []*encodedEvent) *Sending {
	if len(page) == 1 {
		return &page[0].Sending
	}
	events := make([]*wirepb.WatchEvent, len(page))
	encoded := true
	for i, m := range page {
		events[i] = m.event()
		encoded = encoded && m.bytes != nil
	}
	all := &Sending{WatchResponse: eventsOf(events...)}
	if !encoded {
		return all
	}
	var tag []byte // the same in all messages
	size := 0
	all.bytes = make(mem.BufferSlice, 1, 1+len(page)) // the first buffer is for the tag and the total length
	for _, m := range page {
		one := m.bytes[0].ReadOnlyData()
		_, _, tagLength := protowire.ConsumeTag(one)
		tag = one[:tagLength:tagLength] // no spare capacity, so AppendVarint below copies it
		list, _ := protowire.ConsumeBytes(one[tagLength:])
		size += len(list)
		all.bytes = append(all.bytes, mem.SliceBuffer(list))
	}
	all.bytes[0] = mem.SliceBuffer(protowire.AppendVarint(tag, uint64(size)))
	return all
}
