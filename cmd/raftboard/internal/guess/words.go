package guess

import "raftboard/internal/errors/hint"

// A Word is a row of the table Words. It maps commands of other tools to our counterpart.
type Word struct {
	Theirs string // in lower case, separated by commas
	Ours   string // the user's arguments replace those in capitals; empty if raftboard has no such thing
	Note   string
}

const (
	noExpiry   = "keys do not expire; a lock does, and the setting keep_done_ms removes finished items"
	allChanges = "watch --from 1 --no-follow prints the changes of the whole board with their times, by which nothing filters"
	fileWays   = "raftboard set KEY --attach FILE stores any file, get KEY --download DIR fetches it, and post takes --attach too; " +
		"raftboard files create /shared_memory/NAME --file FILE shares a text that agents edit"
	scheduleWays = "raftboard trigger add NAME --cron '0 22 * * *' --post QUEUE/ posts an item at those times, and takes --every 10m instead; " +
		"post --delay delays one item"
)

// Words is a constant: the commands of etcdctl, redis-cli, nats, xargs, Celery and BullMQ, and other usual guesses.
var Words = []Word{
	// Keys.
	{"put, write, store, update, kv put, kv set, kv update", "set KEY VALUE", ""},
	{"setnx, kv create", "set KEY VALUE --if-version 0", ""},
	{"read, show, cat, fetch, mget, exists, hgetall, kv get", "get KEY…", ""},
	{"del, rm, remove, unset, unlink, kv del, kv delete, kv rm, kv purge", "delete KEY", ""},
	{"ls, keys, scan, kv ls, kv list, kv keys", "list [PATTERN]", ""},
	{"kv", "list", "set, get, list, delete and watch work on keys; a bucket is the first part of a key, as in config/port"},
	{"incr, inc, increment, counter", "mutate KEY --default 0 -- jq .+1", ""},
	{"decr, decrement", "mutate KEY --default 0 -- jq .-1", ""},
	{"incrby, incrbyfloat, decrby, hincrby, hset, hmset, hdel, getset, cas, patch, merge", "mutate KEY -- jq FILTER", "a filter such as '. + 5' or '.age = 7' makes the new value"},
	{"hget, hmget, hexists, hkeys, hvals", "get KEY --raw", "a value is one JSON document, from which jq can pick a field"},
	{"multi, mset, transaction", "txn --help", ""},
	{"rename, mv, cp, copy", "", "keys cannot be renamed or copied; get the value, and set the new key"},
	{"expire, pexpire, expireat, setex, psetex, ttl, pttl, persist", "", noExpiry},
	{"sadd, srem, smembers, zadd, zrem, zrange", "", "raftboard has no sets; give each member a key, such as tags/red, and list them"},
	{"eval, evalsha", "", "nodes run no scripts; mutate runs your program on a value, and txn makes several writes at once"},
	{"find, grep, query", "search TEXT…", ""},
	{"export", "dump [PATTERN] -o json", "for a backup of the whole cluster, use snapshot save"},
	{"import, load", "post --to QUEUE --from FILE", "append --from loads findings, and board import loads a board's snapshot"},
	{"reset, clear, flush, flushall, flushdb, wipe", "delete PATTERN", "cancel and purge empty a queue, and retry runs it again"},

	{"rollback, revert, undo", "history KEY", "to write version 1 over version 2: " + hint.Local.Choose("raftboard get KEY@1 --raw | raftboard set KEY - --if-version 2",
		`cmd /c "raftboard get KEY@1 --raw | raftboard set KEY - --if-version 2"`)},
	{"blame", "history KEY", ""},
	{"activity, changes, recent, feed, audit, timeline", "watch [PATTERN] --from 1 --no-follow", "--from takes a rev, and no time"},

	// Findings.
	{"note, record, remember, share, finding", "append KEY VALUE", ""},
	{"findings, notes, facts", "get PATTERN", "PATTERN names the keys, as in 'findings/**'; search finds them by their words"},
	{"cited-by, cites, citations, sources, provenance, lineage, refs, backlinks, dependents, deps, graph", "trace REF", ""},
	{"retract, refute, dispute, supersede", "invalidate REF", ""},
	{"withdraw", "", "raftboard cancel KEY withdraws an item, and raftboard invalidate KEY@VERSION marks a finding as wrong"},
	{"readers, seen-by", "who-read REF", ""},
	{"context, summary, brief", "view PATTERN…", ""},
	{"cite, link, tag, comment, verify, confirm", "", "a record does not change; append a new one that names it with --cite KEY@VERSION"},
	{"plan", "", "a plan is a key such as plan/main: set stores it, get reads it, and mutate changes it; phase splits a project into stages"},
	{"phases", "phase list", ""},
	{"triggers", "trigger list", ""},

	// Streams.
	{"publish, pub, xadd, emit", "append KEY VALUE", "watch prints each value as it is appended"},
	{"subscribe, psubscribe, sub, monitor, xread, tail, follow, listen, events, kv watch", "watch [PATTERN] --values", ""},
	{"xrange, xrevrange, versions, kv history", "history KEY", ""},
	{"stream, consumer", "", "raftboard has no streams to set up; use append and watch for events, or post and work for a queue"},

	// Queues.
	{"enqueue, push, lpush, rpush, add, submit, call, queue add, queue push, queue put, queue post, job add", "post --to QUEUE VALUE", ""},
	{"request, req", "post --to QUEUE VALUE --result", ""},
	{"file, upload, attach, download, files put, files add, files upload, files write, files get, files download", "", fileWays},
	{"files ls, files list, files cat, files read, files show", "files view [PATTERN]", "a path begins with /shared_memory/"},
	{"queue create, queue new, queue declare", "post --to QUEUE VALUE", "a queue begins with its first item"},
	{"worker, consume, process, queue work, queue process", "work PATTERN -- CMD", ""},
	{"xargs, parallel", "work PATTERN -I {} --until-empty -- CMD {}", "post --to QUEUE --from - first makes an item of each line"},
	{"pop, lpop, rpop, blpop, brpop, dequeue, take, next, queue pop", "claim --next PATTERN", "complete then finishes the item; work does both for each item"},
	{"ack, done, finish", "complete KEY", ""},
	{"nack, nak, reject", "fail KEY", ""},
	{"result, output, job result, task result, queue results", "results PATTERN", ""},
	{"count, len, length, size, depth, pending, ps, job list, job ls, queue len, queue depth, queue peek, queue jobs", "claims [PATTERN] --all", "list shows the keys that are not items"},
	{"describe, explain, state, job, task, item, job status, job get, job show, task status", "why KEY", "results KEY --text prints the result of an item"},
	{"jobs, tasks, items, queues, inspect active, inspect, llen, lrange, peek, queue ls, queue status, queue stats, queue info, queue show, queue length, queue size, queue count",
		"claims [PATTERN] --all", ""},
	{"failed, queue failed, dead, parked, dlq, errors", "failures PATTERN", ""},
	{"job cancel, job remove, abort, kill, revoke", "cancel KEY", ""},
	{"empty, queue empty, queue flush, queue rm, queue remove, drain, obliterate, queue drain, queue clear, queue purge, queue delete", "cancel PATTERN", "purge then removes the cancelled items for good"},
	{"clean, queue clean", "purge PATTERN --state done", ""},
	{"queue retry, job retry, requeue, rerun, unpark", "retry PATTERN", ""},
	{"reopen", "retry PATTERN --status done", ""},
	{"assign, reassign, handoff", "edit KEY --for NAME", ""},
	{"prioritize, bump, promote", "edit KEY --priority high", ""},
	{"unclaim, abandon", "release KEY", ""},
	{"extend", "heartbeat KEY", ""},
	{"limit, throttle, rate-limit", "queue limit PATTERN", "it takes --running 4 or --rate 100/m"},
	{"budget", "", "raftboard queue limit PATTERN --budget usd=5 sets a budget, and a job reports its cost with raftboard progress --add usd=0.1"},
	{"pause", "queue pause PATTERN", ""},
	{"resume, unpause", "queue resume PATTERN", ""},
	{"beat, cron, crontab, schedule, repeat, every, periodic", "", scheduleWays},
	{"schedules, schedule list, cron list", "trigger list", ""},
	{"schedule remove, schedule delete, unschedule", "trigger remove NAME", ""},
	{"schedule pause", "trigger pause NAME", ""},
	{"schedule resume, schedule unpause", "trigger resume NAME", ""},
	{"workers, clients, agents, team, online, presence", "who", ""},

	// Locks and messages.
	{"elect, election, campaign", "lock NAME --literal --wait forever -- CMD", "the holder of the lock leads for as long as its command runs"},
	{"mutex, flock, acquire", "lock NAME --literal -- CMD", ""},
	{"lease", "lock NAME --literal --ttl 60s", "keys cannot be tied to a lease, but a lock ends unless it is renewed"},
	{"tell, message, msg, dm, notify, mail", "send NAME TEXT", ""},
	{"ask", "send NAME TEXT --wait 5m", "the name human reaches a person"},
	{"broadcast, announce", "send all TEXT", ""},
	{"reply", "", "to answer the message with a number that inbox shows: raftboard send --reply-to NUMBER TEXT"},
	{"say, chat", "transcript post TEXT", ""},
	{"messages, recv, receive, unread", "inbox", ""},
	{"questions", "inbox --questions", ""},

	// The cluster.
	{"ping, info, health, endpoint, cluster, leader, alarm", "status", ""},
	{"dbsize", "stats", ""},
	{"nodes, members", "node list", ""},
	{"member add", "invite --node", ""},
	{"member remove", "node remove ID", ""},
	{"move-leader", "node step-down", ""},
	{"backup, save, bgsave", "snapshot save FILE", ""},
	{"compaction, defrag", "board compact --help", ""},
	{"config", "board settings", ""},
	{"boards, select", "board list", "-b chooses the board of a command"},
	{"user, role, auth, acl", "invite --help", ""},
	{"start, server, up", "dev --any-key", "serve runs a node of a production cluster"},
	{"stop, shutdown, down", "", "a node stops at Ctrl-C or SIGTERM; queue pause stops a queue"},
	{"ui, dashboard, flower", "", "each node serves the dashboard, by default at http://localhost:8972/ui/"},
}

