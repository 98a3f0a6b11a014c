"""Knows under which leases, and in which steps, the calling code runs.

That comes from context variables, which asyncio copies to a task. They say nothing in a thread pool, and a task that
serves several jobs keeps those of its first. So a `Job` names its lease itself.
"""

import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass, field

from ._holding import Hold
from ._origin import Origin, WorkingOn, origins_on, own_origins, replacing_origins, running_origins
from ._step_ledger import StepCall, enclosing_calls


@dataclass(eq=False, kw_only=True)
class _HeldOrigin(Origin):
    """An item whose lease this process holds.

    An Origin is an item that some code works on. The other origins come from the variables of `raftboard work`.
    """

    hold: Hold
    batch: Sequence[Hold]  # It and the leases that were claimed with it.


def hold_of(origin: Origin) -> Hold | None:
    return origin.hold if isinstance(origin, _HeldOrigin) else None


def _origin_of(hold: Hold, batch: Sequence[Hold]) -> Origin:
    board, incarnation = hold.session.config.board, hold.session.incarnation
    may_be_deep = hold.depth > 0 or hold.adopted  # An adopted lease does not know its depth.
    return _HeldOrigin(hold.name, board, incarnation, deep=may_be_deep, alone=len(batch) == 1, hold=hold, batch=batch)


def writes_under(holds: Sequence[Hold]) -> AbstractContextManager[None]:
    """Make the calls inside the block count as work on the item of a claim.

    If there are several items, the calls count as work on the one with the least depth, as they do on the board. The
    depth is how many triggers in a row have led to an item. With another choice, an item's writes would count as
    deeper only because it shared a batch with a deeper item.
    """
    hold = min((hold for hold in holds if hold.is_item), key=lambda hold: hold.depth, default=None)
    return WorkingOn(_origin_of(hold, holds)) if hold else nullcontext()


def holds_behind() -> Iterator[Hold]:
    """Return the leases that the caller works under, the innermost first."""
    return filter(None, map(hold_of, own_origins()))


def current_hold(board: str, incarnation: str) -> Hold | None:
    """Return the lease of the job or the `with` block that the caller runs in. A batch has no single one."""
    return next((hold_of(origin) if origin.alone else None for origin in origins_on(board, incarnation)), None)


@dataclass(frozen=True)
class PlaceInJob:
    """The steps that some code runs in, the outermost first, and the node of a LangGraph graph."""

    steps: tuple[str, ...] = ()
    graph_task: str = ""
    graph_run: int = 0


def place_of_caller() -> PlaceInJob:
    """Return where the caller runs, in any of its jobs."""
    return PlaceInJob(tuple(call.name.text for call in _open_calls()), *_graph_task(list(holds_behind())))


def is_inside_step() -> bool:
    return bool(enclosing_calls.get()) and any(_open_calls())


def place_in(hold: Hold) -> PlaceInJob:
    """Return where the caller runs in the job of this lease."""
    return PlaceInJob(steps_around_caller(hold), *_graph_task([hold] if hold in holds_behind() else []))


def steps_around_caller(hold: Hold) -> tuple[str, ...]:
    if not enclosing_calls.get():
        return ()
    return tuple(call.name.text for call in _open_calls() if hold.steps.owns(call))


def is_in_job(hold: Hold) -> bool:
    """Whether the caller has the context of this lease's job. Without a job or a `with` block, the main thread has."""

    def is_its(origin: Origin) -> bool:
        return isinstance(origin, _HeldOrigin) and hold in origin.batch

    if any(map(is_its, own_origins())):
        return True
    return threading.current_thread() is threading.main_thread() and not any(map(is_its, running_origins()))


def steps_it_may_serve(hold: Hold) -> list[StepCall]:
    """Return the running steps of this lease, if the caller is a thread or task that cannot know which it works for."""
    if not (running := hold.steps.running()) or place_in(hold) != PlaceInJob():
        return []
    has_outlived_step = any(map(hold.steps.owns, enclosing_calls.get()))
    return running if has_outlived_step or not is_in_job(hold) else []


def may_serve_step(hold: Hold) -> bool:
    return bool(steps_it_may_serve(hold))


def may_serve_node(hold: Hold, around: tuple[str, ...] = ()) -> bool:
    """Whether the caller is a thread that cannot know if it works for a node of a graph inside these steps."""
    has_graph = any(steps[: len(around)] == around for steps in hold.steps.running_graphs.copy().values())
    return has_graph and place_in(hold) == PlaceInJob() and not is_in_job(hold)


def _open_calls() -> Iterator[StepCall]:
    """A task that a step has started may serve other code once that step has returned."""
    return (call for call in enclosing_calls.get() if not call.name.returned)


def _graph_task(holds: Sequence[Hold]) -> tuple[str, int]:
    """Return the running node of a LangGraph graph, and how often this attempt has run the graph's thread.

    A resumed graph skips its finished nodes, as a job skips steps. This does not import LangGraph.
    """
    if ledgers := [hold.steps for hold in holds if hold.steps.has_checkpoints or hold.steps.graph_runs]:
        with suppress(KeyError, RuntimeError):
            config = sys.modules["langgraph.config"].get_config()
            thread = str(config["configurable"].get("thread_id"))
            runs = sum(ledger.graph_runs.get(thread, 0) for ledger in ledgers)
            if runs or any(ledger.has_checkpoints for ledger in ledgers):
                return str(config["metadata"]["langgraph_checkpoint_ns"]), runs
    return "", 0


@dataclass(frozen=True)
class Job:
    """Whom a client's calls are for, whichever thread or task makes them. Without a handle, that is nobody."""

    handle: str = ""
    hold: Hold | None = None  # It is missing if the lease is another process's.
    handed_over_in: PlaceInJob = field(default_factory=PlaceInJob)  # Where `lease.board` was read.

    @property
    def place(self) -> PlaceInJob:
        """The caller's own step, or else that of the code which has handed it the client."""
        own = place_in(self.hold) if self.hold else place_of_caller()
        return own if own.steps or own.graph_task else self.handed_over_in

    def steps_in_doubt(self) -> list[StepCall]:
        """Return the running steps that the caller may work for, although `place` does not say so."""
        if not self.hold or self.handed_over_in.graph_task:
            return []
        around = self.handed_over_in.steps
        return [call for call in steps_it_may_serve(self.hold) if call.inside[: len(around)] == around]

    @property
    def is_node_in_doubt(self) -> bool:
        """Whether the caller may work for a node of a graph, although `place` does not say so."""
        if not self.hold or self.handed_over_in.graph_task:
            return False
        return may_serve_node(self.hold, self.handed_over_in.steps)

    def as_origin(self) -> AbstractContextManager[None]:
        """Make the requests inside the block count as this job's work."""
        if not self.hold:
            return replacing_origins()
        is_mere_lock = not (self.hold.is_item or self.hold.adopted)
        return nullcontext() if is_mere_lock else replacing_origins(_origin_of(self.hold, [self.hold]))
