"""A lease as its holder sees it."""

import asyncio
import logging
import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any, Generic, Never, cast, overload

from ._attachments import excuse_full_disk, fetch_inputs, keep_refused, store_outputs
from ._causes import seconds_of
from ._claiming import AsyncBlock, AsyncGrant, Grant
from ._client import Client
from ._config import File
from ._counts import Totals, checked_counts
from ._disk import Attach, Hidden
from ._emitting import emit, emitter
from ._engine import BlockingRunner, T, drive, log
from ._errors import Error, Gone, RateLimited, Unavailable, refused
from ._guesses import explaining_arguments
from ._holding import Hold, failure_request, release_later
from ._inputs import Input
from ._job_context import Job, may_serve_node, may_serve_step, place_in, place_of_caller
from ._locks import AsyncLock, ItemLockClaim, Paths, hold_lock
from ._records import Attempt, InputGaps, Need, Object, Result, Retried, gaps_in, given
from ._request import Request, get, post
from ._scope import refuse_lock
from ._step_ending import let_steps_finish, needing_await, refuse_unawaited
from ._steps import Args, run_step
from ._transfer import Progress
from ._wait_records import Keys, WaitResults
from ._waits import noting_wait, run_sleep, run_wait

if TYPE_CHECKING:  # A board gives leases, and a lease gives a board.
    from ._board import AsyncBoard


