"""What one attempt knows about its calls of `step`, and the gate that holds them back. Any thread may use both."""

import asyncio
import os
import re
import threading
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any

from ._causes import Suspended
from ._engine import Coro, Runner, now
from ._latch import Latch
from ._records import Object
from ._variables import Variable

# Before a step runs, a read normally checks that the lease still holds. For so many seconds after the claim, or after a
# step was stored, that check is not needed.
CONFIRMED_FOR = 0.1
MAX_NAME_BYTES = 256

_NAME = re.compile(r"[^\x00-\x1f\x7f-\x9f\ud800-\udfff]+")
_forks = 0


def _count_fork() -> None:
    global _forks
    _forks += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_count_fork)


@dataclass(slots=True)
class StepName:
    """What the attempt has done with one name of a step."""

    text: str
    calls: int = 0
    under_way: int = 0  # How many of the calls have not ended yet.
    shared: bool = False  # Calls have used the name side by side, so no stored result could belong to all of them.
    returned: bool = False  # A call has returned a result.
    stored_here: bool = False  # This client has sent a result to the board under the name.
    forgotten: bool = False  # This client has deleted the stored result, because the name is shared.
    writing: asyncio.Lock = field(default_factory=asyncio.Lock)  # Forgetting must not overtake storing.


@dataclass(eq=False, slots=True)
class StepCall:
    """One call of `lease.step`."""

    name: StepName
    started: bool = False  # Its function has been called.
    has_result: bool = False  # Its function has returned.
    has_failed: bool = False  # It has raised, although the board may have stored its result.
    is_cut_off: bool = False  # Readers drop its pieces, because it has failed, or the job has ended without it.
    inside: tuple[str, ...] = ()  # The steps around it, the outermost first.
    is_jobs_own: bool = False  # The job's own thread or one of its tasks runs it, and no pool.
    orphan: asyncio.Task[Any] | None = None  # The task in which the call goes on after its caller was cancelled.
    ended: Latch = field(default_factory=Latch)


enclosing_calls: Variable[tuple[StepCall, ...]] = Variable("raftboard_steps", default=())


class StepLedger:
    def __init__(self) -> None:
        self.fatal: Exception | None = None  # An error that parks the item, even if the job catches it.
        self.closed = False  # The attempt is ending or has ended, so no step may start.
        self.failures = 0  # How many steps that ran in a task of their own have raised.
        self.has_failed_call = False  # Some step has raised, and may have left threads running.
        self.entered = 0  # How many calls of `step` have begun.
        self.not_begun: dict[Coro[Any], str] = {}  # The calls that nobody has awaited yet, each with a description.
        self.resumed = False  # This attempt has skipped a step, because an earlier attempt had stored it.
        self.has_checkpoints = False  # A graph stores its nodes as steps.
        # These two are about the graphs that a later attempt would resume, and go by the id of a graph's thread.
        self.graph_runs: dict[str, int] = {}  # How often the saver's `run` or `prepare` has begun each.
        # The steps around each. Only `run` sees a graph end, so any other stays here.
        self.running_graphs: dict[str, tuple[str, ...]] = {}
        # This is true while the item can have no stored step that this client does not know. For that, the worker's
        # grant must have brought all that it had. The job also must not have read the lease's handle, with which
        # another process could store one.
        self.knows_all = False
        self._granted: dict[str, Object] = {}  # The rows of the stored steps that came with the grant, by name.
        self.confirmed_at = now()  # When the board last showed that the lease holds.
        self._forks = _forks  # A later fork matters, because the child process gets the handle without reading it.
        self._names: dict[str, StepName] = {}
        self._calls: set[StepCall] = set()
        self._topics: set[object] = set()
        self._lock = threading.Lock()

    def enter(self, text: str) -> StepCall:
        with self._lock:
            name = self._names.setdefault(text, StepName(text))
            name.shared |= name.under_way > 0
            self.entered += 1
            name.calls += 1
            name.under_way += 1
            self._calls.add(call := StepCall(name))
        return call

    def leave(self, call: StepCall, *, returned: bool) -> None:
        with self._lock:
            call.name.under_way -= 1
            call.name.returned |= returned
            self._calls.remove(call)
        call.ended.set()

    def learn_all(self, rows: Iterable[Object]) -> None:
        self.knows_all = True
        for row in rows:
            self._granted[row["name"]] = row

    @property
    def is_private(self) -> bool:
        """Whether no other process can have the lease's handle."""
        return self.knows_all and self._forks == _forks

    def known_rows(self, name: StepName) -> list[Object] | None:
        """Return a step's stored result as a list of one row, or an empty list, or None if the board must be asked.

        A step runs without that question only if the board would refuse neither the name nor the lease.
        """
        if not (self.is_private and name.calls == 1):
            return None
        if row := self._granted.pop(name.text, None):
            return [row]
        is_valid = bool(_NAME.fullmatch(name.text)) and len(name.text.encode()) <= MAX_NAME_BYTES
        return [] if is_valid and now() - self.confirmed_at < CONFIRMED_FOR else None

    def owns(self, call: StepCall) -> bool:
        return self._names.get(call.name.text) is call.name

    def is_shared(self, text: str) -> bool:
        return text in self._names and self._names[text].shared

    def running(self) -> list[StepCall]:
        with self._lock:
            return [call for call in self._calls if call.started]

    def note_result(self, call: StepCall) -> None:
        with self._lock:
            call.has_result = True

    def cut_off_losers(self) -> list[str]:
        """The job has its result, so a step whose function still runs has no part in it, unless it is the caller's."""
        with self._lock:
            losers = [call for call in self._calls if not (call.has_result or call in enclosing_calls.get())]
            for call in losers:
                call.is_cut_off = True
        return [call.name.text for call in losers if call.started]

    def is_first_time(self, topic: object) -> bool:
        """Return True only the first time for each topic, so that a loop does not repeat a warning."""
        with self._lock:
            is_new = topic not in self._topics
            self._topics.add(topic)
        return is_new


# The gate


class WaitGate:
    """Keeps the steps and posts of an attempt from running while one of its waits begins.

    A wait may give the item back, which would cut a running step or post short. So the wait shuts this gate, lets the
    running calls finish, and holds new ones back until it has its answer.
    """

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
