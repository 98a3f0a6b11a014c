"""Stops jobs and workers.

A job stops when its item is cancelled or its time limit is over. SIGTERM and Ctrl-C drain workers: they finish their
jobs, and claim no more. A second signal has its usual effect, but SIGTERM ends the process only once its workers have
given their items back.
"""

import asyncio
import contextvars
import os
import queue
import signal
import sys
import threading
import time
import traceback
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from functools import partial
from types import FrameType
from typing import Any, Protocol

from ._causes import Interrupted, StopWork, is_interruption, job_frames
from ._engine import PARTING_TIME, Coro, Engine, T, engine, log, now
from ._latch import Latch
from ._origin import carried_over
from ._session import Session
from ._spans import in_current_span
from ._variables import forget_inherited

# Stopping a job

GRACE = 1.0  # How long a blocking job has to notice that its lease is lost, before the worker goes on without it.
CLOCK_TICK = time.get_clock_info("monotonic").resolution  # A timer may run so much too early: 16 ms on Windows.


class Held(Protocol):
    """What a job works under: one lease, or those of a batch."""

    session: Session
    limit_at: float
    halted: Latch

    @property
    def name(self) -> str: ...

    def time_left(self) -> float | None: ...

    async def give_up(self) -> None: ...


async def run_until_halted(job: Awaitable[Any], hold: Held) -> Any:
    """Await a job, and cancel it when it must stop."""

    def halt() -> None:
        if running and not limit.expired():
            limit.reschedule(0)

    running = True
    left = hold.time_left()
    async with asyncio.timeout(None if left is None else left + CLOCK_TICK) as limit:
        hold.halted.when_set_on_loop(halt)
        try:
            return await job
        finally:
            running = False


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


def _await_news(news: queue.SimpleQueue[None], timeout: float) -> None:
    with suppress(queue.Empty):
        news.get(timeout=timeout)


class JobThreads:
    """Runs blocking jobs in threads. Python cannot interrupt a call, so a thread that does not stop is left behind."""

    def __init__(self, interrupt: bool) -> None:
        self._interrupt = interrupt
        forget_inherited()
        self._context = contextvars.copy_context()
        self._idle: queue.SimpleQueue[_JobThread] = queue.SimpleQueue()
        self._closed = False

    def run(self, job: Callable[[], T], hold: Held) -> T:
        """Run a job in another thread and return its result.

        Raise TimeoutError if the job had to be interrupted, or if its thread was left behind.
        """
        results: list[T] = []
        errors: list[BaseException] = []
        # This queue only wakes the waits below. An Event would not do, because Ctrl-C could leave its lock held.
        news: queue.SimpleQueue[None] = queue.SimpleQueue()

        def call() -> None:
            try:
                results.append(job())
            except BaseException as error:
                errors.append(error)
            news.put(None)

        def runs() -> bool:
            return not (results or errors)

        hold.halted.when_set(partial(news.put, None))
        thread = self._take()
        try:
            thread.jobs.put(carried_over(in_current_span(call)))
            while runs() and not hold.halted.is_set and (left := hold.limit_at - now()) > 0:
                _await_news(news, min(left, 1))  # On Windows, Ctrl-C does not end a wait.
            # If the job still runs now, it has been halted or has reached its time limit.
            if interrupted := self._interrupt and runs():
                thread.interrupt(Interrupted)
            deadline = now() + GRACE
            while runs() and (left := deadline - now()) > 0:
                _await_news(news, left)
        except BaseException as error:
            if is_interruption(error):
                hold.session.clean_up(hold.give_up())
            if runs():
                thread.interrupt(KeyboardInterrupt if isinstance(error, KeyboardInterrupt) else SystemExit)
            thread.jobs.put(None)
            raise
        if runs():
            thread.jobs.put(None)
            log.warning("the job of %s does not stop, so the worker leaves its thread behind", hold.name)
            late = TimeoutError("the job did not stop in time")
            late.add_note(f"It is here:\n{thread.stack()}")  # A note goes only to the log.
            raise late
        if interrupted:  # The exception may still be on its way, and must not hit the next job.
            thread.jobs.put(None)
            raise TimeoutError("the worker has interrupted the job") from (errors[0] if errors else None)
        self._idle.put(thread)
        # A second Ctrl-C ends `work` before its jobs, so `close` may have run already. Then this thread must end too.
        if self._closed:
            self.close()
        if results:
            return results[0]
        raise errors[0]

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


# Giving items back on SIGTERM

Parting = Callable[[], Coro[None]]  # It gives a worker's items back.

_partings: dict[object, tuple[Engine, Parting]] = {}
_parting_in_main_thread: set[object] = set()
_ending: list[Future[None]] = []  # After SIGTERM, this has the clean-up that will end the process.


@contextmanager
def before_sigterm(engine: Engine, parting: Parting) -> Iterator[None]:
    """Make SIGTERM run `parting` before the process ends, for the length of the block.

    Only the main thread can set a handler, which then serves the workers of all threads.
    """
    worker = object()
    _partings[worker] = engine, parting
    if is_main := threading.current_thread() is threading.main_thread():
        _parting_in_main_thread.add(worker)
        if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
            signal.signal(signal.SIGTERM, handle_sigterm)
    try:
        yield
    finally:
        _parting_in_main_thread.discard(worker)
        if is_main and not _parting_in_main_thread:
            restore_sigterm()
        _partings.pop(worker, None)
        if _ending:  # The program must not go on as if its work were done.
            _ending[0].result()


