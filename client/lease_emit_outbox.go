package client

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"

	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
)

const (
	// maxUnsentBytes bounds the pieces of one lease that the board has not answered for. Beyond it, Emit waits.
	maxUnsentBytes = 4 << 20
	// pieceExtra is what a piece costs besides its value and its step's name, so that the bound also holds for tiny ones.
	pieceExtra = 64
)

// outbox has the pieces of one lease on their way to the board. Only one part of them is in flight at a time, which keeps their order.
// The methods reset, resetLosers and flush do nothing on a nil outbox, which is what a job has that emits nothing.
type outbox struct {
	lease  *Lease
	warned sync.Once // of a refusal
	strays sync.Once // warns of a piece whose step has failed

	mu       sync.Mutex
	waiting  []*boardpb.Piece
	inFlight []*boardpb.Piece
	isListed bool            // the board's pieceSender knows of it, or has a part in flight
	bytes    int             // of the waiting pieces and those in flight
	added    uint64          // counts the pieces, with joined ones as one
	answered uint64          // how many of those the board has answered for
	awaited  uint64          // the most that a flush waits for
	emitted  map[string]bool // the steps that have pieces or a gap since their last reset
	gapped   map[string]bool // those among them that have a gap
	refused  error           // for the next Emit
	changed  chan struct{}   // closed at the next answer; nil while nobody listens
}

// openOutbox makes the outbox at its first use, so that a job without pieces pays nothing for it.
func (l *Lease) openOutbox() *outbox {
	if l.outbox.Load() == nil {
		l.outbox.CompareAndSwap(nil, &outbox{lease: l, emitted: map[string]bool{}, gapped: map[string]bool{}})
	}
	return l.outbox.Load()
}

func sizeOfPiece(p *boardpb.Piece) int { return len(p.Value) + len(p.Step) + pieceExtra }

// add takes a copy of a value that has been checked.
func (o *outbox) add(ctx context.Context, try *steps.Try, value []byte) error {
	if try.IsCutOff() && !try.HasLost() {
		o.strays.Do(func() {
			o.lease.warn("the step " + try.Step() + " has failed, but a goroutine or the context of it still emits, so readers get a gap; " +
				"let a step wait for its goroutines, and give a pool the context of the step that it works for")
		})
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.await(ctx, func() bool { return o.bytes < maxUnsentBytes }); err != nil {
		return fmt.Errorf("the piece was not sent, because the board has not yet taken the earlier ones: %w", err)
	}
	if refused := o.refused; refused != nil {
		o.refused = nil
		return fmt.Errorf("the piece was not sent, because the board has refused earlier ones: %w", refused)
	}
	switch step := try.Step(); {
	case try.HasLost():
	case try.IsCutOff(): // the caller may by now work for any code of the job
		o.addGap("")
		for _, running := range o.lease.posts.RunningTries() {
			if !running.IsCutOff() && !running.HasLost() {
				o.addGap(running.Step())
			}
		}
	case try.IsShared():
		o.addGap(step)
	default:
		o.emitted[step] = true
		if value = bytes.TrimSpace(value); !o.join(step, value) {
			o.push(&boardpb.Piece{Step: step, Value: bytes.Clone(value)})
		}
	}
	return nil
}

// addGap is called with o.mu held. One gap for each step says enough.
func (o *outbox) addGap(step string) {
	if !o.gapped[step] {
		o.emitted[step], o.gapped[step] = true, true
		o.push(&boardpb.Piece{Step: step, Lost: true})
	}
}

// join adds a string to the last waiting piece, if that is a string of the same step and has room for it.
func (o *outbox) join(step string, value []byte) bool {
	if len(o.waiting) == 0 {
		return false
	}
	last := o.waiting[len(o.waiting)-1]
	areStrings := len(last.Value) > 0 && last.Value[0] == '"' && value[0] == '"'
	if !areStrings || last.Step != step || len(last.Value)+len(value) > boardpb.MaxPieceBytes {
		return false
	}
	last.Value = append(last.Value[:len(last.Value)-1], value[1:]...) // without the two quotes between them
	o.bytes += len(value) - 2
	return true
}

func (o *outbox) push(p *boardpb.Piece) {
	o.waiting = append(o.waiting, p)
	o.bytes += sizeOfPiece(p)
	o.added++
	if !o.isListed {
		o.isListed = true
		o.lease.loop.b.sendPiecesSoon(o)
	}
}

// reset tells the readers to drop the pieces of a step, if it has any.
func (o *outbox) reset(step string, leavesGap bool) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.emitted[step] {
		o.emitted[step], o.gapped[step] = leavesGap, leavesGap
		o.push(&boardpb.Piece{Step: step, Resets: true, Lost: leavesGap})
	}
}

