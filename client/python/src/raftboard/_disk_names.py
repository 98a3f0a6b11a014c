"""Finds file names that this disk forbids, or treats as equal, such as a.txt and A.txt.

The Go worker does the same in client/worker/workpath.
"""

import os
import re
import sys
import tempfile
import unicodedata
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path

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
