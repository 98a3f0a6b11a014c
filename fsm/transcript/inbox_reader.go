package transcript

import (
	"cmp"
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// lateSessionMs is how long after a message to all a session may begin and still get it. Sessions make up new names,
// and each would otherwise get every such message that was ever sent.
const lateSessionMs = 60 * 60 * 1000

// A InboxReader is an inbox as one session or job sees it. It joins the messages to several addresses.
type InboxReader struct {
	Job      *boardpb.AttemptRef   // nil unless it reads as a job
	Held     []*boardpb.AttemptRef // the attempts at a session's held items that have unread messages
	Position uint64                // the read position that the board has stored
	After    uint64                // it begins behind the message with this sequence number
	Ahead    []uint64              // later messages that it leaves out, because they were read out of order

	b       *state.Board
	sources []source
}

// source is the messages to one address: a name, all, or an item.
type source struct {
	address state.Address
	after   uint64
	ahead   []uint64
	recent  func(*boardpb.Message) bool // if set, the source begins behind the newest message that fails this test
	takes   func(*boardpb.Posted) bool
}

func (s source) has(p *boardpb.Posted) bool {
	return !slices.Contains(s.ahead, p.Message.Sequence) && s.takes(p)
}

// NewInboxReader finds out whose inbox a query means. It ignores q.Job unless q.Name has made that attempt, because a job's environment
// variables also reach commands that it runs under other names and on other boards.
func NewInboxReader(b *state.Board, q InboxQuery) *InboxReader {
	r := &InboxReader{b: b}
	var held []*boardpb.Lease
	job := q.Job
	loop := b.Loop(q.HeldBy)
	// A worker's loop (its session) that names no job reads as the job of the first item that it holds.
	ofWorker := job == nil && loop.GetProcess().GetWorkerId() != ""
	if loop.GetPrincipal() == q.Name && (ofWorker || b.HasItemMessages()) {
		held = heldItems(b, loop)
		if ofWorker && len(held) > 0 {
			job = &boardpb.AttemptRef{Key: held[0].Key}
		}
	}
	if job != nil && !itemsHaveNoMessages(b) {
		l := b.Lease(job.Key)
		if generation := cmp.Or(job.Generation, l.GetGeneration()); leaseinfo.OwnerOfAttempt(l, generation) == q.Name {
			r.Job = &boardpb.AttemptRef{Key: job.Key, Generation: generation}
			// Only the item's latest attempt gets messages. An earlier one has an empty inbox.
			if generation == l.Generation {
				r.addJob(q, l, held)
			}
			return r
		}
	}
	r.addSession(q, held)
	return r
}

func heldItems(b *state.Board, loop *boardpb.Loop) (items []*boardpb.Lease) {
	left := loop.Holds
	b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, "", func(key string, l *boardpb.Lease) bool {
		if l.Loop == loop.Id {
			left--
			if l.Posted {
				items = append(items, b.Lease(key))
			}
		}
		return left > 0
	})
	return items
}

// begin sets where the reader starts: at the position in the query if it has one, and otherwise at the given stored position.
func (r *InboxReader) begin(q InboxQuery, position uint64, ahead []uint64) {
	r.Position = position
	r.After, r.Ahead = position, ahead
	if q.After != nil {
		r.After, r.Ahead = *q.After, nil
		if q.ReadAhead != nil {
			r.Ahead = *q.ReadAhead
		}
	} else if planted.Bug("M59") && position > 0 { // a deliberate bug, which only test builds can switch on
		r.After++
	}
}

// notFrom leaves out what the latest attempt at an item has sent itself.
func notFrom(l *boardpb.Lease) func(*boardpb.Posted) bool {
	return func(p *boardpb.Posted) bool {
		return p.Message.FromItem.GetKey() != l.Key || !leaseinfo.SentSinceGrant(l, p.Message)
	}
}

// addJob sets the sources of the job that works on l. They are the messages to all and to its name since l was granted, and those
// to l and to the other items of its batch.
func (r *InboxReader) addJob(q InboxQuery, l *boardpb.Lease, batch []*boardpb.Lease) {
	at := r.b.AttemptPosition(l)
	r.begin(q, at.GetSequence(), at.GetPresentAbove())
	recent := func(m *boardpb.Message) bool { return leaseinfo.SentSinceGrant(l, m) }
	fromOthers := notFrom(l)
	isForThisJob := func(p *boardpb.Posted) bool {
		asked := r.b.Message(p.Message.Parent).GetMessage()
		if !fromOthers(p) {
			return false
		}
		if asked.GetAuthor().GetId() != q.Name {
			return true
		}
		// p is a reply, so it is only for the job that asked. If the board knows the asker's item, the reply arrives through that
		// item's address, and not here.
		loopMayHaveAsked := asked.Loop == "" || asked.Loop == l.Loop
		return asked.FromItem == nil && recent(asked) && loopMayHaveAsked
	}
	r.sources = []source{
		{address: state.AddressOfAll, after: r.After, ahead: r.Ahead, recent: recent, takes: fromOthers},
		{address: state.AddressOfName(q.Name), after: r.After, ahead: r.Ahead, recent: recent, takes: isForThisJob},
	}
	for _, item := range append(batch, l) {
		address := state.AddressOfItem(leaseinfo.RefOfItem(item))
		r.sources = append(r.sources, source{address: address, after: r.After, ahead: r.Ahead, takes: fromOthers})
	}
}

