"""The exceptions that end a job, and what each means for its attempt.

A failure of the work uses up an attempt. An interruption, a postponement or a wait does not.
"""

import asyncio
import contextlib
import inspect
import math
import os
import subprocess
import sys
import threading
import time
import traceback
from concurrent import futures
from contextlib import suppress
from itertools import dropwhile, pairwise
from pathlib import Path
from types import TracebackType

from ._config import setting
from ._disk import UnfitName
from ._errors import Error

MAX_RETRY_AFTER = 24 * 3600
FILES_RETRY_AFTER = 30.0
SUSPENDED_STATUS = 75  # EX_TEMPFAIL
# If this disk cannot hold an item's files, the item is given back with this delay. The board applies the delay only if
# the claim did not come from a worker.
OTHER_DISK_DELAY = 60.0


class StopWork(Exception):
    """Raise this for a fault of the worker. The attempt does not count, and `work` raises it again."""


class Permanent(Exception):
    """Raise this for an item that no further attempt can help. The item is parked at once."""


class Interrupted(BaseException):
    """`work(interrupt=True)` raises this in a job that must stop. `except Exception` does not catch it."""


class Suspended(BaseException):
    """The item `key` has been given back until its wait `name` is over.

    Do not catch this exception. `except Exception` does not catch it.
    """

    def __init__(self, key: str, name: str) -> None:
        super().__init__(key, name)
        self.key, self.name = key, name

    def __str__(self) -> str:
        return f"{self.key} waits at {self.name!r}, and can be claimed again when that wait is over"


class SuspendedProgram(Suspended, SystemExit):
    """Ends a program of `raftboard work` without a traceback. A script around it must not take that for success."""

    def __init__(self, key: str, name: str) -> None:
        super().__init__(key, name)
        self.code = SUSPENDED_STATUS


def is_suspension(cause: object) -> bool:
    if isinstance(cause, BaseExceptionGroup):
        return all(map(is_suspension, cause.exceptions))
    return isinstance(cause, Suspended)


def seconds_of(delay: float | str) -> float:
    """Read a text as HTTP's header Retry-After, which has seconds or a date."""
    if not isinstance(delay, str):
        return delay
    from email.utils import mktime_tz, parsedate_tz  # It would slow down the start of every job.

    try:
        seconds = mktime_tz(date) - time.time() if (date := parsedate_tz(delay)) else float(delay)
    except ValueError:
        raise ValueError(f"{delay!r:.60} is no delay: give seconds or an HTTP date") from None
    return min(max(seconds, 0), MAX_RETRY_AFTER)


class RetryAfter(Exception):
    """Raise this to try the item again after so many seconds, but within a day. The attempt does not count.

    `seconds` may be the text of a header Retry-After, with seconds or a date. A missing header means 5 s.
    The attempt keeps the `reason`, and the exception from which you raise this one.
    """

    def __init__(self, seconds: float | str | None, reason: str = "") -> None:
        seconds = 5.0 if seconds is None or seconds == "" else seconds_of(seconds)
        super().__init__(seconds)
        self._reason = reason
        if math.isnan(seconds):
            raise ValueError("RetryAfter needs a number of seconds")
        self.seconds = min(max(seconds, 0), MAX_RETRY_AFTER)  # A provider may name any time, even a past one.

    def __str__(self) -> str:
        return f"try again in {self.seconds:g} s" + (f": {self._reason}" if self._reason else "")


class PauseWorker(RetryAfter):
    """Like RetryAfter, for trouble of this worker, such as a spent quota. Others can take the item at once.

    For that time, none of this worker's parallel slots gets an item. A time of 0 means one second.
    If the lease does not belong to a worker, the item is delayed instead.
    """


class NoRoomOnDisk(RetryAfter):
    def __init__(self, cause: OSError) -> None:
        super().__init__(FILES_RETRY_AFTER, f"{cause}: make room for the job's files, or set TMPDIR to another disk")


def lacks_store(cause: object) -> bool:
    """Whether the error says that no node has a store for files. Unlike an outage, that lasts until a person acts."""
    return isinstance(cause, Error) and cause.code == "store_unavailable" and cause.json.get("field") == "no_store"


def has_wrong_store(error: Error) -> bool:
    """Whether the nodes do not all see the store with the cluster's files, which an operator must correct."""
    return error.code == "store_unavailable" and error.json.get("field") in ("not_shared", "wrong_store")


def holds_up_files(cause: object) -> bool:
    """Whether files cannot move for a reason that is no fault of their item."""
    if not isinstance(cause, Error):
        return isinstance(cause, NoRoomOnDisk)
    if cause.code == "limit_board_bytes":
        # A full board counts only if it has refused an upload, because any other write of the job can meet it too.
        return cause._of_upload
    return cause.code in ("store_unavailable", "limit_attachments")


def disk_limit_of(cause: object) -> str | None:
    """Why this disk cannot hold the files of the item, if that is the cause."""
    return cause.limit if isinstance(cause, UnfitName) and cause.of_item else None


def is_recursion_limit(cause: object) -> bool:
    """Whether a LangGraph graph has used up its steps. This does not import LangGraph."""
    if isinstance(cause, BaseExceptionGroup):
        return any(map(is_recursion_limit, cause.exceptions))
    return isinstance(cause, getattr(sys.modules.get("langgraph.errors"), "GraphRecursionError", ()))


