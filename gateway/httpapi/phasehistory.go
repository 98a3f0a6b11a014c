package httpapi

import (
	"errors"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// maxExportBytes bounds the export of phases. Unlike the other answers about phases, the export has no
// pages, so the node builds all of it in memory.
const maxExportBytes = 8 << 20

func phaseHistoryRoutes() group {
	return group{name: "phase history", about: "The audit, the export and the executions of a board's phases.", routes: []route{
		{method: "GET", path: onBoard + "/phase-audit", id: "getPhaseAudit", summary: "List the commands on phases, including refused ones",
			handler: handle(getPhaseAudit), answer: "oldest:int records:[AuditRecord] next?:int"},
		{method: "GET", path: onBoard + "/phase-export", id: "exportPhases", summary: "Get all phases and conflicts as one document",
			handler: handle(exportPhases), answer: `session_id created_at board execution_id rev:int phases:{ExportedPhase}
				conflicts:[PhaseConflict] audit_log forgotten_rev?:int`},
		{method: "GET", path: onBoard + "/executions", id: "listExecutions", summary: "List executions, the newest last",
			handler: handle(listExecutions), answer: "rev:int executions:[Execution] forgotten_rev?:int"},
		{method: "POST", path: onBoard + "/executions", id: "beginExecution", summary: "Begin an execution (orchestrator)",
			handler: handle(beginExecution), answer: "Result"},
	}, shapes: shapes{
		"AuditRecord": `timestamp:time agent acting_for? loop? phase operation version_before:int version_after:int keys_modified:[string]
			keys_omitted?:int conflict_detected:bool strategy? status reason? rev:int execution? count?:int number:int`,
		"ExportedPhase": `name status owner:string|null version:int data:{any}|null locked_by:string|null locked_until:time|null
			lock_generation:int dependencies:[string] expected_data:{string} strict:bool inputs:{int} stale_inputs:bool`,
		"Execution": "execution time:time rev:int author fresh_phases:bool",
	}}
}

func getPhaseAudit(q *request, in *struct {
	Phase string `query:"phase"`
	After uint64 `query:"after" doc:"The value of next on the previous page."`
	Limit uint32 `query:"limit" doc:"The default is 200, and the most 1,000."`
	reading
}) (jsonform.Object, error) {
	got, _, err := q.board.PhaseAudit(q.ctx, in.Phase, in.After, in.Limit, q.readOptions(in.reading))
	page := jsonform.Audit(got.GetOldest(), got.GetRecords())
	page.AddSet("next", got.GetNext())
	return page, err
}

func exportPhases(q *request, in *readingPast) (jsonform.Object, error) {
	var forgottenRev uint64
	document, _, err := jsonform.PhaseDocumentWithin(q.ctx, q.board, q.pastOptions(*in), maxExportBytes,
		func(last *wirepb.ConflictsAnswer) { forgottenRev = last.GetForgottenRev() })
	if errors.Is(err, jsonform.ErrDocumentTooLarge) {
		return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Limit: maxExportBytes, Message: err.Error(),
			Hint: "read them in pages from GET /phases?data=true and GET /phase-conflicts?decided=true"})
	}
	document.AddSet("forgotten_rev", forgottenRev)
	return document, err
}

func listExecutions(q *request, in *reading) (jsonform.Object, error) {
	rows, read, err := q.board.Executions(q.ctx, q.readOptions(*in))
	if err != nil {
		return nil, err
	}
	about, _, err := q.board.Describe(q.ctx, q.readOptions(*in))
	return jsonform.Executions(read.Rev, rows, about.GetHead().GetForgottenExecutionsRev()), err
}

func beginExecution(q *request, in *struct {
	ID          string `json:"id" required:"true" doc:"Every later write stores this id."`
	FreshPhases bool   `json:"fresh_phases" doc:"Reset the phases to pending, without data, owner or lock."`
	inLoop
}) (jsonform.Object, error) {
	op := &boardpb.ExecutionBegin{Id: in.ID, FreshPhases: in.FreshPhases}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_ExecutionBegin{ExecutionBegin: op}}))
}
