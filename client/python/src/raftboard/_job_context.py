"""Knows the job for which a function in a thread pool posts.

asyncio copies context variables to a task, but a pool gives none to its functions, and has no hook for that. So the
first job wraps `ThreadPoolExecutor.submit`. A plain thread inherits nothing, because it may serve any job later.
"""

import sys
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass
from functools import cache, wraps
from typing import Any

from ._engine import T
from ._origin import Origin, holds_behind, own_origins
from ._step_ledger import enclosing_calls


@dataclass(frozen=True)
class PlaceInJob:
    """The items that some code works on, and the steps that it runs in."""

    origins: tuple[Origin, ...] = ()
    steps: tuple[str, ...] = ()
    graph_task: str = ""
    graph_run: int = 0


_OUTSIDE = PlaceInJob()
_submitter: ContextVar[PlaceInJob] = ContextVar("raftboard_submitter", default=_OUTSIDE)


def place_of_caller() -> PlaceInJob:
    """A caller without an item of its own continues the code that submitted its function."""
    steps = tuple(call.name.text for call in enclosing_calls.get())
    if origins := own_origins():
        return PlaceInJob(origins, steps, *_graph_task())
    parent = _submitter.get()
    return PlaceInJob(parent.origins, steps or parent.steps, parent.graph_task, parent.graph_run)


def _graph_task() -> tuple[str, int]:
    """Return the running node of a LangGraph graph, and how often this attempt has run the graph's thread.

    A resumed graph skips its finished nodes, as a job skips steps. This does not import LangGraph.
    """
    if holds := [hold for hold in holds_behind() if hold.steps.has_checkpoints]:
        with suppress(KeyError, RuntimeError):
            config = sys.modules["langgraph.config"].get_config()
            thread = str(config["configurable"].get("thread_id"))
            runs = sum(hold.steps.graph_runs[thread] for hold in holds)
            return str(config["metadata"]["langgraph_checkpoint_ns"]), runs
    return "", 0


@cache
def follow_pools() -> None:
    submit: Callable[..., Future[Any]] = ThreadPoolExecutor.submit

    @wraps(submit)
    def submit_with_note(
        pool: ThreadPoolExecutor, function: Callable[..., T], /, *args: Any, **options: Any
    ) -> Future[T]:
        parent = place_of_caller()
        pickles_function = type(pool).__name__ == "InterpreterPoolExecutor"
        if not parent.origins or pickles_function:
            return submit(pool, function, *args, **options)

        def run(*args: Any, **options: Any) -> T:
            token = _submitter.set(parent)
            try:
                return function(*args, **options)
            finally:
                _submitter.reset(token)

        return submit(pool, run, *args, **options)

    ThreadPoolExecutor.submit = submit_with_note  # type: ignore[method-assign, assignment]
