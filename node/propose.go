package node

import (
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/scratch"
	"raftboard/internal/testing/planted"
	"raftboard/node/schedule"
)

const (
	// maxEnqueue bounds how long a batch is offered to raft's main goroutine, which takes none
	// while it stores.
	maxEnqueue = 10 * time.Second

	fieldEntropy  = 9 // of Command
	fieldCommands = 3 // of Batch
)

// Propose puts a command into the log and answers its Result, which may be a refusal. The
// error is *NotDone or *Unknown. The command is encoded before Propose waits and is never
// changed.
func (n *Node) Propose(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	if r, err := n.refuses(cmd); r != nil || err != nil {
		return r, err
	}
	n.writes.Add(1)
	return n.submit(ctx, cmd, false)
}

// refuses answers what a command comes to that is not proposed, or nil and nil.
func (n *Node) refuses(cmd *boardpb.Command) (*boardpb.Result, error) {
	if r := fsm.Check(cmd); r != nil {
		return r, nil
	}
	if r := schedule.Check(cmd, n.fsm.View().Cluster().GetLevel()); r != nil {
		return r, nil
	}
	if err := n.mayPropose(); err != nil {
		return nil, err
	}
	if err := n.roomToWrite(cmd); err != nil {
		return nil, err
	}
	cluster := n.fsm.View().Cluster()
	if err := CheckServed(cluster); err != nil && !worksUnserved(cmd) {
		if refused, is := errors.AsType[*Refused](err); is {
			return refused.Result, nil
		}
		return nil, err
	}
	return checkLevel(cmd, cluster), nil
}

// Asker is who waits for what came of a command that was enqueued. Both methods are called on a
// goroutine that has many to answer, so they must not block.
type Asker interface {
	// Answer is called once, or not at all after GiveUp, with a Result, *NotDone or *Unknown. It
	// notes the answer.
	Answer(*boardpb.Result, error)
	// Wake follows when everybody in the same entry has been answered.
	Wake()
}

// Enqueued is a command on its way into the log.
type Enqueued struct {
	n *Node
	p *proposal
}

// Enqueue is Propose for a caller that goes on meanwhile. What is not proposed at all is answered
// at once, as Propose does; else asker hears what came of the command. Close to its deadline it is
// not proposed any more; whoever wants an answer by then gives it up. Kick must follow, once
// after several: they then share an entry.
func (n *Node) Enqueue(cmd *boardpb.Command, deadline time.Time, asker Asker) (Enqueued, *boardpb.Result, error) {
	if r, err := n.refuses(cmd); r != nil || err != nil {
		return Enqueued{}, r, err
	}
	p := &proposal{deadline: deadline, asker: asker}
	if err := n.encode(p, cmd); err != nil {
		return Enqueued{}, nil, err
	}
	if err := n.queue.push(p, false); err != nil {
		return Enqueued{}, nil, err
	}
	n.writes.Add(1)
	return Enqueued{n, p}, nil, nil
}

// Kick has what was enqueued proposed.
func (n *Node) Kick() { n.queue.poke() }

// GiveUp ends the wait for a command and answers what is known of it: *NotDone, and then it never
// will be, or *Unknown. Its asker may be answered at the same moment, and after *Unknown later.
func (e Enqueued) GiveUp(cause error) error { return e.n.giveUp(e.p, cause) }

func (n *Node) giveUp(p *proposal, cause error) error {
	if n.queue.withdraw(p) {
		return &NotDone{Why: "the call ended before the command was proposed", Cause: cause}
	}
	return &Unknown{Why: "the call ended while the command waited for a majority", Cause: cause}
}

// mayPropose says why this node takes no commands now, or nil.
func (n *Node) mayPropose() error {
	if err := n.Failure(); err != nil {
		return &NotDone{Why: "this node has stopped: " + err.Error(), Cause: err}
	}
	if err := n.doubt.Load(); err != nil {
		return &NotDone{Why: (*err).Error(), Cause: *err}
	}
	if _, ok := n.readyTerm(); !ok {
		return n.notLeading()
	}
	return nil
}

