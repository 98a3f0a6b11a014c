"""Runs the workers of a test until nothing more can happen, and hands the test what its jobs raise.

The workers are the ordinary ones. This module only wraps their functions, watches the board, and stops them.
"""

import asyncio
import concurrent.futures
import inspect
import threading
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial, wraps
from typing import Any

from ._blocking import Board
from ._board import AsyncBoard
from ._causes import is_interruption, is_stray_cancellation, is_suspension, postponement
from ._engine import BlockingRunner, now
from ._errors import Error, LeaseLost
from ._lease import ItemGrant
from ._patterns import queue_pattern
from ._records import Object
from ._request import get
from ._summary import WorkSummary
from ._test_node import CALLER

LOOK_EVERY = 0.01
IDLE_LIMIT = 30.0  # For so long an item may be due while no job runs and the board does not change.
DRAIN_TIME = 1.0  # After a job's exception, the other jobs get so long to finish.
# One call ends so many pauses between the attempts at an item, and then leaves it delayed. Under `retry_for` an item
# that always fails would never be parked, because a pause that is cut short does not count.
MAX_SKIPPED_PAUSES = 20
HELD_BACK = ("paused", "limited", "budget")  # The rows of `why` that say that a rule stops a ready item.

Tolerated = type[BaseException] | tuple[type[BaseException], ...]
Running = asyncio.Task[WorkSummary] | concurrent.futures.Future[WorkSummary]


class JobFailed(AssertionError):
    """An attempt has failed, or an item was parked, although its job has raised nothing.

    That happens if the input does not fit, the result is not JSON, the time limit is over, or the job calls `fail`.
    """

    def __init__(self, key: str, reason: str) -> None:
        super().__init__(key, reason)
        self.key, self.reason = key, reason

    def __str__(self) -> str:
        return f"{self.key} failed: {self.reason}"


@dataclass(frozen=True)
class AddedWorker:
    pattern: str
    function: Callable[..., Any]
    tolerate: Tolerated
    options: dict[str, Any]

    def __post_init__(self) -> None:
        if own := self.options.keys() & {"stop", "until_empty"}:
            raise TypeError(f"run_jobs stops the worker itself: leave out {', '.join(own)}")
        if not callable(self.function):
            raise TypeError("add_worker takes a pattern and then a function, as in add_worker('emails', send)")


def _has_failed(row: Object) -> bool:
    return row["state"] == "parked" or row.get("ended_by") in ("failed", "time_limit")


def _reason_of(row: Object) -> str:
    return str(row.get("reason") or row.get("ended_by", "parked"))


