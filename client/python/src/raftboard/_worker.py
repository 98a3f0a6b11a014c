"""The worker behind `work`, which claims items, runs their jobs and ends their leases.

A worker has one *slot* for each job that may run at once. A slot claims an item, and each completion claims the next
one in the same request. It works in *series*: one ends when a job or an error may have left something in its loop.

A *loop* is a session on the board, which holds a slot's leases. A *hold* is this client's record of one lease.
"""

import asyncio
import concurrent.futures
import inspect
import threading
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, field, fields
from functools import partial
from itertools import chain, count
from numbers import Real
from typing import Any, Protocol, Self

from . import _kept
from ._advisor import Advisor
from ._attachments import Outage, excuse_full_disk, find_kept_output, keep_refused, store_failed, store_outputs
from ._causes import (
    FILES_RETRY_AFTER,
    MAX_RETRY_AFTER,
    NoRoomOnDisk,
    StopWork,
    describe,
    disk_limit_of,
    ends_worker,
    holds_up_files,
    is_clean_exit,
    is_interruption,
    is_stray_cancellation,
    lacks_store,
    postponement,
)
from ._claiming import AsAgent, Claim
from ._client import Client
from ._disk import Hidden, HiddenFiles, check_hidden
from ._engine import PARTING_TIME, Coro, backoff, engine, linger, log
from ._errors import HALTS, Error, LeaseLost, RateLimited, Unavailable
from ._holding import Hold, release_for, release_until_budget, warn_of_inputs, with_reason
from ._inputs import check_input_type, parse_input
from ._job_context import writes_under
from ._lease import AsyncLease
from ._patterns import refuse_list
from ._presence import Presence, Slot
from ._records import Object, given, limit_millis, millis
from ._request import Request
from ._rules import Queue
from ._scope import check_scope, may_have_copy, running_scoped, withhold_input
from ._slots import IdleSlots, SlotClaim
from ._spans import Span, attributes_of, is_tracing, outside_spans
from ._step_ending import EndingSteps
from ._stopping import GRACE, before_sigterm, draining_on_signals
from ._summary import Stuck, StuckWithoutStore, WorkSummary, counted_as
from ._sync import Sync
from ._worker_log import FailureLog, outlook, tell_of_overdue
from ._workspace import FileCache, WorkerFiles

# Options

MAX_RETRY_FOR = 86_400


class Flag(Protocol):
    """An Event of threading, asyncio or multiprocessing."""

    def is_set(self) -> bool: ...


@dataclass(frozen=True, kw_only=True)
class WorkOptions:
    """The options that `work` and `work_batch` share, on Board and on AsyncBoard. `AsyncBoard.work` explains each."""

    input: object
    concurrency: int
    ttl: float | None
    until_empty: bool
    max_attempts: int | None
    retry_for: float | None
    retry_after: float | None
    stop: Flag | None
    drain_timeout: float | None
    time_limit: float | None
    keep_failed: bool
    hidden: Hidden

    @classmethod
    def from_arguments(cls, arguments: Mapping[str, Any]) -> Self:
        """Pick the options by name from the `locals()` of a method that has a parameter for each."""
        check_function(arguments["function"])
        return cls(**{each.name: arguments[each.name] for each in fields(cls)})

    def check(self) -> None:
        if self.concurrency < 1:
            raise ValueError("concurrency must be 1 or more")
        if not (self.drain_timeout or 0) >= 0:  # This also refuses NaN.
            raise ValueError("drain_timeout must be 0 or more seconds")
        if not 0 <= (self.retry_after or 0) <= MAX_RETRY_AFTER:  # The board would say so only once a job has failed.
            raise ValueError(f"retry_after must be from 0 to {MAX_RETRY_AFTER} seconds")
        check_input_type(self.input)
        check_hidden(self.hidden)
        check_retry_for(self.retry_for, self.max_attempts, self.retry_after)


def check_function(function: Callable[..., object]) -> None:
    """Refuse a job that cannot be called, because it would park every item of the queue."""
    if hasattr(function, "__wrapped__"):  # A decorator may supply arguments that the signature still shows.
        return
    try:
        with suppress(ValueError):  # Some built-in functions have no signature.
            inspect.signature(function).bind(None)
    except TypeError as error:
        raise TypeError(f"a job is a function of one argument, its lease or its batch of leases: {error}") from None


