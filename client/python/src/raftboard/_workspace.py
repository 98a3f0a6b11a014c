"""The directories of one attempt. They are made when they are first used, and removed when it ends."""

import os
import re
import subprocess
import tempfile
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from ._causes import NoRoomOnDisk
from ._disk import Hidden, has_files
from ._engine import log, now
from ._filecache import FileCache
from ._kept import KeptOutput, remove_tree
from ._records import Object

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
        found = set()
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
