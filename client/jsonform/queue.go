package jsonform

import (
	"fmt"
	"slices"

	"raftboard/client"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// Claims is a page of leases.
func Claims(rev uint64, rows []*wirepb.LeaseRow, more bool) Object {
	o := Obj("rev", rev, "claims", Each(rows, Lease))
	o.AddSet("has_more", more)
	return o
}

// Loop is the answer to opening a loop.
func Loop(id string, ttlMs int64) Object {
	return Obj("outcome", "ok", "loop", id, "loop_ttl_ms", ttlMs)
}

// Withdrawn returns the JSON member that counts the items of a queue whose results or saved work no longer stand. It is absent if
// there are none.
func Withdrawn(q *wirepb.QueueAnswer) (o Object) {
	if w := q.GetWithdrawn(); w != nil {
		counts := Obj("outdated", w.Outdated, "invalidated", w.Invalidated, "moot_done", w.MootDone, "moot_cancelled", w.MootCancelled,
			"outdated_jobs", w.OutdatedJobs)
		counts.AddSet("erased", w.Erased)
		counts.AddSet("without_input", w.WithoutInput)
		counts.AddSet("remedy", hint.Shell(w.Remedy))
		o.Add("withdrawn", counts)
	}
	return o
}

// StillToPost returns the JSON members that say what triggers will add to a queue. "owed" counts the items that wait for room on the
// board, and "feeders" counts the items whose completion will make a trigger post more.
func StillToPost(q *wirepb.QueueAnswer) (o Object) {
	o.AddSet("owed", q.GetOwed())
	if f := q.GetFeeders(); f != nil {
		feeders := Obj("awaited", f.Awaited, "later", f.Later, "paused", f.Paused, "parked", f.Parked, "stuck", f.Stuck, "posted_before", f.PostedBefore)
		feeders.AddSet("patterns", f.Patterns)
		feeders.AddSet("note", advice.Feeders(q))
		o.Add("feeders", feeders)
	}
	return o
}

// ItemResult is a done item with its input and its result.
func ItemResult(item *wirepb.ItemResult) Object {
	o := Obj("key", item.Key, "input", Raw(item.Input), "result", Raw(item.Result), "worker", item.Worker,
		"attempts", item.Attempts, "done_at", Time(item.DoneWallMs), "work_ms", item.WorkMs)
	o.AddSet("standing", item.Standing)
	o.AddSet("moot", item.Moot)
	o.AddSet("incomplete", item.Status == boardpb.ItemStatus_ITEM_STATUS_DONE && marktext.IsIncomplete(item, item.Gaps))
	o.AddSet("result_ref", item.ResultRef)
	addAttachments(&o, "attachments", item.Attachments)
	addAttachments(&o, "input_attachments", item.InputAttachments)
	o.AddSet("input_ref", item.InputRef)
	o.AddSet("input_mark", markObject(item.InputMark))
	o.AddSet("result_mark", markObject(item.ResultMark))
	if item.Gaps != nil {
		addInputNotes(&o, &boardpb.InputNotes{Gaps: item.Gaps})
	}
	o.AddSet("repeated_step", item.RepeatedStep)
	o.AddSet("result_warnings", append(marktext.StandingWarning(item), marktext.ResultWarnings(item)...))
	o.AddSet("input_gone", item.InputGone)
	o.AddSet("result_gone", item.ResultGone)
	o.AddSet("result_withheld", item.ResultWithheld)
	o.AddSet("landing", landing(item.Landing))
	addSums(&o, item)
	return o
}

// ItemWithStatus is an item that may not be done. Only a done one has a result and times.
func ItemWithStatus(item *wirepb.ItemResult) Object {
	o := ItemResult(item)
	if item.Status != boardpb.ItemStatus_ITEM_STATUS_DONE {
		o = slices.DeleteFunc(o, func(f Field) bool { return f.Name == "done_at" || f.Name == "work_ms" })
	}
	o.Add("status", item.StatusWord())
	o.AddSet("reason", item.Reason)
	addReasonLine(&o, "reason_line", item.Reason)
	o.AddSet("blocked_by", item.BlockedBy)
	o.Add("posted_pos", item.PostedPos)
	return o
}

// Purged counts what a purge removed.
func Purged(total client.Purged, dryRun bool) Object {
	return Obj("dry_run", dryRun, "purged", total.Items, "purged_results", total.Results, "purged_bytes", total.Bytes, "needed", total.Needed)
}

// Posted counts what became of the rows of a backlog.
func Posted(rows int, posted client.Posted) Object {
	o := Obj("rows", rows, "posted", posted.New, "existing", posted.Existing, "different", posted.Different)
	o.AddSet("restored", uint64(posted.Restored))
	return o
}

// Removed returns the JSON members that say how many items of a pattern were removed. They are absent if none were.
func Removed(r *wirepb.RemovedCount) Object {
	if RemovedText(r) == "" {
		return nil
	}
	o := Obj("removed", r.AtLeast)
	if r.AtMost > r.AtLeast {
		o.Add("removed_at_most", r.AtMost)
	}
	o.AddSet("removed_incomplete", r.Incomplete)
	return o
}

// RemovedText is that count in words, or "".
func RemovedText(r *wirepb.RemovedCount) string {
	switch {
	case r.GetAtMost() == 0 && !r.GetIncomplete():
		return ""
	case r.Incomplete && r.AtLeast == 0:
		return "an unknown number"
	case r.Incomplete:
		return fmt.Sprintf("at least %d", r.AtLeast)
	case r.AtMost > r.AtLeast:
		return fmt.Sprintf("between %d and %d", r.AtLeast, r.AtMost)
	}
	return fmt.Sprint(r.AtLeast)
}
