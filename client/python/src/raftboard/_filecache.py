"""Lets a worker download a file once, however many of its items have it.

The cached files are open but have no names, so no job finds them, and they vanish when the process ends.
"""

import shutil
import tempfile
import threading
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from typing import IO

from ._records import Attachment

MAX_CACHED_BYTES = 10 << 30
MAX_CACHED_FILES = 64  # Each takes a descriptor, of which macOS gives a process 256.
DISK_SHARE = 4  # The cache takes at most a quarter of the free space.
PIECE = 1 << 20


@dataclass
class Cached:
    size: int
    busy: bool = False  # A job is filling or copying it.
    file: IO[bytes] | None = None  # Until a download has succeeded, there is none.
    reading: threading.Lock = field(default_factory=threading.Lock)  # The thread of a cancelled job may still copy.

    def copy_to(self, target: IO[bytes]) -> bool:
        with self.reading:
            if file := self.file:
                _copy(file, target)
        return bool(file)

    def fill(self, source: IO[bytes]) -> None:
        """Store a copy. If the disk refuses, that only costs another download."""
        with suppress(OSError), ExitStack() as closing:
            file = closing.enter_context(tempfile.TemporaryFile())
            _copy(source, file)
            closing.pop_all()  # The copy has succeeded, so the file stays open.
            self.file = file


def _copy(source: IO[bytes], target: IO[bytes]) -> None:
    source.seek(0)
    shutil.copyfileobj(source, target, PIECE)
    target.flush()


class FileCache:
    def __init__(self) -> None:
        self._entries: dict[str, Cached] = {}  # By hash. The one that was used last is at the end.
        self._lock = threading.Lock()

    def take(self, file: Attachment) -> tuple[Cached | None, bool]:
        """Reserve the entry for a file. The entry is the caller's until the caller sets its `busy` to False.

        Return (entry, False) on success. Return (None, True) if another job has the entry, so that waiting helps.
        Return (None, False) if the cache has no room for the file.
        """
        with self._lock:
            if file.sha256 not in self._entries and not self._make_room(file.size):
                return None, False
            entry = self._entries.pop(file.sha256, Cached(file.size))
            self._entries[file.sha256] = entry  # This moves it to the end.
            if entry.busy:
                return None, True
            entry.busy = True
            return entry, False

    def _make_room(self, size: int) -> bool:
        used = sum(entry.size for entry in self._entries.values())
        limit = min(MAX_CACHED_BYTES, (shutil.disk_usage(tempfile.gettempdir()).free + used) // DISK_SHARE)
        while used + size > limit or len(self._entries) >= MAX_CACHED_FILES:
            if size > limit or not (idle := self._idle()):
                return False
            # If the cache has too many bytes, drop the oldest file. If it has only too many files, drop the smallest
            # of the older half.
            candidates = idle[:1] if used + size > limit else idle[: (len(idle) + 1) // 2]
            used -= self._drop(min(candidates, key=lambda sha256: self._entries[sha256].size))
        return True

    def _idle(self) -> list[str]:
        return [sha256 for sha256, entry in self._entries.items() if not entry.busy]

    def _drop(self, sha256: str) -> int:
        entry = self._entries.pop(sha256)
        if entry.file:
            entry.file.close()
        return entry.size

    def clear(self) -> None:
        with self._lock:
            for sha256 in self._idle():
                self._drop(sha256)