// addSession sets the sources of a session: the messages to all, to its name, and to the items that it holds.
func (r *InboxReader) addSession(q InboxQuery, held []*boardpb.Lease) {
	b := r.b
	position, _ := b.ReadPositions(q.Name)
	r.begin(q, position, b.ReadAhead(q.Name))
	fromOthers := func(p *boardpb.Posted) bool {
		return p.Message.Author.GetId() != q.Name || p.Message.Loop != cmp.Or(q.Loop, q.HeldBy)
	}
	all := source{address: state.AddressOfAll, after: r.After, ahead: r.Ahead, takes: fromOthers}
	if loop := b.Loop(q.Loop); loop != nil {
		all.recent = func(m *boardpb.Message) bool { return m.WallMs >= loop.OpenedWallMs-lateSessionMs }
	}
	isForThisSession := func(p *boardpb.Posted) bool { return isForSession(b, p, q.Name, q.Loop) }
	r.sources = []source{all, {address: state.AddressOfName(q.Name), after: r.After, ahead: r.Ahead, takes: isForThisSession}}
	for _, l := range held {
		at := b.AttemptPosition(l)
		s := source{address: state.AddressOfItem(leaseinfo.RefOfItem(l)), after: at.GetSequence(), ahead: at.GetPresentAbove(),
			takes: notFrom(l)}
		if q.AfterHeld != nil {
			s.after, s.ahead = *q.AfterHeld, nil
		}
		// Take only items with unread messages, up to a limit. Further items get their turn once those messages are read.
		if len(r.Held) < leaseinfo.MaxMarkedAttempts && r.next(s, s.after) != nil {
			r.sources = append(r.sources, s)
			r.Held = append(r.Held, &boardpb.AttemptRef{Key: l.Key, Generation: l.Generation})
		}
	}
}

func (r *InboxReader) next(s source, after uint64) *boardpb.Posted {
	p := r.b.NextMessageTo(s.address, after)
	for p != nil && !s.has(p) {
		p = r.b.NextMessageTo(s.address, p.Message.Sequence)
	}
	return p
}

// first returns the oldest message of a source. If s.recent is set, it first moves s.after past the messages that are not recent.
func (r *InboxReader) first(s source) *boardpb.Posted {
	if s.recent != nil {
		r.b.NewestMessagesTo(s.address, func(p *boardpb.Posted) bool {
			if !s.recent(p.Message) {
				s.after = max(s.after, p.Message.Sequence)
			}
			return p.Message.Sequence > s.after
		})
	}
	return r.next(s, s.after)
}

// Each visits the messages, the oldest first. A message to several of the addresses is visited only once.
func (r *InboxReader) Each(each func(*boardpb.Posted) bool) {
	heads := make([]*boardpb.Posted, len(r.sources))
	for i, s := range r.sources {
		heads[i] = r.first(s)
	}
	for {
		var oldest *boardpb.Posted
		for _, p := range heads {
			if p != nil && (oldest == nil || p.Message.Sequence < oldest.Message.Sequence) {
				oldest = p
			}
		}
		if oldest == nil || !each(oldest) {
			return
		}
		for i, p := range heads {
			if p.GetMessage().GetSequence() == oldest.Message.Sequence {
				heads[i] = r.next(r.sources[i], p.Message.Sequence)
			}
		}
	}
}

// AnyAfterRev tells whether one of the messages came after a rev. It looks at no older ones.
func (r *InboxReader) AnyAfterRev(rev uint64) bool {
	return slices.ContainsFunc(r.sources, func(s source) (found bool) {
		r.b.NewestMessagesTo(s.address, func(p *boardpb.Posted) bool {
			inRange := p.Message.Rev > rev && p.Message.Sequence > s.after
			isNew := inRange && (s.recent == nil || s.recent(p.Message))
			found = isNew && s.has(p)
			return isNew && !found
		})
		return found
	})
}

// isForSession tells whether a message to a name concerns one loop (session) of that name. All messages do, except those that the loop
// has sent, and replies that another active loop of the name will read. If loop is "", there is no exception.
func isForSession(b *state.Board, p *boardpb.Posted, name, loop string) bool {
	if loop == "" {
		return true
	}
	if p.Message.Loop == loop {
		return false
	}
	parent := b.Message(p.Message.Parent).GetMessage()
	return parent.GetAuthor().GetId() != name || parent.Loop == loop || b.Loop(parent.Loop).GetState() != boardpb.LoopState_LOOP_STATE_ACTIVE
}