class ItemGrant(Grant, Generic[Input]):
    # The following method only explains a common mistake. A type checker must not see it, or it would accept that.
    if not TYPE_CHECKING:

        def __getitem__(self, name):
            raise TypeError(f"a job gets a lease, not the item's value: write `lease.input[{name!r}]`")

    @property
    def handle(self) -> str:
        """The name of this lease for every client, interface and node."""
        return str(self.json["lease"])

    @property
    def attempt(self) -> int:
        """The number of this attempt at the item, from 1."""
        return int(self._claimed["attempt"])

    @property
    def depth(self) -> int:
        """How many triggers in a row led to the item. It is 0 for ordinary work."""
        return int(self._claimed.get("depth", 0))

    @property
    def input(self) -> Input:
        """The value with which the item was posted, or None if it was not posted. `work(input=...)` gives it a type."""
        if parsed := self._hold.parsed_input:
            return cast(Input, parsed[0])
        if "input_gone" in self._claimed:
            raise Gone.make("compacted", f"the input of {self.key} is gone", "write checkpoints to another key")
        return cast(Input, self._claimed.get("input"))

    @property
    def input_dir(self) -> Path:
        """The item's files, with those of its prerequisites' results below needs/KEY/.

        A worker fetches them before the job. After a claim of your own, call `download` first.
        """
        space = self._held.workspace
        if not space.inputs and self._may_have_files:
            raise RuntimeError(f"the files of {self.key} are not here yet: call lease.download() first")
        return space.inputs or space.directory("in")

    @property
    def output_dir(self) -> Path:
        """A directory whose files are attached to the result.

        Like `input_dir`, it is removed when the job or the `with` block ends.
        """
        space = self._held.workspace
        space.outputs = space.outputs or space.directory("out")
        return space.outputs

    @property
    def _may_have_files(self) -> bool:
        return self._held.adopted or bool(self._answer.get("has_attachments"))

    @property
    def needs(self) -> list[Need]:
        """The items that had to be done before this one, each with the reference of its result."""
        return [Need.parse(need) for need in self._claimed.get("needs", ())]

    @property
    def previous(self) -> list[Attempt]:
        """The latest earlier attempts at this item, with their reasons and their partial work."""
        return [Attempt.parse(attempt) for attempt in self._claimed.get("previous", ())]

    @property
    def input_warnings(self) -> list[str]:
        """A sentence for each problem with what the work starts from, such as an invalidated input or prerequisite."""
        return list(self._claimed.get("input_warnings", ()))

    @property
    def input_gaps(self) -> InputGaps | None:
        """Set if a part of the input is missing, outdated or doubtful. `input_warnings` says the same in words."""
        return gaps_in(self._claimed)

    @property
    def retried(self) -> Retried | None:
        """The note and the earlier result of an item that `retry` has put back, or None."""
        return Retried.parse(self._claimed["retried"]) if "retried" in self._claimed else None

    @property
    def cancelled(self) -> bool:
        """Whether the item was cancelled while you held it."""
        return self._held.halt() == "cancelled"

    @property
    def overdue(self) -> bool:
        """Whether the attempt has exceeded its time limit."""
        return self._held.halt() == "time_limit"

    @property
    def time_left(self) -> float | None:
        """The seconds until the time limit, or None if none is known. It stays above 0, to serve as a timeout."""
        return self._held.time_left()

    @property
    def slot(self) -> int | None:
        """Which of the worker's slots runs the job, from 0, as for choosing a GPU. It is None without a worker."""
        return self._held.slot

    @property
    def logger(self) -> logging.Logger:
        """A logger whose lines from INFO up go to the attempt's log on the board, and to your own handlers."""
        return self._held.attempt_log.logger

    def progress(self, text: str | float | Mapping[str, object] | None = None, /, **counts: float | None) -> None:
        """Say how far the job is, as in `progress("page 3", pages=3)`. It needs no `await`.

        Counts are totals of this attempt, so repeating a call adds nothing. An item has at most 16 names of counts.
        A count of None is left out. To report what a call has cost, use `add` instead. A number or a dict in place of
        the text is shown as text.

        Inside a step or after a skipped one, a count that has a budget is added, and raises ValueError. To know
        that, the first such call waits for the board, for two seconds at most.
        """
        # A dict may hold costs that the caller means to count against a budget.
        if isinstance(text, Mapping) and self._held.steps.is_first_time((set_totals, "")):
            self._held.warn("progress shows a dict only as text: to count, write lease.progress(pages=3)")
        set_totals(self._held, None if text is None else str(text), counts)

    def emit(self, value: object) -> None:
        """Send a piece of output, such as a model's next words, to those who follow the item. It needs no `await`.

        Call it inside the step that makes the output. Readers keep the pieces of a stored step. They get a reset for a
        step that fails, and for the pieces outside steps when the job runs again. Adjacent texts may arrive joined.

        A value that is not JSON or has more than 64 KiB raises at once. If the board refuses pieces, readers get a gap,
        and the next call raises that refusal. This waits only while 8 MiB are unsent, and raises NotDone if that lasts.
        """
        emit(self._held, value)

    def emitter(self) -> Callable[[object], None]:
        """Return an `emit` that belongs to the caller's step in any thread, task or callback.

        Once that step has failed, it emits nothing. A plain `emit` cannot be sure of that, and leaves a gap.
        """
        return emitter(self._held)

    def add(self, /, *unnamed: Never, **amounts: float | None) -> None:
        """Add what one call has cost, as in `add(usd=0.02, tokens=1200)`. This never waits, so it needs no `await`.

        Call it inside the step that makes the call. The amount then counts once, also if the step fails, and the board
        never keeps the step's result without it. An item has at most 16 names of counts. None adds nothing.
        """
        with self._held.attempt_log.noting_refusal():
            if unnamed:
                raise TypeError(f"add takes named amounts, as in {ADD_EXAMPLE}")
            add_amounts(self._held, amounts)

    @property
    def _claimed(self) -> Object:
        """The whole answer to the claim."""
        if "attempt" not in self._answer:
            raise AttributeError("an adopted lease has no input, attempt or past: pass them along with the handle")
        return self._answer


def handle_of(lease: ItemGrant | str | None) -> str | None:
    return lease.handle if isinstance(lease, ItemGrant) else lease


