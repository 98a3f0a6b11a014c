"""Stops a worker's job when its item is cancelled or its time limit is over."""

import asyncio
import contextvars
import queue
import sys
import threading
import time
import traceback
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, Protocol

from ._causes import Interrupted, StopWork, is_interruption, job_frames
from ._engine import T, log, now
from ._origin import carried_over
from ._session import Session

GRACE = 1.0  # How long a blocking job has to notice that its lease is lost, before the worker goes on without it.
CLOCK_TICK = time.get_clock_info("monotonic").resolution  # A timer may run so much too early: 16 ms on Windows.


class Held(Protocol):
    """What a job works under: one lease, or those of a batch."""

    session: Session
    limit_at: float
    halted: Future[None]

    @property
    def name(self) -> str: ...

    def time_left(self) -> float | None: ...

    async def give_up(self) -> None: ...


async def run_until_halted(job: Awaitable[Any], hold: Held) -> Any:
    """Await a job, and cancel it when it must stop."""

    def halt(_: object) -> None:
        if running and not limit.expired():
            limit.reschedule(0)

    running = True
    left = hold.time_left()
    async with asyncio.timeout(None if left is None else left + CLOCK_TICK) as limit:
        halted = asyncio.wrap_future(hold.halted)
        halted.add_done_callback(halt)
        try:
            return await job
        finally:
            running = False
            halted.cancel()


class _JobThread(threading.Thread):
    """Runs the jobs that are put into `jobs`, until it gets None."""

    def __init__(self, context: contextvars.Context) -> None:
        super().__init__(target=context.run, args=[self._serve], name="raftboard-job", daemon=True)
        self.jobs: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()

    def _serve(self) -> None:
        with suppress(KeyboardInterrupt, Interrupted):  # An interruption may come just after the job has ended.
            while job := self.jobs.get():
                job()

    def interrupt(self, kind: type[BaseException]) -> None:
        """Raise an exception in the job, which would otherwise go on while another worker has its item.

        The job gets the exception once its current call returns. Only CPython can do this. In other interpreters, the
        job only finds that its lease is lost.
        """
        with suppress(ImportError, AttributeError):
            import ctypes

            ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(self.ident or 0), ctypes.py_object(kind))

    def stack(self) -> str:
        frame = sys._current_frames().get(self.ident or 0)
        return "".join(job_frames(traceback.extract_stack(frame)).format()).rstrip() if frame else ""


class JobThreads:
    """Runs blocking jobs in threads. Python cannot interrupt a call, so a thread that does not stop is left behind."""

    def __init__(self, interrupt: bool) -> None:
        self._interrupt = interrupt
        self._context = contextvars.copy_context()
        self._idle: queue.SimpleQueue[_JobThread] = queue.SimpleQueue()
        self._closed = False

    def run(self, job: Callable[[], T], hold: Held) -> T:
        """Run a job in another thread and return its result.

        Raise TimeoutError if the job had to be interrupted, or if its thread was left behind.
        """
        outcome: Future[T] = Future()
        # This queue only wakes the waits below. An Event would not do, because Ctrl-C could leave its lock held.
        news: queue.SimpleQueue[object] = queue.SimpleQueue()

        def call() -> None:
            try:
                outcome.set_result(job())
            except BaseException as error:
                if not outcome.done():  # An interruption may come while the result is being set.
                    outcome.set_exception(error)

        outcome.add_done_callback(news.put)
        hold.halted.add_done_callback(news.put)
        thread = self._take()
        try:
            thread.jobs.put(carried_over(call))
            while not (outcome.done() or hold.halted.done()) and (left := hold.limit_at - now()) > 0:
                with suppress(queue.Empty):
                    news.get(timeout=min(left, 1))  # On Windows, Ctrl-C does not end a wait.
            # If the job still runs now, it has been halted or has reached its time limit.
            if interrupted := self._interrupt and not outcome.done():
                thread.interrupt(Interrupted)
            deadline = now() + GRACE
            while not outcome.done() and (left := deadline - now()) > 0:
                with suppress(queue.Empty):
                    news.get(timeout=left)
        except BaseException as error:
            if is_interruption(error):
                hold.session.clean_up(hold.give_up())
            if not outcome.done():
                thread.interrupt(KeyboardInterrupt if isinstance(error, KeyboardInterrupt) else SystemExit)
            thread.jobs.put(None)
            raise
        if not outcome.done():
            thread.jobs.put(None)
            log.warning("the job of %s does not stop, so the worker leaves its thread behind", hold.name)
            late = TimeoutError("the job did not stop in time")
            late.add_note(f"It is here:\n{thread.stack()}")  # A note goes only to the log.
            raise late
        if interrupted:  # The exception may still be on its way, and must not hit the next job.
            thread.jobs.put(None)
            raise TimeoutError("the worker has interrupted the job") from outcome.exception()
        self._idle.put(thread)
        # A second Ctrl-C ends `work` before its jobs, so `close` may have run already. Then this thread must end too.
        if self._closed:
            self.close()
        return outcome.result()

    def close(self) -> None:
        self._closed = True
        with suppress(queue.Empty):
            while True:
                self._idle.get_nowait().jobs.put(None)

    def _take(self) -> _JobThread:
        """Threads are reused, because a job may keep a connection in a thread-local variable."""
        with suppress(queue.Empty):
            return self._idle.get_nowait()
        thread = _JobThread(self._context.copy())
        try:
            thread.start()
        except RuntimeError as error:
            raise StopWork(f"{error}: give the job's calls a timeout, so that hung threads end") from error
        return thread
