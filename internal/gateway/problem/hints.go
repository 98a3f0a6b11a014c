package problem

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// routesOfCommands is a constant: it puts routes in the place of the shell commands that the board's
// hints name. A command must stand before any shorter one that it begins with. Commands that have
// no route stay as they are.
var routesOfCommands = strings.NewReplacer(
	"raftboard list", "GET /keys",
	"raftboard dump", "GET /keys?values",
	"raftboard history ", "GET /history/",
	"raftboard post ", "PUT /keys/",
	"raftboard schema", "GET /schema",
	"raftboard txn --help", "GET /openapi.json",
	"raftboard why ", "GET /why/",
	"raftboard trace", "GET /trace",
	"raftboard claims --parked", "GET /claims?state=parked",
	"raftboard claims", "GET /claims",
	"raftboard purge '**' --state done", "POST /purge",
	"raftboard loop close ", "DELETE /loops/",
	"raftboard member list", "GET /members",
	"raftboard member end NAME", "POST /members/end",
	"raftboard phase list -o json", "GET /phases",
	"raftboard phase list", "GET /phases",
	"raftboard phase lock ", "POST /phases/{phase}/lock for ",
	"raftboard phase conflicts --decided", "GET /phase-conflicts?decided",
	"raftboard phase conflicts", "GET /phase-conflicts",
	"raftboard phase settle ", "POST /phase-conflicts/{conflict}/settle for ",
	"raftboard phase audit", "GET /phase-audit",
	"raftboard phase export", "GET /phase-export",
	"raftboard execution list", "GET /executions",
	"raftboard execution begin ID --fresh-phases", "POST /executions and fresh_phases",
	"raftboard transcript show --accept", "GET /transcript and POST /transcript/accept",
	"raftboard transcript show", "GET /transcript",
	"raftboard transcript state --drop", "DELETE /transcript/state",
	"raftboard transcript resolve ", "GET /transcript/citations/",
	"raftboard transcript digest", "GET /transcript/digest",
	"raftboard transcript archive again with a new file", "GET /transcript/archive again",
	"raftboard transcript archive FILE", "POST /transcript/archive",
	"raftboard board list", "GET /v1/boards",
	"raftboard board settings", "PUT /settings",
	"raftboard board fork ", "POST /v1/boards/", " NEWNAME", "/fork",
	"raftboard board delete ", "DELETE /v1/boards/",
	"raftboard token list", "GET /v1/tokens",
	"raftboard token create", "POST /v1/tokens",
	"raftboard token revoke ", "DELETE /v1/tokens/",
	"raftboard status", "GET /v1/cluster",
	" --raw", "?raw", " --desk ", ", desk=", " --thread ", ", thread=", " --window ", " window=", " --since ", " since=",
	" --cite ", " cites: ", " --at ", " at ",
)

// hint says the next step in the terms of HTTP.
func hint(r *boardpb.Result) string {
	switch {
	case r.Proposed == boardpb.Proposed_PROPOSED_UNKNOWN:
		return "a write may have been applied: repeat it on any node with the same Idempotency-Key; if it had none, read before you repeat it"
	case r.Code == boardpb.Code_CODE_REQUEST_ID_REUSED:
		return "send a new Idempotency-Key with each new request, and the same one only with an exact repeat"
	case r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == "loop" && r.Hint == "":
		return "send the header Raftboard-Agent with your name, or name a loop from POST /loops"
	case r.Code == boardpb.Code_CODE_NOT_FOUND && r.Loop != "" && r.Key == "":
		return "open a new loop with POST /loops"
	}
	return routesOfCommands.Replace(r.Hint)
}
