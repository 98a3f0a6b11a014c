package meant

import (
	"slices"
	"strings"
)

// This file is the one table of other tools' words: those of etcdctl, redis-cli, nats, xargs, Celery and BullMQ, and other usual guesses.

// A Word gives our counterpart of other tools' commands.
type Word struct {
	Theirs  string // in lower case, separated by commas
	Command string // without "raftboard"; empty if there is none
	Note    string // for the command line
	HTTP    string // the route, or other advice; empty if the list of routes says enough
}

// A Flag gives our counterpart of other tools' flags.
type Flag struct {
	Commands string // ours, separated by spaces; empty for all that have the flag in Ours
	Theirs   string // without dashes, separated by spaces
	Ours     string // empty if there is none
	Note     string
}

// FindWord returns the row for a command of one or two words, in any case.
func FindWord(phrase string) (Word, bool) {
	for _, row := range Words {
		if slices.Contains(strings.Split(row.Theirs, ", "), strings.ToLower(phrase)) {
			return row, true
		}
	}
	return Word{}, false
}

// FindFlag returns the first row for a flag that a command lacks. has tells whether the command has a flag of that name.
func FindFlag(command, name string, has func(flag string) bool) (Flag, bool) {
	for _, row := range Flags {
		fits := slices.Contains(strings.Fields(row.Commands), command) || row.Commands == "" && has(row.Name())
		if fits && slices.Contains(strings.Fields(row.Theirs), name) {
			return row, true
		}
	}
	return Flag{}, false
}

// Name is Ours without its dashes and its value.
func (f Flag) Name() string {
	name, _, _ := strings.Cut(strings.TrimPrefix(f.Ours, "--"), "=")
	return name
}

// UploadSteps says how a file is attached over HTTP.
const UploadSteps = "to attach a file, send it with curl -T FILE to /v1/boards/NAME/uploads?name=FILE, " +
	`and put the member attachment of its answer into POST /items, as in {"to":"QUEUE","value":"TEXT","attachments":[ATTACHMENT]}`

const (
	noExpiry   = "keys do not expire by a time of their own; the setting keep_ms of a namespace removes all its records at an age"
	allChanges = "watch --from 1 --no-follow prints the changes of the whole board with their times, by which nothing filters"
	fileWays   = "raftboard set KEY --attach FILE stores any file, get KEY --download DIR fetches it, and post takes --attach too; " +
		"raftboard files create /shared_memory/NAME --file FILE shares a text that agents edit"
	scheduleWays = "raftboard trigger add NAME --cron '0 22 * * *' --post QUEUE/ posts an item at those times, and takes --every 10m instead; " +
		"post --delay delays one item"
	computeByHTTP = "GET /keys/KEY, then PUT the new value with ?if_version=, and repeat both after a conflict"
)