class AsyncLease(ItemGrant[Input], AsyncGrant):
    """A lease that is renewed in the background."""

    def __init__(self, hold: Hold, client: Client) -> None:
        super().__init__(hold.grant, hold, client._run)
        self._client = client

    @property
    def board(self) -> "AsyncBoard":
        """The client through which this job posts, and runs a model's tools. It works from any thread or task.

        It has all methods of a board, shares the connections of the client that has claimed the item, and needs no
        closing. If a step gives work to a thread pool, read `lease.board` in the step and pass it along, so that the
        posts count as that step's. The same goes for a node of a graph.

        >>> def crawl(lease):
        ...     lease.board.post_to("claims/links", "b.html")
        ...     if lease.attempt == 1:
        ...         raise ConnectionError("the site is down")
        >>> posted = board.post("claims/page", "a.html")
        >>> summary = board.work("claims/page*", crawl, retry_after=0, until_empty=True)
        >>> board.counts("claims/links/*")["ready"]
        1
        """
        job = Job(self._hold.grant["lease"], self._hold, place_in(self._hold))
        return cast("AsyncBoard", self._client._bound_to(job))

    @overload
    async def step(self, name: str, function: Callable[[*Args], object], *args: *Args, returns: type[T]) -> T: ...
    @overload
    async def step(
        self, name: str, function: Callable[[*Args], object], *args: *Args, returns: object = ...
    ) -> Any: ...
    @needing_await
    async def step(self, name: str, function: Callable[[*Args], object], *args: *Args, returns: object = Any) -> Any:
        """Return what an attempt at this item has stored under `name`, or else store what `function(*args)` returns.

        Every attempt gets the value as it comes back from JSON. For anything but plain JSON, name its type, as in
        `returns=ChatCompletion` or `returns=list[Plan]`. AsyncLease awaits an awaitable result.
        Give each step its own name, as in `step(f"page-{n}", fetch, n)`.

        Three mistakes park the item even if you catch the error: a result that would come back changed, a name whose
        step has already returned in this attempt, and a missing `await`.
        If the job fails, its running steps get up to a minute to finish.

        An exception stores nothing. Storing waits through an outage, and for room on a full board. If a result
        is too large or is not JSON, and you do not catch that error, the item is parked.

        >>> def essay(lease):
        ...     lease.step("outline", print, "this runs once")
        ...     if lease.attempt == 1:
        ...         raise ConnectionError("the model is down")
        ...     return lease.step("text", str.upper, lease.input)
        >>> posted = board.post("claims/essay", "raft")
        >>> summary = board.work("claims/essay*", essay, retry_after=0, until_empty=True)
        this runs once
        >>> board.result("claims/essay")
        'RAFT'
        """
        return await run_step(self._held, self._run, name, function, args, returns)

    @noting_wait
    @explaining_arguments
    async def wait_for(
        self,
        name: str,
        keys: Keys,
        timeout: float | timedelta | None = None,
        partial: bool = False,
        *,
        any: bool = False,
    ) -> WaitResults:
        """Wait until other items have ended, without holding a slot, and return their results as a dict by key.

        `keys` is a key, a pattern, what a post has returned, or a list of those. If the job has to wait, its running
        steps and posts finish, its item is given back without using an attempt, and this raises Suspended. Later a
        worker runs the job from the top, and this call returns, with the same answer in every attempt.

        If an item is parked, cancelled or missing, or `timeout` seconds have passed since the first call, it raises
        WaitFailed. With `partial` it returns the results that there are, with the other items in `.failed`.

        With a timeout, it also awaits a key that is no item yet, such as that of a signal. With `any`, it ends at the
        first result and returns only that, and it fails only if no item has one.

        Give each wait its own name. A wait inside a step, in a batch, or after writing output files parks the item.

        >>> def add_up(lease):
        ...     if isinstance(lease.input, int):
        ...         return lease.input**2
        ...     parts = [lease.board.post(f"claims/sum-{n}", n, child=True) for n in lease.input]
        ...     return sum(lease.wait_for("squares", parts).values())
        >>> posted = board.post("claims/sum", [3, 4])
        >>> summary = board.work("claims/sum*", add_up, until_empty=True)
        >>> board.result("claims/sum")
        25
        """
        return await run_wait(self._held, self._run, name, keys, timeout, partial, any)

    @noting_wait
    @explaining_arguments
    async def sleep(self, name: str, seconds: float | timedelta) -> None:
        """Return once so many seconds have passed since the item's first call with this name.

        Until then the job holds no slot, and afterwards it runs again from the top, as with `wait_for`.
        """
        await run_sleep(self._held, self._run, name, seconds)

    async def download(self, directory: File | None = None, *, progress: Progress | None = None) -> Path:
        """Download the item's files to `input_dir`, or to a `directory` that stays afterwards. Return the directory."""
        space = self._held.workspace
        target = (space.inputs or space.directory("in")) if directory is None else Path(directory)
        try:
            target.mkdir(parents=True, exist_ok=True)
            if target != space.inputs and self._may_have_files:
                await fetch_inputs(self._held, self._run, target, progress)
        except OSError as error:
            excuse_full_disk([self._held], error)
            raise
        space.inputs = target
        return target

    @needing_await
    @explaining_arguments
    async def complete(
        self,
        result: Any = None,
        *,
        results_key: str | None = None,
        cites: Sequence[str] = (),
        attach: Attach = (),
        hidden: Hidden = None,
        progress: Progress | None = None,
        idempotency_key: str | None = None,
    ) -> Result:
        """Mark the item as done, and store the result under its key or under `results_key`.

        The result gets the files in `output_dir`, and those of `attach` as in `set`. `hidden` applies to both.
        Under `work --git`, the answer has `offered` set, and the item is done once your changes are on the branch.
        """
        self._held.gate.raise_if_suspended()
        refuse_unawaited(self._held)
        if fatal := self._held.steps.fatal:
            raise fatal
        completion = {"result": result} | given(results_key=results_key, cites=cites)
        try:
            files = await store_outputs(self._held, self._run, completion, attach, hidden, progress)
            body = self._held.encode_result(completion | files)
            request = Request("POST", f"claims/{self.handle}/complete", body, key=idempotency_key or None)
            try:
                return await self._finish(request, "done")
            except Error as error:
                # The files of `attach` are not kept, so without them no later attempt may use the completion.
                await keep_refused(self._held, self._run, error, {} if attach else completion, hidden)
                raise
        except Exception as error:
            self._held.note_rejection(error)
            raise

    @needing_await
    @explaining_arguments
    async def fail(
        self, reason: str | BaseException, *, retry_after: float | str | None = None, park: bool = False
    ) -> Result:
        """Give the item back, or park it. By default its delay doubles with each attempt, from 1 s to 5 min."""
        return await self._fail(reason, retry_after, park, self._held.kind_of(reason))

    async def _fail(
        self, reason: str | BaseException, retry_after: float | str | None, park: bool, kind: str | None
    ) -> Result:
        if self._held.steps.fatal and (self._held.is_item or self._held.adopted):
            retry_after, park = None, True
        if isinstance(reason, BaseException):
            self._held.log_cause(reason)
        delay = None if retry_after is None else seconds_of(retry_after)
        return await self._finish(failure_request(self._held, reason, delay, park, kind), "failed")

    @needing_await
    @explaining_arguments
    async def release(
        self,
        *,
        refund: bool = False,
        retry_after: float | str | None = None,
        pause_worker: float | str | None = None,
        reason: str = "",
    ) -> Result:
        """Give the lease back. With `refund`, this attempt does not count.

        `retry_after` also refunds it, and delays the item for so many seconds, up to a day. `pause_worker` acts as
        PauseWorker does. Like the delay of `fail`, both may be the text of a header Retry-After.
        """
        if fatal := self._held.steps.fatal:
            return await self.fail(fatal)
        if retry_after is not None or pause_worker is not None:
            request = release_later(self._held.attempt_log, retry_after, pause_worker, reason)
            return await self._finish(request, "postponed")
        path = f"claims/{self.handle}/release"
        shown = self._held.attempt_log.line(reason) if reason else None
        # A worker's max_attempts is meant only for failures, so it must not park an item that is released.
        if self._held.worker_limit and not refund:
            return await self._finish(post(path, ignore_claim_limit=True, reason=shown), "given_back")
        return await self._finish(post(path, refund=refund, reason=shown), "given_back")

    async def heartbeat(self, *, extend: float | None = None) -> Result:
        """Renew the lease now, or raise LeaseLost. It then lives for at least `extend` seconds, or its ttl.

        Renewal is automatic. Call this before a step that you cannot undo, or before native code
        that holds the GIL for longer than the ttl.
        """
        if extend is not None and not extend > 0:
            raise ValueError("extend must be a positive number of seconds")
        self.check()
        return Result.parse(await self._run(self._held.renew(extend)))

    def lock(self, paths: Paths, *, wait: float | None = None) -> AsyncBlock[AsyncLock]:
        """Lock paths for this item, as `board.lock` does. The lock ends with the lease at the latest."""
        refuse_lock(self._held)
        return hold_lock(ItemLockClaim(self._held.session, paths, self.handle, self._held), wait, self._run)

    async def detach(self) -> str:
        """Stop renewing the lease without ending it, and return its handle for whoever continues."""
        self.check()
        if not self._held.workspace.inherited:  # Otherwise `raftboard work` stores the files.
            await self._run.compute(self._held.workspace.refuse_to_drop_outputs, "detach")
        session = self._held.session
        await self._run(self._held.flush_pieces())
        await self._run(session.reporter.flush(session.config.timeout, [self._held.attempt_log]))
        await self._run(self._held.stop("detached"))
        return self.handle

    async def _finish(self, request: Request, how: str) -> Result:
        hold = self._held
        hold.gate.raise_if_suspended()
        was_closed = hold.steps.closed
        try:
            if how != "done":
                await let_steps_finish([hold], self._run)
            elif not may_serve_step(hold):
                hold.reset_losers()
            result = Result.parse(await self._run(hold.finish(request, how)))
        finally:
            # let_steps_finish bars new steps. Undo that if the lease has not ended, so that the job can go on.
            hold.steps.closed = was_closed or bool(hold.ended)
        if not result:  # A hook can answer with a conflict.
            raise refused(result.json)
        if warning := result.json.get("warning"):
            log.warning("%s", warning)
        return result


