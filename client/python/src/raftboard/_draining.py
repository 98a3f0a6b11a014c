"""Makes SIGTERM and Ctrl-C drain workers: they finish their jobs, and claim no more.

A second signal has its usual effect.
"""

import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from types import FrameType
from typing import Protocol

from . import _sigterm
from ._engine import engine, log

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
            elif self.previous is not _sigterm.handle_sigterm:  # _sigterm.handle_sigterm gives the items back itself.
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
    return not is_of_asyncio_run and handler not in (signal.default_int_handler, _sigterm.handle_sigterm)


@contextmanager
def draining_on_signals(worker: Draining) -> Iterator[None]:
    """Make signals drain the worker during the block. Use this inside `_sigterm.before_sigterm`.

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
    _sigterm.restore_sigterm()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_draining_workers)