// A Flag is a row of the table Flags or commonFlags. It maps flags of other tools to our counterpart.
type Flag struct {
	Commands string // of ours, separated by spaces
	Theirs   string // without dashes, separated by spaces
	Ours     string // empty if the line does without it
	Takes    Operand
	Note     string
}

// An Operand says what becomes of the word after another tool's flag.
type Operand int

const (
	nothing Operand = iota // the flag stands alone
	value                  // our flag takes it, or it is dropped
	// The word is a number of retries. Our flag takes one more, because it counts the first attempt too.
	retries
	state    // it is the name of our flag
	subject  // it is our first argument
	argument // it is our last argument
	script   // it is the command to run, for a shell
	asPrefix // the flag stands alone, and our first argument becomes a pattern
	noWay    // no line does what the flag asks for
)

// commonFlags is a constant: rows that apply to every command that has the flag in Ours. A matching row in Flags wins over them.
var commonFlags = []Flag{
	{Theirs: "format fmt write-out output-format", Ours: "--output", Takes: value},
	{Theirs: "json", Ours: "--output=json"},
	{Theirs: "jsonl ndjson", Ours: "--output=jsonl"},
	{Theirs: "yaml", Ours: "--output=yaml"},
	{Theirs: "csv", Ours: "--output=csv"},
	{Theirs: "f follow", Ours: "--watch"},
	{Theirs: "w watch", Ours: "--follow"},
	{Theirs: "a A", Ours: "--all"},
	{Theirs: "y", Ours: "--yes"},
	{Theirs: "z zstd zst gzip gz zip compressed", Ours: "--compress"},
	{Theirs: "compress compress-backups backup-zstd", Ours: "--backup-compress"},
	{Theirs: "to queue post-to", Ours: "--post", Takes: value},
	{Theirs: "timezone time-zone zone", Ours: "--tz", Takes: value},
	{Theirs: "schedule crontab", Ours: "--cron", Takes: value},
	{Theirs: "interval period", Ours: "--every", Takes: value},
	{Theirs: "cites", Ours: "--cite", Takes: value},
	{Theirs: "m message note why because error", Ours: "--reason", Takes: value},
	{Theirs: "last tail top", Ours: "--limit", Takes: value},
}

