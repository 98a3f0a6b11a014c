package query

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// This file says what a read asks for, and refuses one that is malformed.

// CheckRead checks that a query is well formed, and returns the consistency that it asks for. It needs no state.
func CheckRead(request *wirepb.ReadRequest) (node.Consistency, *boardpb.Result) {
	want := node.Consistency{Board: request.GetBoard(), Rev: request.GetAtLeastRev()}
	switch request.GetConsistency() {
	case wirepb.Consistency_CONSISTENCY_UNSPECIFIED, wirepb.Consistency_CONSISTENCY_LINEARIZABLE:
		want.Kind = node.Linearizable
	case wirepb.Consistency_CONSISTENCY_AT_LEAST:
		want.Kind = node.AtLeast
	case wirepb.Consistency_CONSISTENCY_STALE:
		want.Kind = node.Stale
	default:
		return want, refusal.BadField("consistency", fmt.Sprintf("consistency %d is not known", request.Consistency),
			"use linearizable, at_least or stale")
	}
	if want.Kind != node.AtLeast && want.Rev != 0 {
		return want, refusal.BadField("at_least_rev", "at_least_rev is set, but the consistency is not at_least",
			"ask with consistency at_least, or leave at_least_rev out")
	}
	if request.GetQuery() == nil {
		return want, refusal.BadField("query", "the request holds no query this server knows", "send one query")
	}
	if where := board.UnknownIn(request); where != "" {
		return want, refusal.NewerCaller(where)
	}
	if size := proto.Size(request); size > limits.MaxRequestBytes {
		r := refusal.New(boardpb.Code_CODE_TOO_LARGE,
			fmt.Sprintf("the query has %d bytes; at most %d are taken", size, limits.MaxRequestBytes), "send a smaller query")
		r.Got, r.Limit = uint64(size), limits.MaxRequestBytes
		return want, r
	}
	if len(request.CallId) > state.MaxOpaque {
		r := refusal.BadField("call_id", fmt.Sprintf("call_id has %d bytes; at most %d fit", len(request.CallId), state.MaxOpaque), "shorten it")
		r.Got, r.Limit = uint64(len(request.CallId)), state.MaxOpaque
		return want, r
	}
	if refused := cmp.Or(checkPhaseWait(request), checkRanking(request)); refused != nil {
		return want, refused
	}
	if wait := WaitOf(request); wait < 0 || wait > state.MaxWaitMs {
		return want, refusal.BadField("wait_ms", fmt.Sprintf("wait_ms is %d; it goes from 0 to %d", wait, state.MaxWaitMs), "wait less, and ask again")
	}
	cluster := request.GetBoards() != nil
	switch {
	case request.AtRev > 0 && !readsThePast(request):
		return want, refusal.BadField("at_rev", "only keys, views, phases and the transcript can be read at an earlier rev", "leave at_rev out")
	case request.Execution != "" && !readsExecutions(request):
		return want, refusal.BadField("execution", "only get, history, list, dump, events, phases and the transcript can be read for one execution", "leave execution out")
	case cluster && request.Board != "":
		return want, refusal.BadField("board", "the list of boards belongs to no board", "leave board empty")
	case cluster && want.Kind == node.AtLeast:
		return want, refusal.BadField("consistency", "the list of boards has no rev to wait for", "use linearizable or stale")
	case (request.GetReview() != nil || request.GetSteps() != nil) && want.Kind == node.AtLeast:
		return want, refusal.BadField("consistency", "steps, reviews and pointers have no rev to wait for", "use linearizable or stale")
	case request.GetWaits() != nil && want.Kind == node.AtLeast:
		return want, refusal.BadField("consistency", "waits have no rev to wait for", "use linearizable or stale")
	case !cluster && request.Board == "":
		return want, refusal.BadField("board", "the query names no board", `name one; "default" exists by itself`)
	}
	return want, nil
}

// readsThePast tells whether a query accepts at_rev.
func readsThePast(request *wirepb.ReadRequest) bool {
	switch request.Query.(type) {
	case *wirepb.ReadRequest_Get, *wirepb.ReadRequest_History, *wirepb.ReadRequest_List, *wirepb.ReadRequest_Dump,
		*wirepb.ReadRequest_View, *wirepb.ReadRequest_Content, *wirepb.ReadRequest_Phase, *wirepb.ReadRequest_Phases, *wirepb.ReadRequest_Conflicts,
		*wirepb.ReadRequest_Executions, *wirepb.ReadRequest_Project, *wirepb.ReadRequest_Threads, *wirepb.ReadRequest_Standings, *wirepb.ReadRequest_Directory,
		*wirepb.ReadRequest_Bids, *wirepb.ReadRequest_Citation:
		return true
	}
	return false
}