// notLeading tells who might lead instead.
func (n *Node) notLeading() *NotDone {
	id, term := n.Leader()
	if outage := n.Outage(); outage != nil && (id == "" || id == n.cfg.ID) {
		outage.Term = term
		return outage
	}
	e := &NotDone{Why: "no leader is known", LeaderID: id, Term: term}
	switch id {
	case "":
		e.Hint = "a majority of the voters must be up and reach each other; try again"
	case n.cfg.ID:
		e.Why, e.LeaderID = "this node was just elected and is not ready yet", ""
	default:
		e.Why = "this node does not lead"
	}
	return e
}

// submit queues a command and waits for its answer.
func (n *Node) submit(ctx context.Context, cmd *boardpb.Command, ahead bool) (*boardpb.Result, error) {
	p := newProposal(ctx, nil)
	p.raisesLevel = cmd.GetLevel() != nil
	if err := n.encode(p, cmd); err != nil {
		return nil, err
	}
	if err := n.queue.push(p, ahead); err != nil {
		return nil, err
	}
	n.queue.poke()
	select {
	case a := <-p.answer:
		return a.result, a.err
	case <-ctx.Done():
	}
	err := n.giveUp(p, ctx.Err())
	select {
	case a := <-p.answer: // it was answered at the same moment
		return a.result, a.err
	default:
		return nil, err
	}
}

// encodeCommand encodes a command with fresh random bits of this leader. The bits are written
// behind the rest, where they overrule any the message carried.
func encodeCommand(buffers *scratch.Pool, cmd *boardpb.Command) ([]byte, error) {
	size := proto.Size(cmd)
	data, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(buffers.Get(size+16), cmd)
	if err != nil {
		return nil, err
	}
	data = protowire.AppendTag(data, fieldEntropy, protowire.VarintType)
	return protowire.AppendVarint(data, rand.Uint64()|1), nil
}

// encodeBatch writes one log entry: format, stamp, and the commands as they are.
func encodeBatch(stamp *boardpb.Stamp, commands ...[]byte) ([]byte, error) {
	return encodeBatchAs(fsm.Format, stamp, commands...)
}

func encodeBatchAs(format uint32, stamp *boardpb.Stamp, commands ...[]byte) ([]byte, error) {
	head, err := proto.Marshal(&boardpb.Batch{Format: format, Stamp: stamp})
	if err != nil {
		return nil, err
	}
	size := len(head)
	for _, c := range commands {
		size += len(c) + 8
	}
	data := append(make([]byte, 0, size), head...)
	for _, c := range commands {
		data = protowire.AppendTag(data, fieldCommands, protowire.BytesType)
		data = protowire.AppendBytes(data, c)
	}
	return data, nil
}

// proposer is the one goroutine that proposes. Leads go ahead of everything, one at a time,
// and nothing is stamped beside one.
type proposer struct {
	n *Node

	awaited atomic.Int64  // entries whose answers somebody here waits for, from before raft has them
	tells   atomic.Uint64 // the commit index when the newest entry was offered: followers hear of it with that

	mu          sync.Mutex
	inFlight    int
	flyingBytes int
	movedAt     time.Time // when an entry last ended, or left alone
	leadDue     *lead     // asked for and not sent yet
	leading     bool      // a Lead is on its way
	erasing     bool      // so is an entry that moves the scrub point

	round time.Duration // from the offer of an entry to its answer, of the last one

	// Of the proposer's goroutine.
	offered uint64 // the clock's id of a batch raft did not take yet
	group   groupCommit
}

type lead struct {
	term    uint64
	resumed bool
}

// requestLead asks for a Lead, unless one is due or on its way, or has finished since the caller looked.
// A Lead starts the clock before it clears leading, so a look under the lock sees one of the two.
func (p *proposer) requestLead(l lead) {
	p.mu.Lock()
	if p.leadDue == nil && !p.leading && (!p.n.leadsIn(l.term) || p.n.clock.sample()) {
		p.leadDue = &l
	}
	p.mu.Unlock()
	p.n.queue.poke()
}

func (p *proposer) run() {
	p.group.over = time.AfterFunc(0, p.n.queue.poke)
	defer p.group.over.Stop()
	for {
		select {
		case <-p.n.stop:
			return
		case <-p.n.queue.wake:
		}
		for p.turn() {
		}
	}
}

