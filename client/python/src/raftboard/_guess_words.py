"""Names that people try because they know redis-py, etcd3, Celery or our command line, each with advice.

_guesses.py puts the advice into its errors. The key of an entry lists several such names, with spaces between them. The
tests run the code in backticks, so it may use only the usual placeholders, such as `key` and `value`.
"""

_READ = "write `entry.value if (entry := board.get(key)) else default`, because get returns None for a missing key"
_WRITE = "`board.set(key, value)` creates a key, and `board.mutate(key, lambda old: value, default=None)` replaces too"
_POST = "`board.post_to(queue, value)` adds an item to a queue, and returns its key"
_CALL = "`board.post_and_wait(queue, value)` posts an item and returns its result, and `board.result(key)` only waits"
_EXPIRY = (
    "keys do not expire: remove them with `board.delete_all(pattern)`, "
    "or use a lock, which ends with its holder: `with board.lock(key, ttl=30): ...`"
)
_LOCK = "write `with board.lock(key): ...`, which waits for the lock, and holds it until the block ends"
_ENTRIES = "write `{entry.key: entry.value for entry in board.entries(pattern)}`, with a pattern such as 'user/**'"
_ADOPT = "a program that raftboard work runs gets its lease from board.adopt()"
_WAIT = "lease.wait_for(name, keys) and lease.sleep(name, seconds) wait without holding the job's slot"
_SCHEDULE = "write `board.add_trigger('nightly', cron='0 22 * * *', post='claims/nightly/')`, or every=SECONDS"
_TASK = "a task is a plain function of a lease: run it with `board.work(queue, function, until_empty=True)`"

EVERYDAY_CALLS = (
    "get(key), set(key, value), mutate(key, function), append(key, value), entries(pattern), delete_all(pattern), "
    "watch(pattern), search(text), lock(name), post_to(queue, value), post_and_wait(queue, value), "
    "work(queue, function), claim(queue), results(queue), counts(queue), history(key), trace(ref), "
    "invalidate(ref, reason), send(name, text), inbox() and who()"
)