# `lease.add` and `lease.progress`

ADD_EXAMPLE = "lease.add(usd=0.02)"
BUDGET_PATIENCE = 2.0  # How long a job waits to hear which of its counts have a budget.
BUDGET_PAUSE = 0.5  # How long it pauses before it asks again.


def add_amounts(hold: Hold, amounts: Mapping[str, float | None]) -> None:
    """Add to the attempt's totals.

    Only a lease that came from another process has `hold.additions`. The processes then sum up their amounts in a
    shared file of counts. If that cannot be used, each amount is sent to the board, which does the adding.
    """
    for name, amount in amounts.items():
        if isinstance(amount, bool):
            raise TypeError(f"the count {name} is {amount}: give a number, as in {ADD_EXAMPLE}")
    numbers = checked_counts(amounts, ADD_EXAMPLE)
    if not hold.additions:
        hold.attempt_log.add(numbers)
        hold.session.reporter.hurry()
        return
    if hold.attempt_log.shares_additions:
        with suppress(OSError):  # The disk with the job's file of counts may be full.
            hold.attempt_log.add(numbers)
            return
    hold.additions.add(numbers)


def set_totals(hold: Hold, text: str | None, counts: Mapping[str, float | None]) -> None:
    """Do the work of `lease.progress`, and notice if the job sets a total where it should add to it."""
    with hold.attempt_log.noting_refusal():
        numbers = checked_counts(counts, "lease.progress(pages=3)")
        _refuse_budgeted_totals(hold, numbers)
        before = hold.attempt_log.totals()
        hold.attempt_log.progress(text, numbers)
    for name, total in numbers.items():
        doubt = _doubt(hold, before, name, total)
        topic = (set_totals, name)  # The function only serves as a tag that no other warning has.
        if doubt and hold.steps.is_first_time(topic):
            hold.warn(f"the count {name} {doubt}; to add the cost of one call, use lease.add({name}=AMOUNT)")


