"""Knows on which item the caller works, so that a request can name that item as its origin.

The board needs this to count how many triggers in a row have led to an item, and so to end a circle of triggers. The
origins are in a context variable. asyncio copies that to the background task which sends each request.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from ._config import setting
from ._engine import T
from ._variables import Variable


@dataclass(eq=False)
class Origin:
    """An item that some code works on."""

    key: str
    board: str
    incarnation: str
    deep: bool  # Triggers have led to it.
    alone: bool  # It is not part of a batch.

    def is_on(self, board: str, incarnation: str) -> bool:
        """The incarnation tells apart the boards of two clusters that have the same name."""
        return self.board == board and (not self.incarnation or incarnation in ("", self.incarnation))


_origins: Variable[tuple[Origin, ...]] = Variable("raftboard_origins", default=())  # The innermost is first.
_running: set[Origin] = set()  # The origins that any thread works on right now.


class WorkingOn:
    def __init__(self, origin: Origin) -> None:
        self._origin = origin

    def __enter__(self) -> None:
        self._token = _origins.set((self._origin, *_origins.get()))
        _running.add(self._origin)

    def __exit__(self, *_exception: object) -> None:
        origin = self._origin
        _running.discard(origin)
        # Blocks may end in any order, so the variable ends up with all other origins, and not with its earlier value.
        # The reset only serves to find out whether this context is the one that entered the block.
        others = [other for other in _origins.get() if other is not origin]
        try:
            _origins.reset(self._token)
        except ValueError:  # Another thread or task entered the block, and its variable is out of reach.
            # An empty key makes `origins_on` skip this origin in that other context.
            origin.key = ""
        _origins.set(tuple(others))


@contextmanager
def replacing_origins(*origins: Origin) -> Iterator[None]:
    """Make the requests inside the block name these items, whatever the caller works on."""
    token = _origins.set(origins)
    try:
        yield
    finally:
        with suppress(ValueError):  # The collector of garbage closes an abandoned coroutine in another context.
            _origins.reset(token)


def carried_over(job: Callable[[], T]) -> Callable[[], T]:
    """Give a job the caller's item in another thread. That thread keeps its other context variables."""
    origins = _origins.get()

    def run() -> T:
        token = _origins.set(origins + _origins.get())
        try:
            return job()
        finally:
            _origins.reset(token)

    return run


def inherited_depth() -> int:
    """The depth of the item for which `raftboard work` has started this process."""
    depth = setting(None, "DEPTH")
    return int(depth) if depth.isdecimal() else 0


def is_running(origin: Origin) -> bool:
    return origin in _running


def running_origins() -> set[Origin]:
    return _running.copy()


def own_origins() -> tuple[Origin, ...]:
    return _origins.get()


def origins_on(board: str, incarnation: str) -> Iterator[Origin]:
    """Return the caller's items on one board, the innermost first. That of `raftboard work` comes last."""
    origins = _origins.get()
    single_key = setting(None, "KEY")  # `raftboard work` sets this for one item, and BATCH_ITEM for a batch.
    if key := single_key or setting(None, "BATCH_ITEM"):
        place = setting(None, "BOARD") or "default", setting(None, "INCARNATION")
        origins += (Origin(key, *place, deep=inherited_depth() > 0, alone=bool(single_key)),)
    return (origin for origin in origins if origin.key and origin.is_on(board, incarnation))


def item_behind(board: str, incarnation: str) -> str:
    """Return the key of the innermost item that the caller works on and that triggers have led to, or ""."""
    return next((origin.key for origin in origins_on(board, incarnation) if origin.deep), "")


def job_behind(board: str, incarnation: str) -> str:
    """Return the key of the one item that the caller works on, whatever its depth, or ""."""
    return next((origin.key for origin in origins_on(board, incarnation) if origin.alone), "")
