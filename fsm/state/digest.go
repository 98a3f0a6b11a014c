package state

import (
	boardpb "raftboard/fsm/pb"
)

func (e *encoder) entry(board string, v *boardpb.Entry) Sum {
	e.writeEntry(board, v)
	return e.sum()
}

func (e *encoder) writeEntry(board string, v *boardpb.Entry) {
	e.start('E', board)
	e.b = e.b.str(v.Key).u64(v.Version).bytes(v.Value).flag(v.Deleted).str(v.Author).str(v.ActingFor).str(v.Loop).i64(v.TMs).
		i64(v.WallMs).u64(v.Rev).str(v.Source).u64(v.Generation).flag(v.Late)
	e.ref(v.ForClaim)
	e.b = e.b.strs(v.Cites).str(v.Summary).flag(v.First).str(v.Execution)
	if v.Appended {
		e.added(19, 1)
	}
	if v.Keep {
		e.added(20, 1)
	}
	if v.Triggered {
		e.added(21, 1)
	}
	e.added(22, uint64(v.Depth))
	e.textField(23, v.Chain)
	e.added(24, uint64(len(v.Attachments)))
	for _, a := range v.Attachments {
		e.str(a.Name)
		e.u64(a.Size)
		e.str(a.Sha256)
		e.str(a.Ticket) // only a forged import has one, and is refused for it
	}
	for i, a := range v.Attachments { // behind the list, where no name can be taken for the field's number
		if a.Executable {
			e.added(24, uint64(i+1))
		}
	}
	if v.Erased {
		e.added(25, 1)
	}
}

func (e *encoder) lease(board string, v *boardpb.Lease) Sum {
	e.writeLease(board, v)
	return e.sum()
}

func (e *encoder) writeLease(board string, v *boardpb.Lease) {
	e.start('L', board)
	e.writeLeaseFields(v)
}

func (e *encoder) writeLeaseFields(v *boardpb.Lease) {
	e.writeLeaseHead(v)
	e.writeNeeds(v)
	e.writeLeaseTail(v)
}

func (e *encoder) writeLeaseHead(v *boardpb.Lease) {
	e.b = e.b.str(v.Key).u64(uint64(v.State)).u64(v.Generation).str(v.Owner).str(v.Loop).i64(v.AcquiredTMs).i64(v.AcquiredWallMs).
		i64(v.HeartbeatTMs).i64(v.ExpiresTMs).i64(v.DurationMs).u64(v.GrantSeq).flag(v.LetGo).u64(uint64(v.Attempts)).i64(v.FreeTMs).
		u64(uint64(v.EndedBy)).str(v.Reason).str(v.ResultRef).flag(v.Posted).u64(v.QueuePos).u64(uint64(len(v.Previous)))
	for _, p := range v.Previous {
		e.b = e.b.str(p.Owner).str(p.Loop).u64(p.Generation).u64(uint64(p.EndedBy)).str(p.Reason).strs(p.PartialRefs).i64(p.EndedTMs).
			i64(p.EndedWallMs)
	}
	e.b = e.b.strs(v.PartialRefs).i64(v.EndedTMs).i64(v.EndedWallMs).u64(v.Rev).flag(v.First).str(v.Execution)
	e.added(27, v.PostedVersion)
	e.added(28, v.PostedPos)
	if v.Priority != nil {
		e.added(29, uint64(*v.Priority)+1)
	}
}

func (e *encoder) writeNeeds(v *boardpb.Lease) {
	e.added(30, uint64(len(v.Needs)))
	for _, key := range v.Needs {
		e.str(key)
	}
}

func (e *encoder) writeLeaseTail(v *boardpb.Lease) {
	e.added(31, uint64(v.Unmet))
	e.added(32, uint64(v.Dependents))
	e.added(33, uint64(v.ExpectedDependents))
	e.added(34, uint64(v.PartialOmitted))
	e.added(35, uint64(v.DelayMs))
	e.added(36, uint64(v.MaxAttempts))
	e.added(37, uint64(v.EarlierAttempts))
	e.writeSteering(v)
	for i, p := range v.Previous {
		if p.PartialOmitted > 0 {
			e.added(20, uint64(i+1))
			e.u64(uint64(p.PartialOmitted))
		}
	}
	e.writeReplacedInputs(v)
	e.writeLineage(v)
	e.writeAttemptCounting(v)
	e.writeRounds(v.Rounds)
	e.writeRepeatedStep(v)
	e.writeRetries(v.Retries)
	e.writeFinished(v)
	e.added(74, uint64(v.DiskLimits))
	e.writeSuspension(v)
}

