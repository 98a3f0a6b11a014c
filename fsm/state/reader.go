package state

import (
	"encoding/binary"
	"unicode/utf8"

	boardpb "raftboard/fsm/pb"
)

// written is what was just written of a record, without its kind and board: a reader reads it. It holds
// until the next one is written.
func (e *encoder) written() []byte { return e.b[e.header:] }

// reader reads what an encoder wrote, field by field. It takes any bytes: after the first fault it
// returns only zeros. Each method for a record sets every field, so a message can be used again.
type reader struct {
	b         []byte
	at        int
	share     bool // strings point into b, as values always do
	checkText bool // a string that is not UTF-8 is a fault
	failed    bool
	attempts  *attemptRoom // for those of a lease; nil: they are allocated
}

func (r *reader) fail()      { r.failed, r.at = true, len(r.b) }
func (r *reader) more() bool { return r.at < len(r.b) }

func (r *reader) u64() (v uint64) {
	for i, shift := r.at, 0; uint(i) < uint(len(r.b)) && shift < 7*binary.MaxVarintLen64; i, shift = i+1, shift+7 {
		if v |= uint64(r.b[i]&0x7f) << (shift & 63); r.b[i] < 0x80 {
			r.at = i + 1
			return v
		}
	}
	r.fail()
	return 0
}

func (r *reader) i64() int64 {
	v := r.u64()
	return int64(v>>1) ^ -int64(v&1)
}

func (r *reader) u32() uint32 { return uint32(r.u64()) }
func (r *reader) flag() bool  { return r.u64() != 0 }

// count is the length of a text or a list. Each element takes a byte at least, which bounds the work.
func (r *reader) count() int {
	n := r.u64()
	if n > uint64(len(r.b)-r.at) {
		r.fail()
		return 0
	}
	return int(n)
}

func (r *reader) bytes() []byte {
	n := r.count()
	if n == 0 {
		return nil
	}
	r.at += n
	return r.b[r.at-n : r.at : r.at]
}

func (r *reader) str() string {
	if r.more() && r.b[r.at] == 0 { // most are empty
		r.at++
		return ""
	}
	b := r.bytes()
	if r.checkText && !utf8.Valid(b) {
		r.fail()
	}
	if r.share {
		return sharedString(b)
	}
	return string(b)
}

func (r *reader) strs() (vs []string) {
	for n := r.count(); n > 0 && !r.failed; n-- {
		vs = append(vs, r.str())
	}
	return vs
}

func (r *reader) u64s() (vs []uint64) {
	for n := r.count(); n > 0 && !r.failed; n-- {
		vs = append(vs, r.u64())
	}
	return vs
}

func (r *reader) ref() *boardpb.LeaseRef {
	if set, key, generation := r.flag(), r.str(), r.u64(); set {
		return &boardpb.LeaseRef{Key: key, Generation: generation}
	}
	return nil
}

// has takes the number of a field that encoder.added wrote, if that field comes next.
func (r *reader) has(field byte) bool {
	if !r.more() || r.b[r.at] != field {
		return false
	}
	r.at++
	return true
}

func (r *reader) added(field byte) uint64 {
	if r.has(field) {
		return r.u64()
	}
	return 0
}

func (r *reader) entry(e *boardpb.Entry) {
	e.Key, e.Version, e.Value, e.Deleted = r.str(), r.u64(), r.bytes(), r.flag()
	e.Author, e.ActingFor, e.Loop, e.TMs, e.WallMs, e.Rev = r.str(), r.str(), r.str(), r.i64(), r.i64(), r.u64()
	e.Source, e.Generation, e.Late, e.ForClaim, e.Cites = r.str(), r.u64(), r.flag(), r.ref(), r.strs()
	e.Summary, e.First, e.Execution = r.str(), r.flag(), r.str()
	e.Appended, e.Keep = r.added(19) != 0, r.added(20) != 0
	e.Triggered, e.Depth, e.Chain = r.added(21) != 0, uint32(r.added(22)), ""
	if r.has(23) {
		e.Chain = r.str()
	}
	if e.Attachments = nil; r.has(24) {
		for n := r.count(); n > 0 && !r.failed; n-- {
			e.Attachments = append(e.Attachments, &boardpb.Attachment{Name: r.str(), Size: r.u64(), Sha256: r.str(), Ticket: r.str()})
		}
		for n := r.added(24); n > 0 && n <= uint64(len(e.Attachments)); n = r.added(24) {
			e.Attachments[n-1].Executable = true
		}
	}
	e.Erased = r.added(25) != 0
}

// leaseStart reads the fields of a lease up to EndedBy.
func (r *reader) leaseStart(l *boardpb.Lease) {
	l.Key, l.State, l.Generation, l.Owner, l.Loop = r.str(), boardpb.LeaseState(r.u64()), r.u64(), r.str(), r.str()
	l.AcquiredTMs, l.AcquiredWallMs, l.HeartbeatTMs, l.ExpiresTMs, l.DurationMs = r.i64(), r.i64(), r.i64(), r.i64(), r.i64()
	l.GrantSeq, l.LetGo, l.Attempts, l.FreeTMs, l.EndedBy = r.u64(), r.flag(), r.u32(), r.i64(), boardpb.EndedBy(r.u64())
}

