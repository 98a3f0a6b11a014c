"""Lets an async step outlive a TaskGroup that fails. Any other cancellation, such as a timeout, reaches the step."""

import asyncio
import inspect
import sys
import traceback
from collections.abc import Awaitable, Callable
from contextvars import copy_context
from typing import Any

from ._step_ledger import StepCall, StepLedger


class _Waiter(asyncio.Future[None]):
    """What the caller of a step awaits. It decides whether a cancellation reaches the step's task.

    Asyncio does not say why it cancels a task. But it calls this `cancel` while the canceller is on the stack, so a
    TaskGroup can be recognized there.
    """

    def __init__(self, task: asyncio.Task[Any], ledger: StepLedger, call: StepCall) -> None:
        super().__init__()
        self._task, self._ledger, self._call = task, ledger, call
        self._earlier_failures = ledger.failures
        task.add_done_callback(self._wake)

    def _wake(self, _: object) -> None:
        if not self.done():
            self.set_result(None)

    def cancel(self, msg: Any = None) -> bool:
        if self.done():
            return False
        if self._call.started and self._has_sibling_failed():
            return super().cancel(msg)
        return self._task.cancel(msg)

    def _has_sibling_failed(self) -> bool:
        # If a CancelledError is being handled, the cancellation is only passed on, for example by an inner TaskGroup.
        # The stack then does not show who began it, so check whether another step has failed meanwhile.
        if isinstance(sys.exception(), asyncio.CancelledError):
            return self._ledger.failures > self._earlier_failures
        modules = (frame.f_globals.get("__name__") for frame, _ in traceback.walk_stack(inspect.currentframe()))
        return asyncio.TaskGroup.__module__ in modules


async def in_own_task(work: Callable[[], Awaitable[Any]], ledger: StepLedger, call: StepCall) -> Any:
    """Await the work. If it goes on without its caller, its task becomes the call's `orphan`."""

    async def outcome() -> tuple[Any, BaseException | None]:
        try:
            return await work(), None
        # Errors are returned as values, because SystemExit or KeyboardInterrupt in a task would end the event loop.
        except (Exception, SystemExit, KeyboardInterrupt) as error:
            ledger.failures += 1
            return None, error

    context = copy_context()
    task = asyncio.create_task(outcome(), context=context)
    try:
        await _Waiter(task, ledger, call)
    finally:
        if not task.done():
            call.orphan = task
    for variable, setting in context.items():  # The caller sees what the work has set, as after a plain `await`.
        variable.set(setting)
    value, error = task.result()
    if error is not None:
        raise error
    return value
