package state

import (
	boardpb "raftboard/fsm/pb"
)

// BodyHash is the identity of a command's body: operation and board, nothing of its
// envelope. It decides whether a repeat under one identity is the same request.
func (s *State) BodyHash(c *boardpb.Command) [16]byte { return s.enc.bodyHash(c) }

// BodyHasher hashes bodies on any goroutine, since it needs no state. The zero value is ready.
type BodyHasher struct {
	enc encoder

	// Level is the cluster's feature level. From level 6 on, a long command on a board gets checksums instead of BodyHash.
	Level uint32
}

// Hash is what a board remembers of a command's body.
func (h *BodyHasher) Hash(c *boardpb.Command) [16]byte {
	h.enc.wholeBody(c)
	isLongOnBoard := len(h.enc.b) > longBodyBytes && c.Board != ClusterBoard
	if isLongOnBoard && !hashesLongBodies(h.Level) {
		return bodyChecksums(h.enc.b)
	}
	return h.enc.sum().Bytes()
}

func (e *encoder) bodyHash(c *boardpb.Command) [16]byte {
	e.wholeBody(c)
	return e.sum().Bytes()
}

func (e *encoder) wholeBody(c *boardpb.Command) {
	e.start('B', c.Board)
	if !e.body(c) {
		e.anyBody(c)
	}
}

// anyBody writes any operation field by field.
func (e *encoder) anyBody(c *boardpb.Command) {
	m := c.ProtoReflect()
	op := m.WhichOneof(m.Descriptor().Oneofs().ByName("op"))
	e.u64(uint64(op.Number()))
	e.fields(m.Get(op).Message(), nil)
}

// body writes the operations that come most often, by hand: the same bytes as anyBody, as a test proves.
func (e *encoder) body(c *boardpb.Command) bool {
	switch o := c.Op.(type) {
	case *boardpb.Command_Set:
		e.u64(50)
		e.set(o.Set)
	case *boardpb.Command_Append:
		e.append(o.Append)
	case *boardpb.Command_Claim:
		e.claim(o.Claim)
	case *boardpb.Command_ClaimNext:
		e.u64(61)
		e.claimNext(o.ClaimNext)
	case *boardpb.Command_Heartbeat:
		e.u64(62)
		e.textField(1, o.Heartbeat.Key)
		e.numberField(2, o.Heartbeat.Generation)
		e.optionalField(3, o.Heartbeat.ExtendMs)
	case *boardpb.Command_Release:
		e.u64(63)
		e.release(o.Release)
	case *boardpb.Command_Complete:
		e.u64(64)
		e.complete(o.Complete)
	case *boardpb.Command_Enqueue:
		e.enqueue(o.Enqueue)
	case *boardpb.Command_Txn:
		e.txn(o.Txn)
	case *boardpb.Command_StoreSteps:
		e.u64(200)
		e.storeSteps(o.StoreSteps)
	case *boardpb.Command_WorkBatch:
		e.u64(183)
		e.workBatch(o.WorkBatch)
	default:
		return false
	}
	e.u64(0)
	return true
}

func (e *encoder) enqueue(o *boardpb.Enqueue) {
	e.u64(70)
	e.numberField(1, uint64(len(o.Items)))
	for _, item := range o.Items {
		e.textField(1, item.Key)
		e.bytesField(2, item.Value)
		if item.Priority != nil {
			e.u64(3)
			e.u64(uint64(*item.Priority))
		}
		e.signedField(4, item.DelayMs)
		e.textsField(5, item.Needs)
		e.numberField(6, uint64(item.ExpectedDependents))
		e.textField(7, item.Source)
		e.textField(8, item.Summary)
		e.textsField(9, item.Cites)
		e.textField(10, item.Assignee)
		e.textsField(11, item.After)
		e.filesField(12, item.Attachments)
		e.flagField(13, item.Question)
		e.flagField(14, item.AcceptGaps)
		e.flagField(15, item.Signal)
		e.u64(0)
	}
	e.flagField(2, o.SkipExisting)
	if o.Backlog != nil {
		e.u64(3)
		e.message(o.Backlog, nil)
	}
	e.refField(4, o.Fence)
	e.flagField(5, o.AcceptIdentical)
	e.flagField(6, o.Children)
	e.textField(7, o.Step)
}

func (e *encoder) txn(o *boardpb.Txn) {
	e.u64(53)
	e.numberField(1, uint64(len(o.Guards)))
	for _, guard := range o.Guards {
		e.message(guard, nil)
	}
	e.numberField(2, uint64(len(o.Ops)))
	for _, op := range o.Ops {
		if op.GetSet() == nil {
			e.message(op, nil)
			continue
		}
		e.u64(1)
		e.set(op.GetSet())
		e.u64(0)
		e.u64(0)
	}
}

func (e *encoder) set(o *boardpb.Set) {
	e.textField(1, o.Key)
	e.bytesField(2, o.Value)
	e.numberField(3, o.IfVersion)
	e.flagField(4, o.Overwrite)
	e.numberField(5, o.Generation)
	e.textField(6, o.Source)
	e.refField(7, o.ForClaim)
	e.refField(8, o.Fence)
	e.textsField(9, o.Cites)
	e.textField(10, o.Summary)
	e.flagField(11, o.Keep)
	e.filesField(12, o.Attachments)
}

func (e *encoder) append(o *boardpb.Append) {
	e.u64(51)
	e.textField(1, o.Key)
	e.bytesField(2, o.Value)
	e.numberField(3, o.Generation)
	e.textField(4, o.Source)
	e.refField(5, o.ForClaim)
	e.refField(6, o.Fence)
	e.textsField(7, o.Cites)
	e.textField(8, o.Summary)
	e.flagField(9, o.Unique)
	e.flagField(10, o.Keep)
	e.filesField(11, o.Attachments)
}

