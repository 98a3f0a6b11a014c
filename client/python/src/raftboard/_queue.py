"""Claims and the work queue."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from os.path import commonprefix
from pathlib import Path
from typing import Any, Unpack, overload

from ._attempt_log import Capturing
from ._backlog import Item, Posted, asking, check_backlog, item_json, prepare
from ._causes import StopWork, Suspended, SuspendedProgram
from ._claiming import AdoptedClaim, BorrowedClaim, Claim, attempt_limit, claim_block
from ._client import Client
from ._config import setting
from ._disk import Attach, Hidden
from ._engine import backoff, log, now
from ._errors import Conflict, Error, NotDone, NotFound, UnknownOutcome, check_granted, refused
from ._inputs import Input, InputType, Json
from ._job_context import writes_under
from ._job_posts import between_waits, child_members, parent_of_post, posting_as, send_in_turn, taking_name
from ._lease import AsyncLease, ItemGrant, handle_of
from ._origin import inherited_depth
from ._patterns import pattern_in_key, queue_pattern
from ._records import Object, Result, Step, encode, given, limit_millis, millis
from ._request import Request, get
from ._rules import Counts
from ._scope import Patterns, scope_patterns
from ._spans import inherited_context
from ._stopping import run_until_halted
from ._summary import WorkSummary
from ._transfer import Progress, Transfer, references
from ._work_keywords import WorkKeywords
from ._worker import Flag, Worker, WorkOptions


class QueueCalls(Client):
    async def post(
        self,
        key: str,
        value: Any,
        *,
        priority: int | None = None,
        delay: float | None = None,
        needs: Sequence[str] = (),
        after: Sequence[str] = (),
        assignee: str | None = None,
        attach: Attach = (),
        hidden: Hidden = None,
        progress: Progress | None = None,
        lease: ItemGrant | str | None = None,
        idempotency_key: str | None = None,
        accept_identical: bool = False,
        child: bool = False,
        ask: str | None = None,
        name: str | None = None,
        accept_gaps: bool = False,
        signal: bool = False,
    ) -> Result:
        """Post one item, or raise Conflict if the key exists. `Item` explains the options.

        With a handle in `lease`, the item is posted only while you hold that lease. See `upload` for `progress`.
        With `accept_identical`, it is no conflict if the item exists with the same value, files and options.

        A job calls it on `lease.board` with `child=True` for an item that it will wait for. The board keeps that item
        until the job's own has ended, and the job may post it again when it runs again. With `ask="ann"`, the item is a
        child that only Ann can answer, and that no worker takes. A child with a `name` is like a step: its first value
        and key stand, whatever later runs pass. A run may use each name once.

        With `signal`, the item is done at once, with `value` as its result. A job gets it by waiting for the key with
        a timeout. The same signal again changes nothing.

        >>> build = board.post("claims/build", {"branch": "main"})
        >>> deploy = board.post("claims/deploy", {"to": "staging"}, needs=["claims/build"])
        >>> counts = board.counts("claims/*")
        >>> counts["ready"], counts["blocked"]
        (1, 1)
        """
        item = Item(key, value, priority=priority, delay=delay, needs=needs, after=after, assignee=assignee)
        child = child or ask is not None
        members = asking(item_json(item), ask) | given(accept_identical=bool(accept_identical) or None)
        members |= given(name=name, accept_gaps=bool(accept_gaps) or None, signal=bool(signal) or None)
        body = encode(members)
        client = posting_as(self, lease)
        parent = parent_of_post(client) if child else None
        # In a job, this keeps a wait from suspending the job in the middle of the post.
        async with between_waits(client):
            if parent:
                members |= child_members(self._session, parent)
                body = encode(members)
            query = {"lease": parent.handle if parent else handle_of(lease)}
            if attach and (files := await self._attach(attach, hidden, progress)):
                body = encode(members | {"attachments": files})
            request = Request("POST", "items", body, query, key=idempotency_key or None)
            with taking_name(self._session, parent, name), client._tracing_post(key):
                return self._checked(await send_in_turn(client._send, request))

    async def post_all(
        self,
        items: Iterable[Item],
        *,
        wait: float = 0,
        lease: ItemGrant | str | None = None,
        progress: Progress | None = None,
        child: bool = False,
    ) -> Posted:
        """Post any number of items in batches, prerequisites first. Existing items stay as they are.

        It first checks the namespaces, the sizes and the room, and posts nothing if the list cannot
        fit. With `wait`, it instead posts as room appears, and gives up after so many seconds without
        progress. `lease` and `child` work as in `post`. The files of each batch are uploaded just before it.

        If existing items have other values than those of the list, it raises Conflict after posting the rest.
        An error may leave earlier batches on the board. Post the same list again to add the rest.

        >>> posted = board.post_all(raftboard.Item(f"claims/page-{n}", n) for n in range(100))
        >>> board.counts("claims/page-*")["ready"]
        100
        """
        if not wait >= 0:
            raise ValueError("wait must be 0 or more seconds")
        client, listed = posting_as(self, lease), list(items)
        parent = parent_of_post(client) if child else None
        handle = parent.handle if parent else handle_of(lease)
        async with between_waits(client):
            of_children = child_members(self._session, parent) if parent else {}
            with client._tracing_post(_common_pattern(listed)):
                posted = await client._post_list(listed, wait, handle, progress, of_children)
        posted._keys = [item.key for item in listed]
        return posted

    async def _post_list(
        self, items: list[Item], wait: float, lease: str | None, progress: Progress | None, of_children: Object
    ) -> Posted:
        backlog = await self._run.compute(prepare, items)
        # A single request needs no check, because the board takes all of it or nothing.
        if len(backlog.requests) > 1:
            await check_backlog(self, backlog, needs_room=not wait)
        transfer = Transfer(self._session, self._run, progress)
        await transfer.check_limits(list(backlog.files.values()))

        # With `skip_posted`, the files of items that are on the board already are not uploaded again.
        async def post_with_files(body: Object, skip_posted: bool) -> Object:
            for row in body["items"]:
                if found := backlog.files.get(row["key"]):
                    upload = transfer.upload_unless_posted(row["key"], found) if skip_posted else transfer.upload(found)
                    row["attachments"] = references(await upload)
            try:
                request = Request("POST", "items", backlog.encode(body | of_children), {"lease": lease})
                return await self._post_batch(request, wait)
            except NotFound as error:
                if not (skip_posted and error.json.get("field") == "ticket"):
                    raise
                # An item whose upload was skipped has been purged meanwhile, so the board needs its files after all.
                return await post_with_files(body, skip_posted=False)

        total, different = Posted(), 0
        for body in backlog.requests:
            try:
                answer = await post_with_files(body, skip_posted=True)
            except Error as error:
                if sent := body["backlog"]["offset"]:
                    taken = f"The board has taken {sent} of the {len(backlog.values)} items."
                    error.add_note(f"{taken} Post the same list again to add the rest.")
                    # NotDone would say that nothing has changed, but the earlier batches are posted.
                    if isinstance(error, NotDone):
                        message, hint = f"{taken} Then: {error.message}", "post the same list again to add the rest"
                        raise UnknownOutcome.make(error.code, message, hint) from error
                raise
            total.posted += answer["posted"]
            total.existing += answer["existing"]
            different += answer["different"]
        if different:
            message = (
                f"{different} of the items exist with other values, which stay; "
                f"all others are on the board, and this call has posted {total.posted} of them"
            )
            hint = "give those items new keys, or change them with board.edit(key, value=...)"
            raise Conflict.make("conflict", message, hint, **vars(total), different=different)
        return total

    async def _post_batch(self, request: Request, wait: float) -> Object:
        deadline, failures = now() + wait, 0
        while True:
            try:
                answer = await send_in_turn(self._send, request)
            except Error as error:
                if error.code != "limit_board_bytes" or now() >= deadline:
                    raise
                await self._run(asyncio.sleep(min(backoff(failures), deadline - now())))
                failures += 1
                continue
            if answer["outcome"] != "ok":
                raise refused(answer)
            return answer

    @claim_block
    async def claim(
        self,
        key: str | None = None,
        *,
        next: str | None = None,
        ttl: float | None = None,
        wait: float = 0,
        takeover: bool = False,
        max_attempts: int | None = None,
        time_limit: float | None = None,
    ) -> AsyncIterator[AsyncLease]:
        """Hold a key, or the next item of a pattern, for the length of a `with` block.

        If nothing is granted within `wait` seconds, it raises NotGranted. Leaving the
        block releases an unfinished item, or fails it after an exception. If the lease was lost
        meanwhile, leaving raises LeaseLost. With `max_attempts`, the board
        parks the item if that attempt or a later one ends without a result or a refund. The attempt fails
        `time_limit` seconds after the grant, however often it is renewed.

        RetryAfter delays the item without using an attempt, and passes on like any other exception.
        So does Suspended, if the block has to wait for other items or sleeps.

        >>> posted = board.post("claims/square-3", 3)
        >>> with board.claim(next="claims/square-*") as lease:
        ...     completed = lease.complete(lease.input**2)
        >>> board.result("claims/square-3")
        9
        """
        if next:
            next = await self._run(queue_pattern(self._session, next))
        elif isinstance(key, str) and (pattern := await self._run(pattern_in_key(self._session, key))):
            key, next = None, pattern
        claim = Claim(
            self._session,
            key=key,
            next=next,
            ttl_ms=millis(ttl),
            takeover=takeover,
            max_attempts=attempt_limit(max_attempts),
            time_limit_ms=limit_millis(time_limit),
        )
        async with claim.scope(self._run):
            leases = await self._acquire(claim, wait)
            check_granted(claim.answer)
            with writes_under(claim.holds):
                yield leases[0]

    @claim_block
    async def claim_all(
        self, keys: Sequence[str], *, ttl: float | None = None, wait: float = 0
    ) -> AsyncIterator[list[AsyncLease]]:
        """Like `claim`, for all of several keys or none."""
        claim = Claim(self._session, keys=keys, ttl_ms=millis(ttl))
        async with claim.scope(self._run):
            leases = await self._acquire(claim, wait)
            check_granted(claim.answer)
            with writes_under(claim.holds):
                yield leases

    @claim_block
    async def adopt(self, handle: str | None = None) -> AsyncIterator[AsyncLease]:
        """Like `claim`, for a lease that the same principal got elsewhere, such as over MCP.

        The default is the lease of the `raftboard work` or `run` that started this process. That
        command renews it and ends it by your exit status, so leaving the block does not release it.
        You can still end it yourself, or raise RetryAfter inside the block. A wait that suspends the item
        ends the program.
        """
        inherited = setting(None, "LEASE")
        is_inherited = bool(inherited) and handle == inherited
        claim: Claim
        if handle is not None and not is_inherited:
            claim = AdoptedClaim(self._session, lease=handle)
        elif inherited:
            claim = BorrowedClaim(self._session, await inherited_grant(self, inherited))
        else:
            raise ValueError("RAFTBOARD_LEASE is not set: pass a handle, or run this program under `raftboard work`")
        try:
            async with claim.scope(self._run):
                lease = (await self._acquire(claim, 0))[0]
                if isinstance(claim, BorrowedClaim):
                    # RAFTBOARD_RELEASE_PARKS=false says that only failures count against the limit on attempts of the
                    # worker that started this program. With worker_limit set, a release ignores that limit.
                    lease._held.worker_limit = setting(None, "RELEASE_PARKS") == "false"
                    lease._held.workspace.inherit(setting(None, "IN"), setting(None, "OUT"), setting(None, "HIDDEN"))
                with writes_under(claim.holds):
                    yield lease
                # The worker that started this program takes its end for success, even if pieces are still unsent.
                await self._run(lease._held.flush_pieces())
        except Suspended as suspended:
            if isinstance(claim, BorrowedClaim) and suspended.key == claim.answer["key"]:
                raise SuspendedProgram(suspended.key, suspended.name) from None
            raise

    async def _acquire(self, claim: Claim, wait: float) -> list[AsyncLease]:
        await self._run(claim.acquire(wait))
        claim.delivered = True
        return [AsyncLease(hold, self) for hold in claim.holds]

    @overload
    async def work(
        self,
        pattern: str,
        function: Callable[[AsyncLease[Json]], Awaitable[Any]],
        *,
        input: None = None,
        scope: Patterns | None = None,
        **options: Unpack[WorkKeywords],
    ) -> WorkSummary: ...

    @overload
    async def work(
        self,
        pattern: str,
        function: Callable[[AsyncLease[Input]], Awaitable[Any]],
        *,
        input: InputType[Input],
        scope: Patterns | None = None,
        **options: Unpack[WorkKeywords],
    ) -> WorkSummary: ...

    async def work(
        self,
        pattern: str,
        function: Callable[[AsyncLease[Input]], Awaitable[Any]],
        *,
        input: InputType[Input] | None = None,
        scope: Patterns | None = None,
        concurrency: int = 1,
        ttl: float | None = None,
        until_empty: bool = False,
        max_attempts: int | None = None,
        retry_for: float | None = None,
        retry_after: float | None = None,
        stop: Flag | None = None,
        drain_timeout: float | None = None,
        time_limit: float | None = None,
        keep_failed: bool = False,
        hidden: Hidden = None,
        capture_output: bool = False,
    ) -> WorkSummary:
        """Claim items, and complete each with what `function` returns, or fail it with what it raises.

        >>> posted = board.post_all(raftboard.Item(f"claims/square-{n}", n) for n in (2, 3))
        >>> board.work("claims/square-*", lambda lease: lease.input**2, concurrency=2, until_empty=True).done
        2
        >>> {item.key: item.result for item in board.results("claims/square-*")}
        {'claims/square-2': 4, 'claims/square-3': 9}

        A queue's name such as "emails" stands for the pattern "emails/**".

        With `input=Ask`, `lease.input` is parsed into that type, as `returns` does for a step. An input that does not
        fit parks its item, and the job does not run. Annotate the job's argument as `Lease[Ask]` or `AsyncLease[Ask]`.

        With `scope="findings/{group}/**"` or a list, `lease.board` and its tools reach only those keys and the job's
        group: its key's segment at the first whole * of a pattern such as "jobs/*/**". The credential ends with the
        lease. The outer client refuses tools meanwhile, but its other calls keep your rights, so this is no sandbox.

        The worker outlives outages. Once the event `stop` is set, it finishes the items at hand and
        returns. With `until_empty` it returns when nothing is left, or raises Stuck. An item that
        fails on attempt `max_attempts` is parked, as is one whose result is too large or is not JSON. By default
        `max_attempts` is the limit of the namespace, or else 3. With 0, only the namespace's limit applies. RetryAfter
        delays the item without using an attempt, PauseWorker leaves it to other workers, and Permanent parks it.

        With `retry_for`, a failed item is tried again after pauses that double from 1 s to 5 minutes. It is parked
        when two limits are both reached: it has used `max_attempts`, and its pauses add up to `retry_for` seconds.
        If a worker dies or a result is rejected, `max_attempts` alone decides. `retry_for` is at most a day.
        It excludes `max_attempts=1` and `retry_after`, and turns `max_attempts=0` into 3.

        The item's files are in `lease.input_dir`, and what the job leaves in `lease.output_dir` is attached to
        its result. While the store is down or full, such items are delayed without using attempts. If the cluster
        has no store, `until_empty` finishes the other items, and raises an error that is both Stuck and NotDone.
        Hidden files there park the item, unless `hidden` is "include" or "skip". This machine keeps such output, so
        after a retry a worker with that option stores it without running the job again.

        Jobs are separate agents, each bound to its item, unless the client has an `agent`
        or a `parent_agent`. Each has its own inbox, its own views of shared files, and locks that end with it.

        A job is stopped when its item is cancelled, or after `time_limit` seconds, which fails the attempt.
        An async job is cancelled, and counts towards `concurrency` until it returns.

        `Board.work` runs blocking jobs, which cannot be cancelled. A stopped one finds its lease lost, and if it does
        not return within a second, the worker leaves its thread behind. With `concurrency=1`, no time limit and no
        `drain_timeout`, the job runs in the caller's thread, so the worker waits for it. `Board.work` also takes
        `interrupt`: each job then has its own thread, and a stopped one gets Interrupted as soon as its current call
        returns. That needs CPython, and like Ctrl-C it may leave shared data half changed.

        Without `retry_for`, the board guesses whether there is an outage. Once five different items have failed on all
        workers, it holds back the last attempt of each, and the workers back off. That lasts as long as the worker had
        been succeeding, or a tenth of that with `until_empty`, and at most 30 minutes. A worker that keeps failing also
        backs off while another worker of the queue is healthy, and so leaves the items to that one.

        With `keep_failed`, `download("KEY@failed", ...)` fetches the `output_dir` of the last attempt that failed.
        With `capture_output`, what a job writes to `sys.stdout` and `sys.stderr` also goes to its attempt's log.

        If the function calls `sys.exit(2)`, or awaits a task that was cancelled, the attempt fails and the worker
        goes on. After `sys.exit(0)` or another BaseException, the attempt fails and `work` raises that exception.

        SIGTERM and Ctrl-C act like `stop`, and set `interrupted` in the summary. The program's own handler is called
        too. A second signal gives the items back and has its usual effect. Signals need a worker in the main
        thread, and wait for native code that runs there. Jobs that still run `drain_timeout` seconds after the stop
        began are stopped, their items are given back, and `work` returns. An async worker gives all items back
        when it is cancelled. An item that is given back uses no attempt.
        """
        options = WorkOptions.from_arguments(locals())

        async def checked(lease: AsyncLease) -> Any:
            result = function(lease)
            if not inspect.isawaitable(result):
                raise StopWork("AsyncBoard.work needs an async function: use connect() for a plain one")
            with Capturing(lease._hold.attempt_log if capture_output else None):
                return await run_until_halted(result, lease._hold)

        worker = Worker(self, pattern, options, checked, scope=scope_patterns(scope))
        return await worker.run()

    async def claims(self, pattern: str | None = None, *, state: str = "held") -> AsyncIterator[Object]:
        """Iterate over the items in one state: held, free, parked, cancelled or done."""
        async for row in self._rows(get("claims", pattern=pattern, state=state), "claims"):
            yield row

    async def steps(self, key: str, *, prefix: str | None = None, values: bool = True) -> AsyncIterator[Step]:
        """Iterate over the stored steps of an item, sorted by name. A done item has none."""
        async for row in self._rows(get(f"steps/{key}", prefix=prefix, values=values), "steps"):
            yield Step.parse(row)

    async def counts(self, pattern: str) -> dict[str, int]:
        """Count the items that are ready, delayed, blocked, held, parked and done, and the cancelled ones if any."""
        pattern = await self._run(queue_pattern(self._session, pattern))
        counts = Counts.parse((await self._send(get("queue", pattern=pattern)))["counts"])
        if not any(counts.values()) and pattern not in self._session.counted_empty:
            self._session.counted_empty.append(pattern)
            log.warning("no item matches %s, so all its counts are 0", pattern)
        return counts


def _common_pattern(items: Sequence[Item]) -> str:
    """Name a list of items for a span. What is no item is refused later."""
    folder, slash, _ = commonprefix([str(getattr(item, "key", "")) for item in items]).rpartition("/")
    return f"{folder}{slash}**"


# The item that this process has inherited


async def inherited_grant(client: Client, handle: str) -> Object:
    """Find the item of the `raftboard work` or `run` that started this process.

    This rebuilds the answer to the worker's claim from variables and reads. Claiming again could grant a new lease.
    """
    key = setting(None, "KEY")  # With None as the given value, `setting` reads the variable RAFTBOARD_KEY.
    rows = (await client._send(get("claims", pattern=key, limit=1)))["claims"]
    record = rows[0] if rows else {}  # Without a row the lease has ended, which the first heartbeat will report.
    needs = setting(None, "NEEDS_FILE")
    grant = {
        "outcome": "ok",
        "lease": handle,
        "key": key,
        "generation": int(setting(None, "GENERATION")),
        "attempt": int(setting(None, "ATTEMPT")),
        "depth": inherited_depth(),
        "has_attachments": bool(setting(None, "IN") or record.get("has_attachments")),
        "input_warnings": setting(None, "INPUT_WARNINGS").splitlines(),
        "ttl_ms": record.get("ttl_ms", 0),
        "previous": record.get("previous", []),
        "needs": [_need(line) for line in Path(needs).read_text("utf-8").splitlines()] if needs else [],
    }
    if (trace := inherited_context()).parent:
        grant |= {"traceparent": trace.parent, "tracestate": trace.state}
    if (slot := setting(None, "SLOT")).isdecimal():
        grant["slot"] = int(slot)
    if grant["input_warnings"] and record.get("posted"):
        grant["input_gaps"] = (await client._send(get(f"keys/{key}"))).get("input_gaps")
    if "retried" in record:
        grant["retried"] = record["retried"]
    # retry_for_ms tells the client whether the board chooses the pause after a failure. That matters only for an item
    # that has failed before: after a first failure, the client and the board both choose 1 s.
    if "retries" in record:
        grant["retry_for_ms"] = await _retry_for_ms(client, record.get("running", {}).get("process", {}))
    if record.get("posted"):
        return grant | await _input(client, key)
    return grant


async def _retry_for_ms(client: Client, process: Object) -> int:
    """Return the `--retry-for` of the worker in `process`, or 0.

    The item's own record would not do, because it has the value of the worker that failed it last.
    """
    if "worker_id" not in process:
        return 0
    try:
        answer = await client._send(get("workers", pattern=process.get("pattern"), window_ms=1000, limit=1000))
    except Error:  # Only the length of a pause depends on it, and the first heartbeat reports an outage.
        return 0
    for worker in answer["workers"]:
        for row in worker.get("processes", ()):
            if row["process"].get("worker_id") == process["worker_id"]:
                return int(row.get("retry_for_ms", 0))
    return 0


def _need(line: str) -> Object:
    key, _, result_ref = line.partition("\t")
    return {"key": key, "result_ref": result_ref}


async def _input(client: Client, key: str) -> Object:
    """Read the item's input, which is the newest version that no holder wrote. A holder's version has a generation."""
    before = None
    while True:
        page = await client._send(get(f"history/{key}", before_version=before, limit=8))
        for row in page["versions"]:
            if "generation" not in row and "value" in row:
                return {"input": row["value"]}
            before = row["version"]
        if not page["has_more"]:
            return {"input_gone": True}
