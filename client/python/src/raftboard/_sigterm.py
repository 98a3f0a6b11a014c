"""Delays the end of the process on SIGTERM until its workers have given their items back."""

import asyncio
import os
import signal
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager

from ._engine import PARTING_TIME, Coro, Engine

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
