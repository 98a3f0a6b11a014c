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

// Sending is a message of a watch, with its bytes if they are there already. Nobody changes either:
// many watchers may have it.
type Sending struct {
	*wirepb.WatchResponse
	bytes mem.BufferSlice
}

// live says of a message that there is no more by now: a field of one byte, behind the others.
func (m *Sending) live() *Sending {
	if m.bytes == nil {
		return m
	}
	field := protowire.AppendVarint(protowire.AppendTag(nil, liveField, protowire.VarintType), 1)
	return &Sending{WatchResponse: m.WatchResponse, bytes: append(slices.Clip(m.bytes), mem.SliceBuffer(field))}
}

// liveField is the number of WatchResponse.live.
const liveField = 7

// ReadyCodec is the codec of gRPC, but for what needs no encoding any more.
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

// eventCache are what watchers were told of late. The first who wants an event makes the message of it and
// encodes it, and all others send the same bytes. It keeps nothing alive: what is on its way to nobody
// goes with the next collection.
type eventCache [eventCacheSize]atomic.Pointer[weak.Pointer[encodedEvent]]

const eventCacheSize = 1024

// encodedEvent is an event as the only one of a message.
type encodedEvent struct {
	Sending
	values bool
}

func (t *encodedEvent) event() *wirepb.WatchEvent { return t.GetEvents().Events[0] }

// matches tells whether t is the message of this event, with its value or without as the watcher needs it.
func (t *encodedEvent) matches(e *boardpb.Event, hasEntry, values bool) bool {
	return t.event().Event == e && (t.event().Entry != nil) == hasEntry && t.values == values
}

// of answers the message of an event. What is asked for by its pointer is the same event, of the same
// board and incarnation; only very old ones have a new one each time. key is nil unless the value is wanted.
func (t *eventCache) of(e *boardpb.Event, key *state.Key, values bool, mark *boardpb.Mark) *encodedEvent {
	retained := key.Retains(e.Version)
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
	if bytes, err := proto.Marshal(m.WatchResponse); err == nil { // or the stream says what is wrong with it
		m.bytes = mem.BufferSlice{mem.SliceBuffer(bytes)}
	}
	if !one.Entry.GetTriggered() && mark == nil { // what such an input shows depends on its reader, and a mark can change
		made := weak.Make(m)
		place.Store(&made)
	}
	return m
}

func eventsOf(events ...*wirepb.WatchEvent) *wirepb.WatchResponse {
	return &wirepb.WatchResponse{Message: &wirepb.WatchResponse_Events{Events: &wirepb.WatchEvents{Events: events}}}
}

// joinEvents makes one message of several. Each is a field with a list of one in it, so their lists go one
// behind the other, under the tag of the first and the length of all.
func joinEvents(page []*encodedEvent) *Sending {
	if len(page) == 1 {
		return &page[0].Sending
	}
	events, encoded := make([]*wirepb.WatchEvent, len(page)), true
	for i, m := range page {
		events[i], encoded = m.event(), encoded && m.bytes != nil
	}
	all := &Sending{WatchResponse: eventsOf(events...)}
	if !encoded {
		return all
	}
	var head []byte
	size := 0
	all.bytes = make(mem.BufferSlice, 1, 1+len(page))
	for _, m := range page {
		one := m.bytes[0].ReadOnlyData()
		_, _, tag := protowire.ConsumeTag(one)
		list, _ := protowire.ConsumeBytes(one[tag:])
		head, size = one[:tag:tag], size+len(list) // full, so that appending copies it
		all.bytes = append(all.bytes, mem.SliceBuffer(list))
	}
	all.bytes[0] = mem.SliceBuffer(protowire.AppendVarint(head, uint64(size)))
	return all
}
