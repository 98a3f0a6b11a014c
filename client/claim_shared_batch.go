package client

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// Claims of the next item, alone or with a completion, share a commit when the loops of one Board make many at
// once. A few calls are in flight, and those that arrive meanwhile go together as soon as one is answered.
// They go as one work batch, in which each call is a WorkStep.
const (
	// fewCalls is how many calls may be in flight, alone or in batches, before further calls are gathered.
	// With this many calls in flight, a small worker never waits for a batch, and a large worker has one batch in flight, which
	// costs the least.
	fewCalls = 4
	// maxSharedCalls is the number of calls at which a batch is sent without waiting. For a very large worker, the client and the
	// nodes then work at the same time.
	maxSharedCalls = 128
	// slowAfter is how long calls in flight keep others waiting. It bounds what a lost answer, a slow hook or a
	// distant cluster adds to another caller's time.
	slowAfter = 20 * time.Millisecond
)

const (
	// maxSharedResult is the largest result that shares a commit. A larger one gains nothing and would slow the others.
	maxSharedResult = 16 << 10
	// maxSharedBytes is the size at which a batch is sent without waiting.
	maxSharedBytes = 256 << 10
)

// The protobuf field numbers of WorkBatch.steps, and of the fields of a WorkStep.
const (
	stepsField         = 1
	stepLoopField      = 1
	stepCompleteField  = 2
	stepClaimNextField = 5
)

// appendStep encodes a command as one of WorkBatch.steps. The command must be one that mayShare accepts.
func appendStep(b []byte, cmd *boardpb.Command) ([]byte, error) {
	field, op := protowire.Number(stepCompleteField), proto.Message(cmd.GetComplete())
	if next := cmd.GetClaimNext(); next != nil {
		field, op = stepClaimNextField, next
	}
	size := proto.Size(op)
	whole := protowire.SizeTag(stepLoopField) + protowire.SizeBytes(len(cmd.Loop)) + protowire.SizeTag(field) + protowire.SizeBytes(size)
	b = protowire.AppendVarint(protowire.AppendTag(b, stepsField, protowire.BytesType), uint64(whole))
	b = protowire.AppendString(protowire.AppendTag(b, stepLoopField, protowire.BytesType), cmd.Loop)
	b = protowire.AppendVarint(protowire.AppendTag(b, field, protowire.BytesType), uint64(size))
	return proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(b, op)
}

// sharing gathers the calls of one Board into batches, and counts the calls in flight to decide when a batch goes.
type sharing struct {
	mu        sync.Mutex
	inFlight  int       // how many calls count as in flight
	era       uint64    // rises whenever the calls in flight have become slow and inFlight starts again at 0
	lastSent  time.Time // when inFlight last rose
	gathering *sharedBatch
	buffers   sync.Pool // of *[]byte, for the steps of a batch

	pieces pieceSender // what jobs emit goes in batches of its own, by the clock
}

// flight stands for calls that were counted as in flight together. In a later era, they no longer count.
type flight struct {
	era   uint64
	calls int
}

// sharedBatch is one work_batch for the calls of several loops. It goes under an idempotency key and not under a loop's
// sequence number, so that the end of one loop cannot decide about the calls of the others.
type sharedBatch struct {
	encoded *[]byte // the steps, encoded at once, because a caller that has left may change its result's bytes
	steps   int
	timer   *time.Timer
	waiting sync.WaitGroup // the callers in await

	reports     []*boardpb.AttemptReport // the logs and counts that came with the calls
	reportBytes int

	tried chan struct{} // closed once the batch has an answer, or has had none for a call's usual time
	lost  error         // set before tried closes, if the outcome is unknown
	// shutOut is made when lost is set, and closed if the nodes refuse this client. A new token may mend that, so the batch is still
	// sent again and again, but its callers stop waiting.
	shutOut chan struct{}

	settled chan struct{} // closed once ans and err are final
	ans     answer
	err     error
	alone   *flight // set if the batch has only one call; its caller then sends it alone, and passes this to callsEnded
}

// mayShare tells whether a command can join a shared batch without its caller noticing. A batch is sent again even after
// its callers have left, so only commands qualify for which the client does that anyway.
func (l *Loop) mayShare(ctx context.Context, cmd *boardpb.Command) bool {
	if cmd.GetClaimNext() == nil && !isSmallCompleteAndClaim(cmd.GetComplete()) {
		return false
	}
	// A caller with so little time needs shorter tries than a batch makes.
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < 2*firstTry {
		return false
	}
	// The client does not renew a manual loop. Another process may do so, and would keep alive a grant that this process never heard
	// of.
	if l.manual {
		return false
	}
	if l.c.node != nil || ctx.Err() != nil || l.b.keysShort.lasts() {
		return false
	}
	// A batch cannot carry the idempotency key or the call ID of one of its callers.
	return stringFrom(ctx, identityKey) == "" && stringFrom(ctx, callIDKey) == ""
}

