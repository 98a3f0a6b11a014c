"""Makes the processes that were handed one lease take turns on paths. The board would grant a path to all of them.

A turn is a file that names its paths, and counts for as long as its process has it open. A process writes its own file
before it reads the others. So of two that begin together, at least one sees the other and steps back.
"""

import json
import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path

from ._lease_dir import lease_dir
from ._paths import overlap

if sys.platform != "win32":
    import fcntl

_TURN_PREFIX = "lock-turn-"


class Turn:
    def __init__(self, handle: str, paths: Sequence[str]) -> None:
        self._paths, self._pid = paths, os.getpid()
        descriptor, name = tempfile.mkstemp(prefix=_TURN_PREFIX, dir=lease_dir(handle))
        self._path, self._file = Path(name), os.fdopen(descriptor, "wb", buffering=0)

    def begin(self) -> bool:
        """Return whether no other process is in the way. The caller ends the turn in either case."""
        if sys.platform != "win32":
            fcntl.flock(self._file, fcntl.LOCK_EX)
        host = socket.gethostname()  # Containers that share the directory have equal process ids.
        self._file.write(json.dumps([[host, self._pid], self._paths]).encode())
        for path in self._path.parent.glob(f"{_TURN_PREFIX}*"):
            # A file that is gone has ended. The process of one that is incomplete has yet to look, and will see ours.
            with suppress(FileNotFoundError, PermissionError, ValueError):
                (their_host, pid), paths = json.loads(path.read_bytes())
                # The blocks of one process keep each other out by other means. An ancestor's may be waiting for us.
                passes = their_host == host and (pid == self._pid or pid in _ancestors(os.getppid()))
                if not passes and overlap(paths, self._paths) and _is_open(path):
                    return False
        return True

    def end(self) -> None:
        """End the turn. A forked child leaves that to its parent."""
        if self._pid == os.getpid():
            self._file.close()
            with suppress(OSError):
                self._path.unlink()


@cache
def _ancestors(parent: int) -> frozenset[int]:
    """Return the parent and the processes above it, as far as the system shows them."""
    found: set[int] = set()
    with suppress(OSError, ValueError):
        while parent and parent not in found:
            found.add(parent)
            parent = _parent_of(parent)
    return frozenset(found)


def _parent_of(pid: int) -> int:
    if sys.platform == "win32":
        return 0
    elif sys.platform == "linux":
        _state, parent, *_ = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
        return int(parent)
    else:
        return int(subprocess.run(["ps", "-o", "ppid=", "-p", str(pid)], capture_output=True, check=False).stdout)


def _is_open(path: Path) -> bool:
    try:
        if sys.platform == "win32":
            path.unlink()  # Windows refuses that for an open file.
        else:
            with path.open("rb") as file:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except (BlockingIOError, PermissionError):
        return True
    return False
