"""Context variables that reach tasks and copied contexts, but that a new thread does not inherit.

On free-threaded Python, a thread begins with a copy of its starter's context. A pool's thread would thus work for ever
for the job, step and lock in which the pool happened to start it. With these variables it begins outside all of them,
as it does on any other Python.
"""

import sys
import threading
from collections.abc import Callable
from contextvars import ContextVar, Token
from functools import partial
from typing import Generic, TypeVar

T = TypeVar("T")

_THREADS_INHERIT = bool(getattr(sys.flags, "thread_inherit_context", False))

_clearers: list[Callable[[], object]] = []
_probe: ContextVar[None] = ContextVar("raftboard_probe")
_thread = threading.local()


class Variable(Generic[T]):
    def __init__(self, name: str, default: T) -> None:
        self._variable = ContextVar(name, default=default)
        self.reset = self._variable.reset
        _clearers.append(partial(self._variable.set, default))

    def get(self) -> T:
        forget_inherited()
        return self._variable.get()

    def set(self, value: T) -> Token[T]:
        forget_inherited()
        return self._variable.set(value)


def forget_inherited() -> None:
    """Clear what this thread has inherited. Call it before copying the context, since a copy counts as deliberate."""
    if _THREADS_INHERIT and not hasattr(_thread, "is_cleared") and _runs_in_first_context():
        _thread.is_cleared = True
        for clear in _clearers:
            clear()


def _runs_in_first_context() -> bool:
    """Whether the caller runs in the context with which its thread began.

    Python has no public way to get that context or the current one. But a variable that is set now shows in the first
    only if both are the same.
    """
    first = getattr(threading.current_thread(), "_context", None)
    if first is None:
        return False
    token = _probe.set(None)
    is_current = _probe in first
    _probe.reset(token)
    return is_current