func (r *reader) lease(l *boardpb.Lease) {
	r.leaseStart(l)
	l.Reason, l.ResultRef, l.Posted, l.QueuePos = r.str(), r.str(), r.flag(), r.u64()
	l.Previous, l.Priority, l.Needs = nil, nil, nil
	for n := r.count(); n > 0 && !r.failed; n-- {
		l.Previous = r.attempts.extend(l.Previous)
		*l.Previous[len(l.Previous)-1] = boardpb.Previous{Owner: r.str(), Loop: r.str(), Generation: r.u64(), EndedBy: boardpb.EndedBy(r.u64()),
			Reason: r.str(), PartialRefs: r.strs(), EndedTMs: r.i64(), EndedWallMs: r.i64()}
	}
	l.PartialRefs, l.EndedTMs, l.EndedWallMs, l.Rev, l.First, l.Execution = r.strs(), r.i64(), r.i64(), r.u64(), r.flag(), r.str()
	l.PostedVersion, l.PostedPos = r.added(27), r.added(28)
	if r.has(29) {
		l.Priority = new(r.u32() - 1)
	}
	if r.has(30) {
		l.Needs = r.strs()
	}
	l.Unmet, l.Dependents, l.ExpectedDependents = uint32(r.added(31)), uint32(r.added(32)), uint32(r.added(33))
	l.PartialOmitted, l.DelayMs = uint32(r.added(34)), int64(r.added(35))
	l.MaxAttempts, l.EarlierAttempts = uint32(r.added(36)), uint32(r.added(37))
	r.steering(l)
	for r.has(20) {
		if i := r.u64() - 1; i < uint64(len(l.Previous)) {
			l.Previous[i].PartialOmitted = r.u32()
		} else {
			r.fail()
		}
	}
	r.replacedInputs(l)
	r.lineage(l)
	r.attemptCounting(l)
	l.Rounds = r.rounds()
	r.repeatedStep(l)
	l.Retries = r.retries()
	r.finished(l)
	l.DiskLimits = uint32(r.added(74))
	r.suspension(l)
}

func (r *reader) replacedInputs(l *boardpb.Lease) {
	for r.has(attemptInputTag) {
		if i := r.u64() - 1; i < uint64(len(l.Previous)) {
			l.Previous[i].InputRef, l.Previous[i].OutdatedRefs = r.str(), r.strs()
		} else {
			r.fail()
		}
	}
	if l.Retried != nil && r.has(retriedInputTag) {
		l.Retried.InputRef = r.str()
	}
}

func (r *reader) steering(l *boardpb.Lease) {
	l.Cancelled, l.Assignee, l.After, l.Retried, l.Poster, l.LockFor = r.added(38) != 0, "", nil, nil, "", ""
	if r.has(39) {
		l.Assignee = r.str()
	}
	if r.has(40) {
		l.After = r.strs()
	}
	l.Awaiting, l.Unmatched, l.NeedsPos, l.TimeLimitMs = r.added(41) != 0, uint32(r.added(42)), r.added(43), int64(r.added(44))
	if r.has(45) {
		l.Retried = &boardpb.Retried{By: r.str(), Note: r.str(), ResultRef: r.str(), Worker: r.str(), Rev: r.u64()}
	}
	if r.has(46) {
		l.Poster = r.str()
	}
	if r.has(47) {
		l.LockFor = r.str()
	}
	if l.LostNeed, l.ExpectedBy = uint32(r.added(48)), nil; r.has(49) {
		l.ExpectedBy = r.u64s()
	}
	l.ReplacedListBytes, l.HasAttachments = r.added(50), r.added(51) != 0
}

func (r *reader) kept(k *boardpb.Kept) {
	k.Id, k.BodyHash, k.Outcome, k.Code = r.str(), r.bytes(), boardpb.Outcome(r.u64()), boardpb.Code(r.u64())
	k.Rev, k.Key, k.Version, k.Generation, k.Numbers, k.Who = r.u64(), r.str(), r.u64(), r.u64(), r.u64s(), r.str()
	k.Number, k.ExpiresTMs, k.Flags, k.KeptTMs, k.Field, k.Got, k.Failed = r.u64(), r.i64(), r.u32(), r.i64(), r.str(), r.u64(), r.u32()
	if k.Steps = nil; r.has(19) {
		k.Steps = r.bytes()
	}
}

func (r *reader) event(v *boardpb.Event) {
	v.Rev, v.Sub, v.TMs, v.WallMs, v.Kind = r.u64(), r.u32(), r.i64(), r.i64(), boardpb.Kind(r.u64())
	v.Author, v.ActingFor, v.Loop, v.Seq, v.IdempotencyKey = r.str(), r.str(), r.str(), r.u64(), r.str()
	v.Surface, v.Key, v.Version, v.PriorVersion, v.Generation = boardpb.Surface(r.u64()), r.str(), r.u64(), r.u64(), r.u64()
	v.Reason, v.CallId, v.Label, v.To, v.Holder, v.PriorGeneration = r.str(), r.str(), r.str(), r.str(), r.str(), r.u64()
	v.Cause, v.OldestRev, v.Code, v.Execution = boardpb.EndedBy(r.u64()), r.u64(), boardpb.Code(r.u64()), r.str()
	v.Nested = r.has(1) // the flag is there only if it is true
	v.UnfitBytes = r.added(61)
}

// readKept is the other way of encoder.kept.
func readKept(text []byte) *boardpb.Kept {
	r, k := reader{b: text}, new(boardpb.Kept)
	r.kept(k)
	return k
}

// readEvent is the other way of encoder.event.
func readEvent(text []byte) *boardpb.Event {
	r, ev := reader{b: text}, new(boardpb.Event)
	r.event(ev)
	return ev
}