// Fields of nested messages have no number in a Lease, so they borrow those of fields that are written without one.
const attemptInputTag, retriedInputTag = 21, 17

func (e *encoder) writeReplacedInputs(v *boardpb.Lease) {
	for i, p := range v.Previous {
		if p.InputRef != "" || len(p.OutdatedRefs) > 0 {
			e.added(attemptInputTag, uint64(i+1))
			e.str(p.InputRef)
			e.strs(p.OutdatedRefs)
		}
	}
	e.textField(retriedInputTag, v.Retried.GetInputRef())
}

func (e *encoder) writeSteering(v *boardpb.Lease) {
	e.flagField(38, v.Cancelled)
	e.textField(39, v.Assignee)
	e.textsField(40, v.After)
	e.flagField(41, v.Awaiting)
	e.added(42, uint64(v.Unmatched))
	e.added(43, v.NeedsPos)
	e.added(44, uint64(v.TimeLimitMs))
	if r := v.Retried; r != nil {
		e.u64(45)
		e.str(r.By)
		e.str(r.Note)
		e.str(r.ResultRef)
		e.str(r.Worker)
		e.u64(r.Rev)
	}
	e.textField(46, v.Poster)
	e.textField(47, v.LockFor)
	e.added(48, uint64(v.LostNeed))
	if len(v.ExpectedBy) > 0 {
		e.u64(49)
		e.u64s(v.ExpectedBy)
	}
	e.added(50, v.ReplacedListBytes)
	e.flagField(51, v.HasAttachments)
}

func (e *encoder) loop(board string, v *boardpb.Loop) Sum {
	e.start('O', board)
	e.b = e.b.str(v.Id).str(v.Principal).str(v.Nonce).str(v.Parent).str(v.Label).i64(v.TtlMs).i64(v.OpenedTMs).i64(v.OpenedWallMs).
		i64(v.LastTMs).i64(v.CheckTMs).i64(v.RenewedTMs).u64(v.RenewedFloor).u64(v.Floor).u64(uint64(v.State)).i64(v.EndedTMs).
		i64(v.EndedWallMs).str(v.EndedWhy).u64(uint64(v.Holds)).u64(uint64(len(v.Untold)))
	for _, u := range v.Untold {
		e.str(u.Key)
		e.u64(u.Generation)
		e.u64(uint64(u.Cause))
		e.i64(u.TMs)
		e.i64(u.WallMs)
		e.u64(u.ToldSeq)
	}
	for i, u := range v.Untold {
		if u.ToldKey != "" {
			e.added(19, uint64(i+1))
			e.str(u.ToldKey)
		}
		if u.Rev > 0 {
			e.added(20, uint64(i+1))
			e.u64(u.Rev)
		}
	}
	if p := v.Process; p != nil {
		e.u64(21)
		e.str(p.Host)
		e.u64(uint64(p.Pid))
		e.flag(p.Slot != nil)
		e.u64(uint64(p.GetSlot()))
		e.str(p.WorkerId)
		e.str(p.Pattern)
		e.flag(p.BacksOffAlone)
		if v := p.Policy; v != nil {
			e.u64(uint64(v.Slots))
			e.flag(v.RideOutMs != nil)
			e.i64(v.GetRideOutMs())
			e.flag(v.UntilEmpty)
			e.flag(v.Draining)
			e.added(5, uint64(v.RetryForMs))
			e.flagField(6, v.FinishesWork)
		}
	}
	e.textField(22, v.HeldTogether) // 21 marks the process
	e.added(23, v.NewsRev)
	e.textField(24, v.Credential)
	return e.sum()
}

func (e *encoder) kept(board string, v *boardpb.Kept) Sum {
	e.start('K', board)
	e.str(v.Id)
	return e.keptBehindID(v)
}

// answer is kept under an AnswerID, which it writes without making a string of it.
func (e *encoder) answer(board, loop string, seq uint64, v *boardpb.Kept) Sum {
	e.start('K', board)
	e.u64(uint64(len(loop) + 17))
	e.b = appendAnswerID(e.b, loop, seq)
	return e.keptBehindID(v)
}

func (e *encoder) keptBehindID(v *boardpb.Kept) Sum {
	e.b = e.b.bytes(v.BodyHash).u64(uint64(v.Outcome)).u64(uint64(v.Code)).u64(v.Rev).str(v.Key).u64(v.Version).u64(v.Generation)
	e.u64s(v.Numbers)
	e.b = e.b.str(v.Who).u64(v.Number).i64(v.ExpiresTMs).u64(uint64(v.Flags)).i64(v.KeptTMs).str(v.Field).u64(v.Got).
		u64(uint64(v.Failed))
	e.bytesField(19, v.Steps)
	return e.sum()
}

