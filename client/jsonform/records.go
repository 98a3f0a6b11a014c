package jsonform

import (
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Entry is one version of a key.
func Entry(e *boardpb.Entry, withValue bool) Object {
	return entryOfSize(e, withValue, len(e.GetValue()))
}

func entryOfSize(e *boardpb.Entry, withValue bool, bytes int) Object {
	o := Obj("key", e.GetKey(), "version", e.GetVersion(), "rev", e.GetRev())
	o.AddSet("deleted", e.GetDeleted())
	o.AddSet("erased", e.GetErased())
	if withValue && !e.GetDeleted() {
		o.Add("value", Raw(e.GetValue()))
	}
	o.Add("bytes", bytes)
	o.Add("author", e.GetAuthor())
	o.AddSet("acting_for", e.GetActingFor())
	o.AddSet("loop", e.GetLoop())
	o.Add("time", Time(e.GetWallMs()))
	o.Add("t_ms", e.GetTMs())
	o.AddSet("source", e.GetSource())
	o.AddSet("summary", e.GetSummary())
	if len(e.GetCites()) > 0 {
		o.Add("cites", e.GetCites())
	}
	addAttachments(&o, "attachments", e.GetAttachments())
	o.AddSet("generation", e.GetGeneration())
	o.AddSet("execution", e.GetExecution())
	o.AddSet("late", e.GetLate())
	if c := e.GetForClaim(); c != nil {
		o.Add("for_claim", Obj("key", c.GetKey(), "generation", c.GetGeneration()))
	}
	return o
}

// Lease is one row in a listing of claims.
func Lease(row *wirepb.LeaseRow) Object {
	l := row.GetLease()
	o := Obj("key", l.GetKey(), "state", LeaseWord(l), "generation", l.GetGeneration())
	addLockPath(&o, l.GetKey())
	o.AddSet("item", l.GetLockFor())
	o.AddSet("holder", l.GetOwner())
	o.AddSet("loop", l.GetLoop())
	if l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD {
		o.Add("expires_in_ms", row.GetExpiresInMs())
		o.AddSet("expires_at_estimate", Time(row.GetExpiresWallMs()))
		o.Add("missed_keepalives", row.GetMissedKeepalives())
	}
	o.AddSet("ttl_ms", l.GetDurationMs())
	o.AddSet("acquired_at", Time(l.GetAcquiredWallMs()))
	o.Add("attempts", l.GetAttempts())
	o.AddSet("max_attempts", l.GetMaxAttempts())
	o.Add("posted", l.GetPosted())
	if l.GetEndedBy() != boardpb.EndedBy_ENDED_BY_UNSPECIFIED {
		o.Add("ended_by", EnumWord(l.GetEndedBy().String(), "ENDED_BY_"))
		o.AddSet("ended_at", Time(l.GetEndedWallMs()))
	}
	o.AddSet("reason", l.GetReason())
	addReasonLine(&o, "reason_line", l.GetReason())
	o.AddSet("result_ref", l.GetResultRef())
	o.AddSet("previous", previous(l.GetPrevious()))
	if p := leaseinfo.FailureBeforeReleases(l); p != nil {
		o.Add("last_failure", previous([]*boardpb.Previous{p})[0])
	}
	if r := l.GetRounds(); r != nil {
		o.Add("rounds", Obj("count", r.Count, "reviewer", r.Reviewer, "since", Time(r.SinceWallMs)))
	}
	o.Add("status", l.Status().Word())
	if standing := marktext.Standing(l); standing != "" {
		o.Add("standing", standing)
		o.Add("standing_reason", marktext.Cause(l))
	}
	o.AddSet("moot", marktext.IsMoot(l))
	o.AddSet("incomplete", l.GetState() == boardpb.LeaseState_LEASE_STATE_DONE && marktext.IsIncomplete(l, l.GetLineage().GetGaps()))
	o.AddSet("held_up_by", l.GetLineage().GetHeldUpBy())
	o.AddSet("lacks_input", marktext.LacksInput(l))
	o.AddSet("free_in_ms", row.GetFreeInMs())
	o.AddSet("retries", retries(l.GetRetries()))
	if l != nil && l.Priority != nil {
		o.Add("priority", l.GetPriority())
	}
	o.AddSet("needs", l.GetNeeds())
	o.AddSet("unmet_needs", l.GetUnmet())
	o.AddSet("for", l.GetAssignee())
	o.AddSet("question", l.GetQuestion())
	o.AddSet("after", l.GetAfter())
	o.AddSet("wait", l.GetWait())
	o.AddSet("sleeping", l.GetSleeping())
	if l.GetAwaiting() || l.GetWait() != "" {
		o.AddSet("blocked_by", row.GetBlockedBy())
	}
	o.AddSet("held_back", row.GetHeldBack())
	o.AddSet("rule", row.GetRule())
	o.AddSet("waits_for_room", row.GetWaitsForRoom())
	o.AddSet("retried", retried(l.GetRetried()))
	o.AddSet("time_limit_ms", l.GetTimeLimitMs())
	o.AddSet("has_attachments", l.GetHasAttachments())
	o.AddSet("poster", l.GetPoster())
	o.AddSet("partial_refs", l.GetPartialRefs())
	o.AddSet("partial_omitted", l.GetPartialOmitted())
	if l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD {
		o.AddSet("heartbeat_at", Time(heartbeatWall(row)))
	}
	o.AddSet("running", attempt(row.GetRunning()))
	o.AddSet("landing", landing(row.GetLanding()))
	return o
}

// LeaseAt wraps a lease in a row, and computes the row's times from now, which is a board time. Without the times, the row would say
// that the lease has run out.
func LeaseAt(l *boardpb.Lease, now int64) *wirepb.LeaseRow {
	return &wirepb.LeaseRow{Lease: l, ExpiresInMs: max(0, l.GetExpiresTMs()-now), FreeInMs: max(0, l.GetFreeTMs()-now),
		MissedKeepalives: leaseinfo.MissedKeepalives(l, now)}
}

// heartbeatWall estimates when a held lease was last renewed. Only the board time of that is stored.
func heartbeatWall(row *wirepb.LeaseRow) int64 {
	l := row.GetLease()
	if row.GetExpiresInMs() > 0 && row.GetExpiresWallMs() > 0 && l.GetHeartbeatTMs() > l.GetAcquiredTMs() {
		return row.GetExpiresWallMs() - (l.GetExpiresTMs() - l.GetHeartbeatTMs())
	}
	return l.GetAcquiredWallMs() + l.GetHeartbeatTMs() - l.GetAcquiredTMs()
}

// IsReceipt reports whether an event sums up the reads that a node saw in one second.
func IsReceipt(e *boardpb.Event) bool {
	return e.GetKind() == boardpb.Kind_KIND_READ && e.GetSurface() == boardpb.Surface_SURFACE_BOARD
}

// eventObject is one line of the feed.
func eventObject(e *boardpb.Event) Object {
	o := Obj("rev", e.GetRev(), "sub", e.GetSub(), "time", Time(e.GetWallMs()), "t_ms", e.GetTMs(),
		"kind", KindWord(e.GetKind()))
	o.AddSet("key", e.GetKey())
	addLockPath(&o, e.GetKey())
	o.AddSet("author", e.GetAuthor())
	o.AddSet("acting_for", e.GetActingFor())
	o.AddSet("loop", e.GetLoop())
	o.AddSet("execution", e.GetExecution())
	o.AddSet("seq", e.GetSeq())
	o.AddSet("idempotency_key", e.GetIdempotencyKey())
	o.AddSet("version", e.GetVersion())
	o.AddSet("prior_version", e.GetPriorVersion())
	o.AddSet("generation", e.GetGeneration())
	o.AddSet("prior_generation", e.GetPriorGeneration())
	if !IsReceipt(e) { // in a receipt, this field holds a sentence for people
		o.AddSet("holder", e.GetHolder())
	}
	if e.GetCause() != boardpb.EndedBy_ENDED_BY_UNSPECIFIED {
		o.Add("cause", EnumWord(e.GetCause().String(), "ENDED_BY_"))
	}
	if e.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
		o.Add("code", EnumWord(e.GetCode().String(), "CODE_"))
	}
	reason := e.GetReason()
	// The event of a refused write to a shared file has no code. Its reason is "OPERATION: OUTCOME" instead, which is split here.
	if operation, outcome, refused := strings.Cut(reason, ": "); refused && e.GetKind() == boardpb.Kind_KIND_SENT && e.GetCode() == boardpb.Code_CODE_UNSPECIFIED {
		o.Add("code", outcome)
		reason = operation
	}
	o.AddSet("reason", reason)
	o.AddSet("to", e.GetTo())
	o.AddSet("call_id", e.GetCallId())
	o.AddSet("label", e.GetLabel())
	o.AddSet("oldest_rev", e.GetOldestRev())
	o.AddSet("nested", e.GetNested())
	return o
}