def check_retry_for(seconds: float | None, max_attempts: int | None, retry_after: float | None) -> None:
    if seconds is None:
        return
    is_number = isinstance(seconds, Real) and not isinstance(seconds, bool)
    if not (is_number and 0 <= seconds <= MAX_RETRY_FOR):
        raise ValueError(f"retry_for must be from 0 to {MAX_RETRY_FOR} seconds, as in retry_for=1800 for 30 minutes")
    if seconds and max_attempts == 1:
        raise ValueError("retry_for tries a failed item again, which max_attempts=1 forbids: leave out max_attempts")
    if seconds and retry_after is not None:
        raise ValueError("under retry_for the board chooses the pauses: leave out retry_after")


# Workers

STOP_POLL = 0.1
MAX_SLOTS = 65_536  # The board can tell only this many slots of a worker apart.
# An item with files is postponed by this long while the cluster has no attachment store. That is long enough for the
# other items to go first, and short enough not to hold up a worker that starts once there is a store.
WITHOUT_STORE_DELAY = 10.0
# So many outages may stop one item's job without using an attempt. The job may cause them, as by filling the link.
FREE_OUTAGES = 3


def is_transient(error: Error) -> bool:
    return isinstance(error, Unavailable | RateLimited) or error.code == "limit_leases"


def name_some(keys: Iterable[str]) -> str:
    names = sorted(keys)
    return ", ".join(names[:5]) + (f" and {len(names) - 5} more" if len(names) > 5 else "")


class ExplainingErrors:
    """Writes what a job raises to the log of its first attempt, and raises it as the worker must treat it.

    The log keeps the cause even where the board stores no reason, as after a cancel or with RetryAfter.
    """

    def __init__(self, holds: Sequence[Hold]) -> None:
        self._holds = holds

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        if error is None:
            return
        try:
            if isinstance(error, OSError):
                excuse_full_disk(self._holds, error)
        except NoRoomOnDisk as excuse:
            self._holds[0].log_cause(excuse)
            raise
        self._holds[0].log_cause(error)
        stop: Exception | None = error.subgroup(StopWork) if isinstance(error, ExceptionGroup) else None
        # StopWork means that the worker is at fault. Wrapped in a TaskGroup's error, it would count against the item.
        while isinstance(stop, ExceptionGroup):
            stop = stop.exceptions[0]
        if stop:
            raise stop from stop.__cause__


@contextmanager
def run_spans(pattern: str, holds: Sequence[Hold]) -> Iterator[None]:
    """Make each attempt a span in its item's trace. The job of a batch runs in none, because it serves them all."""
    spans = {hold: Span(f"run {pattern}", "CONSUMER", hold.trace, attributes_of(hold.grant)) for hold in holds}
    for hold, span in spans.items():
        hold.trace = span.context
    try:
        with spans[holds[0]].as_current() if len(holds) == 1 else outside_spans():
            yield
    finally:
        for hold, span in spans.items():
            outcome = counted_as(hold)
            span.end((hold.error_type or outcome) if outcome in ("failed", "lost") else "")


