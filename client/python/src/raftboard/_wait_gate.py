"""Keeps the steps and posts of an attempt from running while one of its waits begins.

A wait may give the item back, which would cut a running step or post short. So the wait shuts this gate, lets the
running calls finish, and holds new ones back until it has its answer. Any thread may use the gate.
"""

import asyncio
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from typing import Any

from ._causes import Suspended
from ._engine import Runner


class WaitGate:
    def __init__(self, key: str) -> None:
        self.suspended_at = ""  # The name of the wait that has ended the attempt.
        self.one_wait_at_a_time = asyncio.Lock()  # Overlapping waits go one after the other.
        self.failed_calls = 0
        self.answered: list[str] = []  # The names of the waits for items whose answer this attempt has got.
        # The name of each wait that was called and is not over, even if nobody awaits it.
        self.unfinished: dict[object, object] = {}
        self._key = key
        self._running: set[object] = set()
        self._held_back: dict[object, Future[None]] = {}
        self._is_shut = self._admits_while_busy = False
        self._names: set[str] = set()  # The names of all waits that this attempt has begun.
        self._under_way: dict[str, bool] = {}  # For each wait, whether it is a sleep.
        self._lock = threading.RLock()  # A signal handler may post.

    def raise_if_suspended(self) -> None:
        if self.suspended_at:
            _excuse_current_task()
            raise Suspended(self._key, self.suspended_at)

    async def enter(self, call: object, run: Runner, *, is_inside_step: bool) -> None:
        """Let a step or a post begin. Call `leave` afterwards, also if this raises."""
        admission: Future[None] | None = None
        with self._lock:
            # Even a shut gate admits a call that a running step may be waiting for. That is a call from inside a step,
            # or any call after `admit_while_busy`.
            may_slip_in = self._running and (is_inside_step or self._admits_while_busy)
            if self._is_shut and not may_slip_in:
                admission = self._held_back[call] = Future()
            else:
                self._running.add(call)
        if admission:
            await run.wait_for(admission)
        self.raise_if_suspended()

    def leave(self, call: object, *, failed: bool) -> None:
        with self._lock:
            self.failed_calls += failed
            self._running.discard(call)
            self._held_back.pop(call, None)

    @property
    def is_busy(self) -> bool:
        """Whether a step or a post runs. While the gate is shut, this stays false once it has become false."""
        with self._lock:
            return bool(self._running)

    @contextmanager
    def shut(self) -> Iterator[None]:
        with self._lock:
            self._is_shut = True
        try:
            yield
        finally:
            with self._lock:
                self._is_shut = self._admits_while_busy = False
                self._admit_all()

    def admit_while_busy(self) -> None:
        """Admit calls for as long as others run, because a running step may be waiting for a held-back call."""
        with self._lock:
            self._admits_while_busy = True
            self._admit_all()

    def _admit_all(self) -> None:
        admitted, self._held_back = self._held_back, {}
        self._running.update(admitted)
        for admission in admitted.values():
            admission.set_result(None)

    def begin_wait(self, name: str, *, is_sleep: bool) -> str:
        """Record that a wait is under way until `end_wait`, and return "".

        If the wait conflicts with another wait of the attempt, return the problem instead.
        """
        with self._lock:
            if name in self._names:
                return (
                    "has been used in this attempt: give each wait its own name, in a loop with its index, "
                    "or raise raftboard.RetryAfter(seconds) to poll"
                )
            for other, other_is_sleep in self._under_way.items():
                if is_sleep or other_is_sleep:
                    return f"overlaps {other!r}, but a sleep must run alone: to limit a wait, pass timeout= to wait_for"
            self._names.add(name)
            self._under_way[name] = is_sleep
            return ""

    def end_wait(self, name: str) -> None:
        with self._lock:
            del self._under_way[name]


def _excuse_current_task() -> None:
    """Keep asyncio from logging this task's Suspended as an error. A suspended job no longer awaits its other tasks."""
    with suppress(RuntimeError):  # This thread has no event loop.
        if task := asyncio.current_task():
            # Remove the callback first, so that it is there only once. A worker runs many jobs in the same task.
            task.remove_done_callback(_retrieve_exception)
            task.add_done_callback(_retrieve_exception)


def _retrieve_exception(task: asyncio.Task[Any]) -> None:
    if not task.cancelled():
        task.exception()