// turn does one thing and answers whether there may be more to do now.
func (p *proposer) turn() bool {
	n := p.n
	if p.offered != 0 && n.queue.empty() {
		n.clock.finish(p.offered)
		p.offered = 0
	}
	trip := n.transport.trips.toMajority()
	p.mu.Lock()
	crowded := p.inFlight >= maxInFlight+moreInFlight(trip) || p.flyingBytes >= flyingBytesFor(p.round, trip)
	due, leading, inFlight, round := p.leadDue, p.leading, p.inFlight, p.round
	mustWait := leading || crowded || p.erasing
	p.leadDue = nil
	p.leading = leading || due != nil
	p.mu.Unlock()
	switch {
	case due != nil:
		p.sendLead(*due)
		return true
	case mustWait || n.queue.empty():
		return false
	}
	term, ok := n.readyTerm()
	if !ok {
		n.queue.refuse(n.notLeading())
		return true
	}
	if waiting, full := n.queue.waiting(); !full && p.group.waits(waiting, inFlight > 0, round, trip) {
		return false
	}
	t, wall, state := n.clock.stamp(term)
	switch state {
	case notRunning:
		return false // the Lead was applied this moment: its waiter starts the clock and pokes
	case stalled:
		p.requestLead(lead{term: term, resumed: true})
		return true
	}
	batch, late := n.queue.take(time.Now())
	if len(late) > 0 {
		tellAll(late, &NotDone{Why: "the command's deadline passed before it was proposed", Cause: context.DeadlineExceeded})
	}
	if p.group.sent(len(batch)); len(batch) > 0 {
		p.sendBatch(&boardpb.Stamp{TMs: t, WallMs: wall, Term: term}, batch)
	}
	return true
}

// sendBatch hands one entry to raft. raft.Apply blocks while raft's main goroutine stores, so
// the batch is offered only until the first of its deadlines and then goes back to the queue:
// in a long stall callers hear "not done" in time, and what has more time left is offered
// again, with another stamp.
func (p *proposer) sendBatch(stamp *boardpb.Stamp, batch []*proposal) {
	n := p.n
	if err := n.stripAgain(batch); err != nil {
		n.deliver(batch, nil, err)
		return
	}
	erases := slices.ContainsFunc(batch, func(b *proposal) bool { return b.movesScrubPoint })
	commands := make([][]byte, len(batch))
	offer, format := maxEnqueue, uint32(fsm.Format)
	for i, b := range batch {
		commands[i] = b.data
		if b.raisesLevel {
			format = fsm.LevelFormat
		}
		if !b.deadline.IsZero() {
			offer = min(offer, time.Until(b.deadline)-lastWord)
		}
	}
	data, err := encodeBatchAs(format, stamp, commands...)
	if err != nil {
		n.deliver(batch, nil, &NotDone{Why: "the batch cannot be encoded: " + err.Error(), Cause: err})
		return
	}
	if p.offered == 0 { // else the stall began with the first offer
		p.offered = n.clock.begin()
	}
	planted.Point("propose-before")
	began := time.Now()
	p.awaited.Add(1)
	p.tells.Store(n.raft.CommitIndex())
	future := n.raft.Apply(data, max(offer, time.Millisecond))
	if errors.Is(refusal(future), raft.ErrEnqueueTimeout) {
		p.awaited.Add(-1)
		n.queue.putBack(batch)
		return
	}
	id := p.offered
	p.offered = 0
	p.mu.Lock()
	p.erasing = erases
	p.inFlight++
	p.flyingBytes += len(data)
	alone := p.inFlight == 1
	if alone {
		p.movedAt = began
	}
	p.mu.Unlock()
	if planted.Bug("M17") { // the bug: what is appended is told
		n.emitAtAppend(data, stamp.Term, alone)
	}
	if planted.Bug("M12") { // the bug: what is appended is acknowledged
		acknowledge(batch)
	}
	for _, b := range batch { // the entry has its own copy
		n.encoded.Put(b.data)
		b.data = nil
	}
	n.futures.Go(func() {
		err := errorOrAbandoned(future, n.raftEnded)
		n.transfer.heard(err)
		n.clock.finish(id)
		if err != nil {
			n.deliver(batch, nil, n.outcome(err))
		} else {
			applied, _ := future.Response().(*fsm.Applied)
			n.deliver(batch, applied, nil)
		}
		p.awaited.Add(-1)
		p.mu.Lock()
		p.erasing = p.erasing && !erases
		p.inFlight--
		p.flyingBytes -= len(data)
		p.round, p.movedAt = time.Since(began), time.Now()
		p.mu.Unlock()
		n.queue.poke()
	})
}

