"""Keeps the output of a job on this machine if the job succeeded but its result or files could not be stored.

A later attempt can then store that output instead of running the job again. The Go worker uses the same folder, in
client/worker/kept.
"""

import hashlib
import json
import os
import shutil
import stat
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

from ._config import own_uid
from ._disk import COMPLETION
from ._records import Object, encode

MAX_BYTES = 20 << 30
MAX_OUTPUTS = 1000


def root() -> Path:
    return Path(tempfile.gettempdir(), f"raftboard-kept-{own_uid()}")


def _root_is_ours() -> bool:
    """Another user may have made the folder first, in order to read or forge results."""
    with suppress(OSError):
        status = root().lstat()
        private = sys.platform == "win32" or (status.st_uid == os.geteuid() and not status.st_mode & 0o077)
        return private and stat.S_ISDIR(status.st_mode)
    return False


def _hash(value: object) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:24]


def remove_tree(top: Path) -> None:
    for directory, _, _ in os.walk(top):  # An archive may have brought read-only directories.
        with suppress(OSError):
            os.chmod(directory, 0o700)
    shutil.rmtree(top, onerror=_remove_read_only)


def _remove_read_only(failed: object, path: str, _error: object) -> None:
    """Windows does not remove a read-only file, such as an object of Git."""
    if sys.platform == "win32" and failed is os.unlink:
        with suppress(OSError):
            os.chmod(path, stat.S_IWRITE)
            os.unlink(path)


def sizes_in(top: Path) -> dict[str, int]:
    files = (path for path in sorted(top.rglob("*")) if path.is_symlink() or not path.is_dir())
    return {path.relative_to(top).as_posix(): path.lstat().st_size for path in files if path != top / COMPLETION}


def is_full() -> bool:
    """Whether the outputs have reached a limit. None is removed for room, as each may be the only copy of paid work."""
    sizes = []
    for place in root().iterdir() if _root_is_ours() else ():
        with suppress(OSError, ValueError):  # Another worker writes or removes it.
            sizes.append(int((place / "bytes").read_text()))
    return len(sizes) >= MAX_OUTPUTS or sum(sizes) >= MAX_BYTES


def _make_anew(place: Path) -> None:
    root().mkdir(0o700, exist_ok=True)
    if not _root_is_ours():
        raise PermissionError(f"{root()} is not private to this user: remove it, or set TMPDIR")
    remove_tree(place)
    place.mkdir()


class KeptValue:
    """The directory for the kept value of one step. `owner` is whatever tells that step from all others."""

    def __init__(self, owner: object) -> None:
        self.place = root() / _hash(["step", owner])

    def write(self, data: bytes) -> None:
        _make_anew(self.place)
        (self.place / "value.json").write_bytes(data)
        (self.place / "bytes").write_text(str(len(data)))

    def read(self) -> bytes | None:
        with suppress(OSError):
            return (self.place / "value.json").read_bytes() if _root_is_ours() else None
        return None

    def remove(self) -> None:
        remove_tree(self.place)


class KeptOutput:
    """The directory for the kept output of one item."""

    def __init__(self, board: object, grant: Object) -> None:
        self._grant, self._place = grant, root() / _hash([board, grant["key"]])
        self.files = self._place / "files"
        self.after: list[str] = []  # The item's `after` list, if the cluster could be asked for it.
        self.refused: dict[str, int] = {}  # The size of each file at the moment when the upload failed.
        needs = [[need["key"], need.get("result_ref")] for need in grant.get("needs", ())]
        version = grant.get("posted_version") or grant.get("version")
        # This hash changes when the item's input, the note of a retry or a prerequisite's result changes.
        self._task = _hash([version, grant.get("retried", {}).get("note", ""), needs])

    @property
    def shown(self) -> Path:
        """Where a person finds the output. A result without files is in result.json, beside their directory."""
        return self.files if self.refused else self._place

    def keep(self, outputs: Path, completion: Object) -> None:
        """Move the outputs here. Without a completion, no later attempt uses them, and they are only for a person."""
        _make_anew(self._place)
        sizes = sizes_in(outputs)
        if sizes.keys() != self.refused.keys() or any(sizes[name] < size for name, size in self.refused.items()):
            # A file was added, removed or shortened since the upload failed, so the output no longer matches the
            # result. A file may grow, because it may be a log.
            completion = {}
        outputs = outputs.parent.resolve() / outputs.name
        # Links within the outputs become relative, so that they survive the move.
        for link in [] if outputs.is_symlink() else list(outputs.rglob("*")):
            if link.is_symlink() and (target := Path(os.path.realpath(link))).is_relative_to(outputs):
                with suppress(PermissionError):  # The link then breaks, and the job runs again.
                    link.unlink()
                    link.symlink_to(os.path.relpath(target, link.parent))
        outputs.rename(self.files)
        sizes = sizes_in(self.files)
        (self._place / "bytes").write_text(str(sum(sizes.values())))
        with suppress(TypeError, ValueError, RecursionError):  # The result is not JSON.
            self._write(
                {
                    "task": self._task,
                    "after": self.after,
                    "listing": _hash(sizes),
                    "completion": completion,
                    "made_in": self._grant["generation"],
                }
            )

    def _write(self, record: Object) -> None:
        new = self._place / "new"
        new.write_bytes(encode(record | {"key": self._grant["key"], "generation": self._grant["generation"]}))
        new.replace(self._place / "result.json")

    def find(self) -> Object | None:
        """Return the saved record if the output is whole, and was made for the same task that this attempt has."""
        with suppress(OSError, ValueError):
            record: Object = json.loads((self._place / "result.json").read_bytes()) if _root_is_ours() else {}
            if not record.get("completion"):
                return None
            if record["task"] != self._task or record["listing"] != _hash(sizes_in(self.files)):
                return None
            # Go back through the earlier attempts. The output is outdated if the item was completed, cancelled,
            # taken away by force or taken back to an earlier step after the attempt in the record.
            for attempt in self._grant["previous"]:
                if attempt["ended_by"] in ("completed", "cancelled", "forced") or attempt.get("forgotten"):
                    break
                if attempt["generation"] == record["generation"]:
                    # Save this attempt's generation in the record, because an item lists only its last few attempts.
                    self._write(record)
                    return record
        return None

    def remove(self) -> None:
        if _root_is_ours():
            remove_tree(self._place)
