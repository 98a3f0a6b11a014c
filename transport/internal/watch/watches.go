package watch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// A sharedStream carries many watches of one client. Watches with the same request form a watchGroup, so that each event is
// searched for, encoded and sent once for all of them. If one of them falls behind, the client takes it off this stream, lets it
// catch up on a stream of its own, and adds it again.
type sharedStream struct {
	hub   *Hub
	actor *boardpb.Actor
	out   *timedSender

	mu     sync.Mutex
	byID   map[uint32]*watchGroup // by the client's id of each watch; nil once the stream has ended
	groups map[string]*watchGroup // by watchGroup.key
}

// A watchGroup is the watches of a stream that differ only in their start. One cursor serves all its members. sharedStream.mu
// guards it.
type watchGroup struct {
	key        string // the encoded request, without its start
	members    []uint32
	joining    []*wirepb.WatchesRequest // these have yet to catch up with the members
	hasJoining chan struct{}            // signals an addition to joining
	end        context.CancelFunc
}

// ServeWatches takes in the watches of one stream until the client ends it. send is called by one
// goroutine at a time. The Result says why it ended; nil means that the caller went away.
func (s *Hub) ServeWatches(ctx context.Context, actor *boardpb.Actor,
	receive func() (*wirepb.WatchesRequest, error), send func(*Sending) error) *boardpb.Result {
	if refused := s.Member.NotDraining(); refused != nil {
		return refused
	}
	if refused := s.Shared.Enter(); refused != nil {
		return refused
	}
	defer s.Shared.Leave()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	all := &sharedStream{hub: s, actor: actor, out: newTimedSender(send), byID: map[uint32]*watchGroup{}, groups: map[string]*watchGroup{}}
	defer all.leaveAll()
	age := time.NewTimer(limits.StreamAge)
	defer age.Stop()
	ended := make(chan *boardpb.Result, 1)
	go func() {
		ended <- s.Service.Survives(func() *boardpb.Result { return all.receive(ctx, receive) })
	}()
	select {
	case why := <-ended:
		return why
	case <-all.out.stalled.C: // returning ends the stream, and so the blocked send
		return s.tooSlow("go on behind what was told, and read faster")
	case <-age.C:
		return refusal.NotDone("the stream is old", "open the watches anew, so that load spreads")
	case <-s.Member.Draining:
		return s.Member.NotDraining()
	}
}

// receive starts and ends watches as the client asks. A refusal ends only the watch that it concerns. An id that is in use ends
// the whole stream, because the client could not tell the messages of the two watches apart.
func (a *sharedStream) receive(ctx context.Context, next func() (*wirepb.WatchesRequest, error)) *boardpb.Result {
	for {
		request, err := next()
		if err != nil {
			return nil
		}
		// A request without a watch ends the watch with that id.
		if request.Watch == nil {
			a.drop(request.Id)
			continue
		}
		if a.has(request.Id) {
			return refusal.BadField("id", fmt.Sprintf("watch %d of this stream goes on", request.Id), "give each watch its own id")
		}
		if refused := a.take(ctx, request); refused != nil {
			a.refuse(ctx, request.Id, refused)
		}
	}
}

// take adds a watch to the group with the same request, and starts that group if it is new.
func (a *sharedStream) take(ctx context.Context, request *wirepb.WatchesRequest) *boardpb.Result {
	if where := board.UnknownIn(request); where != "" {
		return refusal.NewerCaller(where)
	}
	if _, startsAtRev := request.Watch.Start.(*wirepb.WatchRequest_FromRev); !startsAtRev {
		return refusal.BadField("start", "a watch goes on here with from_rev", "begin it with Watch")
	}
	filter := proto.CloneOf(request.Watch)
	filter.Start = nil
	key, err := proto.MarshalOptions{Deterministic: true}.Marshal(filter)
	if err != nil {
		return refusal.BadField("watch", err.Error(), "")
	}
	// The gate Together limits the watches on all shared streams. This watch stays inside it until drop or leaveAll.
	if refused := a.hub.Together.Enter(); refused != nil {
		return refused
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	// The stream has ended meanwhile.
	if a.byID == nil {
		a.hub.Together.Leave()
		return nil
	}
	c := a.groups[string(key)]
	if c == nil {
		c = &watchGroup{key: string(key), hasJoining: make(chan struct{}, 1)}
		ctx, c.end = context.WithCancel(ctx)
		a.groups[c.key] = c
		go a.serve(ctx, c)
	}
	a.byID[request.Id] = c
	c.joining = append(c.joining, request)
	concurrent.Notify(c.hasJoining)
	return nil
}

func (a *sharedStream) has(id uint32) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.byID[id] != nil
}

// refuse ends one watch, and tells the client why. A failed send needs no handling, because the stream then ends.
func (a *sharedStream) refuse(ctx context.Context, id uint32, why *boardpb.Result) {
	_ = a.sendTo(ctx, &Sending{WatchResponse: cutMessage(why)}, id)
	a.drop(id)
}