func (e *encoder) claim(o *boardpb.Claim) {
	e.u64(60)
	e.textField(1, o.Key)
	e.optionalField(2, o.DurationMs)
	e.flagField(3, o.Takeover)
	e.textsField(4, o.Keys)
	e.signedField(5, o.WaitMs)
	e.signedField(6, o.ConfirmMs)
	e.numberField(7, uint64(o.MaxAttempts))
	e.signedField(8, o.TimeLimitMs)
}

func (e *encoder) workBatch(o *boardpb.WorkBatch) {
	e.numberField(1, uint64(len(o.Steps)))
	for _, step := range o.Steps {
		e.textField(1, step.Loop)
		switch o := step.Op.(type) {
		case *boardpb.WorkStep_Complete:
			e.u64(2)
			e.complete(o.Complete)
		case *boardpb.WorkStep_Fail:
			e.u64(3)
			e.fail(o.Fail)
		case *boardpb.WorkStep_Release:
			e.u64(4)
			e.release(o.Release)
		case *boardpb.WorkStep_ClaimNext:
			e.u64(5)
			e.claimNext(o.ClaimNext)
		case *boardpb.WorkStep_StoreSteps:
			e.u64(7)
			e.storeSteps(o.StoreSteps)
		case *boardpb.WorkStep_Emit:
			e.u64(8)
			e.emit(o.Emit)
		}
		if step.Op != nil {
			e.u64(0)
		}
		e.flagField(6, step.Joins)
		e.u64(0)
	}
}

func (e *encoder) storeSteps(o *boardpb.StoreSteps) {
	e.textField(1, o.Key)
	e.numberField(2, o.Generation)
	e.numberField(3, uint64(len(o.Steps)))
	for _, step := range o.Steps {
		e.textField(1, step.GetName())
		e.bytesField(2, step.GetValue())
		e.u64(0)
	}
	e.textField(4, o.Repeated)
}

func (e *encoder) emit(o *boardpb.Emit) {
	e.textField(1, o.Key)
	e.numberField(2, o.Generation)
	e.numberField(3, uint64(len(o.Pieces)))
	for _, p := range o.Pieces {
		e.textField(1, p.GetStep())
		e.bytesField(2, p.GetValue())
		e.flagField(3, p.GetResets())
		e.flagField(4, p.GetLost())
		e.u64(0)
	}
}

func (e *encoder) fail(o *boardpb.Fail) {
	e.textField(1, o.Key)
	e.numberField(2, o.Generation)
	e.textField(3, o.Reason)
	e.signedField(4, o.RetryAfterMs)
	e.flagField(5, o.Park)
	e.signedField(6, int64(o.Kind))
	e.flagField(7, o.KeepsOutput)
	e.textField(8, o.FailedWait)
}

func (e *encoder) release(o *boardpb.Release) {
	e.textField(1, o.Key)
	e.numberField(2, o.Generation)
	e.flagField(3, o.Refund)
	e.signedField(4, o.RetryAfterMs)
	e.flagField(5, o.IgnoreClaimLimit)
	e.textField(6, o.Reason)
	e.signedField(7, o.PauseWorkerMs)
	e.flagField(8, o.KeepsOutput)
	e.flagField(9, o.NeedsJob)
	e.signedField(10, int64(o.DiskLimit))
}

func (e *encoder) complete(o *boardpb.Complete) {
	e.textField(1, o.Key)
	e.numberField(2, o.Generation)
	if o.Result != nil {
		e.u64(3)
		e.bytes(o.Result)
	}
	e.textField(4, o.ResultsKey)
	e.textsField(5, o.Cites)
	if o.Next != nil {
		e.u64(6)
		e.claimNext(o.Next)
		e.u64(0)
	}
	e.filesField(7, o.Attachments)
}

func (e *encoder) claimNext(o *boardpb.ClaimNext) {
	e.textField(1, o.Pattern)
	e.optionalField(2, o.DurationMs)
	e.numberField(3, o.After)
	e.signedField(4, o.WaitMs)
	e.signedField(5, o.ConfirmMs)
	e.numberField(6, uint64(o.MaxAttempts))
	e.signedField(7, o.TimeLimitMs)
}

// A field is written with its number, if it is set.

func (e *encoder) textField(n uint64, v string) {
	if v != "" {
		e.numberedText(n, v)
	}
}

func (e *encoder) numberedText(n uint64, v string) { e.b = e.b.u64(n).str(v) }

func (e *encoder) bytesField(n uint64, v []byte) {
	if len(v) > 0 {
		e.u64(n)
		e.bytes(v)
	}
}

func (e *encoder) numberField(n, v uint64)       { e.added(n, v) }
func (e *encoder) signedField(n uint64, v int64) { e.added(n, uint64(v<<1^v>>63)) }

func (e *encoder) optionalField(n uint64, v *int64) {
	if v != nil {
		e.u64(n)
		e.i64(*v)
	}
}

func (e *encoder) flagField(n uint64, v bool) {
	if v {
		e.pair(n, 1)
	}
}

func (e *encoder) textsField(n uint64, v []string) {
	if len(v) > 0 {
		e.u64(n)
		e.strs(v)
	}
}

func (e *encoder) filesField(n uint64, v []*boardpb.Attachment) {
	e.numberField(n, uint64(len(v)))
	for _, a := range v {
		e.message(a, nil)
	}
}

func (e *encoder) refField(n uint64, v *boardpb.LeaseRef) {
	if v != nil {
		e.u64(n)
		e.textField(1, v.Key)
		e.numberField(2, v.Generation)
		e.u64(0)
	}
}
