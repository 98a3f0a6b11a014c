"""Makes the processes that were handed one lease take turns on paths. The board would grant a path to all of them.

A turn is a file that names its paths. In a job of the command line, `raftboard lock` takes turns in the same directory,
so the files have the form of `record` in cmd/raftboard/internal/team/lock_turn.go.
"""

import json
import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import cache
from itertools import product
from pathlib import Path
from typing import BinaryIO

from ._records import Object
from ._workspace import lease_dir

if sys.platform != "win32":
    import fcntl

_GUARD = "guard"  # The one process that has locked this file may read and change the directory.


def overlap(some: Iterable[str], others: Iterable[str]) -> bool:
    """Whether locks on these cleaned paths exclude each other."""
    return any(_covers(a, b) or _covers(b, a) for a, b in product(some, others))


def _covers(directory: str, path: str) -> bool:
    return directory in (".", path) or path.startswith(directory + "/")


class Turn:
    """A process's hold on some paths, which counts for as long as the process has its file open.

    A process writes its own file before it reads the others. So even on Windows, which has no guard, at least one of
    two that begin together sees the other and steps back.
    """

    def __init__(self, handle: str, paths: Sequence[str]) -> None:
        self._paths, self._pid = paths, os.getpid()
        self._host = socket.gethostname()  # Containers that share the directory have equal process ids.
        self._directory, self._loop = _place_of(handle)
        self._own: tuple[Path, BinaryIO] | None = None
        self.enclosing: list[str] = []  # The paths of the other processes' turns that this one runs in.

    def begin(self) -> bool:
        """Begin the turn and return True, unless another process is in the way."""
        with _guarded(self._directory):
            self._publish()
            is_free = self._look_at_others()
            if not is_free:
                self.end()
            return is_free

    def _publish(self) -> None:
        descriptor, name = tempfile.mkstemp(dir=self._directory)
        file = os.fdopen(descriptor, "wb", buffering=0)
        self._own = Path(name), file
        if sys.platform != "win32":
            fcntl.flock(file, fcntl.LOCK_EX)
        record = {"Loop": self._loop, "Paths": self._paths, "Host": self._host, "Process": self._pid}
        file.write(json.dumps(record).encode())

    def _look_at_others(self) -> bool:
        records = dict(_records(self._directory, self._loop))
        # Each `raftboard lock … -- CMD` tells its command which turn it runs in.
        innermost = Path(os.environ.get("RAFTBOARD_LOCK_TURN", ""))
        within = [innermost.name, *(records.get(innermost, {}).get("Within") or ())]
        for path, record in records.items():
            holder = _holder_of(record)
            is_local = record.get("Host", self._host) == self._host
            # The blocks of one process keep each other out by other means.
            is_own = is_local and record.get("Process") == self._pid
            is_live = holder is not None if record.get("Keepers") else _is_open(path)
            if is_own or record.get("Waits") or not overlap(record["Paths"], self._paths) or not is_live:
                continue
            # The holder of a turn around this process may be waiting for it.
            is_around = path.name in within or (is_local and holder in {self._pid, *_ancestors(os.getppid())})
            if not is_around:
                return False
            self.enclosing += record["Paths"]
        return True

    def end(self) -> None:
        """End the turn. A forked child leaves that to its parent."""
        if self._own and self._pid == os.getpid():
            (path, file), self._own = self._own, None
            file.close()
            with suppress(OSError):
                path.unlink()


def _place_of(handle: str) -> tuple[Path, str]:
    """Return the directory of a lease's turns, and the loop by which they differ from the other turns in it."""
    own, loop = lease_dir(handle), os.environ.get("RAFTBOARD_LOOP", "")
    if sys.platform != "win32" and own.name.startswith("raftboard-files-") and loop:
        shared = own.parent / f"raftboard-locks-{os.getuid()}"
        with suppress(OSError):  # A container may have the job's directory, but not the one above it.
            shared.mkdir(0o700, exist_ok=True)
            if (info := shared.lstat()).st_uid == os.getuid() and not info.st_mode & 0o077:
                return shared, loop
    (own / "locks").mkdir(0o700, exist_ok=True)
    return own / "locks", ""


@contextmanager
def _guarded(directory: Path) -> Iterator[None]:
    with (directory / _GUARD).open("ab") as guard:
        if sys.platform != "win32":
            fcntl.flock(guard, fcntl.LOCK_EX)  # Its holder waits for nothing else.
        yield


def _records(directory: Path, loop: str) -> Iterator[tuple[Path, Object]]:
    for path in directory.iterdir():
        # A file that is gone has ended. The process of one that is incomplete has yet to look, and will see ours.
        with suppress(FileNotFoundError, PermissionError, ValueError):
            if (record := json.loads(path.read_bytes()))["Loop"] == loop:
                yield path, record


def _holder_of(record: Object) -> int | None:
    """Return the process whose descendants are inside a turn.

    A `raftboard lock` without a command leaves its turn to the nearest of its ancestors that still runs.
    """
    keepers = (keeper["ID"] for keeper in record.get("Keepers") or ())
    holder: int | None = record.get("Process") or next(filter(_runs, keepers), None)
    return holder


def _runs(pid: int) -> bool:
    try:
        os.kill(pid, 0)  # Only the command line names keepers, and it shares no directory with Python on Windows.
    except OSError:
        return False
    return True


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
    except FileNotFoundError:
        pass
    return False
