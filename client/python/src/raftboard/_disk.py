"""Finds the files to attach, and prepares the paths of downloads. It follows no link out of a given directory.

It also finds file names that this disk forbids, or treats as equal, such as a.txt and A.txt. The Go worker does that in
client/worker/workpath.
"""

import hashlib
import os
import re
import stat
import sys
import tempfile
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache
from io import BufferedReader
from itertools import islice
from pathlib import Path, PurePosixPath
from typing import Literal, NamedTuple

from ._config import File
from ._errors import Error
from ._records import Attachment

# Names on this disk

# A new spelling of a name is tried against only so many others, because each trial writes to the disk.
COMPARED_SPELLINGS = 8
_NOT_ON_WINDOWS = re.compile(r'[<>:"|?*]|[. ]$|^(con|prn|aux|nul|com[\d¹²³]|lpt[\d¹²³]|conin\$|conout\$) *(\.|$)', re.I)


class UnfitName(FileExistsError, ValueError):
    """Programs expect FileExistsError for a name that is taken, and ValueError for one that Windows forbids."""

    limit = "names"  # Which limit of the disk was met. It goes to the board as disk_limit when the item is given back.
    of_item = False  # The name is that of a file of the job's own item, so a worker with another disk may succeed.


def _fold(name: str) -> str:
    return unicodedata.normalize("NFKD", name).upper().casefold()


def _listing(directory: Path) -> dict[str, list[str]]:
    """The entries of a directory, by their folded names."""
    entries: dict[str, list[str]] = {}
    with suppress(OSError):  # A directory may allow its use but no listing.
        for entry in os.listdir(directory):
            entries.setdefault(_fold(entry), []).append(unicodedata.normalize("NFC", entry))
    return entries


def _spelling(directory: Path, name: str, listing: Callable[[Path], dict[str, list[str]]] = _listing) -> str:
    """Return the spelling of the existing entry that the disk takes `name` for, or else `name` itself.

    Unicode forms are ignored, because some disks change those themselves.
    """
    spellings = {name, name.swapcase()}
    # If the name also exists with its letter case swapped, the disk may ignore case. Then the listing decides.
    if len(spellings) > 1 and all(os.path.lexists(directory / spelling) for spelling in spellings):
        alike = listing(directory).get(_fold(name))
        if alike and unicodedata.normalize("NFC", name) not in alike:
            return alike[0]
    return name


def as_on_disk(directory: Path, name: str) -> str:
    """Give a path below a directory the letter case in which its existing parts were created."""
    segments: list[str] = []
    for segment in name.split("/"):
        segments.append(_spelling(directory.joinpath(*segments), segment))
    return "/".join(segments)


def _clash(name: str, other: str) -> UnfitName:
    only_case = name.lower() == other.lower()
    show = repr if only_case else ascii  # Two Unicode forms look the same unless they are escaped.
    error = UnfitName(f"this disk takes {show(other)} and {show(name)} for one name: attach one under another")
    error.limit = "case" if only_case else "unicode"
    return error


class NameSet:
    """The paths that are to be written below a directory."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._listing = cache(_listing)
        self._spellings: dict[str, list[str]] = {}  # The names added so far, by their parent's path and folded form.

    def add(self, segments: list[str]) -> None:
        parent = ""
        for segment in segments:
            alike = self._spellings.setdefault(parent + _fold(segment), [])
            if segment not in alike:
                self._check(parent, segment, alike)
                alike.append(segment)
            parent += segment + "/"

    def _check(self, parent: str, name: str, alike: list[str]) -> None:
        if sys.platform == "win32" and _NOT_ON_WINDOWS.search(name):
            raise UnfitName(f"Windows allows no file with the name {parent + name!r}: attach it under another")
        for other in alike[:COMPARED_SPELLINGS]:
            if self._takes_for_one(name, other):
                raise _clash(parent + name, parent + other)
        if (other := _spelling(self._directory / parent, name, self._listing)) != name:
            problem = f"this disk takes {parent + name!r} for the existing {parent + other!r}"
            raise FileExistsError(f"{problem}: rename that, or use another directory")

    def _takes_for_one(self, name: str, other: str) -> bool:
        """Find out by a trial whether the disk treats two names as the same."""
        self._directory.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix=".raftboard-", dir=self._directory) as trial:
            Path(trial, other).mkdir()
            return Path(trial, name).exists()


def is_too_long(error: OSError) -> bool:
    """Whether a path was too long. Unless long paths are switched on, Windows reports such a path as missing."""
    lengths = (len(os.path.abspath(path)) for path in (error.filename, error.filename2) if path)
    return sys.platform == "win32" and isinstance(error, FileNotFoundError) and max(lengths, default=0) >= 248


# Files to attach, and paths of downloads

# As in fsm/filelist.
MAX_FILES = 1000
MAX_NAME_BYTES = 512
NEEDS_DIR = "needs"
COMPLETION = ".raftboard-completion"  # As in client/worker/attachfile.
_NOT_IN_NAMES = re.compile(r"[\x00-\x1f\x7f-\x9f\\\ud800-\udfff]")

_LITTER = re.compile(r"\.DS_Store|\._.*|\.localized|Thumbs\.db|desktop\.ini", re.IGNORECASE | re.DOTALL)
_NAMES_SHOWN = 5

Attach = Sequence[File | Attachment]
Hidden = Literal["include", "skip"] | None  # What happens to hidden files below a directory. None refuses them.


class HiddenFiles(ValueError):
    """A directory has hidden files, and the caller has not said what to do with them."""


class Outputs(NamedTuple):
    """A job's output directory."""

    path: Path
    hidden: Hidden


