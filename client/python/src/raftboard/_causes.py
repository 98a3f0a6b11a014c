"""Tells a failure of the work, which uses up an attempt, from an interruption, which does not."""

import asyncio
import inspect
import traceback
from itertools import pairwise


def is_interruption(cause: BaseException) -> bool:
    """Whether something outside the work has ended it."""
    if isinstance(cause, Exception):
        return False
    if isinstance(cause, BaseExceptionGroup):
        return any(map(is_interruption, cause.exceptions))
    return isinstance(cause, KeyboardInterrupt | GeneratorExit | asyncio.CancelledError) or _from_signal_handler(cause)


def is_clean_exit(cause: BaseException | None) -> bool:
    return isinstance(cause, SystemExit) and cause.code in (None, 0)


def is_stray_cancellation(cause: BaseException) -> bool:
    """Whether the work awaited something that was cancelled, while nobody cancelled the current task."""
    if not isinstance(cause, asyncio.CancelledError):
        return False
    try:
        task = asyncio.current_task()
    except RuntimeError:  # This thread has no event loop.
        return True
    return not (task and task.cancelling())


def _from_signal_handler(cause: BaseException) -> bool:
    """Python passes a handler the frame that it interrupts. The handler may have uninstalled itself since."""
    frames = [frame for frame, _ in traceback.walk_tb(cause.__traceback__)]
    for caller, frame in pairwise(frames):
        names, rest, _, values = inspect.getargvalues(frame)
        extra = values.get(rest or "")
        arguments = [*map(values.get, names), *(extra if isinstance(extra, tuple) else ())]
        if any(argument is caller for argument in arguments):
            return True
    return False
