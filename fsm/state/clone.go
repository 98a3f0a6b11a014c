package state

import boardpb "raftboard/fsm/pb"

// CloneLoop and CloneLease copy a record before it is changed. They are written out
// because they run on every command and proto.Clone costs ten times as much; a test
// fills every field and compares. Lists are shared: nobody changes one in place.

func CloneLoop(l *boardpb.Loop) *boardpb.Loop { return copyLoop(&boardpb.Loop{}, l) }

func copyLoop(to, l *boardpb.Loop) *boardpb.Loop {
	to.Id, to.Principal, to.Nonce, to.Parent, to.Label = l.Id, l.Principal, l.Nonce, l.Parent, l.Label
	to.TtlMs, to.OpenedTMs, to.OpenedWallMs, to.LastTMs = l.TtlMs, l.OpenedTMs, l.OpenedWallMs, l.LastTMs
	to.CheckTMs, to.RenewedTMs, to.RenewedFloor, to.Floor = l.CheckTMs, l.RenewedTMs, l.RenewedFloor, l.Floor
	to.State, to.EndedTMs, to.EndedWallMs, to.EndedWhy = l.State, l.EndedTMs, l.EndedWallMs, l.EndedWhy
	to.Holds, to.Untold, to.Process, to.HeldTogether = l.Holds, l.Untold, l.Process, l.HeldTogether
	to.NewsRev, to.Credential = l.NewsRev, l.Credential
	return to
}

// CloneLoop copies a loop that this Txn will put. The next Txn uses its memory again.
func (x *Txn) CloneLoop(l *boardpb.Loop) *boardpb.Loop { return copyLoop(x.s.loops.next(), l) }

// CloneLease copies a lease record.
func CloneLease(l *boardpb.Lease) *boardpb.Lease { return copyLease(new(boardpb.Lease), l) }

// CloneLease copies a lease that this Txn will put. The next Txn uses its memory again.
func (x *Txn) CloneLease(l *boardpb.Lease) *boardpb.Lease { return copyLease(x.s.leases.next(), l) }

// copyLease assigns the fields one by one, because a literal would be built on the stack and copied again.
func copyLease(to, l *boardpb.Lease) *boardpb.Lease {
	to.Key, to.State, to.Generation, to.Owner = l.Key, l.State, l.Generation, l.Owner
	to.Loop, to.AcquiredTMs, to.AcquiredWallMs, to.HeartbeatTMs = l.Loop, l.AcquiredTMs, l.AcquiredWallMs, l.HeartbeatTMs
	to.ExpiresTMs, to.DurationMs, to.GrantSeq, to.LetGo = l.ExpiresTMs, l.DurationMs, l.GrantSeq, l.LetGo
	to.Attempts, to.FreeTMs, to.EndedBy, to.Reason = l.Attempts, l.FreeTMs, l.EndedBy, l.Reason
	to.ResultRef, to.Posted, to.QueuePos, to.Previous = l.ResultRef, l.Posted, l.QueuePos, l.Previous
	to.PartialRefs, to.EndedTMs, to.EndedWallMs, to.Rev = l.PartialRefs, l.EndedTMs, l.EndedWallMs, l.Rev
	to.First, to.Execution, to.PostedVersion, to.PostedPos = l.First, l.Execution, l.PostedVersion, l.PostedPos
	to.Priority, to.Needs, to.Unmet, to.Dependents = l.Priority, l.Needs, l.Unmet, l.Dependents
	to.ExpectedDependents, to.PartialOmitted, to.DelayMs, to.MaxAttempts = l.ExpectedDependents, l.PartialOmitted, l.DelayMs, l.MaxAttempts
	to.EarlierAttempts, to.Cancelled, to.Assignee, to.After = l.EarlierAttempts, l.Cancelled, l.Assignee, l.After
	to.Awaiting, to.Unmatched, to.NeedsPos, to.TimeLimitMs = l.Awaiting, l.Unmatched, l.NeedsPos, l.TimeLimitMs
	to.Retried, to.Poster, to.LockFor = l.Retried, l.Poster, l.LockFor
	to.LostNeed, to.ExpectedBy, to.ReplacedListBytes, to.HasAttachments = l.LostNeed, l.ExpectedBy, l.ReplacedListBytes, l.HasAttachments
	to.Rounds = l.Rounds
	to.Lineage = l.Lineage
	to.RepeatedStep, to.StoredAfterRepeat = l.RepeatedStep, l.StoredAfterRepeat
	to.Retries = l.Retries
	to.FinishedOn, to.FinishOnly = l.FinishedOn, l.FinishOnly
	to.DiskLimits = l.DiskLimits
	to.Wait, to.Sleeping, to.FirstAssignee, to.ChildOf = l.Wait, l.Sleeping, l.FirstAssignee, l.ChildOf
	to.Question, to.KeptWork, to.DoubtfulWait = l.Question, l.KeptWork, l.DoubtfulWait
	return to
}