@dataclass
class BaseWorker(ABC):
    """Runs the slots of a worker, and ends their attempts. A subclass calls the user's function."""

    client: Client
    pattern: str
    options: WorkOptions
    scope: list[str] | None = field(default=None, kw_only=True)  # What a job reaches beside its own group.

    def __post_init__(self) -> None:
        self._session = self.client._session
        refuse_list(self._session, self.pattern)
        self.options.check()
        self._advisor = Advisor(self._session, self._description(), self._own_terms())
        self._sync = Sync(self._session, self._advisor, lambda: self._stopping)
        self._idle = IdleSlots(lambda: self._stopping, self._until_stopped)
        self._max_attempts = 0  # The board settles it at the start.
        self._presence = Presence(self._session, self.pattern, lambda: self._stopping)
        self._slot_numbers = count()
        self._claims: set[Claim] = set()  # One for each slot.
        self._stopped = False
        self._error: BaseException | None = None
        self._interrupted = False
        self._told_of_disk = False
        self.signal_name = ""  # Of the signal that began the stop.
        self._lacking_store: dict[str, Object] = {}  # The items that `until_empty` has set aside, with the refusals.
        self._outage = Outage()
        self._excused: dict[str, int] = {}  # How often each item was given back after an outage of the cluster.
        self._failures = FailureLog()
        self._files = WorkerFiles(FileCache(), self.options.until_empty, lambda: self._stopping)
        self._working: dict[Claim, list[str]] = {}  # The keys of the items whose function runs.
        self._counts: Counter[str] = Counter()
        self._at_end: dict[str, int] = {}  # What `until_empty` has left in the queue, for the summary.
        self._counting = threading.Lock()
        self._has_started = False
        self._starting = asyncio.Lock()

    def _description(self) -> Object:
        return given(
            pattern=self.pattern,
            max_attempts=self.options.max_attempts,
            retry_for_ms=millis(self.options.retry_for) or None,
            until_empty=bool(self.options.until_empty),
        )

    def _own_terms(self) -> Object:
        return given(ttl_ms=millis(self.options.ttl), time_limit_ms=limit_millis(self.options.time_limit))

    @property
    def _stopping(self) -> bool:
        return self._stopped or (self.options.stop is not None and self.options.stop.is_set())

    async def run(self) -> WorkSummary:
        concurrency = self.options.concurrency
        self._presence.policy = given(
            slots=min(concurrency, MAX_SLOTS),
            retry_for_ms=millis(self.options.retry_for) or None,
            until_empty=bool(self.options.until_empty),
            finishes_work=True,
        )
        with (
            before_sigterm(self._session.engine, self._terminate),
            draining_on_signals(self),
            self._enforcing_drain_timeout(),
            nullcontext() if self.scope is None else running_scoped(self._session),
        ):
            try:
                await self.client._run.parallel(concurrency, self._run_slot, self._interrupt)
            except BaseException as error:
                self._abandon(error)
                self._interrupted, self._error = True, error
            if self._session.engine is engine():  # A forked child leaves its parent's loops alone.
                leaving = self._session.clean_up(self._leave())
                if not isinstance(self._error, GeneratorExit):
                    await self.client._run(linger(leaving, PARTING_TIME if self._interrupted else None))
        self._failures.flush()
        self._files.cache.clear()
        summary = WorkSummary(**self._counts, **self._at_end, interrupted=bool(self.signal_name))
        if isinstance(self._error, Stuck):
            self._error.summary = summary
        if self._error:
            raise self._error
        return summary

    async def _leave(self) -> None:
        await asyncio.gather(self._session.reporter.flush(self._session.config.timeout), self._presence.close())
        await self._session.reporter.flush_counts()

    def drain(self, signal_name: str) -> None:
        self._stopped, self.signal_name = True, signal_name
        self._session.engine.loop.call_soon_threadsafe(self._tell_of_draining)

    def _tell_of_draining(self) -> None:
        keys = name_some(chain(*self._working.copy().values()))
        when = f" once it has finished {keys}: a second signal gives that work back" if keys else ""
        log.warning("the worker got %s, and stops%s", self.signal_name, when)

    def cut_short(self) -> None:
        self._interrupted = True
        self._session.clean_up(self._stop_jobs("a second signal has come"))

    @contextmanager
    def _enforcing_drain_timeout(self) -> Iterator[None]:
        async def enforce(timeout: float | None) -> None:
            if timeout is None:
                return
            while not self._stopping:
                await asyncio.sleep(STOP_POLL)
            await asyncio.sleep(timeout)
            await self._stop_jobs(f"the drain_timeout of {timeout:g} s is over")

        enforcer = asyncio.run_coroutine_threadsafe(enforce(self.options.drain_timeout), self._session.engine.loop)
        try:
            yield
        finally:
            enforcer.cancel()

    async def _stop_jobs(self, why: str) -> None:
        """Tell the running jobs to stop, and give back the items of those that still run after GRACE.

        If a job does stop, its slot gives the items back.
        """
        if not (working := self._working.copy()):
            return
        self._interrupted = True
        log.warning("%s, so the worker stops its jobs and gives back %s", why, name_some(chain(*working.values())))
        for hold in [hold for claim in working for hold in claim.holds]:
            await hold.stop_job()
        await asyncio.sleep(GRACE)
        for claim in self._working.copy():
            self._session.clean_up(claim.abandon(StopWork(why)))

    def _terminate(self) -> Coro[None]:
        self._stopped = True
        return self._give_all_back(StopWork("the worker got SIGTERM, and gave the item back"))

    async def _give_all_back(self, cause: BaseException) -> None:
        """Give back the items of all slots. The slots cannot do it themselves, because their jobs may never return."""
        async with self._idle.waiting:  # The idle slots stop waiting first, or they would be granted these items.
            idle = [claim for claim in self._claims.copy() if not claim.holds]
            await asyncio.gather(*(claim.close(cause) for claim in idle))
            await asyncio.gather(*(claim.abandon(cause) for claim in self._claims.copy()))
        await self._leave()

    def _interrupt(self, error: BaseException) -> None:
        """The first Ctrl-C lets the other threads finish their items, and the second ends the wait for them."""
        if self._interrupted:
            raise error
        self._stopped = self._interrupted = True
        self._error = error
        if keys := name_some(chain(*self._working.copy().values())):
            log.warning("the worker stops once it has finished %s: press Ctrl-C again to give up that work", keys)

    def _abandon(self, cause: BaseException) -> None:
        self._stopped = True
        if working := self._working.copy():
            closing = [claim.session.clean_up(claim.abandon(cause)) for claim in working]
            log.warning("the worker gives back %s", name_some(chain(*working.values())))
            concurrent.futures.wait(closing, PARTING_TIME)

    async def _run_slot(self) -> None:
        slot = Slot(self._presence, next(self._slot_numbers))
        failures = 0
        try:
            while not self._stopping:
                done = self._counts["done"]
                try:
                    await self._run_series(slot)
                    failures = 0
                except Error as error:
                    if self._counts["done"] > done:
                        failures = 0
                    # The item was cancelled or has exceeded its time limit. The slot can claim again without a pause.
                    if isinstance(error, LeaseLost) and error.cause in HALTS:
                        log.warning("the worker gives up a job: %s", error.message)
                        continue
                    if not (is_transient(error) or isinstance(error, LeaseLost)):
                        raise
                    if not self._interrupted:
                        await self._pause(error, failures)
                    failures += 1
        except BaseException as error:
            self._stopped, self._error = True, self._error or error
            if not isinstance(error, Exception):
                raise

    async def _pause(self, error: Error, failures: int) -> None:
        log.warning("the worker continues after an error: %s", error)
        await self.client._run(asyncio.sleep(backoff(failures)))

    async def _start(self) -> None:
        async with self._starting:
            if not (self._stopping or self._has_started):
                await self._advisor.start()
                self.pattern, self._max_attempts = self._advisor.pattern, self._advisor.max_attempts
                if scope := self._scope_of_jobs():
                    await check_scope(self._session, scope)
                self._presence.set_pattern(self.pattern)
                self._has_started = True

    def _scope_of_jobs(self) -> Object | None:
        return None if self.scope is None else {"pattern": self.pattern, "scope": self.scope}

    async def _run_series(self, slot: Slot) -> None:
        run = self.client._run
        if not self._has_started:
            await run(self._start())
        claim = self._new_claim(slot)
        self._claims.add(claim)
        try:
            # If an attempt stays open, the scope gives the item back without using that attempt.
            async with claim.scope(run):
                goes_on = True
                while goes_on and not self._stopping:
                    if claim.holds:
                        goes_on = await self._work(claim)
                    else:
                        await run(self._idle.acquire(claim))
        finally:
            self._claims.discard(claim)

    @abstractmethod
    def _new_claim(self, slot: Slot) -> SlotClaim: ...

    @abstractmethod
    async def _work(self, claim: SlotClaim) -> bool:
        """Run one job on the claim's leases, and return whether the series goes on."""

    @abstractmethod
    async def _attempt_all(self, claim: SlotClaim, leases: Sequence[AsyncLease]) -> None: ...

    async def _work_on(self, claim: SlotClaim, holds: Sequence[Hold]) -> None:
        """Make the attempts of one call of the function."""
        self._working[claim] = [hold.name for hold in holds]
        for hold in holds:
            hold.workspace.worker, hold.workspace.hidden = self._files, self.options.hidden
            hold.scope = self._scope_of_jobs()
            at_limit = self._max_attempts and hold.grant["attempt"] >= self._max_attempts
            hold.worker_limit = bool(at_limit or self.options.retry_for)
        loss = None
        try:
            try:
                with run_spans(self.pattern, holds) if is_tracing() else nullcontext():
                    await self._attempt_all(claim, [AsyncLease(hold, self.client) for hold in holds])
            except LeaseLost as error:  # As at a time limit.
                loss = error
            for hold in holds:
                if counted_as(hold) == "failed":
                    await store_failed(hold, self.client._run, self.options.keep_failed)
            if loss:
                raise loss
        finally:
            self._advisor.note_job_end()
            del self._working[claim]
            tell_of_overdue(holds)
            for hold in holds:
                self._clean_up_after(claim, hold)

    def _clean_up_after(self, claim: SlotClaim, hold: Hold) -> None:
        hold.close()
        if hold.ended != "postponed":
            self._lacking_store.pop(hold.name, None)
        if self._excused and hold.ended == "done":
            self._excused.pop(hold.name, None)
        if hold.ended == "done" and hold.grant.get("previous"):
            hold.kept_output().remove()  # What an earlier attempt has kept is stored now, or outdated.
        if hold.attempt_log.keeps_output and _kept.is_full():
            full = f"{_kept.root()} is full of output that could not be stored: remove what you do not need"
            self._stopped, self._error = True, self._error or StopWork(full)
        if hold.workspace.close():
            hold.remove_workspace()
            if hold.ended == "done" and hold.workspace.moved_files:
                self._outage = Outage()
        # A lease is `settled` once it is known to have ended on the board. Any other lease may still be in the slot's
        # loop. The claim notes that, since closing the loop could end an attempt that is meant to go on.
        if not hold.settled:
            claim.left_leases = True
            claim.needs_loop |= not (hold.ended_elsewhere or hold.halt() == "cancelled")
        with self._counting:
            self._counts[counted_as(hold)] += 1

    def _claims_with_completion(self, claim: SlotClaim) -> bool:
        """Whether a completion should also claim the next item.

        It should not if a job has acted as an agent in the slot's loop, because the next job then needs a new loop.
        Nor should it while large transfers wait for their turn. It would wait behind the other slots' downloads, and
        its lease would need renewals meanwhile.
        """
        is_last_in_loop = self._stopping or claim.was_agent
        return not (is_last_in_loop or claim.is_batch or self._session.window.has_waiting_requests)

    async def _until_stopped(self) -> None:
        """Return when the worker stops. Meanwhile, ask the board why it is idle, and whether its queue has ended."""
        while not self._stopping:
            await asyncio.sleep(STOP_POLL)
            if self._working:
                continue
            set_aside = self._lacking_store.copy()
            try:
                if end := await self._advisor.check_for_end(len(set_aside)):
                    self._stop_at(end, set_aside)
            except (Unavailable, RateLimited):  # The claim that runs at the same time reports an outage.
                pass
            except Error:
                if self.options.until_empty:  # Any other worker only misses a notice.
                    raise

    def _stop_at(self, end: Object, set_aside: Mapping[str, Object]) -> None:
        queue, error = Queue.parse(end["queue"]), None
        if end["verdict"] == "needs_store":
            problem = set_aside[min(set_aside)]
            message = f"the files of {name_some(set_aside)} wait for a store: {problem['message']}"
            error = StuckWithoutStore(queue.json | problem | {"message": message})
        else:
            self._at_end = {"cancelled_in_queue": queue.counts["cancelled"], "for_others": queue.for_others}
        stuck = Stuck(queue.json | end["stuck"] | {"code": "stuck"}) if "stuck" in end else None
        self._stopped, self._error = True, self._error or error or stuck

    def _parse_input(self, lease: AsyncLease) -> None:
        if self.options.input is not None:
            lease._hold.parsed_input = (parse_input(self.options.input, lease.input),)

    async def _end_without_job(self, lease: AsyncLease) -> bool:
        """End the attempt if its job need not run, or must not because its budget is spent.

        Return whether it has ended.
        """
        grant = lease._hold.grant
        was_tried = grant.get("previous") or lease.key in self._lacking_store
        if was_tried and await self._store_kept_output(lease):
            return True
        # With finish_only, the budget is spent, and the board has granted the item only to store finished work.
        if not grant.get("finish_only"):
            return False
        await lease._finish(release_until_budget(lease._held.attempt_log), "postponed")
        return True

    async def _store_kept_output(self, lease: AsyncLease) -> bool:
        """Complete the item with an earlier attempt's output, if this machine has kept that and it can now be stored.

        Return whether the attempt has ended, which it also has if it was postponed or has failed.
        """
        hold, space = lease._held, lease._held.workspace
        if not (found := await find_kept_output(hold, self.client._run)):
            # If the item's files have lacked a store before, running the job would cost money and fail in the same way.
            if problem := self._lacking_store.get(lease.key):
                await self._postpone(lease, WITHOUT_STORE_DELAY, Error(problem))
            return problem is not None
        place, completion = found
        space.outputs = place.files
        try:
            await lease.complete(**completion)
        except (Error, OSError, ValueError) as error:
            if (delay := postponement(error)) is not None:
                await self._postpone(lease, delay, error)
                return True
            is_full = isinstance(error, Error) and error.code == "limit_board_bytes"
            if is_full and not self.options.until_empty:
                await self._postpone(lease, FILES_RETRY_AFTER, error)
                return True
            if is_full or isinstance(error, LeaseLost | Unavailable | RateLimited):
                raise
            # The kept output cannot be stored. A spent budget forbids running the job again, and hidden files need only
            # a worker with the option for them.
            is_unfit = error is hold.unfit_files or error is hold.oversized
            if isinstance(error, HiddenFiles) or (is_unfit and hold.grant.get("finish_only")):
                await self._fail(lease, error)
                return True
            lease.progress(f"the job runs again, because its earlier output still cannot be stored: {error}")
            space.outputs, space.unstored, space.sent = None, None, False
            hold.attempt_log.keeps_output = False
            return False
        self._outage = Outage()
        return True

    async def _deliver(self, claim: SlotClaim, lease: AsyncLease, result: Any) -> None:
        """Complete the item with the job's result. If that cannot be stored, fail or postpone the attempt instead."""
        hold = lease._held
        try:
            if not hold.ended:
                await self._complete(claim, hold, {"result": result})
        except (TypeError, ValueError, RecursionError, OSError) as error:  # The result is not JSON, or a file is unfit.
            await self._fail(lease, error)
        except LeaseLost:
            if not hold.ended_elsewhere:
                raise
        except Error as error:
            if error.code == "limit_board_bytes" and self.options.until_empty:
                raise
            if (delay := postponement(error)) is not None:
                hold.remember_cause(error)
                return await self._postpone(lease, delay, error)
            if error is not hold.unfit_files and (is_transient(error) or error.code == "limit_board_bytes"):
                raise
            await self._fail(lease, error)

    async def _complete(self, claim: SlotClaim, hold: Hold, completion: Object) -> None:
        try:
            files = await store_outputs(hold, self.client._run, completion)
            try:
                await self._send_result(claim, hold, completion | files)
            except Error as error:
                await keep_refused(hold, self.client._run, error, completion)
                raise
        except Exception as error:
            hold.note_rejection(error)
            raise

    async def _send_result(self, claim: SlotClaim, hold: Hold, completion: Object) -> None:
        """Keep trying while the lease lives, because giving up would throw finished work away."""
        run, path, body = self.client._run, f"claims/{hold.grant['lease']}/complete", hold.encode_result(completion)
        failures = 0
        while True:
            request = Request("POST", path, body, items=int(self._claims_with_completion(claim)))
            try:
                return await run.run(run.errand(claim.complete(hold, request)))
            except Error as error:
                waits_for_room = error.code == "limit_board_bytes" and not self.options.until_empty
                if not (is_transient(error) or waits_for_room) or self._gives_up_on(hold):
                    raise
                await self._pause(error, failures)
                failures += 1

    def _gives_up_on(self, hold: Hold) -> bool:
        return self._stopping or hold.final_loss() is not None

    async def _end_patiently(self, hold: Hold, end: Callable[[], Awaitable[object]]) -> None:
        """Keep trying while the lease lives, or an outage would decide whether the attempt counts."""
        for failures in count():
            try:
                await end()
                return
            except Error as error:
                if not is_transient(error) or self._gives_up_on(hold):
                    raise
                await self._pause(error, failures)

    def _tell_of_disk(self, lease: AsyncLease, cause: BaseException) -> None:
        if disk_limit_of(cause) and not self._told_of_disk:
            self._told_of_disk = True
            log.warning("%s and items like it are left to other workers, and use no attempt: %s", lease.key, cause)

    async def _postpone(self, lease: AsyncLease, delay: float, cause: BaseException) -> None:
        self._tell_of_disk(lease, cause)
        if isinstance(cause, NoRoomOnDisk):
            self._files.cache.clear()
        if isinstance(cause, Error) and lacks_store(cause) and self.options.until_empty:
            if not self._lacking_store:
                log.warning("the worker sets items with files aside, and finishes the others: %s", cause)
            self._lacking_store[lease.key] = cause.json
            delay = WITHOUT_STORE_DELAY
        elif holds_up_files(cause):
            delay = max(delay, self._outage.delay(lease._held, cause))
        hold = lease._held
        hold.check_may_end()
        if not hold.ended:
            release = release_for(hold.attempt_log, cause, delay)
            await self._end_patiently(hold, partial(lease._finish, release, "postponed"))

    async def _fail(self, lease: AsyncLease, error: BaseException, shared: bool = False) -> None:
        """Fail the attempt, or give its item back if an outage has stopped the job.

        A `shared` error has ended a whole batch, so it does not show that this item is hopeless.
        """
        hold = lease._held
        hold.check_may_end()
        if hold.ended and is_clean_exit(error):
            return
        if self._is_excused(hold, error):
            await self._end_patiently(hold, partial(lease.release, refund=True))
            self._excused[hold.name] = self._excused.get(hold.name, 0) + 1
            log.warning("%s is given back, because its job ended after an outage: %s", hold.name, describe(error))
            return
        try:
            if not hold.ended:
                await self._end_patiently(hold, partial(self._send_failure, lease, error, shared))
        finally:
            self._log_failure(lease, error)

    def _is_excused(self, hold: Hold, error: BaseException) -> bool:
        """Whether the lease has run out by this client's clock, and that may be why the job has failed."""
        if not hold.loss() or hold.kind_of(error) or hold.is_unfit(error):
            return False
        return self._excused.get(hold.name, 0) < FREE_OUTAGES

    async def _send_failure(self, lease: AsyncLease, error: BaseException, shared: bool) -> None:
        oversized = error is lease._held.oversized  # Another attempt would compute the same result.
        park = oversized or lease._held.is_hopeless(error, shared) or self._is_last(lease)
        delay, kind = None if park else self.options.retry_after, lease._held.kind_of(error)
        await with_reason(error, lambda shown: lease._fail(shown, delay, park, kind))
        if oversized:
            limit = "the limit" if lease._held.workspace.sent else "max_value_bytes"
            log.warning("%s is parked: raise %s or return less, and then retry it", lease.key, limit)

    def _is_last(self, lease: AsyncLease) -> bool:
        """Under `retry_for`, only the board knows which attempt is the last."""
        return not self.options.retry_for and bool(self._max_attempts and lease.attempt >= self._max_attempts)

    def _log_failure(self, lease: AsyncLease, error: BaseException) -> None:
        self._failures.add(f"attempt {lease.attempt} at {lease.key} failed{outlook(lease._held)}", lease.key, error)