func isSmallCompleteAndClaim(op *boardpb.Complete) bool {
	return op.GetNext() != nil && len(op.Result) <= maxSharedResult && len(op.Attachments) == 0
}

// submitShared is submit for a command that mayShare accepts.
func (l *Loop) submitShared(ctx, work context.Context, cmd *boardpb.Command) (answer, error) {
	batch, i, own := l.b.join(cmd)
	if batch == nil {
		defer l.b.callsEnded(own)
		return l.submitAlone(ctx, work, cmd)
	}
	if err := batch.await(ctx); err != nil {
		// The caller leaves without its answer. Give back in the background whatever the batch gets for it.
		l.tidyUp(func() {
			<-batch.settled
			if batch.err == nil {
				res := batch.ans.step(i).result
				l.answeredInBatch(res)
				l.giveBackAll(granted(cmd, res), nil)
			}
		})
		return answer{}, err
	}
	if batch.err != nil {
		if batch.alone != nil {
			defer l.b.callsEnded(*batch.alone)
		}
		// Send the command alone if it could not go in a batch. Do so too if the batch surely had no effect and the caller has a
		// deadline, because such a caller goes on trying until then.
		_, hasDeadline := ctx.Deadline()
		if errors.Is(batch.err, errOneByOne) || hasDeadline && !errors.Is(batch.err, ErrUnknown) {
			return l.submitAlone(ctx, work, cmd)
		}
		return answer{}, ownCopy(batch.err)
	}
	ans := batch.ans.step(i)
	l.answeredInBatch(ans.result)
	// FieldAnswerFull marks a part that was skipped because the batch's answer had no room for it. That part is either the whole
	// command, or the claim that came with a completion.
	switch res := ans.result; {
	case res.Field == boardpb.FieldAnswerFull:
		return l.submitAlone(ctx, work, cmd)
	case len(res.Results) > 0 && res.Results[0].Field == boardpb.FieldAnswerFull:
		// Without Results, the answer looks as if the cluster cannot claim with a completion, so the caller claims again.
		res.Results = nil
	}
	ans.leases = l.adopt(work, cmd, ans)
	return ans, nil
}

// ownCopy gives each caller of a batch an error that it may change.
func ownCopy(err error) error {
	return &Error{Result: resultOf(err), cause: errors.Unwrap(err)}
}

// await returns nil once the batch is settled, or the error of a caller who cannot wait for that.
func (s *sharedBatch) await(ctx context.Context) error {
	defer s.waiting.Done()
	select {
	case <-s.tried:
		if s.lost == nil {
			return nil
		}
		// The answer was lost, and the batch is being sent again. Only a caller with a deadline waits for that.
		if _, hasDeadline := ctx.Deadline(); !hasDeadline {
			return ownCopy(s.lost)
		}
		select {
		case <-s.settled:
			return nil
		case <-s.shutOut:
			return ownCopy(s.lost)
		case <-ctx.Done():
		}
	case <-ctx.Done():
	}
	return unanswered(boardpb.Proposed_PROPOSED_UNKNOWN, ctx.Err(), "the call ended before its answer came: %v", ctx.Err())
}

// join adds a command to the batch that is gathering, at the index i. If it returns no batch, the caller sends
// the command alone, and then passes own to callsEnded.
func (b *Board) join(cmd *boardpb.Command) (batch *sharedBatch, i int, own flight) {
	s := &b.sharing
	s.mu.Lock()
	defer s.mu.Unlock()
	batch = s.gathering
	if batch == nil {
		s.stopCountingIfSlow()
		if s.inFlight < fewCalls {
			return nil, 0, s.countInFlight(1)
		}
		batch = b.newSharedBatch()
	}
	encoded, err := appendStep(*batch.encoded, cmd)
	// A command that cannot be encoded or is too large goes alone, so that it gets a refusal of its own that says why.
	if err != nil || len(encoded)-len(*batch.encoded) > 2*maxSharedResult {
		return nil, 0, s.countInFlight(1)
	}
	*batch.encoded = encoded
	batch.waiting.Add(1)
	if cmd.WithReport != nil {
		batch.reports = append(batch.reports, cmd.WithReport.Attempts...)
		batch.reportBytes += proto.Size(cmd.WithReport)
	}
	batch.steps++
	if batch.steps == maxSharedCalls || len(encoded)+batch.reportBytes >= maxSharedBytes {
		b.sendGathered()
	}
	return batch, batch.steps - 1, flight{}
}

