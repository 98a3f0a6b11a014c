"""What one attempt knows about its calls of `step`. Any thread may use it."""

import asyncio
import os
import re
import threading
from collections import Counter
from concurrent.futures import Future
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from ._engine import Coro, now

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


@dataclass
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


@dataclass(eq=False)
class StepCall:
    """One call of `lease.step`."""

    name: StepName
    started: bool = False  # Its function has been called.
    orphan: asyncio.Task[Any] | None = None  # The task in which the call goes on after its caller was cancelled.
    ended: Future[None] = field(default_factory=Future)


enclosing_calls: ContextVar[tuple[StepCall, ...]] = ContextVar("raftboard_steps", default=())


class StepLedger:
    def __init__(self) -> None:
        self.fatal: Exception | None = None  # An error that parks the item, even if the job catches it.
        self.closed = False  # The attempt is ending or has ended, so no step may start.
        self.failures = 0  # How many steps that ran in a task of their own have raised.
        self.entered = 0  # How many calls of `step` have begun.
        self.not_begun: dict[Coro[Any], str] = {}  # The calls that nobody has awaited yet, each with a description.
        self.resumed = False  # This attempt has skipped a step, because an earlier attempt had stored it.
        self.has_checkpoints = False  # A graph stores its nodes as steps.
        self.graph_runs: Counter[str] = Counter()  # By the id of the graph's thread.
        # This is true while the item can have no stored step that this client does not know. For that, the item must
        # have had none when the worker claimed it. The job also must not have read the lease's handle, with which
        # another process could store one.
        self.knows_all = False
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
        call.ended.set_running_or_notify_cancel()  # No waiter can cancel it.
        return call

    def leave(self, call: StepCall, *, returned: bool) -> None:
        with self._lock:
            call.name.under_way -= 1
            call.name.returned |= returned
            self._calls.remove(call)
        call.ended.set_result(None)

    def is_known_new(self, name: StepName) -> bool:
        """Whether a step can run without first asking the board for its stored result.

        That is so if the board would neither have a result, nor refuse the name or the lease.
        """
        is_new = self.knows_all and self._forks == _forks and name.calls == 1
        is_valid = bool(_NAME.fullmatch(name.text)) and len(name.text.encode()) <= MAX_NAME_BYTES
        return is_new and is_valid and now() - self.confirmed_at < CONFIRMED_FOR

    def running(self) -> list[StepCall]:
        with self._lock:
            return [call for call in self._calls if call.started]

    def is_first_time(self, topic: object) -> bool:
        """Return True only the first time for each topic, so that a loop does not repeat a warning."""
        with self._lock:
            is_new = topic not in self._topics
            self._topics.add(topic)
        return is_new
