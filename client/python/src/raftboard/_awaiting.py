"""Parks the item of an async job that has left out an `await`, because its result would lack what that call does."""

import inspect
from collections.abc import Callable, Sequence
from functools import wraps
from typing import Any, ParamSpec, cast

from ._engine import BlockingRunner, Coro, Runner, T
from ._holding import Hold
from ._wait_running import refuse_unfinished_waits

P = ParamSpec("P")


def needing_await(method: Callable[P, Coro[T]]) -> Callable[P, Coro[T]]:
    """Make a lease's method record each call until it begins to run. The coroutine cannot, as it may never run."""

    @wraps(method)
    def call(*args: P.args, **options: P.kwargs) -> Coro[T]:
        not_begun = cast(Any, args[0])._held.steps.not_begun

        @wraps(method)  # Python's warning of a missing await quotes the name.
        async def run() -> T:
            not_begun.pop(running, None)
            return await method(*args, **options)

        running = run()
        is_named_step = method.__name__ == "step" and len(args) > 1
        not_begun[running] = f"the step {args[1]!r:.80}" if is_named_step else f"lease.{method.__name__}"
        return running

    return call


def refuse_unawaited(hold: Hold) -> None:
    """Make an attempt park its item if it is about to succeed without one of its calls. The caller raises the error."""
    refuse_unfinished_waits(hold)
    for call, name in hold.steps.not_begun.copy().items():
        if inspect.getcoroutinestate(call) == inspect.CORO_CREATED:  # One that was cancelled in time is closed.
            _refuse(hold, name)


async def refuse_unawaited_at_end(holds: Sequence[Hold], run: Runner) -> None:
    """Like `refuse_unawaited`, once the job has returned. It also finds a step in a task that has not run yet.

    A step that is under way is no mistake, because it may have lost a race.
    """
    for hold in holds:
        refuse_unawaited(hold)
    if isinstance(run, BlockingRunner):
        return
    before = [hold.steps.entered for hold in holds]
    await run.let_others_run()
    for hold, entered in zip(holds, before, strict=True):
        # After a failure, asyncio.gather leaves the other tasks running, which is not the job's mistake.
        if hold.steps.entered > entered and not hold.steps.failures:
            _refuse(hold, "a step")


def _refuse(hold: Hold, name: str) -> None:
    if not (hold.ended or hold.gate.suspended_at):
        message = f"{name} had not begun when the job ended: write `await` before it, or await its task"
        hold.steps.fatal = hold.steps.fatal or ValueError(message)