// Words is a constant: the commands.
var Words = []Word{
	// Keys.
	{"put, write, store, update, kv put, kv set, kv update", "set KEY VALUE", "", "PUT /keys/KEY"},
	{"setnx, kv create", "set KEY VALUE --if-version 0", "", "PUT /keys/KEY?if_version=0"},
	{"read, show, cat, fetch, mget, exists, hgetall, kv get", "get KEY…", "", "GET /keys/KEY"},
	{"del, rm, remove, unset, unlink, kv del, kv delete, kv rm, kv purge", "delete KEY", "", "DELETE /keys/KEY?if_version=N"},
	{"ls, keys, scan, kv ls, kv list, kv keys", "list [PATTERN]", "", "GET /keys?pattern="},
	{"kv", "list", "set, get, list, delete and watch work on keys; a bucket is the first part of a key, as in config/port", "GET and PUT /keys/KEY"},
	{"incr, inc, increment, counter", "mutate KEY --default 0 -- jq .+1", "", computeByHTTP},
	{"decr, decrement", "mutate KEY --default 0 -- jq .-1", "", computeByHTTP},
	{"incrby, incrbyfloat, decrby, hincrby, hset, hmset, hdel, getset, cas, patch, merge", "mutate KEY -- jq FILTER", "a filter such as '. + 5' or '.age = 7' makes the new value", computeByHTTP},
	{"hget, hmget, hexists, hkeys, hvals", "get KEY --raw", "a value is one JSON document, from which jq can pick a field", "GET /keys/KEY"},
	{"multi, mset, transaction", "txn --help", "", "POST /txn"},
	{"rename, mv, cp, copy", "", "keys cannot be renamed or copied; get the value, and set the new key", ""},
	{"expire, pexpire, expireat, setex, psetex, ttl, pttl, persist", "", noExpiry, noExpiry},
	{"sadd, srem, smembers, zadd, zrem, zrange", "", "raftboard has no sets; give each member a key, such as tags/red, and list them", ""},
	{"eval, evalsha", "", "nodes run no scripts; mutate runs your program on a value, and txn makes several writes at once", ""},
	{"find, grep, query", "search TEXT…", "", "GET /find?text="},
	{"export", "dump [PATTERN] -o json", "for a backup of the whole cluster, use snapshot save", "GET /keys?values"},
	{"import, load", "post --to QUEUE --from FILE", "append --from loads findings, and board import loads a board's snapshot", ""},
	{"redact, shred, forget, scrub, gdpr", "erase PATTERN", "erase KEY@VERSION removes one value", "POST /erase"},
	{"reset, clear, flush, flushall, flushdb, wipe", "delete PATTERN", "cancel and purge empty a queue, and retry runs it again", ""},

	{"rollback, revert, undo", "history KEY", "get KEY@1 reads version 1, and set with --if-version writes it anew", "GET /history/KEY"},
	{"blame", "history KEY", "", "GET /history/KEY"},
	{"activity, changes, recent, feed, audit, timeline", "watch [PATTERN] --from 1 --no-follow", "--from takes a rev, and no time", "GET /events"},

	// Findings.
	{"note, record, remember, share, finding", "append KEY VALUE", "", "POST /append/KEY"},
	{"findings, notes, facts", "get PATTERN", "PATTERN names the keys, as in 'findings/**'; search finds them by their words", ""},
	{"cited-by, cites, citations, sources, provenance, lineage, refs, backlinks, dependents, deps, graph", "trace REF", "", "GET /trace?ref="},
	{"retract, refute, dispute, supersede", "invalidate REF", "", "POST /invalidate"},
	{"withdraw", "", "raftboard cancel KEY withdraws an item, and raftboard invalidate KEY@VERSION marks a finding as wrong", ""},
	{"readers, seen-by", "who-read REF", "", "GET /readers?ref="},
	{"context, summary, brief", "view PATTERN…", "", "GET /view?pattern="},
	{"cite, link, tag, comment, verify, confirm", "", "a record does not change; append a new one that names it with --cite KEY@VERSION", ""},
	{"plan", "", "a plan is a key such as plan/main: set stores it, get reads it, and mutate changes it; phase splits a project into stages", ""},
	{"phases", "phase list", "", ""},
	{"triggers", "trigger list", "", "GET /triggers"},

	// Streams.
	{"publish, pub, xadd", "append KEY VALUE", "watch prints each value as it is appended", "POST /append/KEY"},
	{"subscribe, psubscribe, sub, monitor, xread, tail, listen, events, kv watch", "watch [PATTERN] --values", "", "GET /events"},
	{"xrange, xrevrange, versions, kv history", "history KEY", "", "GET /history/KEY"},
	{"stream, consumer", "", "raftboard has no streams to set up; use append and watch for events, or post and work for a queue", ""},

	// Queues.
	{"enqueue, push, lpush, rpush, add, submit, call, queue add, queue push, queue put, queue post, job add", "post --to QUEUE VALUE", "", "POST /items with to and value"},
	{"request, req", "post --to QUEUE VALUE --result", "", "POST /items with to, value and result"},
	{"file, upload, attach, download, files put, files add, files upload, files write, files get, files download", "", fileWays, UploadSteps},
	{"files ls, files list, files cat, files read, files show", "files view [PATTERN]", "a path begins with /shared_memory/", ""},
	{"queue create, queue new, queue declare", "post --to QUEUE VALUE", "a queue begins with its first item", "POST /items with to and value"},
	{"worker, consume, process, queue work, queue process", "work PATTERN -- CMD", "", "POST /claims with next"},
	{"xargs, parallel", "work PATTERN -I {} --until-empty -- CMD {}", "post --to QUEUE --from - first makes an item of each line", ""},
	{"pop, lpop, rpop, blpop, brpop, dequeue, take, next, queue pop", "claim --next PATTERN", "complete then finishes the item; work does both for each item", "POST /claims with next"},
	{"ack, done, finish", "complete KEY", "", "POST /claims/LEASE/complete"},
	{"nack, nak, reject", "fail KEY", "", "POST /claims/LEASE/fail"},
	{"result, output, job result, task result, queue results", "results PATTERN", "", "GET /results?pattern="},
	{"count, len, length, size, depth, pending, ps, job list, job ls, queue len, queue depth, queue peek, queue jobs", "claims [PATTERN] --all", "list shows the keys that are not items", "GET /queue?pattern="},
	{"describe, explain, state, job, task, item, job status, job get, job show, task status", "why KEY", "results KEY --text prints the result of an item", "GET /why/KEY"},
	{"jobs, tasks, items, queues, inspect active, inspect, llen, lrange, peek, queue ls, queue status, queue stats, queue info, queue show, queue length, queue size, queue count", "claims [PATTERN] --all", "", "GET /queue?pattern="},
	{"failed, queue failed, dead, parked, dlq, errors", "failures PATTERN", "", "GET /failures?pattern="},
	{"job cancel, job remove, abort, kill, revoke", "cancel KEY", "", "POST /items/cancel"},
	{"empty, queue empty, queue flush, queue rm, queue remove, drain, obliterate, queue drain, queue clear, queue purge, queue delete", "cancel PATTERN", "purge then removes the cancelled items for good", "POST /items/cancel"},
	{"clean, queue clean", "purge PATTERN --state done", "", "POST /purge"},
	{"queue retry, job retry, requeue, rerun, unpark", "retry PATTERN", "", "POST /items/retry"},
	{"reopen", "retry PATTERN --status done", "", "POST /items/retry with \"status\":\"done\""},
	{"assign, reassign, handoff", "edit KEY --for NAME", "", "POST /items/edit"},
	{"prioritize, bump, promote", "edit KEY --priority high", "", "POST /items/edit"},
	{"unclaim, abandon", "release KEY", "", "POST /claims/LEASE/release"},
	{"extend", "heartbeat KEY", "", "POST /claims/LEASE/heartbeat"},
	{"limit, throttle, rate-limit", "queue limit PATTERN", "it takes --running 4 or --rate 100/m", "POST /queues"},
	{"budget", "", "raftboard queue limit PATTERN --budget usd=5 sets a budget, and a job reports its cost with raftboard progress --add usd=0.1", ""},
	{"pause", "queue pause PATTERN", "", "POST /queues"},
	{"resume, unpause", "queue resume PATTERN", "", "POST /queues"},
	{"beat, cron, crontab, schedule, repeat, every, periodic", "", scheduleWays, "POST /triggers with name, post, and cron or every_ms"},
	{"schedules, schedule list, cron list", "trigger list", "", "GET /triggers"},
	{"schedule remove, schedule delete, unschedule", "trigger remove NAME", "", ""},
	{"schedule pause", "trigger pause NAME", "", ""},
	{"schedule resume, schedule unpause", "trigger resume NAME", "", ""},
	{"workers, clients, agents, team, online, presence", "who", "", "GET /who"},

	// Locks and messages.
	{"elect, election, campaign", "lock NAME --literal --wait forever -- CMD", "the holder of the lock leads for as long as its command runs", "POST /locks"},
	{"mutex, flock, acquire", "lock NAME --literal -- CMD", "", "POST /locks"},
	{"lease", "lock NAME --literal --ttl 60s", "keys cannot be tied to a lease, but a lock ends unless it is renewed", "POST /locks"},
	{"tell, message, msg, dm, notify, mail", "send NAME TEXT", "", "POST /inbox with to and text"},
	{"ask", "send NAME TEXT --wait 5m", "the name human reaches a person", "POST /inbox with to and text"},
	{"broadcast, announce", "send all TEXT", "", "POST /inbox with to and text"},
	{"reply", "", "to answer the message with a number that inbox shows: raftboard send --reply-to NUMBER TEXT", ""},
	{"say, chat", "transcript post TEXT", "", ""},
	{"messages, recv, receive, unread", "inbox", "", "GET /inbox"},
	{"questions", "inbox --questions", "", "GET /inbox"},

	// The cluster.
	{"ping, info, health, endpoint, cluster, leader, alarm", "status", "", "GET /v1/cluster"},
	{"dbsize", "stats", "", ""},
	{"nodes, members", "node list", "", ""},
	{"member add", "invite --node", "", ""},
	{"member remove", "node remove ID", "", ""},
	{"move-leader", "node step-down", "", ""},
	{"backup, save, bgsave", "snapshot save FILE", "", ""},
	{"compaction, defrag", "board compact --help", "", ""},
	{"config", "board settings", "", ""},
	{"boards, select", "board list", "-b chooses the board of a command", ""},
	{"user, role, auth, acl", "invite --help", "", ""},
	{"start, server, up", "dev --any-key", "serve runs a node of a production cluster", ""},
	{"stop, shutdown, down", "", "a node stops at Ctrl-C or SIGTERM; queue pause stops a queue", ""},
	{"ui, dashboard, flower", "", "each node serves the dashboard, by default at http://localhost:8972/ui/", ""},
}