def check_hidden(hidden: object) -> None:
    if hidden not in (None, "include", "skip"):
        raise ValueError(f'hidden is {hidden!r}: write hidden="include" or hidden="skip"')


@dataclass(frozen=True)
class LocalFile:
    """A regular file, as it was when it was found."""

    name: str
    path: str
    size: int
    state: tuple[int, ...]  # The file's device, inode, size and time of change, which show if it has changed since.
    executable: bool

    def open(self) -> BufferedReader:
        """Open the file without blocking, so that the call does not hang if a pipe has taken the file's place."""
        return open(self.path, "rb", opener=lambda path, flags: os.open(path, flags | getattr(os, "O_NONBLOCK", 0)))

    def read(self, opened: BufferedReader, count: int) -> bytes:
        data = opened.read(count)
        if _state(os.fstat(opened.fileno())) != self.state or len(data) != count:
            raise ValueError(f"{self.path!r} has changed during the upload: attach it once it is complete")
        return data

    def describe(self) -> Attachment:
        with self.open() as opened:
            sha256 = hashlib.file_digest(opened, "sha256").hexdigest()
        return Attachment.parse({"name": self.name, "size": self.size, "sha256": sha256})


Found = Sequence[LocalFile | Attachment]


def _state(status: os.stat_result) -> tuple[int, ...]:
    return status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns


def _is_directory(status: os.stat_result) -> bool:
    if sys.platform == "win32" and status.st_reparse_tag == stat.IO_REPARSE_TAG_MOUNT_POINT:
        return False  # A junction is a link too.
    return stat.S_ISDIR(status.st_mode)


def _is_program(path: str, status: os.stat_result) -> bool:
    # Windows has no executable bit, so judge by the content. Without the bit, a Linux worker could not run the script.
    if sys.platform == "win32":
        with open(path, "rb") as opened:
            return opened.read(4).startswith((b"#!", b"\x7fELF"))
    return bool(status.st_mode & stat.S_IXUSR)


def find(attach: Attach, hidden: Hidden, outputs: Outputs | None = None) -> Found:
    """List the files to attach, each with its name.

    A file gets its base name. The files in a directory get names that begin with the directory's name. The files in
    `outputs`, which is a job's output directory, get no such prefix. If the names of files would collide, as for
    images/1.png and masks/1.png, they keep the parent directories that differ.
    """
    if isinstance(attach, str | bytes | os.PathLike):
        raise TypeError(f"the files to attach are a list: write [{attach!r}]")
    check_hidden(hidden)
    paths = [given for given in attach if not isinstance(given, Attachment)]
    walked = _apart({os.path.abspath(given): _files_of(given, hidden) for given in paths})

    def each() -> Iterator[LocalFile | Attachment]:
        if outputs and os.path.lexists(outputs.path):  # A job may remove it.
            yield from _Walk(outputs.hidden).files(outputs.path, "", outputs.path.lstat())
        for given in attach:
            yield from [given] if isinstance(given, Attachment) else walked[os.path.abspath(given)]

    return _checked(each())


def _files_of(given: File, hidden: Hidden) -> list[LocalFile]:
    if not (found := _Walk(hidden).files(given, os.path.basename(os.path.abspath(given)), os.stat(given))):
        raise ValueError(f"the directory {os.fspath(given)!r} has no files to attach: leave it out")
    return found


def _apart(walked: dict[str, list[LocalFile]]) -> dict[str, list[LocalFile]]:
    """Put the parent directories that differ in front of the names that would collide."""
    names = Counter(file.name for files in walked.values() for file in files)
    for base in {name.partition("/")[0] for name, count in names.items() if count > 1}:
        parents = {path: Path(path).parent for path in walked if os.path.basename(path) == base}
        common = os.path.commonpath(list(parents.values()))
        for path, parent in parents.items():
            below = parent.relative_to(common)
            walked[path] = [replace(file, name=(below / file.name).as_posix()) for file in walked[path]]
    return walked


