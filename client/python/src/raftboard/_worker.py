"""The worker behind `work`, which claims items, runs their jobs and ends their leases.

A worker has one *slot* for each job that may run at once. A slot works in *series*: it claims an item, and each
completion claims the next one in the same request, until a completion brings no new item.

A *loop* is a session on the board, which holds a slot's leases. A *hold* is this client's record of one lease.
"""

import asyncio
import concurrent.futures
import threading
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, fields
from itertools import chain, count
from numbers import Real
from typing import Any, Generic, Protocol, Self, TypeVar

from . import _kept
from ._attachments import Outage, excusing_full_disk, find_kept_output, keeping_refused, store_failed, store_outputs
from ._causes import (
    FILES_RETRY_AFTER,
    NoRoomOnDisk,
    StopWork,
    disk_limit_of,
    ends_worker,
    holds_up_files,
    is_clean_exit,
    is_interruption,
    is_stray_cancellation,
    lacks_store,
    postponement,
)
from ._claiming import MAX_WAIT, ChainedClaim, Claim, as_agent, attempt_limit
from ._client import Client
from ._disk import Hidden, HiddenFiles, check_hidden
from ._engine import PARTING_TIME, Coro, backoff, engine, first, linger, log, now
from ._errors import HALTS, Error, LeaseLost, RateLimited, Unavailable, UnknownOutcome
from ._holding import Hold, release_for, release_until_budget, warn_of_inputs, with_reason
from ._job_context import writes_under
from ._lease import AsyncLease
from ._patterns import may_name_queue, may_overlap, queue_pattern, warn_of_nested
from ._presence import Presence, Slot
from ._records import Object, given, millis
from ._request import Request, get
from ._rules import Queue, count_again_in
from ._step_ending import ending_steps
from ._stopping import GRACE, before_sigterm, draining_on_signals
from ._summary import Stuck, StuckWithoutStore, WorkSummary, counted_as, stranded_in, stuck_error
from ._triggers import TriggerWait
from ._worker_log import FailureLog, IdleWait, outlook, tell_of_overdue, warn_of_hard_limits
from ._workspace import FileCache, WorkerFiles

C = TypeVar("C", bound=Claim)


# Options

MAX_RETRY_FOR = 86_400


class Flag(Protocol):
    """An Event of threading, asyncio or multiprocessing."""

    def is_set(self) -> bool: ...


@dataclass(frozen=True, kw_only=True)
class WorkOptions:
    """The options that `work` and `work_batch` share, on Board and on AsyncBoard. `AsyncBoard.work` explains each."""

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
        return cls(**{field.name: arguments[field.name] for field in fields(cls)})

    def check(self) -> None:
        if self.concurrency < 1:
            raise ValueError("concurrency must be 1 or more")
        if not (self.drain_timeout or 0) >= 0:  # This also refuses NaN.
            raise ValueError("drain_timeout must be 0 or more seconds")
        check_hidden(self.hidden)
        check_retry_for(self.retry_for, self.max_attempts, self.retry_after)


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
DEFAULT_ATTEMPTS = 3
# An item with files is postponed by this long while the cluster has no attachment store. That is long enough for the
# other items to go first, and short enough not to hold up a worker that starts once there is a store.
WITHOUT_STORE_DELAY = 10.0


def is_transient(error: Error) -> bool:
    return isinstance(error, Unavailable | RateLimited) or error.code == "limit_leases"


def name_some(keys: Iterable[str]) -> str:
    names = sorted(keys)
    return ", ".join(names[:5]) + (f" and {len(names) - 5} more" if len(names) > 5 else "")


@contextmanager
def logging_cause(hold: Hold) -> Iterator[None]:
    """Write what a job raises to the attempt's log, and raise it again.

    The log keeps the cause even where the board stores no reason, as after a cancel or with RetryAfter.
    """
    try:
        yield
    except BaseException as error:
        hold.log_cause(error)
        stop: Exception | None = error.subgroup(StopWork) if isinstance(error, ExceptionGroup) else None
        # StopWork means that the worker is at fault. Wrapped in a TaskGroup's error, it would count against the item.
        while isinstance(stop, ExceptionGroup):
            stop = stop.exceptions[0]
        if stop:
            raise stop from stop.__cause__
        raise


