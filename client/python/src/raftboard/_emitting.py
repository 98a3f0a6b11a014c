"""Does the work of `lease.emit`: checks a value, and finds the step that it belongs to.

The step matters, because readers keep the pieces of a stored step, and drop all others when the job runs again.
A piece that may come from a failed step is not sent, and readers get a gap wherever it may belong.
"""

import asyncio
import json
import re
from collections.abc import Callable
from contextvars import copy_context
from itertools import accumulate

from ._config import setting
from ._errors import Error, LeaseLost
from ._holding import Hold
from ._job_context import is_in_job, may_serve_step, place_in, steps_around_caller, steps_it_may_serve
from ._pieces import MAX_PIECE_BYTES, Outbox, cut_off_command
from ._records import encode
from ._step_ledger import StepCall, enclosing_calls

EVENT_LOOP_PATIENCE = 1.0  # While `emit` waits for room, the loop's other tasks wait too.
MAX_DEPTH = 64  # As state.MaxDepth.

_STRAY_ADVICE = (
    "a thread or task emits that a failed step may have left running, so readers get a gap instead: "
    "call lease.emitter() in the step, and emit with what that returns"
)
_TEXT = re.compile(rb'"[^"\\]*(?:\\.[^"\\]*)*"')


def emitter(hold: Hold) -> Callable[[object], None]:
    context, is_bound = copy_context(), not _abandoned_call(hold)
    return lambda value: context.copy().run(emit, hold, value, is_bound=is_bound)  # No two threads may share a context.


def emit(hold: Hold, value: object, *, is_bound: bool = False) -> None:
    """`is_bound` says that the job has chosen the caller's context, which a pool or a task merely inherits."""
    try:
        data = encode(value)
        if len(data) <= MAX_PIECE_BYTES:
            _check_structure(data)
    except (TypeError, ValueError, RecursionError) as error:
        raise TypeError(f"emit takes a JSON value: {error}") from error
    if len(data) > MAX_PIECE_BYTES:
        message = f"the piece has {len(data):,} bytes as JSON, and the limit is {MAX_PIECE_BYTES:,}"
        raise Error.make("too_large", message, "emit it in smaller pieces", got=len(data), limit=MAX_PIECE_BYTES)
    hold.check_may_end()
    if hold.ended:
        raise LeaseLost.make("no_lease", f"the attempt at {hold.name} has ended", "emit before the job ends")
    outbox = hold.outbox  # That it exists tells a step which is cut off that it may lack pieces.
    with outbox.room(_patience(hold)):  # Meanwhile no other thread can reset the step.
        call = _abandoned_call(hold)
        has_lost_race = call and not call.has_failed
        if call and (is_bound or has_lost_race):
            return
        is_in_doubt = call or _may_serve_failed_step(hold)
        if not is_in_doubt:
            _add(hold, outbox, _step_of_caller(hold), data)
            return
        for step in "", *(other.name.text for other in hold.steps.running() if not other.is_cut_off):
            outbox.add_gap(step)
    if hold.steps.is_first_time(_STRAY_ADVICE):
        hold.warn(_STRAY_ADVICE)


def _add(hold: Hold, outbox: Outbox, step: str, data: bytes) -> None:
    if step and step == cut_off_command(hold.grant):
        outbox.add_gap(step)
        outbox.add_gap("")
    elif hold.steps.is_shared(step):
        outbox.add_gap(step)
    else:
        outbox.add(step, data)


def _check_structure(data: bytes) -> None:
    """Refuse what the board would. Its refusal would come after this call has returned, and leave readers no gap."""
    if data[:1] not in b"[{":
        return
    brackets = re.findall(rb"[][{}]", _TEXT.sub(b"", data))
    if max(accumulate(1 if bracket in b"[{" else -1 for bracket in brackets)) > MAX_DEPTH:
        raise ValueError(f"it is nested deeper than {MAX_DEPTH} levels, so flatten it")
    json.loads(data, object_pairs_hook=_check_names)


def _check_names(members: list[tuple[str, object]]) -> None:
    if len(dict(members)) < len(members):
        raise ValueError('two keys of a dict become the same text, as 1 and "1" do, so rename one')


def _abandoned_call(hold: Hold) -> StepCall | None:
    """Return the caller's step if that has failed or lost a race.

    Only the innermost step counts, because that may still be stored when one around it has failed.
    """
    for call in filter(hold.steps.owns, reversed(enclosing_calls.get())):
        if call.has_failed or call.is_cut_off:
            return call
        if not call.name.returned:
            break
    return None


def _may_serve_failed_step(hold: Hold) -> bool:
    """Whether the caller is a thread or task that cannot know its step, and one that has failed may have started it."""
    if not hold.steps.has_failed_call or steps_around_caller(hold):
        return False
    return may_serve_step(hold) or not is_in_job(hold)


def _step_of_caller(hold: Hold) -> str:
    place = place_in(hold)
    if place.graph_task and hold.steps.has_checkpoints:
        around_graph = max(map(len, hold.steps.running_graphs.copy().values()), default=0)
        if len(place.steps) <= around_graph:
            problem = "a graph that resumes skips this node, and readers would lose its pieces"
            raise _refusal(hold, f"{problem}: emit inside a lease.step of the node")
    if place.steps:
        return place.steps[-1]
    if running := steps_it_may_serve(hold):
        innermost = max(running, key=lambda call: len(call.inside))
        are_nested = all(call is innermost or call.name.text in innermost.inside for call in running)
        if are_nested and innermost.is_jobs_own:  # The job itself is in that step, so this thread works for it.
            return innermost.name.text
        advice = "start the thread's function through contextvars.copy_context().run, or with asyncio.to_thread"
        raise _refusal(hold, f"this thread cannot tell which of the running steps it works for: {advice}")
    return setting(None, "STEP") if hold.grant["lease"] == setting(None, "LEASE") else ""


def _refusal(hold: Hold, problem: str) -> ValueError:
    error = ValueError(f"nothing was emitted, because {problem}")
    hold.unfit_values.append(error)  # Every attempt would meet it, so a job that fails with it is parked.
    return error


def _patience(hold: Hold) -> float:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return hold.session.config.timeout
    return EVENT_LOOP_PATIENCE
