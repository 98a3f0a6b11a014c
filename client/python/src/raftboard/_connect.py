"""Makes boards."""

import inspect
from collections.abc import Callable
from typing import Any, ParamSpec, TypeVar

from ._blocking import Board
from ._board import AsyncBoard
from ._client import Client
from ._guesses import check_arguments

P = ParamSpec("P")
T = TypeVar("T")
C = TypeVar("C", bound=Client)


def _with_parameters_of(constructor: Callable[P, Client]) -> Callable[[Callable[..., T]], Callable[P, T]]:
    """Show the constructor's parameters to type checkers and to `help`."""

    def decorate(function: Callable[..., T]) -> Callable[P, T]:
        returned = inspect.signature(function).return_annotation
        vars(function)["__signature__"] = inspect.signature(constructor).replace(return_annotation=returned)
        function.__doc__ = f"{inspect.getdoc(function)}\n\n{inspect.getdoc(Client.__init__)}"
        return function

    return decorate


def _make(kind: type[C], called: str, args: tuple[Any, ...], options: dict[str, Any]) -> C:
    check_arguments(called, inspect.signature(Client), args, options)
    board = kind.__new__(kind)
    Client.__init__(board, *args, **options)  # The constructor of `kind` itself only names these functions.
    return board


@_with_parameters_of(Client)
def connect(*args: Any, **options: Any) -> Board:
    """Return a board, as in `with raftboard.connect() as board:`.

    Every refusal raises, and the block of a lock or a claim runs only once that is granted.

    >>> with raftboard.connect(name="ann") as board:
    ...     written = board.set("draft", "hello")
    ...     board.get("draft").author
    'ann'
    """
    return _make(Board, "connect", args, options)


@_with_parameters_of(Client)
def connect_async(*args: Any, **options: Any) -> AsyncBoard:
    """Like `connect`, for asyncio: `async with raftboard.connect_async() as board:`.

    >>> import asyncio
    >>> async def main():
    ...     async with raftboard.connect_async() as board:
    ...         await board.set("draft", "hello")
    ...         return (await board.get("draft")).value
    >>> asyncio.run(main())
    'hello'
    """
    return _make(AsyncBoard, "connect_async", args, options)
