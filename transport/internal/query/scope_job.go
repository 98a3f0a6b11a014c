package query

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// jobMayAsk is the list of the queries that a job's credential may use. Any other is refused, also one that is added later.
// Their keys are checked by readReach.
func jobMayAsk(request *wirepb.ReadRequest) bool {
	switch request.Query.(type) {
	case *wirepb.ReadRequest_Get, *wirepb.ReadRequest_History, *wirepb.ReadRequest_Content, *wirepb.ReadRequest_Attachments,
		*wirepb.ReadRequest_List, *wirepb.ReadRequest_Dump, *wirepb.ReadRequest_Diff, *wirepb.ReadRequest_Search, *wirepb.ReadRequest_Find,
		*wirepb.ReadRequest_View, *wirepb.ReadRequest_News, *wirepb.ReadRequest_Describe, *wirepb.ReadRequest_Rules, *wirepb.ReadRequest_LoopStatus,
		*wirepb.ReadRequest_Leases, *wirepb.ReadRequest_Queue, *wirepb.ReadRequest_Results, *wirepb.ReadRequest_Why, *wirepb.ReadRequest_Tree,
		*wirepb.ReadRequest_Steps, *wirepb.ReadRequest_Waits, *wirepb.ReadRequest_Logs, *wirepb.ReadRequest_Review, *wirepb.ReadRequest_Follow:
		return true
	}
	return false
}

// confineJob refuses a read that a job's credential may not make whatever its keys are, or returns nil.
func confineJob(view *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest) *boardpb.Result {
	job := actor.GetJob()
	if job == nil {
		return nil
	}
	if refused := board.JobEnded(view, actor); refused != nil {
		return refused
	}
	if !jobMayAsk(request) {
		message := request.ProtoReflect()
		name := "this query"
		if arm := message.WhichOneof(message.Descriptor().Oneofs().ByName("query")); arm != nil {
			name = string(arm.Name())
		}
		return board.NotForJob(job, name)
	}
	isOtherLoop := request.GetLoopStatus() != nil && request.GetLoopStatus().Loop != job.Loop
	if isOtherLoop || request.Loop != "" && request.Loop != job.Loop {
		return board.NotOfJob(job)
	}
	return nil
}

func attemptOfJob(job *boardpb.JobRights) *boardpb.AttemptRef {
	return &boardpb.AttemptRef{Key: job.Key, Generation: job.Generation}
}

// settingsOfJob describes the board as one with only the job's namespaces, and without messages, shared files or phases. Tools and
// prompts are made from the settings, so they then offer none of those.
func settingsOfJob(b *state.Board) *boardpb.BoardSettings {
	s := proto.CloneOf(b.Settings())
	s.Namespaces = slices.DeleteFunc(s.Namespaces, func(ns *boardpb.Namespace) bool {
		p, _ := state.ParsePattern(ns.Pattern) // checked when it was declared
		return !b.Scope().Overlaps(p)
	})
	s.Files = nil // it names the members
	s.Without = append(s.Without, boardpb.Surface_SURFACE_TRANSCRIPT, boardpb.Surface_SURFACE_FILE, boardpb.Surface_SURFACE_PHASE)
	slices.Sort(s.Without)
	s.Without = slices.Compact(s.Without)
	return s
}

// loopOfJob is the status of a job's loop, which is its worker's, as if that had never held another item.
func loopOfJob(b *state.Board, job *boardpb.JobRights) *wirepb.LoopAnswer {
	l := b.Loop(job.Loop)
	out := &wirepb.LoopAnswer{Loop: &boardpb.Loop{Id: job.Loop, Principal: l.GetPrincipal(), State: l.GetState(), TtlMs: l.GetTtlMs(), Process: l.GetProcess()}}
	if own := b.Lease(job.Key); own.GetLoop() == job.Loop {
		out.Leases, out.Loop.Holds = []*boardpb.Lease{shownLease(b, own)}, 1
	}
	return out
}