// Flags is a constant: the flags of other tools, for each of our commands. The first row that matches counts.
var Flags = []Flag{
	{"set append", "ttl ex px expire expires expiry lease", "", value, noExpiry},
	{"set", "nx create if-absent if-not-exists", "", noWay, "leave it out: without --if-version, set only creates a key"},
	{"set delete", "force f overwrite replace", "", nothing, ""},
	{"set delete", "version cas revision expect if-match", "--if-version", value, ""},
	{"set append post", "string raw", "--text", nothing, ""},
	{"set append post", "value data d payload body args", "", argument, ""},
	{"get list watch delete dump", "prefix recursive recurse r", "", asPrefix, ""},
	{"get list watch delete results claims", "pattern match", "", subject, ""},
	{"get", "print-value-only value-only value plain", "--text", nothing, ""},
	{"get list", "keys-only", "--output=name", nothing, ""},
	{"get list", "rev revision", "--at-rev", value, ""},
	{"list", "values", "", noWay, "get and dump print the values of a pattern"},
	{"get", "version", "", noWay, "KEY@1 names version 1 of a key"},
	{"list", "by agent from", "--author", value, "--author looks only at the newest version of each key"},
	{"list get search", "since", "", noWay, "this has no filter by time; list --sort rev orders the keys by their last change"},
	{"set append send claim complete", "by author agent sender", "--as", value, ""},
	{"set append", "tag tags label confidence", "", noWay, "a record has no tags or scores; put them into its JSON value, whose words search finds"},
	{"search", "prefix pattern under namespace", "--in", value, ""},
	{"search", "by author agent", "", noWay, "to see one author's hits: " + hint.Local.Choose(`raftboard search TEXT --limit 50 -o json | jq '.hits[] | select(.author == "NAME")'`,
		`(raftboard search TEXT --limit 50 -o json | ConvertFrom-Json).hits | Where-Object author -eq NAME`)},
	{"get history", "by author agent", "", noWay, "this has no filter by author; list PATTERN --author NAME lists the keys that somebody wrote last"},
	{"send", "to", "", subject, ""},
	{"send", "from", "--as", value, ""},
	{"send", "text", "", nothing, ""},
	{"inbox", "unread new", "", nothing, ""},
	{"inbox", "for to agent", "--of", value, ""},
	{"post edit", "assign assignee assign-to owner", "--for", value, ""},
	{"wait watch", "equals until value eq", "", noWay, "to wait for a value, use: " + hint.Local.Choose(`until [ "$(raftboard get KEY --text)" = VALUE ]; do sleep 1; done`,
		`while ((raftboard get KEY --text) -cne "VALUE") { Start-Sleep 1 }`)},
	{"watch", "rev revision", "--from", value, ""},
	{"watch", "since", "", noWay, "--from takes a rev: " + allChanges},
	{"list claims", "count", "", noWay, "to count, use -o name and wc -l, with a --limit above their number; queue list counts the items of each queue"},
	{"list search history claims", "n count top max", "--limit", value, ""},
	{"post", "queue Q", "--to", value, ""},
	{"post", "countdown in", "--delay", value, ""},
	{"post", "depends-on depends blocked-by requires", "--needs", value, ""},
	{"post", "sync await", "--result", nothing, ""},
	{"post", "retries max-retries attempts max-attempts backoff", "", value, "the worker decides on retries, with --max-attempts and --retry-after"},
	{"post", "id job-id task-id name", "", noWay, "an item's key is its id, as in: post emails/welcome VALUE"},
	{"post", "unique uniq dedupe dedup deduplicate distinct skip-existing skip-duplicates if-absent", "", noWay,
		"an item with a key is posted once: with --from, write --key 'QUEUE/{@hash}' in place of --to; otherwise: post QUEUE/ID VALUE --accept-identical"},
	{"post", "limit n head sample", "", noWay, "post takes all rows; for the first few: " + hint.Local.Choose("head FILE", `Get-Content FILE -Head 10 -Encoding UTF8`) +
		" | raftboard post --to QUEUE --from -"},
	{"post", "no-header lines", "--format=lines", nothing, "each line becomes one text"},
	{"post", "ttl expires", "", value, "items do not expire while they wait; cancel withdraws them"},
	{"post", "cron repeat every at eta", "", noWay, scheduleWays},
	{"work results claims", "queue queues Q", "", subject, ""},
	{"work", "P c concurrency parallel max-procs workers threads", "--jobs", value, ""},
	{"work", "retries max-retries retry", "--max-attempts", retries, "--max-attempts counts the first attempt too"},
	{"work", "attempts tries max-deliver", "--max-attempts", value, ""},
	{"work", "backoff retry-delay", "--retry-after", value, "--retry-after is a fixed pause; without it, the pauses double from 1s"},
	{"work", "ride-out", "", noWay, "--retry-for replaces it, as in --retry-for 30m; for a time of 0, give neither"},
	{"work", "job-timeout soft-time-limit", "--time-limit", value, ""},
	{"work", "burst drain exit-when-empty", "--until-empty", nothing, ""},
	{"work", "once", "--until-empty", nothing, "this works off the whole queue; run --next takes a single item"},
	{"work", "limit count max max-items max-jobs max-tasks", "", noWay,
		"to run only two items: " + hint.Local.Choose("for k in $(raftboard claims PATTERN --free --limit 2 -o name); do raftboard work $k --until-empty -- CMD; done",
			`foreach ($k in raftboard claims PATTERN --free --limit 2 -o name) { raftboard work $k --until-empty -- CMD }`)},
	{"work", "dry-run", "", noWay, "work has no dry run; claims PATTERN --free lists the items that it would take"},
	{"work", "batch-size", "--batch", value, "the command reads a line of JSON for each item, and prints a line for each"},
	{"work", "budget max-cost", "", noWay, "a budget holds for all workers of a queue, so queue limit sets it, with --budget usd=5; jobs report with progress --add usd=0.1"},
	{"work", "exec cmd command", "", script, ""},
	{"work", "n L max-args", "", noWay, "each command gets one item, as an argument with -I {}; --batch gives it several on standard input"},
	{"work", "rate rate-limit limiter", "", noWay, "a rate holds for all workers of a queue, so queue limit sets it, with --rate"},
	{"results", "output-dir out-dir out dir save", "", noWay, "--download saves only attached files; for a file with each result, use: " +
		hint.Local.Choose(`for k in $(raftboard results PATTERN -o name); do raftboard results $k --text > DIR/${k##*/}; done`,
			`foreach ($k in raftboard results PATTERN -o name) { raftboard results $k --text > "DIR/$(Split-Path $k -Leaf)" }`)},
	{"post", "dir directory folder glob files", "", noWay, "for an item with each file: " + hint.Local.Choose("find DIR -type f", `Get-ChildItem DIR -Recurse -File | Resolve-Path -Relative`) +
		" | raftboard post --to QUEUE --from - --attach-from line"},
	{"results", "f watch", "--follow", nothing, ""},
	{"results", "failed errors", "--all", nothing, ""},
	{"results", "state status", "", noWay, "results prints the done items, and with --all the others too; claims --parked lists the failed ones"},
	{"results", "limit n head tail last", "", value, "results prints all items; pipe it into head or tail for fewer"},
	{"results", "raw value values plain", "", noWay, "--text prints the bare result of one key; for several, use -o jsonl and jq -r .result"},
	{"retry", "failed parked all dead", "", nothing, "retry takes the failed items, which are called parked, unless --status names others"},
	{"claims", "state status", "", state, ""},
	{"claims", "failed dead errors", "--parked", nothing, ""},
	{"claims", "pending waiting ready queued delayed blocked", "--free", nothing, ""},
	{"claims", "completed finished succeeded", "--done", nothing, ""},
	{"claims", "active running held", "", nothing, ""},
	{"purge", "failed parked", "--state=parked", nothing, ""},
	{"purge", "done completed", "--state=done", nothing, ""},
	{"cancel purge retry", "force f yes y", "", nothing, ""},
	{"cancel purge", "all", "", nothing, ""},
	{"watch", "f follow", "", nothing, ""},
	{"watch", "n lines tail", "", value, "watch prints what comes next; history KEY --limit N prints the last values"},
	{"logs", "tail n lines", "", value, "pipe the log into tail for its last lines"},
	{"lock", "n nonblock no-wait", "", nothing, "lock waits only with --wait"},
	{"post work", "0 null", "", noWay, "post reads lines, so put this in your pipe: " + hint.Local.Choose(`tr '\0' '\n'`, `ForEach-Object { $_ -split "\0" }`) +
		" | raftboard post --to QUEUE --from -"},
	{"work", "to then next output-queue", "", noWay, "a job can post to the next queue, as in: " +
		hint.Local.Choose("work 'a/*' -- sh -c 'out=$(CMD) && raftboard post --to b --text -- \"$out\"'",
			`raftboard post --to b --text --file FILE, at the end of its script`) +
		"; trigger posts an item for each result"},
	{"dev", "port p listen", "", noWay, "--grpc-addr and --http-addr each take an address, such as 127.0.0.1:9000"},
}