class JobRun:
    """One call of `run_jobs`."""

    def __init__(self, board: AsyncBoard, workers: Sequence[AddedWorker]) -> None:
        self._board, self._workers = board, workers
        self._stop = threading.Event()
        self._errors: list[BaseException] = []
        self._jobs: list[ItemGrant] = []  # The leases of the functions that run now.
        self._latest: dict[str, ItemGrant] = {}  # By key.
        # The failures that are no news, by key and generation: a job has raised them, or they came before this run.
        self._known: set[tuple[str, int]] = set()
        self._skipped_pauses: Counter[str] = Counter()
        self._due = ""  # Why the last look at the board did not end the run.

    async def run(self) -> None:
        board = self._board
        queues = [(await board._run(queue_pattern(board._session, each.pattern)), each) for each in self._workers]
        for pattern, _ in queues:
            rows = [row async for row in items(board, pattern, "ready", "delayed", "parked")]
            self._known |= {(row["key"], row["generation"]) for row in rows if _has_failed(row)}
        running = [self._start(worker) for worker in self._workers]
        try:
            await self._watch(queues, running)
        except asyncio.CancelledError:
            for worker in running:
                worker.cancel()
            raise
        finally:
            self._stop.set()
            while not all(worker.done() for worker in running):
                await self._pause()
        self._raise_what_happened(running)

    def _raise_what_happened(self, running: Sequence[Running]) -> None:
        errors = [*self._errors, *filter(None, (worker.exception() for worker in running))]
        if errors:
            for other in errors[1:]:
                if other is not errors[0]:
                    errors[0].add_note(f"meanwhile there was also {other!r}")
            raise errors[0]
        if any(worker.result().interrupted for worker in running):  # The worker has taken the signal for itself.
            raise KeyboardInterrupt

    async def _pause(self) -> None:
        await self._board._run(asyncio.sleep(LOOK_EVERY))

    # The workers

    def _start(self, worker: AddedWorker) -> Running:
        is_blocking = isinstance(self._board._run, BlockingRunner)
        client = Board._sharing(self._board, self._board._run) if is_blocking else self._board
        method: Callable[..., Any] = client.work_batch if "size" in worker.options else client.work
        options = {"drain_timeout": DRAIN_TIME, "stop": self._stop} | worker.options
        work = partial(method, worker.pattern, self._wrap(worker, is_blocking), **options)

        async def work_async() -> WorkSummary:
            summary: WorkSummary = await work()
            return summary

        if not is_blocking:
            return asyncio.create_task(work_async())
        ended: concurrent.futures.Future[WorkSummary] = concurrent.futures.Future()
        ended.set_running_or_notify_cancel()

        def work_in_thread() -> None:
            try:
                ended.set_result(work())
            except BaseException as error:
                ended.set_exception(error)

        threading.Thread(target=copy_context().run, args=[work_in_thread], daemon=True).start()
        return ended

    def _wrap(self, worker: AddedWorker, is_blocking: bool) -> Callable[..., Any]:
        async def awaited(given: Any, result: Awaitable[Any]) -> Any:
            with self._observing(worker, given):
                return await result

        @wraps(worker.function)
        def job(given: Any) -> Any:
            with self._observing(worker, given):
                result = worker.function(given)
            # A function of the wrong kind gets the worker's own explanation.
            return awaited(given, result) if inspect.isawaitable(result) and not is_blocking else result

        return job

    @contextmanager
    def _observing(self, worker: AddedWorker, given: ItemGrant | Sequence[ItemGrant]) -> Iterator[None]:
        """Note an exception of the job, and let it go on to the worker, which ends the attempt as it always does."""
        leases = [given] if isinstance(given, ItemGrant) else given
        self._latest.update({lease.key: lease for lease in leases})
        self._jobs.append(leases[0])
        try:
            yield
        except BaseException as error:
            if _is_failure(error):
                self._known.update([(lease.key, lease.generation) for lease in leases])
                self._report(worker, error, f"raised by attempt {leases[0].attempt} at {leases[0].key}")
            raise
        finally:
            self._jobs.remove(leases[0])
            if leases[0].overdue:  # The board may grant the item again before the next look at it.
                self._report_once(worker, leases[0].key, leases[0].generation, "the time limit is over")

    def _report(self, worker: AddedWorker, error: BaseException, note: str = "") -> None:
        if _is_tolerated(error, worker.tolerate):
            return
        if note:
            error.add_note(note)
        self._errors.append(error)
        self._stop.set()

    def _report_once(self, worker: AddedWorker, key: str, generation: int, reason: str) -> None:
        if (key, generation) not in self._known:
            self._known.add((key, generation))
            self._report(worker, JobFailed(key, reason))

    # The board

    async def _watch(self, queues: Sequence[tuple[str, AddedWorker]], running: Sequence[Running]) -> None:
        """Return if a whole look at the board, during which it has not changed, finds nothing to do."""
        rev, changed_at = await self._rev(), now()
        while not (self._stop.is_set() or any(worker.done() for worker in running)):
            await self._pause()
            self._due = ""
            for pattern, worker in queues:
                await self._look_at(pattern, worker)
            rev_before, rev = rev, await self._rev()
            if rev != rev_before or any(not lease.lost for lease in self._jobs.copy()):
                changed_at = now()
            elif not self._due:
                return
            elif now() - changed_at > IDLE_LIMIT:
                self._errors.append(TimeoutError(f"no job has run for {IDLE_LIMIT:g} s, although {self._due}"))
                return

    async def _rev(self) -> int:
        """A read of a queue waits for a large change, which takes several commits, to be complete."""
        return int((await self._board.request("GET", "queue", pattern="**"))["rev"])

    async def _look_at(self, pattern: str, worker: AddedWorker) -> None:
        async for row in items(self._board, pattern, "held", "delayed", "parked"):
            key = row["key"]
            if row["state"] == "held":
                if self._is_at_work(row):
                    self._due = f"{key} is held: see board.request('GET', 'why/{key}')"
            elif _has_failed(row):
                await self._after_failure(row, worker)
        if not self._due:
            await self._look_at_ready(pattern, worker)

    def _is_at_work(self, row: Object) -> bool:
        """Only the test can end a lease that it has claimed itself, or that a job has detached."""
        lease = self._latest.get(row["key"])
        if lease and lease.generation == row["generation"]:
            return lease._hold.ended != "detached"
        return "process" in row.get("running", {})

    async def _after_failure(self, row: Object, worker: AddedWorker) -> None:
        key = row["key"]
        self._report_once(worker, key, row["generation"], _reason_of(row))
        if row["state"] == "free" and self._skipped_pauses[key] < MAX_SKIPPED_PAUSES and not self._stop.is_set():
            self._skipped_pauses[key] += 1
            self._due = f"{key} waits for its next attempt"
            await end_delay(self._board, key)

    async def _look_at_ready(self, pattern: str, worker: AddedWorker) -> None:
        async for row in items(self._board, pattern, "ready"):
            if _has_failed(row):  # No pause follows a time limit.
                self._report_once(worker, row["key"], row["generation"], _reason_of(row))
            if row.get("question") or row.get("for", CALLER) != CALLER:
                continue
            why = (await self._board.request("GET", f"why/{row['key']}"))["rows"]
            if not any(reason["what"] in HELD_BACK for reason in why):
                self._due = f"{row['key']} is ready: " + "; ".join(reason["about"] for reason in why)
                return


async def items(board: AsyncBoard, pattern: str, *statuses: str) -> AsyncIterator[Object]:
    for status in statuses:
        selector = {"state" if status in ("held", "parked") else "status": status}
        async for row in board._rows(get("claims", pattern=pattern, **selector), "claims"):
            yield row


async def end_delay(board: AsyncBoard, key: str) -> None:
    """Edit one key alone, since the edit of a pattern or a list spares sleeps and timeouts."""
    try:
        await board.edit(key, delay=0)
    except Error as error:
        if error.code != "wrong_state":  # Otherwise the delay has run out by itself, and a worker has taken the item.
            raise


def _is_failure(error: BaseException) -> bool:
    """Waiting, postponing and being stopped are a job's ordinary business."""
    is_stopped = isinstance(error, LeaseLost) or (is_interruption(error) and not is_stray_cancellation(error))
    return not (is_stopped or is_suspension(error) or postponement(error) is not None)


def _is_tolerated(error: BaseException, tolerated: Tolerated) -> bool:
    if isinstance(error, BaseExceptionGroup) and not isinstance(error, tolerated):
        return all(_is_tolerated(part, tolerated) for part in error.exceptions)
    return isinstance(error, tolerated)
