"""Knows the job for which a thread posts.

asyncio copies context variables to a task, but Python gives none to a thread or to the functions of a pool, and has
no hook for that. So the first job wraps `Thread.start` and `ThreadPoolExecutor.submit`. The wrappers only take a note.
"""

import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, wraps
from typing import Any
from weakref import ref

from ._engine import T
from ._origin import Origin, holds_behind, own_origins
from ._step_ledger import enclosing_calls


@dataclass(frozen=True)
class PlaceInJob:
    """The items that some code works on, and the steps that it runs in."""

    weak_origins: tuple[ref[Origin], ...] = ()  # A thread may outlive the job, and must not keep its client alive.
    steps: tuple[str, ...] = ()
    graph_task: str = ""

    def origins(self) -> tuple[Origin, ...]:
        return tuple(origin for weak in self.weak_origins if (origin := weak()))


_OUTSIDE = PlaceInJob()
_NOTE = "_raftboard_parent"  # An attribute of the thread.


def place_of_caller() -> PlaceInJob:
    """A caller without an item of its own continues the code that started its thread, or submitted its function."""
    steps = tuple(call.name.text for call in enclosing_calls.get())
    if origins := own_origins():
        return PlaceInJob(tuple(map(ref, origins)), steps, _graph_task())
    parent = getattr(threading.current_thread(), _NOTE, _OUTSIDE)
    return PlaceInJob(parent.weak_origins, steps or parent.steps, parent.graph_task)


def _graph_task() -> str:
    """A resumed LangGraph graph skips its finished nodes, as a job skips steps. This does not import LangGraph."""
    if any(hold.steps.has_checkpoints for hold in holds_behind()):
        with suppress(KeyError, RuntimeError):
            return str(sys.modules["langgraph.config"].get_config()["metadata"]["langgraph_checkpoint_ns"])
    return ""


@cache
def follow_threads() -> None:
    start = threading.Thread.start
    submit: Callable[..., Future[Any]] = ThreadPoolExecutor.submit

    @wraps(start)
    def start_with_note(thread: threading.Thread) -> None:
        setattr(thread, _NOTE, place_of_caller())
        start(thread)

    @wraps(submit)
    def submit_with_note(
        pool: ThreadPoolExecutor, function: Callable[..., T], /, *args: Any, **options: Any
    ) -> Future[T]:
        if type(pool).__name__ == "InterpreterPoolExecutor":  # It pickles the function.
            return submit(pool, function, *args, **options)
        parent = place_of_caller()

        def run(*args: Any, **options: Any) -> T:
            setattr(threading.current_thread(), _NOTE, parent)  # Several jobs may share the pool.
            return function(*args, **options)

        return submit(pool, run, *args, **options)

    threading.Thread.start = start_with_note  # type: ignore[method-assign, assignment]
    ThreadPoolExecutor.submit = submit_with_note  # type: ignore[method-assign, assignment]
