"""Knows under which leases, and in which steps, the calling code runs.

asyncio copies context variables to a task, but a thread pool gives none to its functions, and has no hook for that. So
the first job wraps `ThreadPoolExecutor.submit`. A plain thread inherits nothing, because it may serve any job later.
"""

import sys
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, nullcontext, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from functools import cache, wraps
from typing import Any

from ._engine import T
from ._holding import Hold
from ._origin import Origin, origins_on, own_origins, working_on
from ._step_ledger import enclosing_calls


@dataclass(eq=False, kw_only=True)
class _HeldOrigin(Origin):
    """An item whose lease this process holds.

    An Origin is an item that some code works on. The other origins come from the variables of `raftboard work`.
    """

    hold: Hold


def hold_of(origin: Origin) -> Hold | None:
    return origin.hold if isinstance(origin, _HeldOrigin) else None


def writes_for(hold: Hold, *, alone: bool) -> AbstractContextManager[None]:
    """Make the calls inside the block count as work on this item."""
    board, incarnation = hold.session.config.board, hold.session.incarnation
    return working_on(_HeldOrigin(hold.name, board, incarnation, deep=hold.depth > 0, alone=alone, hold=hold))


def writes_under(holds: Sequence[Hold]) -> AbstractContextManager[None]:
    """Like `writes_for`, for the leases of a claim.

    If there are several items, the calls count as work on the one with the least depth, as they do on the board. The
    depth is how many triggers in a row have led to an item. With another choice, an item's writes would count as
    deeper only because it shared a batch with a deeper item.
    """
    hold = min((hold for hold in holds if hold.is_item), key=lambda hold: hold.depth, default=None)
    if not hold:
        return nullcontext()
    _follow_pools()
    return writes_for(hold, alone=len(holds) == 1)


def holds_behind() -> Iterator[Hold]:
    """Return the leases that the caller works under, the innermost first."""
    return filter(None, map(hold_of, own_origins()))


def current_hold(board: str, incarnation: str) -> Hold | None:
    """Return the lease of the job or the `with` block that the caller runs in. A batch has no single one."""
    return next((hold_of(origin) if origin.alone else None for origin in origins_on(board, incarnation)), None)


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
    """Return where the caller runs. In a thread pool, a function has the place of the code that submitted it."""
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
def _follow_pools() -> None:
    """Make every thread pool tell its functions who submitted them. The cache makes this run only once."""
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
