"""Makes strict boards, which raise every refusal. Other modules read `Config.strict` where strictness matters."""

import inspect
from collections.abc import Callable, Generator
from typing import TYPE_CHECKING, Any, ParamSpec, Self, TypeVar

from ._blocking import Board
from ._board import AsyncBoard
from ._client import Client
from ._guesses import check_arguments, checking_arguments

P = ParamSpec("P")
T = TypeVar("T")


@checking_arguments
class StrictBoard(Board):
    _strict = True

    # The following methods only explain common mistakes. A type checker must not see them, or it would accept those.
    if not TYPE_CHECKING:

        def __aenter__(self, *_):
            raise TypeError("connect() gives a blocking board: write `async with raftboard.connect_async() as board:`")

        __aexit__ = __aenter__

        def __getitem__(self, key, *_):
            raise TypeError(
                f"a board is no dict: write `board.get({key!r})`, which returns an entry with a value or None, "
                f"`board.set({key!r}, value)` or `board.delete_all({key!r})`"
            )

        __setitem__ = __delitem__ = __contains__ = __getitem__
        __iter__ = None

        def __await__(self):
            raise TypeError("connect() gives a blocking board: leave `await` out, or use raftboard.connect_async()")


@checking_arguments
class StrictAsyncBoard(AsyncBoard):
    _strict = True

    def __await__(self) -> Generator[None, None, Self]:
        """Allow `await connect_async()`, which people write because other libraries need it."""
        yield from ()
        return self

    if not TYPE_CHECKING:

        def __enter__(self, *_):
            raise TypeError("connect_async() needs `async with`: without asyncio, use raftboard.connect()")

        __exit__ = __enter__


def _with_parameters_of(constructor: Callable[P, Client]) -> Callable[[Callable[..., T]], Callable[P, T]]:
    """Show the constructor's parameters to type checkers and to `help`."""

    def decorate(function: Callable[..., T]) -> Callable[P, T]:
        returned = inspect.signature(function).return_annotation
        vars(function)["__signature__"] = inspect.signature(constructor).replace(return_annotation=returned)
        function.__doc__ = f"{inspect.getdoc(function)}\n\n{inspect.getdoc(Client.__init__)}"
        return function

    return decorate


@_with_parameters_of(Client)
def connect(*args: Any, **options: Any) -> Board:
    """Return a strict board, as in `with raftboard.connect() as board:`.

    Every refusal raises, and the block of a lock or a claim runs only once that is granted.
    """
    check_arguments("connect", inspect.signature(Client), args, options, is_async=False)
    return StrictBoard(*args, **options)


@_with_parameters_of(Client)
def connect_async(*args: Any, **options: Any) -> AsyncBoard:
    """Like `connect`, for asyncio: `async with raftboard.connect_async() as board:`."""
    check_arguments("connect_async", inspect.signature(Client), args, options, is_async=True)
    return StrictAsyncBoard(*args, **options)
