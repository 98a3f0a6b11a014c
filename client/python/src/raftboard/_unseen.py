"""Warns of refusals that the program ignores.

A board that is not strict returns a refusal as a false value. The warning is dropped once the program tests that value.
"""

import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from ._engine import engine, log

BLOCK_PATIENCE = 1.0  # A block may run for hours, so its warning cannot wait for its end.

# Whoever reads one of these attributes expects a refusal.
_TELLING = frozenset(("outcome", "json", "holder", "deadlock", "different"))

_warnings: dict[int, str] = {}  # By the id of the answer, so that the values themselves stay plain data.


class Observed:
    """A value that may stand for a refusal."""

    if not TYPE_CHECKING:  # A type checker would accept every misspelt attribute.

        def __getattribute__(self, name):
            if _warnings and name in _TELLING:
                mark_seen(answer_of(self))
            return object.__getattribute__(self, name)


class NoLeases(list[Any]):
    """The empty list of a claim of several items that was not granted."""

    def __init__(self, answer: object) -> None:
        self._answer = answer

    def __len__(self) -> int:
        mark_seen(self._answer)
        return super().__len__()

    def __iter__(self) -> Iterator[Any]:
        mark_seen(self._answer)
        return super().__iter__()

    def __eq__(self, other: object) -> bool:
        mark_seen(self._answer)
        return super().__eq__(other)


def answer_of(value: Observed) -> Any:
    """Return the JSON or the attributes behind a value. This does not count as the program's look at the value."""
    return vars(value).get("json", vars(value))


def mark_seen(answer: object) -> None:
    _warnings.pop(id(answer), None)


def warn_unless_seen(value: Observed, warning: str) -> None:
    """Warn when the program drops the value, or exits."""
    answer = answer_of(value)
    _warnings[id(answer)] = warning
    weakref.finalize(value, _warn, answer)


@contextmanager
def warning_unless_seen(answer: object, warning: str) -> Iterator[None]:
    _warnings[id(answer)] = warning
    loop = engine().loop
    loop.call_soon_threadsafe(loop.call_later, BLOCK_PATIENCE, _warn, answer)
    try:
        yield
    finally:
        _warn(answer)


def _warn(answer: object) -> None:
    if warning := _warnings.pop(id(answer), None):
        log.warning("%s (test the value that you get, or use raftboard.connect(), which raises instead)", warning)
