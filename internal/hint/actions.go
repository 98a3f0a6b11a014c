package hint

// An Action is something that a hint suggests. In Args and Route, $1 is the first word after the action's name in
// the template. A part in square brackets is left out if its word is missing or empty.
//
// A template is the text of a hint, with actions in braces, as in "look at {why $key}". It may give more words than the action
// has placeholders. The extra words are added to the command. An HTTP route has no place for them, so only the command line's
// own hints give extra words.
type Action struct {
	Command string // without "raftboard"; empty for an action that is only a flag or a word
	Args    string
	Flags   Flags
	Route   string // relative to the board; an action without one keeps its command over HTTP
}

// Flags are the global flags that a suggested command takes over from the command that was refused.
type Flags uint8

// The groups of global flags.
const (
	Address   Flags = 1 << iota // --endpoints and the flags of TLS
	Token                       // --token-file and --token
	Board                       // -b
	As                          // --as
	Loop                        // --loop
	NeedsLoop                   // --loop LOOP, if the refused command had no loop
)

const (
	readsCluster = Address | Token
	onCluster    = readsCluster | As
	readsBoard   = readsCluster | Board // without --as, because everybody gets the same answer
	onBoard      = readsBoard | As
	inLoop       = onBoard | Loop
)

// Actions is a constant: every action, by the name that templates use.
var Actions = map[string]Action{
	// Keys.
	"get":      {"get", "$1", readsBoard, "GET /keys/$1"},
	"set":      {"set", "$1 VALUE", inLoop, "PUT /keys/$1"},
	"append":   {"append", "$1 $2", inLoop, "POST /append/$1"},
	"mutate":   {"mutate", "$1", inLoop, ""},
	"delete":   {"delete", "$1", onBoard, ""},
	"erase":    {"erase", "$1", onBoard, `POST /erase with {"targets":[$1]}`},
	"list":     {"list", "", readsBoard, "GET /keys"},
	"dump":     {"dump", "", onBoard, "GET /keys?values"},
	"history":  {"history", "$1", readsBoard, "GET /history/$1"},
	"view":     {"view", "", onBoard, ""},
	"search":   {"search", "TEXT", readsBoard, "GET /find?text=TEXT"},
	"watch":    {"watch", "$1", onBoard, ""},
	"schema":   {"schema", "", readsBoard, "GET /schema"},
	"txn-help": {"txn", "--help", 0, "GET /openapi.json"},
	"why":      {"why", "$1", readsBoard, "GET /why/$1"},
	"trace":    {"trace", "[$1]", readsBoard, "GET /trace[?ref=$1]"},
	"who-read": {"who-read", "$1", readsBoard, "GET /readers?ref=$1"},

	"append-from": {"append", "$1 --from FILE", inLoop, ""},

	// The queue.
	"post":               {"post", "$1 VALUE", onBoard, "PUT /keys/$1"},
	"post-from":          {"post", "--from FILE --key $1", onBoard, ""},
	"post-to":            {"post", "--to $1 VALUE", onBoard, `POST /items with {"to":$1,"value":VALUE}`},
	"post-to-from":       {"post", "--to $1 --from $2", onBoard, ""},
	"claim":              {"claim", "$1", inLoop, `POST /claims with {"key":$1}`},
	"claim-next":         {"claim", "--next $1", inLoop, `POST /claims with {"next":$1}`},
	"claims":             {"claims", "", readsBoard, "GET /claims"},
	"claims-parked":      {"claims", "[$1 ]--parked", readsBoard, "GET /claims?state=parked[&pattern=$1]"},
	"failures":           {"failures", "$1", readsBoard, "GET /failures?pattern=$1"},
	"logs":               {"logs", "$1", readsBoard, "GET /logs?key=$1"},
	"logs-of":            {"logs", "$1 --gen $2", readsBoard, "GET /logs?key=$1&generation=$2"},
	"steps":              {"steps", "$1", readsBoard, "GET /steps/$1"},
	"waits":              {"waits", "$1", readsBoard, "GET /waits/$1"},
	"answer":             {"answer", "$1 VALUE", onBoard, `POST /items/answer with {"key":$1,"value":VALUE}`},
	"complete":           {"complete", "$1", inLoop, ""},
	"fail":               {"fail", "$1", inLoop, ""},
	"force-release":      {"release", "$1 --force --reason TEXT", inLoop, `POST /items/release with {"key":$1}`},
	"cancel":             {"cancel", "$1", onBoard, `POST /items/cancel with {"key":$1}`},
	"cancel-dependents":  {"cancel", "$1 --dependents", onBoard, `POST /items/cancel with {"key":$1,"dependents":true}`},
	"retry":              {"retry", "$1", onBoard, `POST /items/retry with {"key":$1,"status":"parked"}`},
	"retry-all":          {"retry", "$1", onBoard, `POST /items/retry with {"pattern":$1,"status":"parked"}`},
	"retry-all-delayed":  {"retry", "$1 --status delayed", onBoard, `POST /items/retry with {"pattern":$1,"status":"delayed"}`},
	"retry-afresh":       {"retry", "$1 --forget-steps", onBoard, `POST /items/retry with {"key":$1,"forget_steps":true}`},
	"retry-cancelled":    {"retry", "$1 --status cancelled", onBoard, `POST /items/retry with {"key":$1,"status":"cancelled"}`},
	"retry-delayed":      {"retry", "$1 --status delayed", onBoard, `POST /items/retry with {"key":$1,"status":"delayed"}`},
	"retry-dependents":   {"retry", "$1 --dependents", onBoard, `POST /items/retry with {"key":$1,"dependents":true}`},
	"retry-done":         {"retry", "$1 --status done", onBoard, `POST /items/retry with {"key":$1,"status":"done"}`},
	"retry-pausing":      {"retry", "$1 --status delayed --failure $2", onBoard, `POST /items/retry with {"pattern":$1,"status":"delayed","failure":$2}`},
	"retry-outdated":     {"retry", "$1 --outdated", onBoard, `POST /items/retry with {"key":$1,"outdated":true}`},
	"retry-all-outdated": {"retry", "$1 --outdated", onBoard, `POST /items/retry with {"pattern":$1,"outdated":true}`},
	"accept":             {"accept", "$1", onBoard, `POST /items/accept with {"key":$1}`},
	"accept-all":         {"accept", "$1", onBoard, `POST /items/accept with {"pattern":$1}`},
	"result-outdated":    {"results", "$1 --text --outdated", onBoard, "GET /results/$1?outdated"},
	"edit":               {"edit", "$1", onBoard, `POST /items/edit with {"key":$1}`},
	"edit-value":         {"edit", "$1 --value VALUE", onBoard, `POST /items/edit with {"key":$1,"value":VALUE}`},
	"edit-needs":         {"edit", "$1 --needs KEYS", onBoard, `POST /items/edit with {"key":$1,"needs":KEYS}`},
	"edit-after":         {"edit", "$1 --after KEYS", onBoard, `POST /items/edit with {"key":$1,"after":KEYS}`},
	"assign":             {"edit", "$1 --for $2", onBoard, `POST /items/edit with {"key":$1,"for":$2}`},
	"unassign":           {"edit", "$1 --for=", onBoard, `POST /items/edit with {"key":$1,"for":""}`},
	"queue-list":         {"queue list", "[$1]", readsBoard, "GET /queues[?pattern=$1]"},
	"trigger-add":        {"trigger add", "$1 --on PATTERN --post PREFIX", onBoard, "POST /triggers"},
	"trigger-list":       {"trigger list", "", readsBoard, "GET /triggers"},
	"trigger-remove":     {"trigger remove", "$1", onBoard, "DELETE /triggers/$1"},
	"trigger-resume":     {"trigger resume", "[-b $2 ]$1", onBoard, "POST [/v1/boards/$2]/triggers/$1/resume"},
	"schedule-add":       {"trigger add", "$1 --cron '0 22 * * *' --tz Europe/Oslo --post PREFIX", onBoard, "POST /triggers with cron and tz"},
	"queue-resume":       {"queue resume", "$1", onBoard, `POST /queues with {"pattern":$1,"paused":false}`},
	"queue-limit":        {"queue limit", "$1", onBoard, `POST /queues with {"pattern":$1}`},
	"queue-budget":       {"queue limit", "$1 --budget $2", onBoard, `POST /queues with {"pattern":$1,"budget":$2}`},
	"queue-group":        {"queue list", "$1 --each --group $2", readsBoard, "GET /queues/groups/$2?pattern=$1"},
	"queue-group-budget": {"queue limit", "$1 --each --group $2 --budget $3", onBoard, `POST /queues with {"pattern":$1,"each":true,"group":$2,"budget":$3}`},
	"queue-group-reset":  {"queue limit", "$1 --each --group $2 --reset $3", onBoard, `POST /queues with {"pattern":$1,"each":true,"group":$2,"reset":$3}`},
	"queue-inherit":      {"queue limit", "$1 --each --group $2 --inherit", onBoard, `POST /queues with {"pattern":$1,"each":true,"group":$2,"inherit":true}`},
	"queue-spent-groups": {"queue list", "$1 --each --spent", readsBoard, "GET /queues/groups?pattern=$1&spent=true"},
	"queue-per-job":      {"queue limit", "$1 --per-job $2", onBoard, `POST /queues with {"pattern":$1,"per_job":$2}`},
	"queue-open":         {"queue open", "$1", onBoard, `POST /queues with {"pattern":$1,"open":true}`},
	"queue-finish":       {"queue finish", "$1", onBoard, `POST /queues with {"pattern":$1,"open":false}`},
	"purge-done":         {"purge", "[-b $2 ]$1 --state done", onBoard, "POST [/v1/boards/$2]/purge"},
	"purge-parked":       {"purge", "[-b $2 ]$1 --state parked", onBoard, `POST [/v1/boards/$2]/purge with "state":"parked"`},
	"purge-cancelled":    {"purge", "[-b $2 ]$1 --state cancelled", onBoard, `POST [/v1/boards/$2]/purge with "state":"cancelled"`},
	"results":            {"results", "", onBoard, ""},
	"run":                {"run", "", onBoard, ""},
	"work":               {"work", "$1", onBoard, ""},
	"landing-resume":     {"landing", "$1 --resume", Address | Board, ""}, // a person runs it, not with the worker's token
	"loop-open":          {"loop open", "", onBoard, "POST /loops"},
	"loop-close":         {"loop close", "$1", onBoard, "DELETE /loops/$1"},

	// Phases.
	"phase-list":              {"phase list", "", readsBoard, "GET /phases"},
	"phase-definitions":       {"phase list", "-o json", readsBoard, "GET /phases"},
	"phase-wait":              {"phase read", "$1 --wait 60s", onBoard, "GET /phases/$1?wait_ms=60000"},
	"phase-lock":              {"phase lock", "$1", inLoop | NeedsLoop, "POST /phases/$1/lock"},
	"phase-unlock":            {"phase unlock", "$1 --gen $2 --loop $3 --as $4", inLoop, "POST /phases/$1/unlock"},
	"phase-write":             {"phase write", "$1 PATCH --read $2", inLoop, "POST /phases/$1/write"},
	"phase-complete":          {"phase complete", "$1[ --as $2]", inLoop, "POST /phases/$1/complete"},
	"phase-reopen":            {"phase reopen", "$1", onBoard, "POST /phases/$1/reopen"},
	"phase-conflicts":         {"phase conflicts", "", onBoard, "GET /phase-conflicts"},
	"phase-conflicts-decided": {"phase conflicts", "--decided", onBoard, "GET /phase-conflicts?decided"},
	"phase-settle":            {"phase settle", "$1 DATA", Address | Board, "POST /phase-conflicts/$1/settle"}, // a supervisor types it
	"phase-keep":              {"phase settle", "$1 --keep", onBoard, ""},
	"phase-audit":             {"phase audit", "", onBoard, "GET /phase-audit"},
	"phase-export":            {"phase export", "", onBoard, "GET /phase-export"},
	"execution-list":          {"execution list", "", readsBoard, "GET /executions"},
	"execution-afresh":        {"execution begin", "ID --fresh-phases", onBoard, "POST /executions and fresh_phases"},

	// The transcript.
	"transcript-show":          {"transcript show", "", onBoard, "GET /transcript"},
	"transcript-begin":         {"transcript show", "--accept[ --desk $1][ --thread $2]", onBoard, "GET /transcript and POST /transcript/accept[, desk=$1][, thread=$2]"},
	"transcript-delta":         {"transcript delta", "", onBoard, "GET /transcript/delta"},
	"transcript-catch-up":      {"transcript delta", "--catch-up[ --desk $1][ --thread $2]", onBoard, ""},
	"transcript-accept":        {"transcript accept", "$1", onBoard, ""},
	"transcript-state":         {"transcript state", "", onBoard, "GET /transcript/state"},
	"transcript-drop":          {"transcript state", "--drop", onBoard, "DELETE /transcript/state"},
	"transcript-resolve":       {"transcript resolve", "$1 --raw", onBoard, "GET /transcript/citations/$1?raw"},
	"transcript-digest":        {"transcript digest", "", onBoard, "GET /transcript/digest"},
	"transcript-store-digest":  {"transcript digest", "TEXT --from $1 --through $2 --hash $3[ --desk $4][ --thread $5]", onBoard, ""},
	"transcript-archive":       {"transcript archive", "FILE", onBoard, "POST /transcript/archive"},
	"transcript-archive-again": {"transcript archive", "", onBoard, "GET /transcript/archive"},

	// Agents and their files.
	"files-view":  {"files view", "", inLoop, "GET /files"},
	"member-list": {"member list", "", readsBoard, "GET /members"},
	"member-end":  {"member end", "NAME", onBoard, "POST /members/end"},
	"mcp-config":  {"mcp config", "$1", onBoard, ""},

	// Messages and locks on paths.
	"inbox":        {"inbox", "", onBoard, "GET /inbox"},
	"send":         {"send", "$1 TEXT", onBoard, `POST /inbox with {"to":$1,"text":TEXT}`},
	"reply":        {"send", "--reply-to $1 TEXT", onBoard, "POST /inbox and reply_to $1"},
	"who":          {"who", "", readsBoard, "GET /who"},
	"lock":         {"lock", "$1", inLoop, "POST /locks"},
	"locks":        {"locks", "[$1]", readsBoard, "GET /locks[?path=$1]"},
	"unlock":       {"unlock", "$1", inLoop, "POST /locks/release"},
	"unlock-force": {"unlock", "$1 --force", onBoard, "POST /locks/release and force"},

	// Boards.
	"board-list":     {"board list", "", readsCluster, "GET /v1/boards"},
	"board-settings": {"board settings", "", readsBoard, "PUT /settings"},
	"board-set":      {"board settings", "$1", onBoard, "PUT /settings"},
	"keep-logs":      {"board settings", "keep_logs=1", onBoard, "PUT /settings and keep_logs"},
	"max-rounds":     {"board settings", "max_rounds=5", onBoard, "PUT /settings and max_rounds"},
	"stats-room":     {"stats", "[-b $1 ]--room", onBoard, "GET [/v1/boards/$1]/stats/room"},
	"board-compact":  {"board compact", "[-b $2 ]--before $1", onBoard, "POST [/v1/boards/$2]/compact"},
	"board-fork":     {"board fork", "$1 NEWNAME", onCluster, "POST /v1/boards/$1/fork"},
	"board-delete":   {"board delete", "$1", onCluster, "DELETE /v1/boards/$1"},
	"board-close":    {"board close", "$1", onCluster, ""},
	"board-snapshot": {"board snapshot", "", onCluster, ""},
	"board-import":   {"board import", "FILE", onCluster, ""},

	// The cluster.
	"status":           {"status", "", readsCluster, "GET /v1/cluster"},
	"scrub-wait":       {"erase", "--scrub --wait", readsCluster, "POST /v1/cluster/scrub"},
	"scrub-await":      {"erase", "--scrub-point $1", readsCluster, "GET /v1/cluster/scrub?scrub_point=$1"},
	"node-list":        {"node list", "", readsCluster, ""},
	"node-add":         {"node add", "$1", onCluster, ""},
	"node-remove":      {"node remove", "$1", onCluster, ""},
	"memory-budget":    {"node settings", "memory_budget=SIZE", onCluster, "PUT /v1/cluster/memory-budget"},
	"disk-budget":      {"node settings", "disk_budget=SIZE", onCluster, "PUT /v1/cluster/disk-budget"},
	"snapshot-save":    {"snapshot save", "$1", onCluster, ""},
	"snapshot-restore": {"snapshot restore", "FILE", onCluster, ""},
	"token-list":       {"token list", "", readsCluster, "GET /v1/tokens"},
	"token-create":     {"token create", "NAME", Address | As, "POST /v1/tokens"}, // it takes an operator's token, not the refused one
	"token-revoke":     {"token revoke", "ID", onCluster, "DELETE /v1/tokens/ID"},
	"token-whoami":     {"token whoami", "", onCluster, "GET /v1/whoami"},

	// Attachments.
	"attachments-check": {"attachments check", "", onCluster, ""},

	// Parts of the call that the caller repeats.
	"word":        {Args: "$1", Route: "$1"},
	"with-loop":   {Args: "--loop $1", Route: "?loop=$1"},
	"with-cite":   {Args: "--cite $1", Route: "cites: $1"},
	"with-at":     {Args: "--at", Route: "at"},
	"with-since":  {Args: "--since $1", Route: "since=$1"},
	"with-window": {Args: "--window $1", Route: "window=$1"},
}