func copyEntry(to, e *boardpb.Entry) *boardpb.Entry {
	*to = boardpb.Entry{
		Key: e.Key, Version: e.Version, Value: e.Value, Deleted: e.Deleted, Author: e.Author, ActingFor: e.ActingFor, Loop: e.Loop,
		TMs: e.TMs, WallMs: e.WallMs, Rev: e.Rev, Source: e.Source, Generation: e.Generation, Late: e.Late, ForClaim: e.ForClaim,
		Cites: e.Cites, Summary: e.Summary, First: e.First, Execution: e.Execution, Appended: e.Appended, Keep: e.Keep,
		Triggered: e.Triggered, Depth: e.Depth, Chain: e.Chain, Attachments: e.Attachments, Erased: e.Erased,
	}
	return to
}

// cloneCluster copies the cluster record; its lists are shared.
func cloneCluster(c *boardpb.ClusterRecord) *boardpb.ClusterRecord {
	return &boardpb.ClusterRecord{
		TMs: c.TMs, WallMs: c.WallMs, GraceUntilMs: c.GraceUntilMs, GraceMs: c.GraceMs, Level: c.Level,
		LeaderTerm: c.LeaderTerm, LeaderId: c.LeaderId, Leaderships: c.Leaderships, Nodes: c.Nodes,
		Restores: c.Restores, Credentials: c.Credentials, MemoryBudgetBytes: c.MemoryBudgetBytes, MemoryFloorBytes: c.MemoryFloorBytes,
		AttachmentGraceMs: c.AttachmentGraceMs, DiskBudgetBytes: c.DiskBudgetBytes, ScrubIndex: c.ScrubIndex, BackupsIndex: c.BackupsIndex,
		SweptIndex: c.SweptIndex, ScrubWallMs: c.ScrubWallMs,
	}
}

func cloneCounts(c *boardpb.NamespaceCounts) *boardpb.NamespaceCounts {
	return &boardpb.NamespaceCounts{Pattern: c.Pattern, Entries: c.Entries, Held: c.Held, Delayed: c.Delayed,
		Parked: c.Parked, Done: c.Done, Ready: c.Ready, Blocked: c.Blocked, Cancelled: c.Cancelled, Assigned: c.Assigned}
}

// copyUsage uses the room of to for the list of counts, which Worked changes in place.
func copyUsage(to, u *boardpb.Usage) *boardpb.Usage {
	to.Pattern, to.Conflicts, to.Reclaims, to.Expiries, to.Heard = u.Pattern, u.Conflicts, u.Reclaims, u.Expiries, u.Heard
	to.FenceRejections, to.Work, to.Backlogs, to.Day = u.FenceRejections, append(to.Work[:0], u.Work...), u.Backlogs, u.Day
	return to
}

// CloneEnded and ClonePrevious copy what loops and leases remember.
func CloneEnded(e *boardpb.Ended) *boardpb.Ended {
	return &boardpb.Ended{Key: e.Key, Generation: e.Generation, Cause: e.Cause, TMs: e.TMs, WallMs: e.WallMs, ToldSeq: e.ToldSeq, ToldKey: e.ToldKey, Rev: e.Rev}
}

func ClonePrevious(p *boardpb.Previous) *boardpb.Previous {
	return &boardpb.Previous{Owner: p.Owner, Loop: p.Loop, Generation: p.Generation, EndedBy: p.EndedBy, Reason: p.Reason,
		PartialRefs: p.PartialRefs, EndedTMs: p.EndedTMs, EndedWallMs: p.EndedWallMs, PartialOmitted: p.PartialOmitted,
		InputRef: p.InputRef, OutdatedRefs: p.OutdatedRefs, Stopped: p.Stopped, BlamesItem: p.BlamesItem, Forgotten: p.Forgotten, Refunded: p.Refunded, DroppedAfter: p.DroppedAfter}
}
