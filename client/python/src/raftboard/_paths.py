"""Normalizes the paths of locks, so that all who mean the same file lock the same path."""

import os
import posixpath
import unicodedata
from collections.abc import Iterable
from contextlib import suppress
from itertools import product
from pathlib import Path, PurePath

from ._disk_names import as_on_disk

Paths = str | PurePath | Iterable[str | PurePath]

_MAX_PATHS = 256


def path_list(paths: Paths) -> list[str]:
    """Return the paths to lock, together with the targets of links among them.

    A string is one path. Each gets forward slashes, and accents are composed, so that all systems agree.
    """
    several = [paths] if isinstance(paths, str | PurePath) else paths
    names = [path.as_posix() if isinstance(path, PurePath) else os.fspath(path) for path in several]
    names = [name.replace(os.sep, "/") for name in names]
    targets = _link_targets(names)
    # If one request has no room for both the links and their targets, only the targets are locked.
    if len(names) + len(targets) > _MAX_PATHS:
        names = [name for name in names if cleaned(name) not in targets]
    return [unicodedata.normalize("NFC", name) for name in [*names, *targets.values()]]


def check_lockable(paths: Iterable[str]) -> None:
    """Refuse a path whose lock would not exclude those who lock the files that it stands for."""
    for path in paths:
        if "*" in path:
            raise ValueError(f"a lock has no wildcards, so {path!r} would lock no file: lock the directory")
        if os.path.isabs(path) and (top := _work_tree()) and (real := Path(os.path.realpath(path))).is_relative_to(top):
            inside = real.relative_to(top).as_posix()
            raise ValueError(f"others lock {path!r} by its path from the repository's top: write {inside!r}")


def cleaned(path: str) -> str:
    """Spell a path as the board does. POSIX keeps two leading slashes, and the board does not."""
    return posixpath.normpath(path).replace("//", "/")


def overlap(some: Iterable[str], others: Iterable[str]) -> bool:
    """Whether locks on these cleaned paths exclude each other."""
    return any(_covers(a, b) or _covers(b, a) for a, b in product(some, others))


def _covers(directory: str, path: str) -> bool:
    return directory in (".", path) or path.startswith(directory + "/")


def _link_targets(names: list[str]) -> dict[str, str]:
    """Map each path to the real path in the current Git work tree, if a link or the letter case makes them differ."""
    if (top := _work_tree()) is None:
        return {}
    targets = {}
    for name in map(cleaned, names):
        if os.path.isabs(name) or name.startswith("../"):
            continue
        with suppress(ValueError, OSError):  # A lock's path may be any text, and a link may lead out of the tree.
            target = as_on_disk(top, Path(os.path.realpath(top / name)).relative_to(top).as_posix())
            if target != name and target not in names:
                targets[name] = target
    return targets


def _work_tree() -> Path | None:
    try:
        here = Path.cwd().resolve()
    except OSError:  # The directory was removed.
        return None
    trees = [folder for folder in (here, *here.parents) if os.path.lexists(folder / ".git")]
    # The paths in a submodule count from the top of the outer tree.
    while len(trees) > 1 and _is_submodule(trees[0], trees[1]):
        del trees[0]
    return trees[0] if trees else None


def _is_submodule(tree: Path, outer: Path) -> bool:
    git_dir = PurePath(_text_of(tree / ".git").strip())
    if ".git/modules/" in git_dir.as_posix() and git_dir.parent.name != "worktrees":
        return True
    # A clone that was added in place keeps its .git directory.
    settings = (line.partition("=") for line in _text_of(outer / ".gitmodules").splitlines())
    return any(name.strip() == "path" and outer / path.strip().strip('"') == tree for name, _, path in settings)


def _text_of(file: Path) -> str:
    try:
        return file.read_text("utf-8", "replace")
    except OSError:
        return ""
