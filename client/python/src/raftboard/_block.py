"""The context manager that `claim` and `lock` return.

The manager claims nothing until a `with` statement enters it. So it is a mistake to test the manager's truth or never
to enter it, and the manager reports both.
"""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from functools import wraps
from typing import Any, Generic, ParamSpec, TypeVar

from ._engine import log
from ._guesses import Guiding

P = ParamSpec("P")
T = TypeVar("T")
F = TypeVar("F", bound=Callable[..., Awaitable[Any]])


class Block(Guiding):
    """The base of the blocking and the asyncio form, so that both give the same advice for a wrong attribute."""


class AsyncBlock(Block, Generic[T]):
    _unused = False  # The default for `__del__`, in case wrong arguments end the constructor early.

    def __init__(self, generator: Callable[[], AsyncIterator[T]], name: str) -> None:
        self._manager, self._name = asynccontextmanager(generator)(), name
        self._unused = True

    def __del__(self) -> None:
        if self._unused:
            log.warning("%s(...) took nothing, because it was never entered: use it in a `with` statement", self._name)

    async def __aenter__(self) -> T:
        self._unused = False
        return await self._manager.__aenter__()

    async def __aexit__(self, *exception: Any) -> bool | None:
        return await self._manager.__aexit__(*exception)

    def __call__(self, function: F) -> F:
        """Decorate a coroutine function, as the managers of contextlib do."""
        self._unused = False
        return self._manager(function)

    def __bool__(self) -> bool:
        raise self.untestable("async with")

    def untestable(self, statement: str) -> TypeError:
        """Make the error for a test of the block's truth. `statement` is "with" or "async with"."""
        self._unused = False
        call = f"{self._name}(...)"
        return TypeError(
            f"{call} takes nothing until it is entered: write `{statement} ….{call}:`, and catch raftboard.NotGranted"
        )


def _blocks(generator: Callable[P, AsyncIterator[T]], name: str) -> Callable[P, AsyncBlock[T]]:
    @wraps(generator)
    def make(*args: P.args, **kwargs: P.kwargs) -> AsyncBlock[T]:
        return AsyncBlock(lambda: generator(*args, **kwargs), name)

    return make


def claim_block(generator: Callable[P, AsyncIterator[T]]) -> Callable[P, AsyncBlock[T]]:
    """Like `asynccontextmanager`, but a test of the block's truth raises."""
    return _blocks(generator, generator.__name__)


def lock_block(generator: Callable[P, AsyncIterator[T]]) -> Callable[P, AsyncBlock[T]]:
    """Like `claim_block`, for a function that users know as `lock`."""
    return _blocks(generator, "lock")
