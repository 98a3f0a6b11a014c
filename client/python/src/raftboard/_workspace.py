"""A worker's temporary files: the directories of each attempt and lease, and the cache of downloads."""

import hashlib
import os
import re
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO

from ._causes import NoRoomOnDisk
from ._config import setting
from ._disk import Hidden, has_files
from ._engine import log, now
from ._kept import KeptOutput, remove_tree
from ._records import Attachment, Object

# The cache of downloads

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
    """Lets a worker download a file once, however many of its items have it.

    The cached files are open but have no names, so no job finds them, and they vanish when the process ends.
    """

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

    def take_if_new(self, file: Attachment) -> Cached | None:
        """Reserve the entry for a file that is neither cached nor being fetched, as one of many.

        It leaves half of the entries alone. Otherwise many small files would push out the large ones.
        """
        with self._lock:
            is_crowded = len(self._entries) - len(self._idle()) >= MAX_CACHED_FILES // 2
            if file.sha256 in self._entries or is_crowded or not self._make_room(file.size):
                return None
            entry = self._entries[file.sha256] = Cached(file.size, busy=True)
            return entry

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


# The directories of an attempt

LEAST_PATIENCE = 10.0


@dataclass
class Patience:
    """How long an upload of outputs waits for the attachment store. A batch has one, so that it waits only once."""

    seconds: float
    failing_since: float | None = None


@dataclass
class WorkerFiles:
    """What the transfers of a job need from its worker."""

    cache: FileCache
    until_empty: bool
    stopping: Callable[[], bool]


def _change_in_tree() -> str:
    """Name a file that the job has changed under `work --git`, or return "".

    This runs the `raftboard` program, which alone can tell the job's changes from those that the tree began with.
    """
    if not (program := os.environ.get("RAFTBOARD_TREE_CHECK")):
        return ""
    check = subprocess.run([program, "tree-changes"], stdin=subprocess.DEVNULL, capture_output=True, check=False)
    if check.returncode:
        problem = check.stderr.decode(errors="replace").strip()
        raise OSError(f"the job cannot wait, because its Git tree could not be checked for changes: {problem}")
    return check.stdout.decode(errors="replace").partition("\n")[0]


class Workspace:
    """The directories of one attempt. They are made when they are first used, and removed when it ends."""

    def __init__(self, key: str) -> None:
        self.inputs: Path | None = None  # Set once all files are there.
        self.outputs: Path | None = None
        self.hidden: Hidden = None  # What the worker does with hidden outputs.
        self.sent = False  # An upload of outputs has begun.
        self.moved_files = False  # A piece of a file has been transferred, so the attachment store works.
        self.worker: WorkerFiles | None = None
        # Set if the outputs could not be stored: where they will be kept, and the completion that goes with them.
        self.unstored: tuple[KeptOutput, Object] | None = None
        self.inherited = False  # The directories are those of `raftboard work`.
        self.left_to_worker = False  # `raftboard work` is to store the outputs and complete the item.
        self.shared_patience: Patience | None = None
        self._key, self.began = key, now()
        self._root: Path | None = None
        self._maker = 0  # The id of the process that has made the directories.
        self._removed = False
        self._lock = threading.Lock()

    def inherit(self, inputs: str, outputs: str, hidden: str) -> None:
        """Use the directories that `raftboard work` makes and removes. If it could not make one, that stays None."""
        self.inputs, self.outputs = (Path(path) if os.path.lexists(path) else None for path in (inputs, outputs))
        self.hidden = "include" if hidden == "include" else "skip" if hidden == "skip" else None
        self.inherited = True

    def files_of_result(self) -> set[tuple[str, int, int]]:
        """List the outputs, and the tree of `work --git`, with the size and time of each file."""
        found: set[tuple[str, int, int]] = set()
        if not (self.outputs or self.inherited):
            return found
        for root in filter(None, (self.outputs, os.environ.get("RAFTBOARD_WORK_TREE") if self.inherited else None)):
            for folder, below, names in os.walk(str(root)):
                below[:] = [name for name in below if not re.fullmatch(r"__pycache__|\.\w*cache", name)]
                for path in (os.path.join(folder, name) for name in names):
                    with suppress(OSError):
                        status = os.lstat(path)
                        found.add((path, status.st_size, status.st_mtime_ns))
        return found

    def written_file(self) -> str:
        """Name a file of the result that this attempt has written, or return ""."""
        outputs = self.outputs.rglob("*") if self.outputs else ()
        written = next((path.name for path in outputs if not path.is_dir()), "")
        return written or (_change_in_tree() if self.inherited else "")

    def refuse_to_drop_outputs(self, call: str) -> None:
        """Raise if the job has written files, because `call` would end its part of the attempt without them."""
        if self.outputs and has_files(self.outputs):
            advice = "call lease.complete, which attaches them, or remove them first"
            raise ValueError(f"{call} would drop the files in output_dir of {self._key}: {advice}")

    def patience(self) -> Patience:
        return self.shared_patience or Patience(max(now() - self.began, LEAST_PATIENCE))

    def directory(self, name: str) -> Path:
        with self._lock:
            if self._removed:
                raise RuntimeError(f"the attempt at {self._key} is over: use its directories inside the job or block")
            try:
                if not self._root:
                    self._root, self._maker = Path(tempfile.mkdtemp(prefix="raftboard-job-")), os.getpid()
                (self._root / name).mkdir(exist_ok=True)
            except OSError as error:
                raise NoRoomOnDisk(error) from error
            return self._root / name

    def close(self) -> bool:
        """Make no more directories, and return whether this process has any to remove. A forked child has none."""
        self._removed = True
        return bool(self._root) and self._maker == os.getpid()

    def remove(self, succeeded: bool, attached: bool, place: KeptOutput) -> None:
        with self._lock:
            root, self._root = self._root, None
        if not root:
            return
        if succeeded and not attached and has_files(root / "out"):  # As after a completion by a model's tool.
            self._keep(root / "out", place, {}, "was not attached, because only lease.complete does that")
        if self.unstored and not succeeded and (root / "out").exists():
            self._keep(root / "out", *self.unstored, "could not be stored")
        remove_tree(root)
        if root.exists():
            log.warning("the directory of %s could not be removed, so remove it yourself: %s", self._key, root)

    def _keep(self, outputs: Path, place: KeptOutput, completion: Object, problem: str) -> None:
        try:
            place.keep(outputs, completion)
            where = place.shown if completion else place.files
            log.warning("the output of %s %s, and is kept in %s", self._key, problem, where)
        except OSError as error:
            log.warning("the output of %s %s, and could not be kept: %s", self._key, problem, error)


# The directory of a lease


def lease_dir(handle: str) -> Path:
    """Return the directory in which the processes of one lease leave notes for each other, and make it if needed.

    The board sees only one holder. Under `raftboard work` the directory is that of the job.
    """
    of_job = Path(setting(None, "IN")).parent
    if of_job.name.startswith("raftboard-files-") and os.access(of_job, os.W_OK):
        return of_job
    (temporary := _temporary_dir(handle)).mkdir(0o700, exist_ok=True)
    return temporary


def remove_lease_dir(handle: str) -> None:
    with suppress(OSError):  # Hardly any lease has one.
        shutil.rmtree(_temporary_dir(handle))


def _temporary_dir(handle: str) -> Path:
    name = hashlib.sha256(handle.encode()).hexdigest()[:32]
    return Path(tempfile.gettempdir(), f"raftboard-lease-{name}")  # As in client/typescript/src/job-posts.ts.