// readsExecutions tells whether a query accepts execution.
func readsExecutions(request *wirepb.ReadRequest) bool {
	switch request.Query.(type) {
	case *wirepb.ReadRequest_Get, *wirepb.ReadRequest_History, *wirepb.ReadRequest_List, *wirepb.ReadRequest_Dump,
		*wirepb.ReadRequest_Events, *wirepb.ReadRequest_Phase, *wirepb.ReadRequest_Phases, *wirepb.ReadRequest_Conflicts,
		*wirepb.ReadRequest_Project, *wirepb.ReadRequest_Threads, *wirepb.ReadRequest_Standings, *wirepb.ReadRequest_Directory, *wirepb.ReadRequest_Bids,
		*wirepb.ReadRequest_Delta, *wirepb.ReadRequest_Watermarks, *wirepb.ReadRequest_Citation:
		return true
	}
	return false
}

// surfaceOf is the part of a board that a query reads, which the board's settings may have switched off. It is unspecified for a
// query about the board as a whole.
func surfaceOf(request *wirepb.ReadRequest) boardpb.Surface {
	if ref, _ := state.ParseRef(request.GetContent().GetKey()); ref.Kind == state.RefFile {
		return boardpb.Surface_SURFACE_FILE
	}
	if ref, found := fileOrPhaseOf(request.GetHistory()); found {
		if ref.Kind == state.RefFile {
			return boardpb.Surface_SURFACE_FILE
		}
		return boardpb.Surface_SURFACE_PHASE
	}
	switch request.Query.(type) {
	case *wirepb.ReadRequest_Get, *wirepb.ReadRequest_History, *wirepb.ReadRequest_List, *wirepb.ReadRequest_Dump, *wirepb.ReadRequest_View,
		*wirepb.ReadRequest_Content, *wirepb.ReadRequest_Diff, *wirepb.ReadRequest_Attachments:
		return boardpb.Surface_SURFACE_KV
	case *wirepb.ReadRequest_Search:
		if q := request.GetSearch(); q.GetStatus() != "" || q.GetFailure() != "" {
			return boardpb.Surface_SURFACE_LEASE
		}
		return boardpb.Surface_SURFACE_KV
	case *wirepb.ReadRequest_Leases, *wirepb.ReadRequest_Queue, *wirepb.ReadRequest_Rules, *wirepb.ReadRequest_Results,
		*wirepb.ReadRequest_Failures, *wirepb.ReadRequest_Graph, *wirepb.ReadRequest_Workers, *wirepb.ReadRequest_Activity, *wirepb.ReadRequest_Forecast,
		*wirepb.ReadRequest_Locks, *wirepb.ReadRequest_Logs, *wirepb.ReadRequest_Runs, *wirepb.ReadRequest_Review, *wirepb.ReadRequest_Steps,
		*wirepb.ReadRequest_Waits, *wirepb.ReadRequest_Tree, *wirepb.ReadRequest_Advice, *wirepb.ReadRequest_Follow:
		return boardpb.Surface_SURFACE_LEASE
	case *wirepb.ReadRequest_Phase, *wirepb.ReadRequest_Phases, *wirepb.ReadRequest_Conflicts, *wirepb.ReadRequest_Detect, *wirepb.ReadRequest_Audit:
		return boardpb.Surface_SURFACE_PHASE
	case *wirepb.ReadRequest_Project, *wirepb.ReadRequest_Threads, *wirepb.ReadRequest_Standings, *wirepb.ReadRequest_Directory, *wirepb.ReadRequest_Bids,
		*wirepb.ReadRequest_Delta, *wirepb.ReadRequest_Watermarks, *wirepb.ReadRequest_Citation, *wirepb.ReadRequest_Plan, *wirepb.ReadRequest_Archive,
		*wirepb.ReadRequest_Desks, *wirepb.ReadRequest_Inbox:
		return boardpb.Surface_SURFACE_TRANSCRIPT
	case *wirepb.ReadRequest_Members:
		return boardpb.Surface_SURFACE_FILE
	}
	return boardpb.Surface_SURFACE_UNSPECIFIED
}
