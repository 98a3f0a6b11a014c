"""Tells `raftboard work` or `run` that a program which it has started has died of Permanent.

That command sees only an exit status, so it would try the item again. The program leaves a file for it, and does not
park the item itself, because the job may still recover, as `python first.py || python fallback.py` does.
"""

import sys
from contextlib import suppress
from pathlib import Path
from types import TracebackType

from ._causes import Permanent
from ._config import setting

PERMANENT_MARKER = "died-of-permanent"  # As in cmd/raftboard/internal/job/stepdir.go.


def mark_uncaught_permanent() -> None:
    """Wrap `sys.excepthook` if this process runs in a job. The earlier hook still prints the traceback."""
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
