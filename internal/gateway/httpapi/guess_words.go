package httpapi

import "raftboard/internal/errors/mend"

// These tables map the words that people try in paths and fields, often from other stores and
// queues, to ours. The correction of a refused request (see guess) uses them.

// A pathWord maps the first word of a wrong path to a route.
type pathWord struct {
	methods string // the HTTP methods that the row is for, with spaces between them; "" is any
	words   string // the wrong words, with spaces between them
	route   string // "" if there is none
	note    string // advice for the caller, or ""
}

const (
	writeMethods  = "POST PUT PATCH"
	changeMethods = writeMethods + " DELETE"
	keyWords      = "keys key kv values value data store"
	queueWords    = "queues queue jobs job tasks task items item"
	noExpiry      = "keys do not expire; a lock does"
)

const everydayRoutes = "GET / lists the routes; the usual ones below /v1/boards/NAME are GET and PUT /keys/KEY, GET /history/KEY, POST /append/KEY, " +
	"GET /find?text=, POST /items, POST /claims, GET /queue?pattern=, GET /results?pattern=, GET and POST /inbox, and GET /who"

const uploadSteps = "to attach a file, send it with curl -T FILE to /v1/boards/NAME/uploads?name=FILE, " +
	`and put the member attachment of its answer into POST /items, as in {"to":"QUEUE","value":"TEXT","attachments":[ATTACHMENT]}`

// pathWords is a constant: the words that we recognize in a wrong path. The first matching row is used.
var pathWords = []pathWord{
	{"", "set put write", "PUT /keys/{key}", ""},
	{writeMethods, keyWords, "PUT /keys/{key}", ""},
	{"DELETE", keyWords, "DELETE /keys/{key}", ""},
	{"", "get read " + keyWords, "GET /keys/{key}", ""},
	{"", "delete del remove", "DELETE /keys/{key}", ""},
	{"", "list ls scan dump export range", "GET /keys", ""},
	{"", "incr decr increment mutate", "GET /keys/{key}", "no route computes a value: read the key, PUT the new value with ?if_version=, and repeat both after a conflict"},
	{"", "expire ttl", "", noExpiry},
	{"GET", "append versions", "GET /history/{key}", ""},
	{"", "append publish", "POST /append/{key}", ""},
	{"", "search find query", "GET /find", ""},
	{"", "watch subscribe stream events", "GET /events", ""},
	{"", "post post_to post-to enqueue push add submit", "POST /items", ""},
	{writeMethods, queueWords, "POST /items", ""},
	{"DELETE", queueWords, "POST /items/cancel", "this withdraws unfinished items, and POST /purge removes finished ones"},
	{"", queueWords, "GET /queue", ""},
	{"", "results result", "GET /results", ""},
	{"", "claim next pop dequeue take work", "POST /claims", ""},
	{"", "complete ack done finish fail nack", "", `take the member lease from the answer of POST /claims, and send POST /claims/LEASE/complete with a result, or /claims/LEASE/fail with a reason`},
	{"", "cancel", "POST /items/cancel", ""},
	{"", "retry requeue rerun", "POST /items/retry", ""},
	{"", "unpark", "", `send POST /items/retry with "status":"parked" in the body`},
	{"", "reopen", "", `send POST /items/retry with "status":"done" in the body`},
	{writeMethods, "pause resume unpause", "POST /queues", ""},
	{"", "limit rate throttle", "", `send POST /queues with a body such as {"pattern":"emails/**","max_running":4} or {"pattern":"emails/**","rate":{"count":10,"per_ms":1000}}`},
	{changeMethods, "purge clean", "POST /purge", ""},
	{changeMethods, "clear drain empty flush", "POST /items/cancel", "this withdraws unfinished items, and POST /purge removes finished ones"},
	{writeMethods, "edit assign", "POST /items/edit", ""},
	{writeMethods, "priority", "", `send POST /items/edit with a body such as {"key":"emails/1","priority":0}, where 0 is claimed first`},
	{"", "failures failed parked errors dead dlq", "GET /failures", ""},
	{"GET", "count counts stats size length len depth pending progress empty", "GET /queue", ""},
	{"GET", "logs", "GET /logs", ""},
	{"GET", "workers", "GET /workers", ""},
	{"GET", "wait", "GET /results/{key}", ""},
	{"", "trace cited-by cites citations provenance lineage", "GET /trace", ""},
	{writeMethods, "invalidate retract", "POST /invalidate", ""},
	{"GET", "readers who-read", "GET /readers", ""},
	{"GET", "view context", "GET /view", ""},
	{"GET", "inbox messages message mail", "GET /inbox", ""},
	{"", "inbox messages message mail send tell ask broadcast", "POST /inbox", ""},
	{"GET", "agents team presence", "GET /who", ""},
	{"GET", "changes feed", "GET /events", ""},
	{"", "upload attach", "", uploadSteps},
	{writeMethods, "files file", "", `POST /memory writes a shared text file, with the header Raftboard-Agent and {"command":"create","path":"/shared_memory/NAME","file_text":"TEXT"}; ` + uploadSteps},
	{"", "pause paused resume", "GET /queues", `this lists the rules; POST /queues with a pattern and "paused":true or false changes one`},
	{"", "heartbeat renew release", "", "take the member lease from the answer of POST /claims, and send POST /claims/LEASE/heartbeat or /claims/LEASE/release"},
	{"", "schedule schedules cron", "", "POST /triggers with name, post and either cron (with tz) or every_ms adds a schedule, and GET /triggers lists them"},
	{"", "webhook webhooks", "", "nodes call no URLs; GET /events streams the changes, and GET /results/KEY waits for one item"},
	{"GET", "lock locks", "GET /locks", ""},
	{"DELETE", "lock locks", "POST /locks/release", ""},
	{"", "lock locks", "POST /locks", ""},
	{"", "unlock", "POST /locks/release", ""},
	{"GET", "namespaces namespace", "GET /schema", ""},
	{writeMethods, "namespaces namespace schema", "POST /namespaces", ""},
	{"", "health healthz readyz livez ping status cluster", "GET /v1/cluster", ""},
}

