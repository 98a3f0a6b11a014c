package nextstep

import (
	"regexp"
	"strings"
)

// Routes puts routes in the place of the commands that a node's own texts name. A command that has
// no route, such as one that adds a node, stays as it is.
func Routes(text string) string {
	if !strings.Contains(text, "raftboard ") && !strings.Contains(text, " --") {
		return text
	}
	text = phaseCommand.ReplaceAllString(text, "POST /phases/$2/$1")
	text = settleCommand.ReplaceAllString(text, "POST /phase-conflicts/$1/settle")
	text = itemCommand.ReplaceAllString(text, `POST /items/$1 with {"key":"$2"}`)
	text = claimCommand.ReplaceAllString(text, `POST /claims with {"key":"$1"}`)
	return routesOfCommands.Replace(text)
}

// Each pattern is a constant: a command whose argument does not stand at the end of its route.
var (
	phaseCommand  = regexp.MustCompile(`raftboard phase (lock|unlock|write|complete|reopen) ([\w.-]+)(?: PATCH)?(?: --\w+ [\w-]+)*`)
	settleCommand = regexp.MustCompile(`raftboard phase settle ([\w-]*)(?: DATA)?`)
	itemCommand   = regexp.MustCompile(`raftboard (release|reopen|unpark) ([\w./-]+)(?: --force --reason TEXT)?`)
	claimCommand  = regexp.MustCompile(`raftboard claim ([\w./-]+)`)
)

// routesOfCommands is a constant: a command must stand before any shorter one that it begins with.
var routesOfCommands = strings.NewReplacer(
	"raftboard set ", "PUT /keys/",
	"raftboard append ", "POST /append/", " VALUE", "",
	"raftboard who-read ", "GET /readers?ref=",
	"raftboard trace of", "GET /trace of",
	"raftboard trace ", "GET /trace?ref=",
	"raftboard list", "GET /keys",
	"raftboard dump", "GET /keys?values",
	"raftboard history ", "GET /history/",
	"raftboard post ", "PUT /keys/",
	"raftboard schema", "GET /schema",
	"raftboard txn --help", "GET /openapi.json",
	"raftboard why ", "GET /why/",
	"raftboard claims --parked", "GET /claims?state=parked",
	"raftboard claims", "GET /claims",
	"raftboard purge '**' --state done", "POST /purge",
	"raftboard loop close ", "DELETE /loops/",
	"raftboard member list", "GET /members",
	"raftboard member end NAME", "POST /members/end",
	"raftboard phase list -o json", "GET /phases",
	"raftboard phase list", "GET /phases",
	"raftboard phase conflicts --decided", "GET /phase-conflicts?decided",
	"raftboard phase conflicts", "GET /phase-conflicts",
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

// viewFooter is a constant: the advice for a shell in the last line of a view.
var viewFooter = regexp.MustCompile(`(\n\(.*)see raftboard list, get, history(.*\n.*)$`)

// ViewAdvice replaces that advice, and leaves alone what agents wrote.
func ViewAdvice(view, advice string) string {
	return viewFooter.ReplaceAllString(view, "${1}"+advice+"${2}")
}