// refusal is the error of a future that raft answered at once, without an entry; nil for one
// that has to be waited for. The first kind is a plain value, the second a pointer.
func refusal(f raft.ApplyFuture) error {
	if reflect.TypeOf(f).Kind() == reflect.Pointer {
		return nil
	}
	return f.Error()
}

// outcome classifies an error and adds who might lead.
func (n *Node) outcome(err error) error {
	out := classify(err)
	var not *NotDone
	if errors.As(out, &not) && not.LeaderID == "" {
		not.LeaderID, not.Term = n.Leader()
	}
	return out
}

// deliver answers every caller of a batch.
func (n *Node) deliver(batch []*proposal, applied *fsm.Applied, err error) {
	switch {
	case err != nil:
	case applied == nil || n.Failure() != nil: // a stopped state machine says "voided" too
		err = &Unknown{Why: "the state machine stopped while it applied the command"}
	case applied.Voided:
		err = &NotDone{Why: "the leadership changed under the command; nothing ran"}
	case len(applied.Results) != len(batch):
		err = &Unknown{Why: "the state machine answered another number of results"}
	}
	if err != nil {
		tellAll(batch, err)
		return
	}
	for i, p := range batch {
		p.tell(answer{result: applied.Results[i]})
	}
	applied.Results = nil // raft's cache of entries holds their futures, and those what they answered
	wakeAll(batch)
}

// encodeLead writes the entry that opens a leadership. In a new cluster the same entry raises the
// feature level, so that no write of a client runs under older rules.
func (n *Node) encodeLead(l lead) ([]byte, error) {
	stamp := &boardpb.Stamp{Term: l.term, WallMs: n.Wall().UnixMilli()} // it tells two elections of one term apart
	open, err := encodeCommand(&n.encoded, &boardpb.Command{Actor: board.SystemActor(),
		Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: n.cfg.ID, Resumed: l.resumed}}})
	if err != nil {
		return nil, err
	}
	level := n.foundingLevel()
	if level <= 1 {
		return encodeBatch(stamp, open)
	}
	commands := [][]byte{open}
	for _, step := range levelSteps(1, level) {
		raise, err := encodeCommand(&n.encoded, step)
		if err != nil {
			return nil, err
		}
		commands = append(commands, raise)
	}
	return encodeBatchAs(fsm.LevelFormat, stamp, commands...)
}

// sendLead opens a leadership, or reopens one after a long stall. It carries no board time. When it
// is applied, board time runs on from the time applied.
func (p *proposer) sendLead(l lead) {
	n := p.n
	done := func(ok bool) {
		if ok {
			n.clock.start(l.term, n.fsm.View().T())
		}
		p.mu.Lock()
		p.leading = false
		p.mu.Unlock()
		n.queue.poke()
	}
	data, err := n.encodeLead(l)
	if err != nil {
		done(false)
		return
	}
	id := n.clock.begin()
	planted.Point("propose-before")
	p.awaited.Add(1)
	future := n.raft.Apply(data, maxEnqueue)
	n.futures.Go(func() {
		defer p.awaited.Add(-1)
		err := errorOrAbandoned(future, n.raftEnded)
		n.transfer.heard(err)
		n.clock.finish(id)
		if err != nil {
			n.log.Debug("a leadership was not opened", "term", l.term, "error", err)
			done(false)
			return
		}
		applied, _ := future.Response().(*fsm.Applied)
		ok := applied != nil && !applied.Voided && !slices.ContainsFunc(applied.Results, func(r *boardpb.Result) bool {
			return r.GetCode() != boardpb.Code_CODE_UNSPECIFIED
		})
		done(ok)
	})
}
