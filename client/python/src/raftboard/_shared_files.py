"""Helps with files that another process may read or replace at any moment, such as those of a profile."""

import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

# Windows refuses a read during a rename, and a rename during a read. On other systems, a refusal is final.
_PAUSES = (0.01, 0.04, 0.15, 0.6, 1.2) if sys.platform == "win32" else ()


def when_not_in_use(operation: Callable[[], T]) -> T:
    for pause in _PAUSES:
        with suppress(PermissionError):
            return operation()
        time.sleep(pause)
    return operation()


def read_shared(path: str | Path) -> bytes:
    return when_not_in_use(Path(path).read_bytes)


def read_shared_text(path: str | Path) -> str:
    """Return the text without a byte order mark and surrounding white space."""
    return read_shared(path).decode("utf-8-sig", errors="replace").strip()
