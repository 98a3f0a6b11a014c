"""Does the work of `lease.emit`: checks a value, and finds the step that it belongs to.

The step matters, because readers keep the pieces of a stored step, and drop all others when the job runs again.
"""

import asyncio

from ._config import setting
from ._errors import Error, LeaseLost
from ._holding import Hold
from ._job_context import place_in, steps_it_may_serve
from ._pieces import MAX_PIECE_BYTES
from ._records import encode
from ._step_ledger import enclosing_calls

EVENT_LOOP_PATIENCE = 1.0  # While `emit` waits for room, the loop's other tasks wait too.


def emit(hold: Hold, value: object) -> None:
    try:
        data = encode(value)
    except (TypeError, ValueError, RecursionError) as error:
        raise TypeError(f"emit takes a JSON value: {error}") from error
    if len(data) > MAX_PIECE_BYTES:
        message = f"the piece has {len(data):,} bytes as JSON, and the limit is {MAX_PIECE_BYTES:,}"
        raise Error.make("too_large", message, "emit it in smaller pieces", got=len(data), limit=MAX_PIECE_BYTES)
    hold.check_may_end()
    if hold.ended:
        raise LeaseLost.make("no_lease", f"the attempt at {hold.name} has ended", "emit before the job ends")
    # A task may outlive the failure of its step. Its pieces must not get among those of the step's next run.
    if any(call.has_failed and hold.steps.owns(call) for call in enclosing_calls.get()):
        return
    hold.outbox.add(_step_of_caller(hold), data, _patience(hold))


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
