package jsonform

import (
	"raftboard/client/queuetext"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
)

// Result is the answer to a write.
func Result(r *boardpb.Result) Object {
	o := make(Object, 0, 6) // enough for a plain write
	if r.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
		o.Add("code", Word(r))
	} else {
		o.Add("outcome", Word(r))
	}
	o.AddSet("key", r.GetKey())
	o.AddSet("version", r.GetVersion())
	o.AddSet("generation", r.GetGeneration())
	o.AddSet("ttl_ms", r.GetDurationMs())
	o.AddSet("rev", r.GetRev())
	o.AddSet("loop", r.GetLoop())
	o.AddSet("loop_ttl_ms", r.GetTtlMs())
	o.AddSet("replayed", r.GetReplayed())
	o.AddSet("renewed", r.GetRenewed())
	o.AddSet("late", r.GetLate())
	o.AddSet("attempts", r.GetAttempts())
	if file := file(r); file != nil {
		o.Add("file", file)
		// The content is also at the top level, as in the answers for a key, a view or a tool.
		o.AddSet("path", r.File.Path)
		if r.File.FromLine+r.File.Lines > 0 {
			o.Add("text", string(r.GetValue()))
		}
	} else {
		o.AddSet("value", Raw(r.GetValue()))
	}
	o.AddSet("value_gone", r.GetValueGone())
	o.AddSet("author", r.GetAuthor())
	o.AddSet("author_time", Time(r.GetAuthorWallMs()))
	o.AddSet("your_version", r.GetYourVersion())
	o.AddSet("your_generation", r.GetYourGeneration())
	o.AddSet("holder", r.GetHolder())
	o.AddSet("holder_loop", r.GetHolderLoop())
	o.AddSet("expires_in_ms", r.GetExpiresInMs())
	o.AddSet("in_the_way", r.GetInTheWay())
	if len(r.GetLocks()) > 0 {
		o.Add("locks", Each(r.GetLocks(), PathLock))
	}
	o.AddSet("reason", r.GetReason())
	o.AddSet("result_ref", r.GetResultRef())
	o.AddSet("previous", previous(r.GetPrevious()))
	o.AddSet("posted_version", r.GetPostedVersion())
	o.AddSet("needs", needs(r.GetNeeds()))
	o.AddSet("has_attachments", r.GetHasAttachments())
	if !marktext.RepeatsInvalidated(r) { // that mark is of another version, so only the warning tells of it
		AddMark(&o, r.GetMark())
	}
	o.AddSet("warning", marktext.WriteWarning(r))
	addInputNotes(&o, r.GetInputNotes())
	o.AddSet("depth", r.GetDepth())
	o.AddSet("retried", retried(r.GetRetried()))
	o.AddSet("traceparent", r.GetTrace().GetParent())
	o.AddSet("tracestate", r.GetTrace().GetState())
	o.AddSet("time_limit_in_ms", r.GetTimeLimitInMs())
	o.AddSet("finish_only", r.GetFinishOnly())
	o.AddSet("rule", r.GetRule())
	o.AddSet("open", r.GetOpen())
	o.AddSet("cancelled", r.GetStatus() == boardpb.ItemStatus_ITEM_STATUS_CANCELLED)
	if e := r.GetYourLease(); e != nil {
		o.Add("your_lease", Ended([]*boardpb.Ended{e})[0])
	}
	o.AddSet("counts", Counts(r.GetCounts()))
	o.AddSet("next", r.GetNext())
	o.AddSet("ended", Ended(r.GetEnded()))
	o.AddSet("merged", r.GetMerged())
	o.AddSet("theirs", r.GetTheirs())
	o.AddSet("overlap", r.GetOverlap())
	o.AddSet("missing", r.GetMissing())
	if queuetext.Offered(r) {
		o.Add("offered", true)
		if r.Message == "" {
			o.Add("message", "offered; "+queuetext.AfterOffer)
		}
	}
	addRefusal(&o, r)
	if len(r.GetResults()) > 0 {
		o.Add("results", Each(r.GetResults(), Result))
	}
	return o
}

