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
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any, TypeVar, cast

from ._variables import forget_inherited

T = TypeVar("T")
Coro = Coroutine[Any, Any, T]

PARTING_TIME = 3.0  # How long a caller that is leaving waits for its clean-up.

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


class Engine:
    """An event loop on a daemon thread. A process has one."""

    def __init__(self) -> None:
        self.cleanups: set[concurrent.futures.Future[Any]] = set()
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

    def clean_up(self, work: Coro[T]) -> concurrent.futures.Future[T]:
        """Start work that must outlive its caller. The process waits briefly for it when it exits."""
        future = asyncio.run_coroutine_threadsafe(work, self.loop)
        self.cleanups.add(future)
        future.add_done_callback(self.cleanups.discard)
        return future


_lock = threading.Lock()
_engine: Engine | None = None


def engine() -> Engine:
    global _engine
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
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, engine().loop))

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


class BlockingRunner(Runner):
    """Waits for the engine by blocking the calling thread."""

    async def __call__(self, work: Coro[T]) -> T:
        future = asyncio.run_coroutine_threadsafe(work, engine().loop)
        try:
            return await self.wait_for(future)
        finally:
            future.cancel()  # Ctrl-C ends the request too.

    async def wait_for(self, future: concurrent.futures.Future[T]) -> T:
        # A signal that comes just before a wait does not end it, and on Windows no signal does. So wait in short
        # slices, between which Python can run the signal's handler.
        may_miss_signal = sys.platform == "win32" or threading.current_thread() is threading.main_thread()
        while may_miss_signal and not future.done():
            with suppress(TimeoutError):
                future.exception(0.25)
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
