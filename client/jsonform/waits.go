package jsonform

import (
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// AwaitedRow is an item that a job waits for, or has as a child.
func AwaitedRow(row *wirepb.AwaitedRow) Object {
	o := Obj("key", row.Key, "status", row.Status)
	o.AddSet("parent", row.Parent)
	o.AddSet("input", Raw(row.Input))
	o.AddSet("input_ref", row.InputRef)
	o.AddSet("input_files", uint64(row.InputFiles))
	o.AddSet("result", Raw(row.Result))
	o.AddSet("result_ref", row.ResultRef)
	o.AddSet("by", row.By)
	o.AddSet("for", row.Assignee)
	o.AddSet("reason", row.Reason)
	addReasonLine(&o, "reason_line", row.Reason)
	o.AddSet("unreadable", row.Unreadable)
	addAttachments(&o, "attachments", row.Attachments)
	o.AddSet("mark", markObject(row.ResultMark))
	o.AddSet("child", row.Child)
	o.AddSet("question", row.Question)
	o.AddSet("unawaited", row.Unawaited)
	o.AddSet("note", row.Note)
	o.AddSet("posted", Time(row.PostedWallMs))
	return o
}

// WaitState is waiting, over or interrupted.
func WaitState(w *boardpb.JobWait) string {
	switch w.GetState() {
	case boardpb.JobWait_STATE_GATHERING, boardpb.JobWait_STATE_WAITING:
		return "waiting"
	case boardpb.JobWait_STATE_OVER:
		return "over"
	}
	return "interrupted"
}

// JobWait is one wait of a job.
func JobWait(row *wirepb.JobWaitRow) Object {
	w := row.GetWait()
	o := Obj("name", w.GetName(), "state", WaitState(w))
	o.AddSet("sleep", w.GetSleep())
	o.AddSet("any", w.GetAny())
	o.AddSet("patterns", w.GetPatterns())
	o = append(o, Obj("pending", w.GetPending(), "done", w.GetDone(), "failed", w.GetFailed(), "since", Time(w.GetWallMs()))...)
	o.AddSet("ends_in_ms", row.GetEndsInMs())
	o.AddSet("failure", row.GetFailure())
	return o
}

// Waits is a page of an item's waits, of the items of one of them, or of its children.
func Waits(key string, page *wirepb.WaitsAnswer) Object {
	return append(Obj("key", key, "waits", Each(page.GetWaits(), JobWait), "parents", page.GetParents()), Asked(page)...)
}

// Asked is a page of items that jobs wait for.
func Asked(page *wirepb.WaitsAnswer) Object {
	o := Obj("items", Each(page.GetItems(), AwaitedRow))
	o.AddSet("next", page.GetNext())
	return o
}

// Suspended is the answer to a wait that is not over yet. The job's attempt has ended, and the job runs again after the wait.
func Suspended(key, name string) Object { return Obj("suspended", true, "key", key, "name", name) }