// addRefusal adds what a refusal carries.
func addRefusal(o *Object, r *boardpb.Result) {
	o.AddSet("message", r.GetMessage())
	o.AddSet("hint", r.GetHint())
	o.AddSet("field", r.GetField())
	if r.GetOffset() != 0 || r.GetCode() == boardpb.Code_CODE_BAD_ENCODING {
		o.Add("offset", r.GetOffset())
	}
	o.AddSet("got", r.GetGot())
	o.AddSet("limit", r.GetLimit())
	o.AddSet("largest_board", r.GetLargestBoard())
	o.AddSet("largest_board_bytes", r.GetLargestBoardBytes())
	o.AddSet("oldest_rev", r.GetOldestRev())
	o.AddSet("incarnation", r.GetIncarnation())
	o.AddSet("namespace", r.GetNamespace())
	o.AddSet("retry_after_ms", r.GetRetryAfterMs())
	if r.FailedGuard != nil {
		o.Add("failed_guard", r.GetFailedGuard())
	}
	if r.FailedOp != nil {
		o.Add("failed_op", r.GetFailedOp())
	}
	if r.GetProposed() != boardpb.Proposed_PROPOSED_UNSPECIFIED {
		o.Add("proposed", EnumWord(r.GetProposed().String(), "PROPOSED_"))
	}
}

// previous lists the earlier attempts at an item.
func previous(list []*boardpb.Previous) []Object {
	var out []Object
	for _, p := range list {
		o := Obj("owner", p.GetOwner(), "generation", p.GetGeneration(),
			"ended_by", EnumWord(p.GetEndedBy().String(), "ENDED_BY_"))
		o.AddSet("loop", p.GetLoop())
		o.AddSet("reason", p.GetReason())
		addReasonLine(&o, "reason_line", p.GetReason())
		o.AddSet("partial_refs", p.GetPartialRefs())
		o.AddSet("input_ref", p.GetInputRef())
		o.AddSet("outdated_refs", p.GetOutdatedRefs())
		o.AddSet("forgotten", p.GetForgotten())
		o.AddSet("partial_omitted", p.GetPartialOmitted())
		o.AddSet("ended_at", Time(p.GetEndedWallMs()))
		out = append(out, o)
	}
	return out
}

// needs lists the prerequisites of an item, with the refs of their results.
func needs(list []*boardpb.Need) (out []Object) {
	for _, need := range list {
		o := Obj("key", need.GetKey())
		o.AddSet("result_ref", need.GetResultRef())
		o.AddSet("purged", need.GetPurged())
		out = append(out, o)
	}
	return out
}

// Ended lists leases that have ended, with their causes.
func Ended(list []*boardpb.Ended) []Object {
	var out []Object
	for _, e := range list {
		o := Obj("key", e.GetKey(), "generation", e.GetGeneration(),
			"cause", EnumWord(e.GetCause().String(), "ENDED_BY_"), "time", Time(e.GetWallMs()))
		addLockPath(&o, e.GetKey())
		out = append(out, o)
	}
	return out
}

// Counts counts items by status. It is nil for nil.
func Counts(c *boardpb.NamespaceCounts) Object {
	if c == nil {
		return nil
	}
	var o Object
	o.AddSet("pattern", c.GetPattern())
	o = append(o, Obj("entries", c.GetEntries(), "ready", c.GetReady(), "held", c.GetHeld(),
		"delayed", c.GetDelayed(), "parked", c.GetParked(), "done", c.GetDone(), "blocked", c.GetBlocked())...)
	o.AddSet("cancelled", c.GetCancelled())
	o.AddSet("assigned", c.GetAssigned())
	return o
}

// file is what an answer says of files.
func file(r *boardpb.Result) Object {
	f := r.GetFile()
	if f == nil {
		return nil
	}
	var o Object
	o.AddSet("path", f.GetPath())
	o.AddSet("deleted", f.GetDeleted())
	o.AddSet("changed", f.GetChanged())
	o.AddSet("more", f.GetMore())
	o.AddSet("gone", f.GetGone())
	o.AddSet("from_line", f.GetFromLine())
	o.AddSet("lines", f.GetLines())
	o.AddSet("text", string(r.GetValue()))
	rows := []Object{}
	for _, row := range f.GetRows() {
		rows = append(rows, Obj("id", row.GetId(), "path", row.GetPath(), "version", row.GetVersion(), "author", row.GetAuthor()))
	}
	if f.GetNotice() {
		o.Add("notice", f.GetText())
	}
	if f.GetMember() != "" {
		o.Add("instructions", f.GetText())
	}
	if !f.GetNotice() {
		o.AddSet("files", rows)
	}
	if s := f.GetStatus(); s != nil {
		o.Add("unseen", s.GetChanged())
		o.AddSet("unseen_ids", s.GetIds())
	}
	return o
}