@dataclass
class Worker(BaseWorker):
    function: Callable[[AsyncLease], Awaitable[Any]]

    def _new_claim(self, slot: Slot) -> SlotClaim:
        return SlotClaim(self._sync, slot, batch_size=None)

    async def _work(self, claim: SlotClaim) -> bool:
        hold = claim.holds[0]
        if not hold.is_renewing:
            await self.client._run(hold.start())
            return True
        await self._work_on(claim, [hold])
        if claim.holds[0] is not hold:  # The completion has brought the next item.
            return True
        if goes_on := hold.settled and claim.is_reusable:
            claim.holds = []
        return goes_on

    async def _attempt_all(self, claim: SlotClaim, leases: Sequence[AsyncLease]) -> None:
        (lease,) = leases
        if await self._end_without_job(lease):
            return None
        holds = [lease._hold]
        try:
            if may_have_copy(lease._hold):
                await self.client._run(withhold_input(lease._hold))
            warn_of_inputs(holds)
            with writes_under(holds), ExplainingErrors(holds):
                self._parse_input(lease)
                if lease._may_have_files:
                    await lease.download()
                with AsAgent(claim, holds):
                    async with EndingSteps(lambda: holds, self.client._run):
                        result = await self.function(lease)
            if lease._held.is_stopped:
                lease.check()
        except StopWork:
            self._stopped = True
            raise
        except BaseException as error:
            if is_interruption(error) and not is_stray_cancellation(error):
                raise
            # The job has begun to wait for other items, and the board has already taken its item back.
            if lease._held.gate.suspended_at:
                return None
            if (delay := postponement(error)) is not None:
                return await self._postpone(lease, delay, error)
            if not ends_worker(error):
                return await self._fail(lease, error)
            self._stopped = True
            with suppress(Error):  # The caller must get its own exception.
                await self._fail(lease, error)
            raise
        await self._deliver(claim, lease, result)
