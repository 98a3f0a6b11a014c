"""Lets running steps finish before a failed attempt ends, so that the next attempt does not pay for them again.

A step is a part of a job whose result the board stores. A Hold is the client's record of one lease, with its steps.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from typing import Any

from ._awaiting import refuse_unawaited_at_end
from ._causes import StopWork, is_interruption, is_stray_cancellation, is_suspension
from ._engine import Runner, engine, first
from ._holding import Hold
from ._step_ledger import StepCall, enclosing_calls

FINISHING_TIME = 60.0


@asynccontextmanager
async def ending_steps(holds: Callable[[], Sequence[Hold]], run: Runner) -> AsyncIterator[None]:
    """Wrap a job or a block, and raise the fatal error of a step even if that code has caught it."""
    try:
        async with finishing_steps(holds, run):
            yield
            await refuse_unawaited_at_end(holds(), run)
            _raise_fatal(holds())
    except (Exception, SystemExit) as error:
        if not (isinstance(error, StopWork) or is_interruption(error)):
            _raise_fatal(holds())
        raise
    except BaseExceptionGroup as group:
        # A TaskGroup wraps Suspended in a group, which `except Suspended` would miss. So raise a plain one instead.
        if is_suspension(group):
            for hold in holds():
                hold.gate.raise_if_suspended()
        raise


@asynccontextmanager
async def finishing_steps(holds: Callable[[], Sequence[Hold]], run: Runner) -> AsyncIterator[None]:
    """Wait for the running steps if the block fails. Then cancel those for which no caller waits."""
    try:
        yield
    except BaseException as error:
        if not is_interruption(error) or is_stray_cancellation(error):
            await let_steps_finish(holds(), run)
        raise
    finally:
        for hold in holds():
            _cancel_orphans(hold)


async def outcomes_after_steps(holds: Sequence[Hold], outcomes: Sequence[Any], run: Runner) -> list[Any]:
    """Wait for the steps of a batch's failed items. A step's fatal error replaces the outcome of its item alone."""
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
        await asyncio.wait([asyncio.wrap_future(call.ended) for call in calls])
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
        late = sorted(call.name.text for call in calls if not call.ended.done())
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