// newSharedBatch is called with sharing.mu held.
func (b *Board) newSharedBatch() *sharedBatch {
	s := &b.sharing
	batch := &sharedBatch{tried: make(chan struct{}), settled: make(chan struct{})}
	batch.encoded, _ = s.buffers.Get().(*[]byte)
	if batch.encoded == nil {
		batch.encoded = new([]byte)
	}
	*batch.encoded = (*batch.encoded)[:0]
	batch.timer = time.AfterFunc(slowAfter-time.Since(s.lastSent), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.gathering == batch {
			s.stopCounting()
			b.sendGathered()
		}
	})
	s.gathering = batch
	return batch
}

// stopCounting stops counting the calls in flight. Called with s.mu held.
func (s *sharing) stopCounting() { s.inFlight, s.era = 0, s.era+1 }

func (s *sharing) stopCountingIfSlow() {
	if time.Since(s.lastSent) >= slowAfter {
		s.stopCounting()
	}
}

// countInFlight counts calls as in flight. Called with s.mu held.
func (s *sharing) countInFlight(calls int) flight {
	s.inFlight, s.lastSent = s.inFlight+calls, time.Now()
	return flight{s.era, calls}
}

// callsEnded stops counting some calls. It sends the gathered batch once few calls are in flight, or fewer than that batch has.
func (b *Board) callsEnded(f flight) {
	s := &b.sharing
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.era != s.era {
		return
	}
	s.inFlight -= f.calls
	if s.gathering != nil && s.inFlight < max(fewCalls, s.gathering.steps) {
		b.sendGathered()
	}
}

// sendGathered is called with sharing.mu held.
func (b *Board) sendGathered() {
	s := &b.sharing
	batch := s.gathering
	s.gathering = nil
	batch.timer.Stop()
	if batch.steps == 0 {
		return
	}
	f := s.countInFlight(batch.steps)
	if batch.steps == 1 {
		batch.alone = &f
		s.buffers.Put(batch.encoded)
	} else if b.c.start(func() { b.sendShared(batch, f) }) {
		return
	}
	// The batch is not sent, because it has only one call or the client has closed. Each caller sends its command alone.
	batch.err = errOneByOne
	close(batch.settled)
	close(batch.tried)
}

// handOut wakes the callers of an answered batch. Their calls count as in flight until all of them have woken, so the callers that
// come right back with another call form the next batch. Otherwise the first few would go alone, and the rest would wait for their
// answers.
func (b *Board) handOut(batch *sharedBatch, f flight) {
	s := &b.sharing
	s.mu.Lock()
	s.stopCountingIfSlow()
	if f.era != s.era {
		f = s.countInFlight(f.calls)
	}
	s.mu.Unlock()
	close(batch.settled)
	close(batch.tried)
	batch.waiting.Wait()
	runtime.Gosched() // let the woken callers make their next calls
	b.callsEnded(f)
}

// sendShared sends a batch. If the answer is lost, it sends the batch again until it has an answer or the client closes. Otherwise
// the loops' keepalives would renew for ever the leases that the batch was granted, although no caller knows of them.
func (b *Board) sendShared(batch *sharedBatch, f flight) {
	key, release := b.c.ReserveKey()
	defer release()
	defer b.sharing.buffers.Put(batch.encoded)
	op := &boardpb.WorkBatch{}
	op.ProtoReflect().SetUnknown(*batch.encoded) // protobuf sends these bytes as they are
	cmd := &boardpb.Command{IdempotencyKey: key, Op: &boardpb.Command_WorkBatch{WorkBatch: op}}
	if len(batch.reports) > 0 {
		cmd.WithReport = &boardpb.Report{Attempts: batch.reports}
	}
	ans, err := b.submit(b.c.ctx, cmd)
	if !errors.Is(err, ErrUnknown) {
		batch.ans, batch.err = ans, b.judgeBatch(ans, err, batch.steps)
		b.handOut(batch, f)
		return
	}
	b.callsEnded(f)
	batch.lost, batch.err = err, err
	batch.shutOut = make(chan struct{})
	close(batch.tried)
	defer close(batch.settled)
	for n := 0; b.c.rest(b.c.ctx, backoff(n, 100*time.Millisecond, time.Second)) == nil; n++ {
		switch ans, err := b.resubmit(b.c.ctx, cmd); {
		case err == nil && !hidesEarlierTries(cmd, ans.result):
			batch.ans, batch.err = ans, b.judgeBatch(ans, nil, batch.steps)
			return
		case errors.Is(err, ErrReset): // the loops end with their board
			return
		case !survivable(err) && !concurrent.Closed(batch.shutOut):
			close(batch.shutOut)
		}
	}
}
