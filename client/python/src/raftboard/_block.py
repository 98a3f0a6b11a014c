"""The context manager that `claim` and `lock` return.

The manager claims nothing until a `with` statement enters it. So it is a mistake to test the manager's truth or never
to enter it, and the manager reports both.
"""

import warnings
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
    _is_async = True
    _unused = False  # The default for `__del__`, in case wrong arguments end the constructor early.

    def __init__(self, generator: Callable[[], AsyncIterator[T]], name: str, strict: bool) -> None:
        self._manager, self._name, self._strict = asynccontextmanager(generator)(), name, strict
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
        return self.truth("async with")

    def truth(self, statement: str) -> bool:
        """Report a test of the block's truth. `statement` is "with" or "async with"."""
        self._unused = False
        call = f"{self._name}(...)"
        message = f"{call} takes nothing until it is entered: write `{statement} ….{call} as held:`, and test `held`"
        if self._strict:
            raise TypeError(message)
        warnings.warn(message, RuntimeWarning, stacklevel=3)
        return True


def _blocks(generator: Callable[P, AsyncIterator[T]], name: str, strict: bool) -> Callable[P, AsyncBlock[T]]:
    @wraps(generator)
    def make(*args: P.args, **kwargs: P.kwargs) -> AsyncBlock[T]:
        return AsyncBlock(lambda: generator(*args, **kwargs), name, strict)

    return make


def lock_block(generator: Callable[P, AsyncIterator[T]]) -> Callable[P, AsyncBlock[T]]:
    """Like `asynccontextmanager`, but a test of the block's truth raises."""
    return _blocks(generator, "lock", strict=True)


def claim_block(generator: Callable[P, AsyncIterator[T]]) -> Callable[P, AsyncBlock[T]]:
    """Like `lock_block`, but a test of the block's truth only warns.

    Older programs may write `if block:` to tell a block from None.
    """
    return _blocks(generator, generator.__name__, strict=False)