@dataclass
class BaseWorker(ABC, Generic[C]):
    """Runs the slots of a worker, and ends their attempts. A subclass calls the user's function."""

    client: Client
    pattern: str
    options: WorkOptions

    def __post_init__(self) -> None:
        self._session = self.client._session
        self._max_attempts = self.options.max_attempts  # `_read_schema` may put a default in place of None.
        self._presence = Presence(self._session, self.pattern, lambda: self._stopping)
        self._slot_numbers = count()
        self._claims: set[Claim] = set()  # One for each slot.
        self._stopped = False
        self._error: BaseException | None = None
        self._interrupted = False
        # Each of these warnings is given at most once.
        self._checked_for_nested = self._told_of_disk = False
        self.signal_name = ""  # Of the signal that began the stop.
        self._lacking_store: dict[str, Object] = {}  # The items that `until_empty` has set aside, with the refusals.
        self._outage = Outage()
        self._failures = FailureLog()
        self._files = WorkerFiles(FileCache(), self.options.until_empty, lambda: self._stopping)
        self._triggers = TriggerWait(self.pattern)
        self._idle = IdleWait(self._session, self.pattern)
        self._working: dict[Claim, list[str]] = {}  # The keys of the items whose function runs.
        self._counts: Counter[str] = Counter()
        self._at_end: dict[str, int] = {}  # What `until_empty` has left in the queue, for the summary.
        self._counting = threading.Lock()
        self._needs_schema = bool(self.options.retry_for) or self._max_attempts is None
        self._needs_schema |= may_name_queue(self._session, self.pattern)
        self._reading_schema = asyncio.Lock()
        # A board limits the number of waiting requests. So only the idle slot that has this lock waits at the board.
        self._idle_wait = asyncio.Lock()

    @property
    def _stopping(self) -> bool:
        return self._stopped or (self.options.stop is not None and self.options.stop.is_set())

    async def run(self) -> WorkSummary:
        self.options.check()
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
        async with self._idle_wait:  # The idle slots stop waiting first, or they would be granted these items.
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
                try:
                    await self._run_series(slot)
                    failures = 0
                except Error as error:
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

    async def _read_schema(self) -> None:
        """Settle the pattern and the attempt limit. The default limit is never below that of a namespace."""
        async with self._reading_schema:
            if self._stopping or not self._needs_schema:
                return
            self.pattern = await queue_pattern(self._session, self.pattern)
            self._presence.set_pattern(self.pattern)
            self._triggers, self._idle = TriggerWait(self.pattern), IdleWait(self._session, self.pattern)
            namespaces = (await self._session.send(get("schema")))["namespaces"]
            reached = [space for space in namespaces if may_overlap(self.pattern, space["pattern"])]
            if self._max_attempts is None:
                self._max_attempts = max([DEFAULT_ATTEMPTS, *(space.get("max_attempts", 0) for space in reached)])
            if self.options.retry_for:
                warn_of_hard_limits(self.options.retry_for, reached, self._session.config.board)
            self._needs_schema = False

    async def _run_series(self, slot: Slot) -> None:
        """Claim, and work for as long as each completion brings more."""
        if self._needs_schema:
            await self.client._run(self._read_schema())
        limit = (self._max_attempts or None) if self.options.retry_for else attempt_limit(self._max_attempts)
        claim = self._new_claim(
            {
                "next": self.pattern,
                "ttl_ms": millis(self.options.ttl),
                "max_attempts": limit,
                "time_limit_ms": millis(self.options.time_limit) or None,
            }
        )
        claim.slot = slot
        self._claims.add(claim)
        try:
            # If `_work_through` leaves an attempt open, the scope gives the item back without using that attempt.
            async with claim.scope(self.client._run):
                await self.client._run(self._acquire(claim))
                await self._work_through(claim)
        finally:
            self._claims.discard(claim)

    @abstractmethod
    def _new_claim(self, body: Object) -> C: ...

    @abstractmethod
    async def _work_through(self, claim: C) -> None: ...

    @contextmanager
    def _working_on(self, claim: Claim, holds: Sequence[Hold]) -> Iterator[None]:
        """Wrap one call of the function. Afterwards, clean up after its leases and count how each has ended."""
        self._working[claim] = [hold.name for hold in holds]
        for hold in holds:
            hold.workspace.worker, hold.workspace.hidden = self._files, self.options.hidden
            hold.board_retries = bool(self.options.retry_for)
            at_limit = self._max_attempts and hold.grant["attempt"] >= self._max_attempts
            hold.worker_limit = bool(at_limit or self.options.retry_for)
        try:
            yield
        finally:
            self._idle.restart()
            del self._working[claim]
            tell_of_overdue(holds)
            for hold in holds:
                hold.close()
                if hold.ended != "postponed":
                    self._lacking_store.pop(hold.name, None)
                if hold.ended == "done" and hold.grant.get("previous"):
                    hold.kept_output().remove()  # What an earlier attempt has kept is stored now, or outdated.
                if hold.attempt_log.keeps_output and _kept.is_full():
                    full = f"{_kept.root()} is full of output that could not be stored: remove what you do not need"
                    self._stopped, self._error = True, self._error or StopWork(full)
                if hold.workspace.close():
                    hold.remove_workspace()
                    if hold.ended == "done" and hold.workspace.moved_files:
                        self._outage = Outage()
                # A lease is `settled` once it is known to have ended on the board. Any other lease may still be in the
                # slot's loop. The claim notes that, since closing the loop could end an attempt that is meant to go on.
                claim.left_leases |= not hold.settled
                claim.needs_loop |= not (hold.settled or hold.ended_elsewhere or hold.halt() == "cancelled")
                if hold.ended == "done":
                    self._presence.note_success(hold.slot)
            with self._counting:
                self._counts.update(map(counted_as, holds))

    def _claims_with_completion(self, claim: Claim) -> bool:
        """Whether a completion should also claim the next item.

        It should not if a job has acted as an agent in the slot's loop, because the next job then needs a new loop.
        """
        return not (self._stopping or claim.was_agent)

    async def _acquire(self, claim: Claim) -> None:
        if not self._stopping:
            await claim.acquire()
        if not (claim.holds or claim.pauses_slot):
            async with self._idle_wait:
                if not self._stopping:
                    await first(claim.acquire(MAX_WAIT), self._until_stopped())
        # The board has passed over this slot. The slot pauses outside the lock, so that another can wait for an item.
        if claim.slot and claim.pauses_slot:
            await self._presence.log_reason_for_waiting(claim.answer, claim.slot.number)
            await first(claim.pause(), self._until_stopped())

    async def _until_stopped(self) -> None:
        """Return when the worker stops. With `until_empty`, count the queue meanwhile, and stop when it is empty."""
        count_at = 0.0
        while not self._stopping:
            await asyncio.sleep(STOP_POLL)
            if not self._checked_for_nested:
                had_job = bool(self._working or self._counts)
                await warn_of_nested(
                    self.client._session, self.pattern, found_any=had_job, waits=not self.options.until_empty
                )
                self._checked_for_nested = True
            if self.options.until_empty and now() >= count_at:
                began = now()
                # The claim that runs at the same time reports an outage.
                with suppress(Unavailable, RateLimited):
                    await self._stop_if_empty()
                count_at = now() + count_again_in(now() - began)

    async def _stop_if_empty(self) -> None:
        queue = Queue.parse(await self.client._session.send(get("queue", pattern=self.pattern)))
        # The worker goes on if more items may come, or if some are left that it could take. It cannot take those that
        # are assigned to others, or those that are stranded because no worker's disk can hold their files.
        if queue.left > queue.for_others + stranded_in(queue) or queue.open:
            self._stop_if_rest_lacks_store(queue)
            waits_for_others = queue.counts["held"] and not self._working
            if waits_for_others:
                await self._idle.explain()
            return self._triggers.explain(queue)
        self._triggers.note_feeders(await self._triggers.count(self._session.send))
        self._stopped = True
        has_seen_items = self._working or self._counts or any(queue.counts.values())
        if not has_seen_items:
            log.warning("no item matches %s, so the worker has done nothing", self.pattern)
        self._at_end = {"cancelled_in_queue": queue.counts["cancelled"], "for_others": queue.for_others}
        if queue.counts["parked"] or queue.stuck or stranded_in(queue):
            self._error = self._error or stuck_error(self.pattern, queue)

    def _stop_if_rest_lacks_store(self, queue: Queue) -> None:
        """Stop with an error if only items are left whose files need a store, which the cluster lacks."""
        set_aside = self._lacking_store.copy()
        unblocked = sum(queue.counts[status] for status in ("ready", "delayed", "held")) - queue.for_others
        if set_aside and unblocked <= len(set_aside) + stranded_in(queue) and not queue.open:
            problem = set_aside[min(set_aside)]
            message = f"the files of {name_some(set_aside)} wait for a store: {problem['message']}"
            self._stopped = True
            self._error = self._error or StuckWithoutStore(queue.json | problem | {"message": message})

    async def _end_without_job(self, lease: AsyncLease) -> bool:
        """End the attempt if its job need not run, or must not because its budget is spent.

        Return whether it has ended.
        """
        if await self._store_kept_output(lease):
            return True
        # With finish_only, the budget is spent, and the board has granted the item only to store finished work.
        if not lease._held.grant.get("finish_only"):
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

    @asynccontextmanager
    async def _storing_failed(self, holds: Sequence[Hold]) -> AsyncIterator[None]:
        """After the block, store the output directories of failed jobs if `keep_failed` asks for that."""
        loss = None
        try:
            yield
        except LeaseLost as error:  # As at a time limit.
            loss = error
        for hold in holds:
            if counted_as(hold) == "failed":
                await store_failed(hold, self.client._run, self.options.keep_failed)
        if loss:
            raise loss

    async def _deliver(self, claim: ChainedClaim, lease: AsyncLease, result: Any) -> None:
        """Complete the item with the job's result. If that cannot be stored, fail or postpone the attempt instead."""
        try:
            if not lease._held.ended:
                with lease._held.handing_in():
                    await self._complete(claim, lease, result)
        except (TypeError, ValueError, RecursionError, OSError) as error:  # The result is not JSON, or a file is unfit.
            await self._fail(lease, error)
        except LeaseLost:
            if not lease._held.ended_elsewhere:
                raise
        except Error as error:
            if error.code == "limit_board_bytes" and self.options.until_empty:
                raise
            if (delay := postponement(error)) is not None:
                lease._held.remember_cause(error)
                return await self._postpone(lease, delay, error)
            if error is not lease._held.unfit_files and (is_transient(error) or error.code == "limit_board_bytes"):
                raise
            await self._fail(lease, error)

    async def _complete(self, claim: ChainedClaim, lease: AsyncLease, result: Any) -> None:
        files = await store_outputs(lease._held, self.client._run, {"result": result})
        async with keeping_refused(lease._held, self.client._run, {"result": result}):
            await self._send_result(claim, lease, result, files)

    async def _send_result(self, claim: ChainedClaim, lease: AsyncLease, result: Any, files: Object) -> None:
        """Keep trying while the lease lives, because giving up would throw finished work away."""
        key, failures = None, 0
        while True:
            if key is None:  # A repeat under the same idempotency key must keep its body.
                # While large transfers wait for their turn, the completion claims no next item. With a claim, it would
                # wait behind the other slots' downloads, and its lease would need renewals meanwhile.
                chains = self._claims_with_completion(claim) and not claim.session.window.has_waiting_requests
                body = lease._held.encode_result({"result": result} | files | (given(**claim.body) if chains else {}))
            try:
                request = Request("POST", f"claims/{lease.handle}/complete", body, key=key)
                await self.client._run(claim.complete(request))
                return
            except Error as error:
                full = error.code == "limit_board_bytes" and not self.options.until_empty
                may_pass = is_transient(error) or full
                if not may_pass or lease._held.final_loss() or self._stopping:
                    raise
                # After an unknown outcome, repeat that request under its key. After a full board, make a new request.
                if isinstance(error, UnknownOutcome):
                    key = error.idempotency_key
                elif full:
                    key = None
                await self._pause(error, failures)
                failures += 1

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
        lease.check()
        if not lease._held.ended:
            await lease._finish(release_for(lease._held.attempt_log, cause, delay), "postponed")

    async def _fail(self, lease: AsyncLease, error: BaseException, shared: bool = False) -> None:
        """Fail the attempt.

        A `shared` error has ended a whole batch, so it does not show that this item is hopeless.
        """
        lease.check()
        if lease._held.ended and is_clean_exit(error):
            return
        try:
            if not lease._held.ended:
                await self._send_failure(lease, error, shared)
        finally:
            self._log_failure(lease, error)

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
class Worker(BaseWorker[ChainedClaim]):
    function: Callable[[AsyncLease], Awaitable[Any]]

    def _new_claim(self, body: Object) -> ChainedClaim:
        return ChainedClaim(self.client._session, **body)

    async def _work_through(self, claim: ChainedClaim) -> None:
        run = self.client._run
        while claim.holds and not self._stopping:
            hold = claim.holds[0]
            with self._working_on(claim, [hold]):
                if not await self._end_without_job(lease := AsyncLease(hold, self.client)):
                    async with self._storing_failed([hold]):
                        await self._attempt(claim, lease)
            # The series ends if no completion has brought a next item. If the board has refused the claim for one,
            # the next series gets that refusal.
            if claim.holds[0] is hold:
                return
            if not claim.holds[0].is_renewing:
                await run(claim.holds[0].start())

    async def _attempt(self, claim: ChainedClaim, lease: AsyncLease) -> None:
        try:
            warn_of_inputs([lease._held])
            with writes_under([lease._held]), logging_cause(lease._held), excusing_full_disk([lease._held]):
                if lease._may_have_files:
                    await lease.download()
                with as_agent(claim, [lease._held]):
                    async with ending_steps(lambda: [lease._held], self.client._run):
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