// Flags is a constant: the flags.
var Flags = []Flag{
	{"set append", "ttl ex px expire expires expiry lease", "", noExpiry},
	{"set", "nx create if-absent if-not-exists", "", "leave it out: without --if-version, set only creates a key"},
	{"set delete", "force f overwrite replace", "", "a write names the version that it replaces, with --if-version"},
	{"set delete", "version cas revision expect if-match", "--if-version", ""},
	{"set append post", "string raw", "--text", ""},
	{"set append post", "value data d payload body args", "", "give the value as the last argument, without a flag"},
	{"get list watch delete dump", "prefix recursive recurse r", "", "give a pattern such as 'users/**'"},
	{"get list watch delete results claims", "pattern match", "", "give it as the first argument, without a flag"},
	{"get", "print-value-only value-only value plain", "--text", ""},
	{"get list", "keys-only", "--output=name", ""},
	{"get list", "rev revision", "--at-rev", ""},
	{"list", "values", "", "get and dump print the values of a pattern"},
	{"get", "version", "", "KEY@1 names version 1 of a key"},
	{"list", "by agent from", "--author", "--author looks only at the newest version of each key"},
	{"list get search", "since", "", "this has no filter by time; list --sort rev orders the keys by their last change"},
	{"set append send claim complete", "by author agent sender", "--as", ""},
	{"set append", "tag tags label confidence", "", "a record has no tags or scores; put them into its JSON value, whose words search finds"},
	{"search", "prefix pattern under namespace", "--in", ""},
	{"search", "by author agent", "", "this has no filter by author, but -o json names the author of each hit"},
	{"get history", "by author agent", "", "this has no filter by author; list PATTERN --author NAME lists the keys that somebody wrote last"},
	{"send", "to", "", "give it as the first argument, without a flag"},
	{"send", "from", "--as", ""},
	{"send", "text", "", "leave it out"},
	{"inbox", "unread new", "", "leave it out"},
	{"inbox", "for to agent", "--of", ""},
	{"post edit", "assign assignee assign-to owner", "--for", ""},
	{"wait watch", "equals until value eq", "", "this waits for a change, and not for a value; run get in a loop for that"},
	{"watch", "rev revision", "--from", ""},
	{"watch", "since", "", "--from takes a rev: " + allChanges},
	{"list claims", "count", "", "to count, pipe -o name into wc -l; queue list counts the items of each queue"},
	{"list search history claims", "n count top max", "--limit", ""},
	{"post", "queue Q", "--to", ""},
	{"post", "countdown in", "--delay", ""},
	{"post", "depends-on depends blocked-by requires", "--needs", ""},
	{"post", "sync await", "--result", ""},
	{"post", "retries max-retries attempts max-attempts backoff", "", "the worker decides on retries, with --max-attempts and --retry-after"},
	{"post", "id job-id task-id", "", "an item's key is its id, as in: post emails/welcome VALUE"},
	{"post", "unique uniq dedupe dedup deduplicate distinct skip-existing skip-duplicates if-absent", "", "an item with a key is posted once: with --from, write --key 'QUEUE/{@hash}' in place of --to; otherwise: post QUEUE/ID VALUE --accept-identical"},
	{"post", "limit n head sample", "", "post takes all rows; for the first few, pipe them into --from -"},
	{"post append", "no-header", "--columns", "it names the columns of a table without a header, as in --columns id,text"},
	{"post", "lines", "--format=lines", "each line becomes one text"},
	{"post", "ttl expires", "", "items do not expire while they wait; cancel withdraws them"},
	{"post", "cron repeat every at eta", "", scheduleWays},
	{"work results claims", "queue queues Q", "", "give it as the first argument, without a flag"},
	{"work", "P c concurrency parallel max-procs workers threads", "--jobs", ""},
	{"work", "retries max-retries retry", "--max-attempts", "--max-attempts counts the first attempt too"},
	{"work", "attempts tries max-deliver", "--max-attempts", ""},
	{"work", "backoff retry-delay", "--retry-after", "--retry-after is a fixed pause; without it, the pauses double from 1s"},
	{"work", "ride-out", "", "--retry-for replaces it, as in --retry-for 30m; for a time of 0, give neither"},
	{"work", "job-timeout soft-time-limit", "--time-limit", ""},
	{"work", "burst drain exit-when-empty", "--until-empty", ""},
	{"work", "once", "--until-empty", "this works off the whole queue; run --next takes a single item"},
	{"work", "limit count max max-items max-jobs max-tasks", "", "a worker does not stop after a number of items; run --next takes a single one"},
	{"work", "dry-run", "", "work has no dry run; claims PATTERN --free lists the items that it would take"},
	{"work", "batch-size", "--batch", "the command reads a line of JSON for each item, and prints a line for each"},
	{"work", "budget max-cost", "", "a budget holds for all workers of a queue, so queue limit sets it, with --budget usd=5; jobs report with progress --add usd=0.1"},
	{"work", "exec cmd command", "", "put the command after --"},
	{"work", "n L max-args", "", "each command gets one item, as an argument with -I {}; --batch gives it several on standard input"},
	{"work", "rate rate-limit limiter", "", "a rate holds for all workers of a queue, so queue limit sets it, with --rate"},
	{"results", "output-dir out-dir out dir save", "", "--download saves the attached files, and results KEY --text prints one result"},
	{"post", "dir directory folder glob files", "", "for an item with each file, pipe their paths into --from - --attach-from line"},
	{"results", "f watch", "--follow", ""},
	{"results", "failed errors", "--all", ""},
	{"results", "state status", "", "results prints the done items, and with --all the others too; claims --parked lists the failed ones"},
	{"results", "limit n head tail last", "", "results prints all items; pipe it into head or tail for fewer"},
	{"results", "raw value values plain", "", "--text prints the bare result of one key; for several, use -o jsonl and jq -r .result"},
	{"retry", "failed parked all dead", "", "retry takes the failed items, which are called parked, unless --status names others"},
	{"claims", "state status", "", "each state has a flag, such as --parked, --free or --done"},
	{"claims", "failed dead errors", "--parked", ""},
	{"claims", "pending waiting ready queued delayed blocked", "--free", ""},
	{"claims", "completed finished succeeded", "--done", ""},
	{"claims", "active running held", "", "leave it out"},
	{"purge", "failed parked", "--state=parked", ""},
	{"purge", "done completed", "--state=done", ""},
	{"cancel purge retry", "force f yes y", "", "leave it out"},
	{"cancel purge", "all", "", "leave it out"},
	{"watch", "f follow", "", "leave it out"},
	{"watch", "n lines tail", "", "watch prints what comes next; history KEY --limit N prints the last values"},
	{"logs", "tail n lines", "", "pipe the log into tail for its last lines"},
	{"lock", "n nonblock no-wait", "", "lock waits only with --wait"},
	{"post work", "0 null", "", "post reads lines, so put a line break in place of each NUL"},
	{"work", "to then next output-queue", "", "a job can post to the next queue itself, and trigger add --event done posts an item for each result"},
	{"dev", "port p listen", "", "--grpc-addr and --http-addr each take an address, such as 127.0.0.1:9000"},
	{"list", "state status failed parked done completed pending waiting", "", "claims lists items by their state"},
	{"", "format fmt write-out output-format", "--output", ""},
	{"", "json", "--output=json", ""},
	{"", "jsonl ndjson", "--output=jsonl", ""},
	{"", "yaml", "--output=yaml", ""},
	{"", "csv", "--output=csv", ""},
	{"", "f follow", "--watch", ""},
	{"", "w watch", "--follow", ""},
	{"", "a A", "--all", ""},
	{"", "y", "--yes", ""},
	{"", "z zstd zst gzip gz zip compressed", "--compress", ""},
	{"", "compress compress-backups backup-zstd", "--backup-compress", ""},
	{"", "to queue post-to", "--post", ""},
	{"", "timezone time-zone zone", "--tz", ""},
	{"", "schedule crontab", "--cron", ""},
	{"", "interval period", "--every", ""},
	{"", "cites", "--cite", ""},
	{"", "m message note why because error", "--reason", ""},
	{"", "last tail top", "--limit", ""},
	{"", "state", "--status", ""},
	{"", "status", "--state", ""},
	{"", "reason", "--note", ""},
}