def handle_sigterm(*_signal_and_frame: object) -> None:
    """Handle SIGTERM: start giving the items back in the background, after which the process ends.

    This must not wait, because the code that it interrupts may hold a lock which the background thread needs.
    """
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    if workers := list(_partings.values()):
        first_engine, _ = workers[0]  # An engine is a client's background thread. One of them runs all partings.
        _ending.append(first_engine.clean_up(_part_and_die([parting() for _, parting in workers])))
    else:
        _die()


async def _part_and_die(partings: list[Coro[None]]) -> None:
    try:
        await asyncio.wait([asyncio.create_task(parting) for parting in partings], timeout=2 * PARTING_TIME)
    finally:
        _die()


def _die() -> None:
    signal.raise_signal(signal.SIGTERM)
    os._exit(128 + signal.SIGTERM)  # The first process of a container ignores a signal that has no handler.


def restore_sigterm() -> None:
    if signal.getsignal(signal.SIGTERM) is handle_sigterm:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _forget_partings() -> None:
    """A job's child, such as one of a process pool, must not give back the items of its parent."""
    for inherited in _partings, _parting_in_main_thread, _ending:
        inherited.clear()
    restore_sigterm()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_partings)


# Draining on SIGTERM and Ctrl-C

LINGER_TIME = 5.0  # If the process still runs so long after a signal has stopped its last worker, it gets a warning.


class Draining(Protocol):
    """A worker. Its methods run in a signal handler, so they must neither wait nor log."""

    signal_name: str  # The signal that has told it to drain, or "" until then.

    def drain(self, signal_name: str) -> None: ...

    def cut_short(self) -> None: ...


_draining_workers: dict[object, Draining] = {}
_draining_in_main_thread: set[object] = set()


class _Handler:
    def __init__(self, previous: Callable[[int, FrameType | None], object]) -> None:
        self.previous = previous
        self.has_told_workers = False  # On Windows, `_hear_ctrl_c` has told them of this signal already.

    def __call__(self, number: int, frame: FrameType | None) -> None:
        has_told = self.has_told_workers
        self.has_told_workers = False
        # `_hear_ctrl_c` lets a signal come here only if the previous handler must hear it.
        if has_told or self.tell_workers(number):
            self.previous(number, frame)

    def tell_workers(self, number: int) -> bool:
        """Drain each worker, or cut it short if it drains already.

        Return whether the previous handler must hear the signal too.
        """
        workers = list(_draining_workers.values())
        is_first = any(not worker.signal_name for worker in workers)
        for worker in workers:
            if not worker.signal_name:
                worker.drain(signal.Signals(number).name)
            elif self.previous is not handle_sigterm:  # handle_sigterm gives the items back itself.
                worker.cut_short()
        return not is_first or _is_programs_own(self.previous)


def _hear_ctrl_c() -> bool:
    """Tell the workers of Ctrl-C from another thread, and return True if no other handler needs to hear of it.

    On Windows, Python runs no handler while the main thread is in a call, such as a job's request to a model.
    """
    if not isinstance(handler := signal.getsignal(signal.SIGINT), _Handler):
        return False
    previous_must_hear = handler.tell_workers(signal.SIGINT)
    handler.has_told_workers = previous_must_hear  # Only in that case will the handler run for this signal.
    return not previous_must_hear


if sys.platform == "win32":
    from ._windows import CtrlCListener

    _ctrl_c = CtrlCListener(_hear_ctrl_c)


def _is_programs_own(handler: object) -> bool:
    """Whether the program itself has installed this handler, and not Python, asyncio or this package.

    Such a handler gets every signal, so that a server which runs beside the worker stops too.
    """
    is_of_asyncio_run = isinstance(handler, partial) and getattr(handler.func, "__module__", "") == "asyncio.runners"
    return not is_of_asyncio_run and handler not in (signal.default_int_handler, handle_sigterm)


@contextmanager
def draining_on_signals(worker: Draining) -> Iterator[None]:
    """Make signals drain the worker during the block. Use this inside `before_sigterm`.

    Only the main thread can set handlers, and those then serve the workers of all threads.
    """
    token = object()
    _draining_workers[token] = worker
    if is_main := threading.current_thread() is threading.main_thread():
        if not _draining_in_main_thread:
            _install_handlers()
        _draining_in_main_thread.add(token)
    try:
        yield
    finally:
        _draining_in_main_thread.discard(token)
        if is_main and not _draining_in_main_thread:
            _restore_handlers()
        _draining_workers.pop(token, None)
        if worker.signal_name and not _draining_workers:
            loop = engine().loop
            loop.call_soon_threadsafe(loop.call_later, LINGER_TIME, _warn_of_lingering, worker.signal_name)


def _warn_of_lingering(signal_name: str) -> None:
    log.warning(
        "the worker has stopped after %s, but this process still runs: "
        "when `work` returns with `interrupted` set, end your loop, servers and threads",
        signal_name,
    )


def _install_handlers() -> None:
    for number in signal.SIGTERM, signal.SIGINT:
        previous = signal.getsignal(number)
        if callable(previous) and not isinstance(previous, _Handler):  # An ignored signal stays ignored.
            signal.signal(number, _Handler(previous))
    if sys.platform == "win32":
        _ctrl_c.listen(True)


def _restore_handlers() -> None:
    if sys.platform == "win32":
        _ctrl_c.listen(False)
    for number in signal.SIGTERM, signal.SIGINT:
        if isinstance(handler := signal.getsignal(number), _Handler):
            signal.signal(number, handler.previous)


def _forget_draining_workers() -> None:
    """Remove the handlers in a process that a job has forked, so that it ends on its first signal."""
    _draining_workers.clear()
    _draining_in_main_thread.clear()
    _restore_handlers()
    restore_sigterm()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_draining_workers)