def describe(cause: BaseException) -> str:
    """Say what went wrong, also for the exceptions whose own text does not."""
    try:
        text = str(cause)
    except Exception:
        text = ""
    if isinstance(cause, BaseExceptionGroup):
        text += ": " + "; ".join(dict.fromkeys(map(describe, cause.exceptions)))
    elif isinstance(cause, subprocess.CalledProcessError | subprocess.TimeoutExpired):
        text += "".join(f" | {line}" for output in (cause.stderr, cause.stdout) for line in _lines(output)[-1:])
    elif not text and (frames := traceback.extract_tb(cause.__traceback__, limit=-1)):
        text = f"{frames[0].line or frames[0].name} ({os.path.basename(frames[0].filename)}:{frames[0].lineno})"
    return f"{type(cause).__name__}: {text}"


def job_frames(stack: traceback.StackSummary) -> traceback.StackSummary:
    """Leave out the frames of the worker that lead to the job."""
    packages = (os.path.dirname(file) + os.sep for file in (__file__, asyncio.__file__, futures.__file__))
    worker = (threading.__file__, contextlib.__file__, *packages)
    return traceback.StackSummary(dropwhile(lambda frame: frame.filename.startswith(worker), stack))


def job_traceback(cause: BaseException) -> str:
    whole = traceback.TracebackException.from_exception(cause, compact=True)
    link: traceback.TracebackException | None = whole
    while link:
        link.stack = job_frames(link.stack)
        link = link.__cause__ or link.__context__
    return "".join(whole.format())


def _lines(output: str | bytes | None) -> list[str]:
    return (output.decode(errors="replace") if isinstance(output, bytes) else output or "").strip().splitlines()


def postponement(cause: BaseException | None) -> float | None:
    """Return the seconds by which this exception postpones the item, or None if it does not.

    RetryAfter postpones it, and so does trouble with files. A group does so only if all of its exceptions do.
    """
    if holds_up_files(cause):
        return FILES_RETRY_AFTER
    if disk_limit_of(cause):
        return OTHER_DISK_DELAY
    if isinstance(cause, BaseExceptionGroup):
        delays = [delay for delay in map(postponement, cause.exceptions) if delay is not None]
        return max(delays) if len(delays) == len(cause.exceptions) else None
    return cause.seconds if isinstance(cause, RetryAfter) else None


def pause_of(cause: BaseException) -> float | None:
    """The seconds for which the work asks its worker to rest."""
    if isinstance(cause, BaseExceptionGroup):
        return max((pause for pause in map(pause_of, cause.exceptions) if pause is not None), default=None)
    return cause.seconds if isinstance(cause, PauseWorker) else None


def why_postponed(cause: BaseException) -> str:
    """Word the reason of a postponement. It leaves out the delay, which the board adds itself."""
    own = cause._reason if isinstance(cause, RetryAfter) else describe(cause)
    return "; ".join(str(part) for part in (own, cause.__cause__ and describe(cause.__cause__)) if part)


def is_interruption(cause: BaseException) -> bool:
    """Whether something outside the work has ended it."""
    if isinstance(cause, Exception):
        return False
    if isinstance(cause, BaseExceptionGroup):
        return any(map(is_interruption, cause.exceptions))
    outside = KeyboardInterrupt | GeneratorExit | asyncio.CancelledError | Interrupted
    return isinstance(cause, outside) or _from_signal_handler(cause)


def is_clean_exit(cause: BaseException | None) -> bool:
    return isinstance(cause, SystemExit) and cause.code in (None, 0)


def ends_worker(error: BaseException) -> bool:
    """Whether an exception stops the whole worker.

    sys.exit(0) and unknown BaseExceptions do, but sys.exit(2) does not.
    """
    return is_clean_exit(error) or not isinstance(error, Exception | SystemExit | asyncio.CancelledError | Suspended)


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
    """Whether a signal handler raised this.

    Python passes a handler the frame that it interrupts, so look for a function that got its caller's frame as an
    argument. Asking the signal module would not do, because the handler may have uninstalled itself since.
    """
    frames = [frame for frame, _ in traceback.walk_tb(cause.__traceback__)]
    for caller, frame in pairwise(frames):
        names, rest, _, values = inspect.getargvalues(frame)
        extra = values.get(rest or "")
        arguments = [*map(values.get, names), *(extra if isinstance(extra, tuple) else ())]
        if any(argument is caller for argument in arguments):
            return True
    return False


# Permanent in a program that a worker has started

PERMANENT_MARKER = "died-of-permanent"  # As in cmd/raftboard/internal/job/stepdir.go.


def mark_uncaught_permanent() -> None:
    """Wrap `sys.excepthook` if this process runs in a job. The earlier hook still prints the traceback.

    The hook tells `raftboard work` or `run` that a program which it has started has died of Permanent. That command
    sees only an exit status, so it would try the item again. The program leaves a file for it, and does not park the
    item itself, because the job may still recover, as `python first.py || python fallback.py` does.
    """
    job_directory = Path(setting(None, "IN")).parent
    if not job_directory.name.startswith("raftboard-files-"):
        return
    earlier_hook = sys.excepthook

    def hook(kind: type[BaseException], error: BaseException, traceback: TracebackType | None) -> None:
        if isinstance(error, Permanent):
            with suppress(OSError):  # Without the file, the item only uses its other attempts before it is parked.
                (job_directory / PERMANENT_MARKER).touch()
        earlier_hook(kind, error, traceback)

    sys.excepthook = hook