// drop forgets watches that ended; those that are gone already do not matter.
func (a *sharedStream) drop(ids ...uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range ids {
		c := a.byID[id]
		if c == nil {
			continue
		}
		delete(a.byID, id)
		a.hub.Together.Leave()
		c.members = slices.DeleteFunc(c.members, func(m uint32) bool { return m == id })
		c.joining = slices.DeleteFunc(c.joining, func(r *wirepb.WatchesRequest) bool { return r.Id == id })
		if len(c.members)+len(c.joining) == 0 {
			c.end()
			delete(a.groups, c.key)
		}
	}
}

// leaveAll forgets all watches when the stream ends.
func (a *sharedStream) leaveAll() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for range a.byID {
		a.hub.Together.Leave()
	}
	a.byID = nil
}

// serve sends a group its events until it has no watches left. The cursor of the first joining watch becomes the shared cursor.
// When that cursor ends, so do the watches of all members, and the next joining watch supplies a new one.
func (a *sharedStream) serve(ctx context.Context, c *watchGroup) {
	for request, w := a.openNext(ctx, c); w != nil; request, w = a.openNext(ctx, c) {
		a.makeMember(c, request)
		w.send = func(ctx context.Context, m *Sending) error { return a.sendTo(ctx, m, a.membersOf(c)...) }
		w.joined = c.hasJoining
		w.admit = func(ctx context.Context) *boardpb.Result { return a.admit(ctx, c, w) }
		w.runAndReport(ctx, w.follow)
		a.drop(a.membersOf(c)...)
	}
}

// admit lets the joining watches catch up with the group's cursor w, and makes them members. After each message to a joiner it
// brings w up to date, so that the members never wait for long. It returns the reason why w must end, or nil.
func (a *sharedStream) admit(ctx context.Context, c *watchGroup, w *watch) *boardpb.Result {
	for request, joiner := a.openNext(ctx, c); joiner != nil; request, joiner = a.openNext(ctx, c) {
		for caughtUp := false; !caughtUp && a.has(request.Id); caughtUp = joiner.next >= w.next {
			b, cut := w.current()
			if cut == nil {
				cut = w.sendUpTo(ctx, b)
			}
			if cut != nil {
				return cut
			}
			if joiner.next < w.next {
				if _, refused := joiner.sendPage(ctx, b); refused != nil {
					a.refuse(ctx, request.Id, refused) // this ends only the joiner
				}
			}
		}
		a.makeMember(c, request)
	}
	return nil
}

// openNext opens a cursor of its own for the next joining watch, or returns nil if there is none. It ends the watches that are
// refused on the way.
func (a *sharedStream) openNext(ctx context.Context, c *watchGroup) (request *wirepb.WatchesRequest, w *watch) {
	for {
		a.mu.Lock()
		if ctx.Err() != nil || len(c.joining) == 0 {
			a.mu.Unlock()
			return nil, nil
		}
		request = c.joining[0]
		a.mu.Unlock()
		refused := a.hub.Service.Survives(func() (refused *boardpb.Result) {
			w, _, refused = a.hub.openWatch(ctx, a.actor, request.Watch)
			return refused
		})
		if refused == nil {
			w.send = func(ctx context.Context, m *Sending) error { return a.sendTo(ctx, m, request.Id) }
			return request, w
		}
		a.refuse(ctx, request.Id, refused)
	}
}

// makeMember moves a watch from joining to members, unless it has ended meanwhile.
func (a *sharedStream) makeMember(c *watchGroup, request *wirepb.WatchesRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := slices.Index(c.joining, request); i >= 0 {
		c.joining = slices.Delete(c.joining, i, i+1)
		c.members = append(c.members, request.Id)
	}
}

func (a *sharedStream) membersOf(c *watchGroup) []uint32 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(c.members)
}

// sendTo sends a message to some watches. It encodes the surrounding WatchesResponse by hand, so that it can reuse the bytes of
// the message.
func (a *sharedStream) sendTo(ctx context.Context, m *Sending, ids ...uint32) error {
	if len(ids) == 0 {
		return nil
	}
	body := m.bytes
	if body == nil {
		bytes, err := proto.Marshal(m.WatchResponse)
		if err != nil {
			return err
		}
		body = mem.BufferSlice{mem.SliceBuffer(bytes)}
	}
	head, err := proto.Marshal(&wirepb.WatchesResponse{Ids: ids})
	if err != nil {
		return err
	}
	head = protowire.AppendTag(head, messageField, protowire.BytesType)
	head = protowire.AppendVarint(head, uint64(body.Len()))
	return a.out.put(ctx, &Sending{bytes: append(mem.BufferSlice{mem.SliceBuffer(head)}, body...)})
}

// messageField is the number of WatchesResponse.message.
const messageField = 2