# Advice for a missing attribute, by the name of the class. The entries for a base class apply to its subclasses too.
ATTRIBUTES = {
    "Client": {
        "put write store save create update upsert replace setnx put_if_not_exists getset mset": _WRITE,
        "read fetch load value get_value get_text hget hgetall": _READ,
        "exists has contains": "write `board.get(key) is not None`",
        "incr incrby increment inc": "write `board.mutate(key, lambda n: n + 1, default=0).value`",
        "decr decrby decrement": "write `board.mutate(key, lambda n: n - 1, default=0).value`",
        "hset hmset": "write `board.mutate(key, lambda old: old | {'field': value}, default={})`",
        "cas compare_and_swap compare_and_set": "write `board.set(key, value, if_version=version)`",
        "list ls scan scan_iter list_keys": "write `[key for key in board.keys(pattern)]`; the pattern '**' gives all",
        "mget get_prefix get_all get_many items values dump export": _ENTRIES,
        "lrange smembers xrange": "`[entry.value for entry in board.entries(key)]` reads all that was appended",
        "remove rm unlink delete_prefix delete_many clear reset flushdb flushall": (
            "`board.delete_all(pattern)` deletes a key, or all that match a pattern such as 'cache/**'"
        ),
        "purge": "`board.request('POST', 'purge', {'pattern': pattern})` removes the done items",
        "expire setex ttl persist": _EXPIRY,
        "lease": f"{_EXPIRY}; {_ADOPT}",
        "enqueue delay apply_async send_task submit push lpush rpush add add_job queue": _POST,
        "post_many enqueue_many post_batch": "write `[board.post_to(queue, value) for value in values]`",
        "wait_result wait_for_result get_result call apply AsyncResult": _CALL,
        "wait wait_for": f"{_CALL}; in a job, {_WAIT}; {_ADOPT}",
        "sleep": f"{_WAIT}; {_ADOPT}",
        "schedule add_schedule create_schedule cron every add_periodic_task": _SCHEDULE,
        "schedules list_schedules": "`board.triggers()` lists the schedules too",
        "remove_schedule delete_schedule unschedule": "board.remove_trigger(name) ends a schedule",
        "pause_trigger resume_trigger": "write board.pause_schedule(name) or board.resume_schedule(name)",
        "approve signal": "board.answer(key, value) completes an item that is assigned to you",
        "map gather": "write `[board.result(key) for key in [board.post_to(queue, value) for value in values]]`",
        "task worker process consume run": _TASK,
        "dequeue pop lpop rpop blpop brpop take": (
            "`with board.claim(next=pattern, wait=30) as lease: ...` takes one item, which lease.complete ends"
        ),
        "llen qsize count size stats": "`board.counts(queue)` counts the items of a queue by their status",
        "status state get_status get_state get_job job item why": (
            "`board.request('GET', f'why/{key}')` gives one item's state, and `board.counts(queue)` that of a queue"
        ),
        "pause": "write `board.pause_queue(pattern)`, with a pattern such as 'emails/**'",
        "resume unpause": "write `board.resume_queue(pattern)`, with a pattern such as 'emails/**'",
        "failures failed parked": (
            "write `[(item.key, item.status, item.reason) for item in board.results(queue, unfinished=True)]`"
        ),
        "unpark reopen requeue": "write `board.retry(key)`",
        "revoke": "write `board.cancel(key)`",
        "publish emit xadd sadd": "`board.append(key, value)` adds a value to a key, and board.watch receives it",
        "subscribe psubscribe pubsub listen on xread watch_prefix add_watch_callback": (
            "write `for event in board.watch(pattern): print(event.key, event.value)`"
        ),
        "acquire mutex elect election campaign": _LOCK,
        "pipeline multi transaction": "write `board.txn([{'set': {'key': key, 'value': value}}])`",
        "tell message notify send_message broadcast announce": "write `board.send('ann', 'text')`, or name 'all'",
        "messages receive recv read_messages unread": "write `[message for message in board.inbox()]`",
        "agents members workers team": "write `board.who()`",
        "cited_by citations provenance lineage sources": "board.trace('findings/db@1') shows what cites what",
        "retract withdraw refute": "board.invalidate('findings/db@1', 'the reason') marks a record as wrong",
        "write_file put_file create_file save_file attach": (
            "board.set(key, None, attach=[path]) stores any file; for a text that agents edit, "
            "write `board.memory({'command': 'create', 'path': '/shared_memory/a.md', 'file_text': 'text'})`"
        ),
        "assign reassign": "board.edit(key, assignee='ann') keeps an item for one name",
        "complete finish done ack fail release unclaim heartbeat": (
            "the lease has complete, fail and release: `with board.claim(pattern) as lease: lease.complete(value)`"
        ),
        "find query": "write `board.search('some words')`",
        "declare create_queue create_namespace": "write `board.add_namespace('emails/**', 'leased')`",
        "schema namespaces ping info": "write `board.request('GET', 'schema')`",
    },
    "Block": {
        "acquire release locked": _LOCK,
        "key input value data complete fail ack done": (
            "write `with board.claim(pattern) as lease: lease.complete(value)`, and read lease.input in that block"
        ),
    },
    "ItemGrant": {
        "value data payload body args kwargs item text get": "the item's value is `lease.input`",
        "id name job_id": "the item's key is `lease.key`",
        "attempts retries tries": "`lease.attempt` counts the attempts from 1",
        "ack done finish result": "return the result from the job, or call `lease.complete(value)`",
        "nack reject retry": "raise an exception in the job, or call `lease.fail('the reason')`",
        "update_progress updateProgress set_progress update_state report": "write `lease.progress(50)`",
        "attachments attachment files file path": "the item's files are `list(lease.input_dir.iterdir())`",
        "attach upload output save": "write the files of the result into the directory `lease.output_dir`",
        "post post_to post_and_wait spawn enqueue append set mutate send search board": (
            "a job makes such calls on the board itself, as in `board.post_to(queue, value)`"
        ),
        "wait waitFor wait_all wait_for_children join gather suspend sleep_until delay": _WAIT,
        "park skip discard": "write `raise raftboard.Permanent('the reason')`",
        "extend renew touch": "leave it out, because the lease is renewed in the background",
        "log": "write `lease.logger.info('text')`",
    },
    "Result": {
        "get wait result ready status": "for the result of a posted item, write `board.result(posted.key)`",
        "id": "use `.key`",
        "ok success": "the object itself is true if the write was done",
        "ref": "write `f'{result.key}@{result.version}'`",
    },
    "Entry": {
        "data text result decode get": "the decoded value is `.value`",
        "ref": "write `f'{entry.key}@{entry.version}'`",
    },
    "ItemResult": {"value output data": "use `.result`, or `.input` for what was posted", "error": "use `.reason`"},
    "Hit": {"text value content body": "use `.snippet`, or `board.get(hit.ref).value` for the whole value"},
    "Event": {"type op action": "use `.kind`", "data": "use `.value`"},
    "Need": {"result value": "read a prerequisite's result with board.get(need.result_ref).value"},
    "raftboard": {
        "Client client Raftboard RaftBoard Redis Queue Worker open from_url get set post work": (
            "begin with `board = raftboard.connect()`, whose methods include get, set, post_to and work"
        ),
        "Retry RetryLater RetryError Retryable RateLimit RateLimitError Postpone Requeue": (
            "a job writes `raise raftboard.RetryAfter(30)` to run again in 30 s, which uses no attempt"
        ),
        "PermanentError Fatal FatalError NonRetryable NoRetry UnrecoverableError Reject Park Skip": (
            "a job writes `raise raftboard.Permanent('the reason')` to park its item at once"
        ),
        "RaftboardError BoardError ConflictError Timeout TimeoutError LockTimeout": (
            "write `except raftboard.Error as error:`, and test error.code, such as 'conflict' or 'timeout'"
        ),
        "AsyncClient aconnect async_connect aio asyncio": "begin with `board = raftboard.connect_async()`",
    },
}

