"""Does the work of `lease.emit`: checks a value, and finds the step that it belongs to.

The step matters, because readers keep the pieces of a stored step, and drop all others when the job runs again.
"""

import asyncio
import json
import re
from itertools import accumulate

from ._config import setting
from ._errors import Error, LeaseLost
from ._holding import Hold
from ._job_context import place_in, steps_it_may_serve
from ._pieces import MAX_PIECE_BYTES
from ._records import encode
from ._step_ledger import enclosing_calls

EVENT_LOOP_PATIENCE = 1.0  # While `emit` waits for room, the loop's other tasks wait too.
MAX_DEPTH = 64  # As state.MaxDepth.

_TEXT = re.compile(rb'"[^"\\]*(?:\\.[^"\\]*)*"')


def emit(hold: Hold, value: object) -> None:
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
    if not _is_cut_off(hold):
        outbox.add(_step_of_caller(hold), data, _patience(hold), lambda: _is_cut_off(hold))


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


def _is_cut_off(hold: Hold) -> bool:
    """A task may outlive the failure of its step. Its pieces must not get among those of the step's next run.

    Only the innermost step counts, because that may still be stored when one around it has failed.
    """
    calls = (call for call in reversed(enclosing_calls.get()) if hold.steps.owns(call))
    innermost = next((call for call in calls if call.is_cut_off or not call.name.returned), None)
    return innermost is not None and innermost.is_cut_off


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
