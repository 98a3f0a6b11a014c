"""Deals with the calls that a job leaves unfinished when it ends.

Running steps may finish before a failed attempt ends, so that the next attempt does not pay for them again. An async
job that has left out an `await` parks its item, because its result would lack what that call does.

A step is a part of a job whose result the board stores. A Hold is the client's record of one lease, with its steps.
"""

import asyncio
import inspect
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import wraps
from typing import Any, ParamSpec, cast

from ._causes import StopWork, is_interruption, is_stray_cancellation, is_suspension
from ._engine import BlockingRunner, Coro, Runner, T, engine, first
from ._holding import Hold, seen_outage
from ._step_ledger import StepCall, enclosing_calls
from ._waits import refuse_unfinished_waits

P = ParamSpec("P")


FINISHING_TIME = 60.0


class FinishingSteps:
    """Waits for the running steps if the block fails. Then it cancels those for which no caller waits."""

    def __init__(self, holds: Callable[[], Sequence[Hold]], run: Runner) -> None:
        self._holds, self._run = holds, run

    async def __aenter__(self) -> None:
        pass

    async def __aexit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        try:
            if error is not None and (not is_interruption(error) or is_stray_cancellation(error)):
                await let_steps_finish(self._holds(), self._run)
        finally:
            for hold in self._holds():
                _cancel_orphans(hold)


class EndingSteps(FinishingSteps):
    """Wraps a job or a block, and raises the fatal error of a step even if that code has caught it."""

    async def __aexit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        if error is None:
            try:
                await refuse_unawaited_at_end(self._holds(), self._run)
                _raise_fatal(self._holds())
                # A block stores no result by ending, so this is only for a worker's leases.
                if loss := seen_outage([hold for hold in self._holds() if hold.sync]):
                    raise loss
            except BaseException as late:
                await self.__aexit__(None, late, None)
                raise
        await super().__aexit__(None, error, None)
        if isinstance(error, (Exception, SystemExit)):
            if not (isinstance(error, StopWork) or is_interruption(error)):
                _raise_fatal(self._holds())
        # A TaskGroup wraps Suspended in a group, which `except Suspended` would miss. So raise a plain one instead.
        elif isinstance(error, BaseExceptionGroup) and is_suspension(error):
            for hold in self._holds():
                hold.gate.raise_if_suspended()


async def outcomes_after_steps(holds: Sequence[Hold], outcomes: Sequence[Any], run: Runner) -> list[Any]:
    """Wait for the steps of a batch's failed items. A step's fatal error replaces the outcome of its item alone."""
    if loss := seen_outage(holds):
        outcomes = [outcome if isinstance(outcome, BaseException) else loss for outcome in outcomes]
    items = list(zip(holds, outcomes, strict=True))
    await refuse_unawaited_at_end([hold for hold, outcome in items if not isinstance(outcome, BaseException)], run)
    failed = [hold for hold, outcome in items if hold.steps.fatal or isinstance(outcome, BaseException)]
    await let_steps_finish(failed, run)
    return [hold.steps.fatal or outcome for hold, outcome in items]


async def let_steps_finish(holds: Sequence[Hold], run: Runner) -> None:
    """Start no further step, and wait for those that run. A step that ends its own lease does not wait for itself."""
    waits = {}
    for hold in holds:
        is_inherited_by_fork = hold.session.engine is not engine()
        if hold.steps.closed or is_inherited_by_fork:
            continue
        hold.steps.closed = True
        if calls := [call for call in hold.steps.running() if call not in enclosing_calls.get()]:
            waits[hold] = calls

    async def wait_for_all() -> None:
        await asyncio.gather(*(_wait_for(hold, calls) for hold, calls in waits.items()))

    if waits:
        await run(wait_for_all())


async def _wait_for(hold: Hold, calls: list[StepCall]) -> None:
    async def ended() -> bool:
        for call in calls:
            await call.ended.wait()
        return True

    if hold.ended or hold.loss():
        return
    patience = FINISHING_TIME
    # Use at most half of the remaining time, so that the failure and the other results of a batch arrive in time.
    if time_left := hold.time_left():
        patience = min(patience, time_left / 2)
    hold.warn(f"the attempt ends once its running steps have finished, or in {patience:.0f} s")
    try:
        async with asyncio.timeout(patience):
            await first(ended(), hold.over.wait())
    except TimeoutError:
        late = sorted(call.name.text for call in calls if not call.ended.is_set)
        hold.warn(f"these steps did not finish in time, so the next attempt runs them again: {', '.join(late)}")


def _raise_fatal(holds: Sequence[Hold]) -> None:
    for hold in holds:
        if hold.steps.fatal and not hold.ended:
            raise hold.steps.fatal


def _cancel_orphans(hold: Hold) -> None:
    """Cancel the async steps that went on after their callers were cancelled."""
    for call in hold.steps.running():
        if call.orphan:
            with suppress(RuntimeError):  # Its event loop is closed.
                call.orphan.get_loop().call_soon_threadsafe(call.orphan.cancel)


# Calls that were not awaited


def needing_await(method: Callable[P, Coro[T]]) -> Callable[P, Coro[T]]:
    """Make a lease's method record each call until it begins to run. The coroutine cannot, as it may never run."""

    @wraps(method)
    def call(*args: P.args, **options: P.kwargs) -> Coro[T]:
        not_begun = cast(Any, args[0])._held.steps.not_begun

        async def run() -> T:
            not_begun.pop(running, None)
            return await method(*args, **options)

        running = run()
        running.__qualname__ = method.__qualname__  # Python's warning of a missing await quotes the name.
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
        hold.reset_losers()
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