// resetLosers runs when the job has its result, and resets the steps that have lost a race.
func (o *outbox) resetLosers(ctx context.Context) {
	if o == nil {
		return
	}
	for _, try := range o.lease.posts.CutOffLosers(ctx) {
		o.reset(try.Step(), try.IsShared())
	}
}

// flush returns once the board has answered for the pieces so far, even if it has refused them. It fails as a call does that gets no
// answer, and the pieces then stay on their way.
func (o *outbox) flush(ctx context.Context) error {
	if o == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	goal := o.added
	if o.answered == goal {
		return nil
	}
	o.awaited = goal
	b := o.lease.loop.b
	if o.inFlight == nil {
		b.sendPiecesNow()
	}
	ctx, cancel := b.c.withCallTimeout(ctx)
	defer cancel()
	if err := o.await(ctx, func() bool { return o.answered >= goal }); err != nil {
		return unanswered(boardpb.Proposed_PROPOSED_NO, err, "the board has not yet taken the pieces that %s has emitted", o.lease.Key())
	}
	return nil
}

// await is called with o.mu held, and releases it while it blocks.
func (o *outbox) await(ctx context.Context, ready func() bool) (err error) {
	for !ready() {
		if err != nil {
			return err
		}
		if o.changed == nil {
			o.changed = make(chan struct{})
		}
		changed := o.changed
		o.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-o.lease.loop.c.ctx.Done():
			err = ErrClosed
		}
		o.mu.Lock()
	}
	return nil
}

// take puts as many pieces in flight as fit into one Emit. The caller must pass the board's answer to settle.
func (o *outbox) take() *boardpb.WorkStep {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for size := 0; n < min(len(o.waiting), boardpb.MaxPiecesAtOnce); n++ {
		if size += sizeOfPiece(o.waiting[n]); size > boardpb.MaxEmitBytes && n > 0 {
			break
		}
	}
	o.inFlight = slices.Clone(o.waiting[:n])
	o.waiting = slices.Delete(o.waiting, 0, n)
	op := &boardpb.Emit{Key: o.lease.Key(), Generation: o.lease.Generation(), Pieces: o.inFlight}
	return &boardpb.WorkStep{Loop: o.lease.loop.id, Op: &boardpb.WorkStep_Emit{Emit: op}}
}

// settle ends the flight that take began, and has the next one sent.
func (o *outbox) settle(res *boardpb.Result) {
	o.lease.loop.answeredInBatch(res)
	_, refused := refusal(res)
	// The job may never call Emit again, so its log and its worker hear of a refusal too, unless that only says that the lease is over.
	if _, leaseIsOver := overBy(refused); refused != nil && !leaseIsOver {
		o.warned.Do(func() { o.lease.warn("readers miss output that the board has refused: " + refused.Error()) })
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.refused == nil {
		o.refused = refused
	}
	for _, p := range o.inFlight {
		o.bytes -= sizeOfPiece(p)
	}
	o.answered += uint64(len(o.inFlight))
	o.inFlight = nil
	if o.changed != nil {
		close(o.changed)
		o.changed = nil
	}
	if o.isListed = len(o.waiting) > 0; !o.isListed {
		return
	}
	b := o.lease.loop.b
	b.sendPiecesSoon(o)
	if hasFullPart := o.bytes >= boardpb.MaxEmitBytes || len(o.waiting) >= boardpb.MaxPiecesAtOnce; hasFullPart || o.answered < o.awaited {
		b.sendPiecesNow()
	}
}