// pausedBy is a constant: it maps the word of a guessed path to the value for "paused" in the body of POST /queues.
var pausedBy = map[string]string{"pause": "true", "resume": "false", "unpause": "false"}

// A subject is the parameter or body member that names what a route works on. It gets the rest of a guessed path, such as a/b
// in /get/a/b.
type subject struct {
	name    string
	example string    // stands in if the caller names none; "" if the route needs none
	verb    mend.Verb // what the route does with the subject; "" if package mend has no verb for that
}

// subjects is a constant: the subjects of each route. Where a route has several, the first is the usual one.
var subjects = map[string][]subject{
	"GET /keys/{key}":     {{"key", "KEY", mend.Get}},
	"GET /history/{key}":  {{"key", "KEY", mend.Get}},
	"PUT /keys/{key}":     {{"key", "KEY", mend.Set}},
	"DELETE /keys/{key}":  {{"key", "KEY", mend.Delete}},
	"POST /append/{key}":  {{"key", "KEY", mend.Append}},
	"GET /keys":           {{"pattern", "", mend.List}, {"prefix", "", mend.List}},
	"GET /events":         {{"pattern", "", ""}},
	"GET /find":           {{"text", "WORDS", ""}},
	"POST /items":         {{"key", "claims", mend.Post}, {"to", "", mend.PostTo}, {"items", "", ""}},
	"POST /items/cancel":  {{"pattern", "PATTERN", mend.Queue}, {"key", "", ""}, {"keys", "", ""}},
	"POST /items/retry":   {{"pattern", "PATTERN", mend.Queue}, {"key", "", ""}, {"keys", "", ""}},
	"POST /items/edit":    {{"pattern", "PATTERN", mend.Queue}, {"key", "", ""}, {"keys", "", ""}},
	"POST /purge":         {{"pattern", "PATTERN", mend.Queue}},
	"POST /queues":        {{"pattern", "PATTERN", mend.Queue}},
	"POST /invalidate":    {{"ref", "REF", ""}},
	"GET /readers":        {{"ref", "REF", ""}},
	"GET /view":           {{"pattern", "**", mend.List}},
	"GET /inbox":          {{"name", "", ""}},
	"POST /inbox":         {{"to", "NAME", ""}, {"reply_to", "", ""}},
	"GET /trace":          {{"ref", "REF", ""}},
	"GET /logs":           {{"key", "KEY", ""}},
	"GET /why/{key}":      {{"key", "KEY", ""}},
	"GET /failures":       {{"pattern", "claims/**", mend.Queue}},
	"GET /workers":        {{"pattern", "", mend.Queue}},
	"GET /queue":          {{"pattern", "claims/**", mend.Queue}},
	"GET /results":        {{"pattern", "claims/**", mend.Queue}},
	"GET /results/{key}":  {{"key", "KEY", mend.Queue}},
	"GET /claims":         {{"pattern", "", mend.Queue}},
	"POST /claims":        {{"next", "claims/**", mend.Queue}, {"key", "", ""}, {"keys", "", ""}},
	"POST /claims/batch":  {{"next", "claims/**", mend.Queue}},
	"GET /locks":          {{"path", "", ""}},
	"POST /locks":         {{"paths", "NAME", ""}},
	"POST /locks/release": {{"paths", "", ""}},
	"POST /namespaces":    {{"pattern", "PATTERN", ""}},
}

// fieldWords is a constant: the names that people try for parameters and members, and our names for them.
// Of our names, the first one that the route accepts is used.
var fieldWords = []struct{ theirs, ours string }{
	{"q query search term", "text"},
	{"queue to topic", "to next pattern"},
	{"prefix pattern match glob", "pattern next"},
	{"key name id path", "key pattern paths"},
	{"data payload body input args job value output", "value result"},
	{"version if-version ifversion cas expected_version", "if_version"},
	{"n count max top size", "limit"},
	{"delay countdown", "delay_ms"},
	{"wait timeout timeout_ms", "wait_ms result"},
	{"ttl", "ttl_ms"},
	{"attempts", "max_attempts"},
	{"depends_on", "needs"},
	{"error", "reason"},
	{"message content body", "text"},
	{"to for", "name"},
	{"assign assignee owner to", "for"},
	{"cites", "cite"},
	{"key", "ref"},
	{"text plain", "raw"},
}

// needlessFields is a constant: the fields that people try and that a corrected request drops. Each row has
// the ids of the routes, the names of the fields, and a note that says why they are dropped.
var needlessFields = []struct{ ids, theirs, note string }{
	{"setKey appendItem", "ttl ttl_ms ex expire expires", noExpiry},
	{"find listKeys getHistory", "author by agent", "this route has no filter by author, so the answer has the records of everybody"},
	{"setKey deleteKey", "force overwrite", "a write names the version that it replaces"},
	{"postItems", "retries attempts max_attempts", "the worker limits the attempts, with max_attempts in POST /claims"},
}
