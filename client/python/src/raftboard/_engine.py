"""The engine, which is the background thread that does all network I/O, and the two ways to wait for it.

Every public method is written once, as a coroutine that runs in the caller's thread and awaits only its Runner. The
Runner for asyncio suspends that coroutine while the engine works. The BlockingRunner blocks the thread instead and
never suspends, so `drive` can run the same coroutine without an event loop. User code never runs on the engine, and
so cannot hold up a lease's renewal.
"""

import asyncio
import atexit
import concurrent.futures
import logging
import os
import random
import selectors
import signal
import socket
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Coroutine
from contextlib import suppress
from contextvars import copy_context
from functools import partial
from typing import Any, Generic, TypeVar, cast

from ._variables import forget_inherited

T = TypeVar("T")
Coro = Coroutine[Any, Any, T]

PARTING_TIME = 3.0  # How long a caller that is leaving waits for its clean-up.
SIGNAL_POLL = 0.25

log = logging.getLogger("raftboard")
_jitter = random.SystemRandom()  # The program's seeded random numbers stay untouched.


def _choose_clock() -> Callable[[], float]:
    """A monotonic clock that, where possible, also counts the time for which the machine slept."""
    if sys.platform == "win32":
        return time.monotonic
    if sys.platform == "darwin":
        return partial(time.clock_gettime, time.CLOCK_MONOTONIC)
    return partial(time.clock_gettime, time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic


now = _choose_clock()


def backoff(failures: int) -> float:
    return min(0.05 * 2.0 ** min(failures, 5), 1.0) * _jitter.uniform(0.5, 1)


def in_thread(function: Callable[[], T]) -> asyncio.Future[T]:
    """Run a function in a new thread. asyncio.to_thread would refuse to do that once the main thread has ended."""
    future: concurrent.futures.Future[T] = concurrent.futures.Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(function())
        except Exception as error:
            future.set_exception(error)

    try:
        threading.Thread(target=run, name="raftboard-call", daemon=True).start()
    except RuntimeError:  # From 3.12 on, Python starts no thread while it exits.
        run()
    return asyncio.wrap_future(future)


def _new_loop() -> asyncio.AbstractEventLoop:
    if sys.platform == "win32":
        # A new loop in the main thread takes over the descriptor through which signals wake a loop. Ctrl-C would then
        # no longer wake the program's own loop, so the descriptor is restored afterwards.
        is_main = threading.current_thread() is threading.main_thread()
        wakeup = signal.set_wakeup_fd(-1) if is_main else -1
        loop = asyncio.ProactorEventLoop()  # The program's policy may choose a loop that takes only 512 sockets.
        if is_main:
            signal.set_wakeup_fd(wakeup)
        loop.set_exception_handler(_log_unless_closing)
        return loop
    # A forked child would share an epoll set with its parent, and could remove the parent's sockets from it.
    polls = hasattr(selectors, "PollSelector")
    return asyncio.SelectorEventLoop(selectors.PollSelector()) if polls else asyncio.new_event_loop()


def _log_unless_closing(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """Log an error of the loop, except that asyncio on Windows fails to shut down a socket after the peer's reset.

    That error does no harm, because the request on that socket is repeated anyway.
    """
    if not (isinstance(context.get("exception"), OSError) and "_call_connection_lost" in context["message"]):
        loop.default_exception_handler(context)


def _addresses(host: Any, port: Any, **options: int) -> list[Any]:
    found = socket.getaddrinfo(host, port, **options)
    # Nodes listen on 127.0.0.1 by default, and Windows needs up to two seconds to give up on ::1.
    if sys.platform == "win32" and host == "localhost":
        return sorted(found, key=lambda address: address[0] != socket.AF_INET)
    return found


class Errand(Generic[T]):
    """A coroutine that a caller has handed to the engine.

    The caller waits for `done`, which is a future of its own event loop, or a lock that it has acquired once already.
    """

    __slots__ = ("context", "done", "engine", "is_lasting", "is_over", "task", "work")

    def __init__(self, work: Coro[T], done: "asyncio.Future[None] | threading.Lock", is_lasting: bool) -> None:
        self.work, self.done, self.is_lasting = work, done, is_lasting
        self.engine, self.context = engine(), copy_context()
        self.task: asyncio.Task[T] | None = None
        self.is_over = False

    def result(self) -> T:
        assert self.task
        return self.task.result()

    def cancel(self) -> None:
        if not self.is_over:
            self.engine.after_errands(self._cancel)

    def _cancel(self) -> None:
        if self.task:
            self.task.cancel()

    async def linger(self, timeout: float) -> None:
        """Wait on the engine for the errand, without ever cancelling it."""
        if self.task:
            await asyncio.wait([self.task], timeout=timeout)


def _wake_all(futures: list[asyncio.Future[None]]) -> None:
    for future in futures:
        if not future.done():
            future.set_result(None)


class Engine:
    """An event loop on a daemon thread. A process has one.

    Waking another thread costs more than most errands do. So one wake-up takes all errands that have come meanwhile,
    and one wake-up of a caller's event loop returns all that have ended together.
    """

    def __init__(self) -> None:
        self.cleanups: set[concurrent.futures.Future[Any]] = set()
        self.lasting: set[asyncio.Task[Any]] = set()  # The errands that the process waits for briefly when it exits.
        self._errands: deque[Errand[Any]] = deque()
        self._is_woken = threading.Lock()  # A flag. Nobody waits for it, because a signal handler may make a call.
        self._ended: dict[asyncio.AbstractEventLoop, list[asyncio.Future[None]]] = {}
        self._lookups: dict[str, asyncio.Future[Any]] = {}
        self.loop = _new_loop()
        self.loop.getaddrinfo = self._resolve  # type: ignore[method-assign]
        threading.Thread(target=self.loop.run_forever, name="raftboard", daemon=True).start()

    async def _resolve(self, host: Any, port: Any, **options: int) -> Any:
        """Look up a host. Callers share a running lookup, so a hung name server costs only one thread for each name."""
        name = f"{host}:{port}"
        if name not in self._lookups:
            self._lookups[name] = in_thread(partial(_addresses, host, port, **options))
            # Reading the exception keeps asyncio from logging one that came too late for every caller.
            self._lookups[name].add_done_callback(lambda _: self._lookups.pop(name).exception())
        return await asyncio.shield(self._lookups[name])

    def start(self, errand: Errand[Any]) -> None:
        self._errands.append(errand)
        if self._is_woken.acquire(blocking=False):
            self.loop.call_soon_threadsafe(self._start_errands)

    def after_errands(self, function: Callable[[], object] | None = None) -> None:
        """Start the errands so far, even if a signal has interrupted the thread that was to wake the engine."""
        self.loop.call_soon_threadsafe(self._start_errands)
        if function:
            self.loop.call_soon_threadsafe(function)

    def _start_errands(self) -> None:
        if self._is_woken.locked():
            self._is_woken.release()
        while self._errands:
            errand = self._errands.popleft()
            errand.task = task = self.loop.create_task(errand.work, context=errand.context)
            task.add_done_callback(partial(self._end, errand))
            if errand.is_lasting:
                self.lasting.add(task)

    def _end(self, errand: Errand[Any], task: asyncio.Task[Any]) -> None:
        errand.is_over = True
        self.lasting.discard(task)
        if not task.cancelled():
            task.exception()  # Reading it keeps asyncio from logging one whose caller has left.
        if not isinstance(done := errand.done, asyncio.Future):
            return done.release()
        if not self._ended:
            self.loop.call_soon(self._wake_callers)
        self._ended.setdefault(done.get_loop(), []).append(done)

    def _wake_callers(self) -> None:
        ended, self._ended = self._ended, {}
        for loop, futures in ended.items():
            with suppress(RuntimeError):  # The caller's loop is closed.
                loop.call_soon_threadsafe(_wake_all, futures)

    def clean_up(self, work: Coro[T]) -> concurrent.futures.Future[T]:
        """Start work that must outlive its caller. The process waits briefly for it when it exits."""
        self.after_errands()  # It must see what its caller's earlier calls have begun.
        future = asyncio.run_coroutine_threadsafe(work, self.loop)
        self.cleanups.add(future)
        future.add_done_callback(self.cleanups.discard)
        return future


_lock = threading.Lock()
_engine: Engine | None = None


def engine() -> Engine:
    global _engine
    if _engine:
        return _engine
    with _lock:
        _engine = _engine or Engine()
        return _engine


def _after_fork() -> None:
    global _lock, _engine
    if _engine:  # The parent's tasks never finish here, and that is no error.
        _engine.loop.set_exception_handler(lambda loop, context: None)
    _lock, _engine = threading.Lock(), None


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


@atexit.register
def _finish_cleanups() -> None:
    if _engine:
        if lasting := _engine.lasting.copy():
            _engine.clean_up(asyncio.wait(lasting))
        concurrent.futures.wait(_engine.cleanups.copy(), PARTING_TIME)


async def first(*rivals: Coro[T]) -> T:
    """Return the result of the coroutine that ends first, after the others have been cancelled."""
    tasks = [asyncio.create_task(rival) for rival in rivals]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        return next(task for task in tasks if task.done()).result()
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def linger(future: concurrent.futures.Future[Any], timeout: float | None) -> None:
    """Wait for a clean-up without ever cancelling it."""
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout):
            await asyncio.shield(asyncio.wrap_future(future))


class Runner:
    """Waits for the engine under asyncio."""

    async def __call__(self, work: Coro[T]) -> T:
        errand = self.errand(work)
        try:
            return await self.run(errand)
        finally:
            errand.cancel()  # A cancellation or Ctrl-C ends the request too.

    def errand(self, work: Coro[T], *, is_lasting: bool = False) -> Errand[T]:
        return Errand(work, asyncio.get_running_loop().create_future(), is_lasting)

    async def run(self, errand: Errand[T]) -> T:
        """Start an errand and wait for it, without ever cancelling it."""
        errand.engine.start(errand)
        await cast("asyncio.Future[None]", errand.done)
        return errand.result()

    async def wait_for(self, future: concurrent.futures.Future[T]) -> T:
        """Wait for work that the engine already runs, without ever cancelling it."""
        return await asyncio.shield(asyncio.wrap_future(future))

    async def let_others_run(self) -> None:
        await asyncio.sleep(0)

    async def compute(self, function: Callable[..., T], *arguments: Any) -> T:
        """Run a long computation without blocking an event loop."""
        return await in_thread(partial(function, *arguments))

    async def parallel(
        self, count: int, job: Callable[[], Coro[None]], interrupted: Callable[[BaseException], None]
    ) -> None:
        """Run `job` `count` times side by side.

        Only BlockingRunner uses `interrupted`. It cannot cancel its threads, so it passes an exception such as
        KeyboardInterrupt to that function, and goes on waiting for the threads unless the function raises.
        """
        async with asyncio.TaskGroup() as group:
            for _ in range(count):
                group.create_task(job())


def _may_miss_signal() -> bool:
    """A signal that comes just before a wait does not end it, and on Windows no signal does.

    Such a thread waits in short slices, between which Python can run the signal's handler.
    """
    return sys.platform == "win32" or threading.current_thread() is threading.main_thread()


class BlockingRunner(Runner):
    """Waits for the engine by blocking the calling thread."""

    def errand(self, work: Coro[T], *, is_lasting: bool = False) -> Errand[T]:
        done = threading.Lock()
        done.acquire()
        return Errand(work, done, is_lasting)

    async def run(self, errand: Errand[T]) -> T:
        errand.engine.start(errand)
        done, timeout = cast("threading.Lock", errand.done), SIGNAL_POLL if _may_miss_signal() else -1
        while not done.acquire(timeout=timeout):
            if not errand.task:
                errand.engine.after_errands()
        return errand.result()

    async def wait_for(self, future: concurrent.futures.Future[T]) -> T:
        while _may_miss_signal() and not future.done():
            with suppress(TimeoutError):
                future.exception(SIGNAL_POLL)
        return future.result()

    async def let_others_run(self) -> None:
        """Other threads run without being given a chance."""

    async def compute(self, function: Callable[..., T], *arguments: Any) -> T:
        return function(*arguments)

    async def parallel(
        self, count: int, job: Callable[[], Coro[None]], interrupted: Callable[[BaseException], None]
    ) -> None:
        def run(ended: threading.Event) -> None:
            try:
                drive(job())
            finally:
                ended.set()

        # Each thread sets an event when it ends. Thread.join would not do: once a join has been interrupted, Python
        # considers the thread ended although it still runs.
        ends = []
        try:
            for _ in range(count - 1):
                threading.Thread(target=run, args=[ended := threading.Event()], daemon=True).start()
                ends.append(ended)
            await job()
        except BaseException as error:
            interrupted(error)
        while ends:
            try:
                if ends[-1].wait(1):  # On Windows, Ctrl-C does not end a wait.
                    ends.pop()
            except BaseException as error:
                interrupted(error)


def drive(work: Coro[T]) -> T:
    """Run a coroutine that awaits only a BlockingRunner."""
    forget_inherited()  # The engine gets a copy of this context.
    try:
        work.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    work.close()
    raise TypeError("Board cannot wait for a coroutine: use connect_async()")