# For each of our parameters, other words that people try. If a word is listed for several parameters, the first of them
# that the called method has is suggested.
SYNONYMS = {
    "cites": "cite sources",
    "if_version": "version expected_version",
    "concurrency": "j jobs workers threads parallel",
    "max_attempts": "retries max_retries attempts tries",
    "until_empty": "burst once drain",
    "time_limit": "timeout job_timeout",
    "wait": "timeout blocking_timeout blocking block",
    "timeout": "wait",
    "delay": "countdown eta",
    "needs": "depends_on requires blocked_by",
    "assignee": "assign assign_to assigned_to for_ owner",
    "child": "children parent",
    "ask": "approver human person question",
    "children": "child cascade recursive",
    "partial": "return_exceptions allow_failures",
    "tz": "timezone time_zone zone",
    "every": "interval period",
    "default": "initial",
    "limit": "k n top_k",
    "name": "as_ author user",
    "queue": "to",
    "pattern": "prefix match queue",
    "value": "data input payload",
}

# Advice for an unknown keyword argument, by the methods to which it applies. The key "" stands for all methods.
KEYWORDS = {
    "connect connect_async": {
        "host port address endpoint endpoints": "give a URL, as in url='http://localhost:8972'",
        "strict decode_responses": "leave it out, because that is the default",
    },
    "get": {"default": _READ, "version": "write `board.get(f'{key}@{version}')`", "wait timeout": _CALL},
    "set append mutate": {"ttl ex px expire expires": _EXPIRY, "force overwrite replace nx xx": _WRITE},
    "lock": {
        "timeout expire lease_time": (
            "wait=10 limits the wait for the lock, and ttl=10 frees it that long after its holder has died"
        )
    },
    "work": {
        "batch batch_size size": (
            "write `board.work_batch(queue, function, size=10, until_empty=True)`, "
            "whose function gets a list of leases, and returns a list of their results"
        ),
        "limit count n max_items max_jobs max_tasks": (
            "a worker cannot stop after a number of items: take each of them "
            "with `with board.claim(queue) as lease: lease.complete(value)`, and read lease.input in that block"
        ),
    },
    "work work_batch": {
        "ride_out back_off_alone": "pass retry_for=1800 to keep trying through an outage of 30 minutes, or leave it out"
    },
    "post_all": {"attach hidden": "pass it to each raftboard.Item"},
    "search": {"prefix": "use pattern= instead; each hit has .ref, .key, .author and .snippet"},
    "fail": {
        "retry requeue retryable permanent fatal final": "pass park=True for an item that must not be tried again"
    },
    "inbox": {
        "name agent to for_ as_": "pass of='ann' to read the messages to another name",
        "unread new": "leave it out, because that is the default",
    },
    "search keys entries history": {
        "author by": "this call has no filter by author, so test .author of each entry or hit"
    },
    "delete": {"yes force prefix recursive": "write `board.delete_all(pattern)`"},
    "post post_to post_and_wait": {
        "wait result timeout": _CALL,
        "to queue": _POST,
        "attachments attachment files file": "use attach= instead; the job finds the files in the Path lease.input_dir",
        "name id job_id task_id key accept_identical unique dedupe dedup deduplicate dedupe_key": (
            "an item with a key of your own is posted once: write `board.post(key, value, accept_identical=True)`, "
            "with a key such as 'emails/7'; for a URL or other free text, end the key in its hash"
        ),
        "retries max_retries attempts max_attempts": "the worker sets that: pass max_attempts=5 to board.work",
    },
    "": {
        "backoff retry_backoff": "leave it out, because a worker's pauses between attempts double from 1 s",
        "rate rate_limit limiter": "a rate holds for all workers: write `board.limit_queue(pattern, rate='100/m')`",
        "name as_ author by agent sender from_": "a client acts under one name: pass name='ann' when you connect",
        "tags tag labels confidence metadata meta": "a record has no tags or scores, so put them into its value",
        "attachments attachment files file": "use attach= instead",
        "text raw": "leave it out, because a str is stored and read as it is",
        "strict": "leave it out, because every refusal raises",
    },
}
