package httpapi

import (
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func phaseConflictRoutes() group {
	return group{name: "phase conflicts", about: "What to do when two writers change the same key of a phase.", routes: []route{
		{method: "GET", path: onBoard + "/phases/{phase}/detect", id: "detectConflict", summary: "Check whether a write would conflict",
			handler: handle(detectConflict), answer: `rev:int phase conflict:bool version_read:int version_current:int modified_by
				theirs:[string] overlap:[string] mergeable:bool suggested not_ready:bool`},
		{method: "POST", path: onBoard + "/phases/{phase}/resolve", id: "resolveConflict", summary: "Resolve or escalate a conflict",
			handler: handle(resolveConflict), answer: "Result"},
		{method: "GET", path: onBoard + "/phase-conflicts", id: "listConflicts", summary: "List the conflicts that wait for a supervisor",
			handler: handle(listConflicts), answer: "rev:int conflicts:[PhaseConflict] forgotten_rev?:int next?"},
		{method: "POST", path: onBoard + "/phase-conflicts/{conflict}/settle", id: "settleConflict", summary: "Decide a conflict (supervisor)",
			handler: handle(settleConflict), answer: "Result"},
	}, shapes: shapes{
		"PhaseConflict": `id phase base_version:int current_version:int overlap:[string] local?:any current?:any raised_by time:time
			resolution? resolved_by? resolved_version?:int`,
	}}
}

func detectConflict(q *request, in *struct {
	Phase       string   `path:"phase"`
	VersionRead uint64   `query:"version_read" required:"true"`
	Keys        []string `query:"key" doc:"A key that you would change. The default is every key."`
	reading
}) (jsonform.Object, error) {
	got, read, err := q.board.DetectConflict(q.ctx, in.Phase, in.VersionRead, in.Keys, q.readOptions(in.reading))
	return jsonform.Detected(read.Rev, in.Phase, got), err
}

func resolveConflict(q *request, in *struct {
	Strategy    string       `json:"strategy" required:"true" enum:"merge local remote escalate"`
	Local       jsonform.Raw `json:"local" doc:"Your data, as an object. Every strategy but remote needs it."`
	VersionRead uint64       `json:"version_read" required:"true" doc:"The version that your data was made from."`
	VersionSeen uint64       `json:"version_seen" required:"true" doc:"The version that the conflict named."`
	Generation  uint64       `json:"generation" doc:"The generation of your lock, if you took one."`
	onPhase
}) (jsonform.Object, error) {
	op := &boardpb.PhaseResolve{Phase: in.Phase, Local: in.Local, VersionRead: &in.VersionRead, VersionSeen: in.VersionSeen, Generation: in.Generation}
	op.Strategy, _ = jsonform.ParseStrategy(in.Strategy) // the decoder has checked the word
	if in.Strategy == "remote" && in.Local == nil {
		op.Local = []byte("{}")
	}
	res, err := q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseResolve{PhaseResolve: op}})
	if in.Strategy == "escalate" && res.GetOutcome() == boardpb.Outcome_OUTCOME_ESCALATED {
		return jsonform.Result(res), err // this is what the caller asked for
	}
	return written(res, err)
}

func listConflicts(q *request, in *struct {
	Phase   string `query:"phase"`
	Decided bool   `query:"decided" doc:"Include the decided ones."`
	After   string `query:"after" doc:"The value of next on the previous page."`
	Limit   uint32 `query:"limit" doc:"The default is 50, and the most 200."`
	readingPast
}) (jsonform.Object, error) {
	query := &wirepb.ConflictsQuery{Phase: in.Phase, Decided: in.Decided, After: in.After, Limit: in.Limit}
	got, read, err := q.board.PhaseConflicts(q.ctx, query, q.pastOptions(in.readingPast))
	return jsonform.Conflicts(read.Rev, got), err
}

func settleConflict(q *request, in *struct {
	Conflict string       `path:"conflict"`
	Data     jsonform.Raw `json:"data" doc:"An object with the keys to set."`
	Keep     bool         `json:"keep" doc:"Leave the phase's data as it is."`
	Version  *uint64      `json:"if_version" doc:"Decide only if the phase still has this version."`
	inLoop
}) (jsonform.Object, error) {
	if in.Keep == (in.Data != nil) {
		return nil, badRequest("data", `send {"data":{…}} or {"keep":true}`, "a decision needs either data or keep")
	}
	op := &boardpb.PhaseSettle{Conflict: in.Conflict, Data: in.Data, KeepCurrent: in.Keep}
	if in.Version != nil {
		if *in.Version == 0 { // the board would take 0 to mean any version
			return nil, badRequest("if_version", "name the version that you read, or leave if_version out", "if_version is 0, and versions begin at 1")
		}
		op.IfVersion = *in.Version
	}
	return written(q.do(in.inLoop, &boardpb.Command{Op: &boardpb.Command_PhaseSettle{PhaseSettle: op}}))
}