@dataclass
class _Walk:
    """Lists one file, or the files below one directory.

    Hidden files, such as .env and .git/config, often hold secrets. So they travel only if the caller asks for them.
    """

    hidden: Hidden
    _left_out: list[str] = field(default_factory=list)  # The names of hidden files and directories.

    def files(self, top: File, name: str, status: os.stat_result) -> list[LocalFile]:
        """Return the files, with `name` in place of `top`. That name is empty for a job's output directory."""
        found = list(islice(self._walk(os.path.realpath(top), name, status, ()), MAX_FILES + 1))
        if self._left_out and not self.hidden:
            more = len(self._left_out) - _NAMES_SHOWN
            names = ", ".join(self._left_out[:_NAMES_SHOWN]) + (f" and {more} more" if more > 0 else "")
            where, then = ("", "") if name else (" to work or complete", ", and retry the item")
            raise HiddenFiles(
                f"nothing was sent, because {repr(os.fspath(top)) if name else 'output_dir'} has hidden files: "
                f'pass hidden="include" or hidden="skip"{where}{then}. They are {names}'
            )
        return found

    def _walk(self, path: str, name: str, status: os.stat_result, above: tuple[str, ...]) -> Iterator[LocalFile]:
        """Yield the regular files at or below a path.

        `above` has the real paths of the directories that lead to it. If a link's target is swapped after this check,
        LocalFile notices that when it reads.
        """
        if above and self._leaves_out(path, name, above[0]):
            return
        if above and stat.S_ISLNK(status.st_mode):
            path = os.path.realpath(path)
            if not (os.path.exists(path) and Path(path).is_relative_to(above[0])) or path in above:
                problem = "is a link that leads out of the directory, to nothing, or in a circle"
                raise ValueError(f"{name!r} {problem}: remove it, or put a copy in its place")
            if self._leaves_out(path, name, above[0]):  # A link must not publish a hidden file under another name.
                return
            status = os.lstat(path)
        if _is_directory(status):
            for child in sorted(os.listdir(path)):
                below = os.path.join(path, child)
                # At the top of an output directory, the file COMPLETION is a note to the worker, and not an output.
                is_note = not name and child == COMPLETION
                if not (is_note or _LITTER.fullmatch(child)):
                    yield from self._walk(below, f"{name}/{child}" if name else child, os.lstat(below), (*above, path))
        elif stat.S_ISREG(status.st_mode):
            yield LocalFile(name, path, status.st_size, _state(status), _is_program(path, status))
        else:
            raise ValueError(f"{path!r} is a link or a special file: remove it, or put a copy in its place")

    def _leaves_out(self, path: str, name: str, top: str) -> bool:
        if self.hidden == "include" or not any(part.startswith(".") for part in Path(path).relative_to(top).parts):
            return False
        self._left_out.append(name)
        return True


def has_files(directory: Path) -> bool:
    """Whether an output directory has anything that a result would get, or would be refused for."""
    names = (name for _, _, names in os.walk(directory) for name in names)
    return any(name != COMPLETION and not _LITTER.fullmatch(name) for name in names)


def _checked(files: Iterator[LocalFile | Attachment]) -> Found:
    found = list(islice(files, MAX_FILES + 1))
    if len(found) > MAX_FILES:
        raise Error.make("too_large", f"there are more than {MAX_FILES} files", "put them into an archive")
    names = Counter(file.name for file in found)
    for name, count in names.items():
        if _segments(name)[0] == NEEDS_DIR:
            raise ValueError(f"the name {name!r} is reserved for the files of prerequisites: rename it")
        if len(name.encode()) > MAX_NAME_BYTES:
            raise ValueError(f"the name {name!r} has more than {MAX_NAME_BYTES} bytes: shorten it")
        if count > 1 or any(str(parent) in names for parent in PurePosixPath(name).parents):
            raise ValueError(f"the name {name!r} collides with that of another file: rename one, or attach a directory")
    return found


def _segments(name: str) -> list[str]:
    segments = name.split("/")
    if _NOT_IN_NAMES.search(name) or {"", ".", ".."} & set(segments):
        raise ValueError(f"{name!r} cannot name a file: use a relative path in UTF-8, without \\ or control characters")
    return segments


def check_names(planned: NameSet, names: Sequence[str]) -> None:
    """Refuse files that the disk cannot hold side by side, before any of them is fetched."""
    for name in names:
        planned.add(_segments(name))


def make_room(directory: Path, name: str) -> Path:
    """Make the directories that lead to a file, and return its path."""
    segments = _segments(name)
    directory.mkdir(parents=True, exist_ok=True)
    for segment in segments[:-1]:
        directory /= segment
        if not os.path.lexists(directory):
            directory.mkdir(exist_ok=True)
        if not _is_directory(directory.lstat()):
            raise ValueError(f"{str(directory)!r} is a link or a file, so {name!r} cannot be saved: move it away")
    return directory / segments[-1]


def has_content(path: Path, file: Attachment) -> bool:
    if path.is_symlink() or not path.is_file() or path.stat().st_size != file.size:
        return False
    with path.open("rb") as opened:
        return hashlib.file_digest(opened, "sha256").hexdigest() == file.sha256