func (e *encoder) event(board string, v *boardpb.Event) Sum {
	e.start('V', board)
	e.b = e.b.u64(v.Rev).u64(uint64(v.Sub)).i64(v.TMs).i64(v.WallMs).u64(uint64(v.Kind)).str(v.Author).str(v.ActingFor).str(v.Loop).
		u64(v.Seq).str(v.IdempotencyKey).u64(uint64(v.Surface)).str(v.Key).u64(v.Version).u64(v.PriorVersion).u64(v.Generation).str(v.Reason).
		str(v.CallId).str(v.Label).str(v.To).str(v.Holder).u64(v.PriorGeneration).u64(uint64(v.Cause)).u64(v.OldestRev).u64(uint64(v.Code)).
		str(v.Execution)
	if v.Nested { // what was stored before there were files keeps its digest
		e.flag(true)
	}
	e.added(61, v.UnfitBytes)
	return e.sum()
}

func (e *encoder) conflict(board string, v *boardpb.ConflictCount) Sum {
	e.start('C', board)
	e.str(v.Key)
	e.u64(uint64(len(v.By)))
	for _, b := range v.By {
		e.str(b.Principal)
		e.u64(uint64(b.Count))
		e.u64(b.Rev)
	}
	return e.sum()
}

func (e *encoder) invalidation(board string, v *boardpb.Invalidation) Sum {
	e.start('I', board)
	e.str(v.Ref)
	e.str(v.Reason)
	e.str(v.Author)
	e.str(v.ActingFor)
	e.str(v.Loop)
	e.i64(v.TMs)
	e.i64(v.WallMs)
	e.u64(v.Rev)
	e.str(v.Execution)
	if v.Erased {
		e.added(10, 1)
	}
	return e.sum()
}

func (e *encoder) readers(board string, v *boardpb.Readers) Sum {
	e.start('A', board)
	e.str(v.Ref)
	e.u64(uint64(len(v.Readers)))
	for _, r := range v.Readers {
		e.str(r.Principal)
		e.str(r.Loop)
		e.u64(r.HighestVersion)
		e.u64(r.Count)
		e.u64(r.LowestVersion)
		e.i64(r.TMs)
		e.i64(r.WallMs)
		e.u64(r.Rev)
	}
	e.u64(v.Forgotten)
	return e.sum()
}

func (e *encoder) readPair(board string, v *boardpb.ReadPair) Sum {
	e.start('Q', board)
	e.str(v.Reader)
	e.str(v.Author)
	e.u64(v.Count)
	return e.sum()
}

func (e *encoder) noteRate(board string, v *boardpb.NoteRate) Sum {
	e.start('N', board)
	e.str(v.Principal)
	e.u64s([]uint64{uint64(v.Count), uint64(v.Audited), v.Summed})
	return e.sum()
}

func (e *encoder) usage(board string, v *boardpb.Usage) Sum {
	e.start('U', board)
	e.str(v.Pattern)
	e.u64s([]uint64{v.Conflicts, v.Reclaims, v.Expiries, v.Heard, v.FenceRejections})
	e.u64s(v.Work)
	e.added(8, uint64(len(v.Backlogs)))
	for _, b := range v.Backlogs {
		e.message(b, nil)
	}
	if d := v.Day; d != nil {
		e.u64(9)
		e.str(d.Pattern)
		e.bytes(d.Earlier)
		e.u64s([]uint64{uint64(d.SinceWallMs), uint64(d.BeganWallMs), uint64(d.EndedWallMs)})
		for _, n := range d.Newest {
			e.i64(n)
		}
	}
	return e.sum()
}

func (e *encoder) restorePart(board string, v *boardpb.RestorePart) Sum {
	e.start('p', board)
	e.str(v.Restore)
	e.u64s([]uint64{v.Part, v.Total})
	e.i64(v.TMs)
	e.bytes(v.Data)
	if len(v.DataSha256) > 0 {
		e.u64(6)
		e.bytes(v.DataSha256)
	}
	e.added(7, v.StoredBytes)
	e.added(8, v.BookkeepingBytes)
	return e.sum()
}

func (e *encoder) floor(board string, v *boardpb.Floor) Sum {
	e.start('F', board)
	e.str(v.Key)
	e.u64(v.Version)
	e.u64(v.Generation)
	return e.sum()
}
