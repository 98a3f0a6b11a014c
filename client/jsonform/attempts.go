package jsonform

import (
	"encoding/base64"

	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// Sums has a member for each number that jobs have counted.
func Sums(counts []*boardpb.Count) (o Object) {
	for _, count := range counts {
		o.Add(count.Name, count.Value)
	}
	return o
}

// addSums adds what an item has counted alone, and with its descendants.
func addSums(o *Object, item queuetext.Counted) {
	o.AddSet("sums", Sums(item.GetSums()))
	o.AddSet("run_sums", Sums(item.GetRunSums()))
	o.AddSet("run_partial", item.GetRunPartial())
}

// processObject says where the process that owns a loop (a session on the board) runs. It is nil for nil.
func processObject(p *boardpb.Process) Object {
	if p == nil {
		return nil
	}
	o := Obj("host", p.Host, "pid", p.Pid)
	if p.Slot != nil {
		o.Add("slot", *p.Slot)
	}
	o.AddSet("worker_id", p.WorkerId)
	o.AddSet("pattern", p.Pattern)
	o.AddSet("backs_off_alone", p.BacksOffAlone)
	return o
}

func processRow(row *wirepb.ProcessRow) Object {
	o := Obj("process", processObject(row.Process), "failures", row.Failures, "backing_off", row.BackingOff)
	o.AddSet("probe_in_ms", row.ProbeInMs)
	o.AddSet("rides_out_ms", row.RidesOutMs)
	var slots []uint64
	for _, slot := range row.FailingSlots {
		slots = append(slots, uint64(slot))
	}
	o.AddSet("failing_slots", slots)
	o.AddSet("failing_groups", row.FailingGroups)
	o.AddSet("retry_for_ms", row.Process.GetPolicy().GetRetryForMs())
	o.AddSet("rests_ms", row.RestsMs)
	o.AddSet("draining", row.Draining)
	o.AddSet("last_error_key", row.LastErrorKey)
	o.AddSet("last_error", row.LastError)
	addReasonLine(&o, "last_error_line", row.LastError)
	return o
}

// attempt describes one attempt at an item. It is nil for nil.
func attempt(row *wirepb.AttemptRow) Object {
	if row == nil {
		return nil
	}
	o := Obj("key", row.Key, "generation", row.Generation)
	o.AddSet("attempt", row.Attempt)
	o.Add("worker", row.Worker)
	o.AddSet("process", processObject(row.Process))
	o.AddSet("began_wall_ms", row.BeganWallMs)
	o.Add("ran_ms", row.RanMs)
	if row.EndedBy != boardpb.EndedBy_ENDED_BY_UNSPECIFIED {
		o.Add("ended_by", EnumWord(row.EndedBy.String(), "ENDED_BY_"))
	}
	o.AddSet("reason", row.Reason)
	addReasonLine(&o, "reason_line", row.Reason)
	o.AddSet("stopped", row.Stopped)
	if row.QuietMs != nil {
		o.Add("quiet_ms", *row.QuietMs)
	}
	o.AddSet("last_line", row.LastLine)
	o.AddSet("progress", row.Progress)
	o.AddSet("progress_wall_ms", row.ProgressWallMs)
	o.AddSet("counts", Sums(row.Counts))
	o.AddSet("printed_bytes", row.PrintedBytes)
	o.AddSet("stdout_is_result", row.StdoutIsResult)
	o.AddSet("log_gone", row.LogGone)
	o.AddSet("log_withheld", row.LogWithheld)
	o.AddSet("failed_files", row.FailedFiles)
	o.AddSet("rejected", row.Rejected)
	o.AddSet("shares_key", row.SharesKey)
	return o
}

// landing says what became of the files that an attempt changed. It is nil for nil.
func landing(l *wirepb.Landing) Object {
	if l == nil {
		return nil
	}
	o := Obj("stage", l.Stage, "branch", l.Branch, "generation", l.Generation, "since", Time(l.SinceWallMs))
	o.AddSet("commit", l.Commit)
	o.AddSet("files", l.Files)
	o.AddSet("files_changed", l.FilesChanged)
	o.AddSet("ignored", l.Ignored)
	o.AddSet("problem", l.Problem)
	o.AddSet("ref", l.Ref)
	o.AddSet("only_on", l.OnlyOn)
	o.AddSet("command", queuetext.ShowSaved(l, hint.POSIX))
	return o
}

// Logs is the attempts at an item, and the output of one of them.
func Logs(rev uint64, key string, a *wirepb.LogsAnswer) Object {
	return Obj("rev", rev, "key", key, "status", a.GetStatus().Word(), "attempts", Each(a.GetAttempts(), attempt), "sums", Sums(a.GetSums()),
		"generation", a.GetGeneration(), "pieces", Each(a.GetPieces(), logPiece), "next_stdout", a.GetNextStdout(),
		"next_stderr", a.GetNextStderr(), "more", a.GetMore(), "logs_off", a.GetLogsOff())
}

// logPiece is a piece of a job's standard output or standard error. If the caller asked for the raw bytes, they are in "data" as
// base64, and "text" is empty.
func logPiece(piece *wirepb.LogPiece) Object {
	o := Obj("stdout", piece.Stdout, "text", piece.Text)
	o.AddSet("data", base64.StdEncoding.EncodeToString(piece.Data))
	o.AddSet("dropped", piece.Dropped)
	return o
}

// Runs is a page of runs. A run is a group of items whose keys share their first two segments, such as claims/run-7/a and
// claims/run-7/b.
func Runs(rev uint64, a *wirepb.RunsAnswer) Object {
	o := Obj("rev", rev, "runs", Each(a.GetRuns(), func(run *wirepb.RunRow) Object {
		row := Obj("counts", Counts(run.Counts), "sums", Sums(run.Sums))
		row.AddSet("began_at", Time(run.BeganWallMs))
		row.AddSet("ended_at", Time(run.EndedWallMs))
		row.AddSet("removed", run.Removed)
		row.AddSet("perhaps_removed", run.PerhapsRemoved)
		return row
	}))
	o.AddSet("next", a.GetNext())
	return o
}

// Steps is a page of the stored steps of an item.
func Steps(key string, page *wirepb.StepsAnswer) Object {
	o := Obj("key", key, "steps", Each(page.GetSteps(), func(row *wirepb.StepRow) Object {
		step := Obj("name", row.Step.Name, "bytes", row.Bytes, "generation", row.Step.Generation, "author", row.Step.Author, "time", Time(row.Step.WallMs))
		if len(row.Step.Value) > 0 {
			step.Add("value", Raw(row.Step.Value))
		}
		return step
	}))
	o.AddSet("next", page.GetNext())
	return o
}