def _refuse_budgeted_totals(hold: Hold, totals: Mapping[str, float]) -> None:
    """Among steps, each total would replace the cost of the step before it. The money is spent, so it is added."""
    if not totals:
        return
    may_be_in_step = _is_in_step(hold) or may_serve_step(hold) or may_serve_node(hold)
    is_among_steps = hold.steps.resumed or may_be_in_step
    if not is_among_steps:
        return
    names = _budgeted_names(hold, totals)
    if budgeted := {name: total for name, total in totals.items() if name.lower() in names}:
        add_amounts(hold, budgeted)
        name, total = next(iter(budgeted.items()))
        rule = f"{name} has a budget, so a job cannot set its total inside a step or after a skipped one"
        error = ValueError(f"{rule}; {total:.15g} was added to it instead: write lease.add({name}=AMOUNT)")
        hold.unfit_values.append(error)  # Another attempt would pay again, and then meet the same error.
        raise error


def _budgeted_names(hold: Hold, totals: Mapping[str, float]) -> frozenset[str]:
    """Ask the board once for each attempt.

    An outage holds the job up only if one of the totals would replace another, because the first is charged the same
    whether it is set or added.
    """

    async def ask() -> frozenset[str]:
        async with asyncio.timeout(BUDGET_PATIENCE):
            rules = (await hold.session.send(get("queues", pattern=hold.grant["key"])))["rules"]
        budgets = (budget for rule in rules for kind in ("budgets", "shared_budgets") for budget in rule.get(kind, ()))
        return frozenset(budget["name"].lower() for budget in budgets)  # A budget ignores letter case.

    while hold.budgeted_names is None:
        try:
            hold.budgeted_names = drive(BlockingRunner()(ask()))
        except (TimeoutError, Unavailable, RateLimited):
            replaces = not totals.keys().isdisjoint(hold.attempt_log.totals().values)
            is_over = hold.ended or hold.loss() or hold.halted.is_set
            if is_over or not replaces:
                return frozenset()
            if hold.steps.is_first_time(_budgeted_names):
                hold.warn("progress waits for the board, to learn which counts have a budget")
            hold.halted.when_set((halted := threading.Event()).set)
            halted.wait(BUDGET_PAUSE)
    return hold.budgeted_names


def _is_in_step(hold: Hold) -> bool:
    return bool(place_of_caller().steps) or (hold.steps.has_checkpoints and _is_in_graph())


def _doubt(hold: Hold, before: Totals, name: str, total: float) -> str:
    """Say why setting this total is probably a mistake, or return ""."""
    if name in before.rising:
        return "was added to and is now set, but a count is the attempt's total"
    if total < before.values.get(name, 0):
        return f"fell from {before.values[name]:.15g} to {total:.15g}, but a count is the attempt's total"
    if _is_in_step(hold):
        return "was set inside a step, but a count is the total of the whole attempt, and a later one skips the step"
    if hold.steps.resumed:
        return "was set after a step was skipped, so it may include what an earlier attempt has reported"
    return ""


def _is_in_graph() -> bool:
    """Whether a node of a LangGraph graph is the caller. This does not import LangGraph."""
    module = sys.modules.get("langgraph.config")
    try:
        return bool(module and module.get_config())
    except RuntimeError:
        return False
