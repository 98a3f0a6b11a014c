"""Raises the usual exception for an attribute or argument that does not exist, with advice on what to write instead."""

import inspect
from collections.abc import Callable, Iterable, Mapping
from datetime import timedelta
from difflib import get_close_matches
from functools import wraps
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar, cast

from ._engine import Coro, T
from ._guess_words import ATTRIBUTES, EVERYDAY_CALLS, KEYWORDS, SYNONYMS
from ._snippets import for_caller

P = ParamSpec("P")
C = TypeVar("C", bound=type)
F = TypeVar("F", bound=Callable[..., Any])

MAX_LISTED = 40
_DURATIONS = frozenset(("wait", "timeout", "ttl", "delay", "time_limit", "drain_timeout"))


def _look_up(word: str, tables: Iterable[Mapping[str, str]]) -> str:
    """Return the first advice for a word, or "". Each key of a table lists words, separated by spaces."""
    return next((advice for table in tables for words, advice in table.items() if word in words.split()), "")


def attribute_advice(name: str, owners: Iterable[str], members: Iterable[str], holder: object) -> str:
    """Advise on the attribute `name`, which `holder` lacks. `owners` are the keys to try in ATTRIBUTES."""
    if advice := _look_up(name, (ATTRIBUTES.get(owner, {}) for owner in owners)):
        return advice
    public = [member for member in members if not member.startswith("_")]
    if len(public) <= MAX_LISTED:
        return f"it has {', '.join(public)}" if public else "enter it with a `with` statement, and use what that gives"
    similar = get_close_matches(name, public)
    calls = (_as_call(member, inspect.getattr_static(holder, member, None)) for member in similar)
    nearest = f"the nearest names are {', '.join(calls)}; " if similar else ""
    return f"{nearest}a board's everyday calls are {EVERYDAY_CALLS}, and help(raftboard.Board) lists all"


def _as_call(name: str, member: object) -> str:
    """Show a method with its parameters, so that the reader does not have to guess those next."""
    if not inspect.isfunction(member):
        return name
    parameters = inspect.signature(member).parameters.values()
    bare = [each.replace(annotation=each.empty) for each in parameters if each.name != "self"]
    return f"{name}{inspect.Signature(bare)}"


class Guiding:
    """A base class that adds advice to an AttributeError. The attribute stays missing for `hasattr` and `dir`."""

    _is_async = False

    if not TYPE_CHECKING:  # A type checker that saw this method would accept every attribute.

        def __getattr__(self, name):
            kind = type(self)
            # A private name gets no advice. A name that the class has is a property which has raised AttributeError.
            # In both cases the plain lookup raises the right error.
            if name.startswith("_") or hasattr(kind, name):
                return object.__getattribute__(self, name)
            advice = attribute_advice(name, (base.__name__ for base in kind.__mro__), dir(self), self)
            message = f"{kind.__name__!r} object has no attribute {name!r}: {for_caller(advice, self._is_async)}"
            raise AttributeError(message, name=None, obj=self)  # With a name, Python would add a guess of its own.


def _keyword_advice(method: str, keyword: str, parameters: Mapping[str, object]) -> str:
    """Return the advice for an unknown keyword, or "". A key of KEYWORDS lists methods, and "" stands for all."""
    if advice := _look_up(keyword, [KEYWORDS.get(method, {})]):
        return advice
    for parameter, words in SYNONYMS.items():
        if parameter in parameters and keyword in words.split():
            return f"use {parameter}= instead"
    return _look_up(keyword, (table for methods, table in KEYWORDS.items() if not methods or method in methods.split()))


def _usage(method: str, signature: inspect.Signature) -> str:
    bare = [each.replace(annotation=each.empty) for each in signature.parameters.values()]
    return f"the call is {method}{inspect.Signature(bare)}"


def check_arguments(
    method: str, signature: inspect.Signature, args: tuple[Any, ...], options: Mapping[str, Any], is_async: bool
) -> None:
    _check_signature(method, signature, args, options, is_async)
    _check_durations(signature.parameters, options)


def _check_signature(
    method: str, signature: inspect.Signature, args: tuple[Any, ...], options: Mapping[str, Any], is_async: bool
) -> None:
    parameters = signature.parameters
    try:
        signature.bind(*args, **options)
    except TypeError as error:
        unknown = [name for name in options if name not in parameters and method != "request"]
        if method == "get" and len(args) == 2:  # The caller has passed a default, as for dict.get.
            unknown.append("default")
        # The dict drops repeated advice. If no keyword is unknown, the name "" yields the method's usage.
        advice = dict.fromkeys(
            _keyword_advice(method, name, parameters) or _usage(method, signature) for name in unknown or [""]
        )
        problem = f"{method}() takes no {' or '.join(map(repr, unknown))}" if unknown else f"{method}(): {error}"
        raise TypeError(f"{problem}: {for_caller('; '.join(advice), is_async)}") from None


def _check_durations(parameters: Mapping[str, inspect.Parameter], options: Mapping[str, Any]) -> None:
    for name in _DURATIONS.intersection(options, parameters):
        lacks_number = options[name] is None and parameters[name].default is not None
        if isinstance(options[name], timedelta):
            raise TypeError(f"{name} is a number of seconds: write {name}={options[name].total_seconds():.12g}")
        if lacks_number or isinstance(options[name], str):
            raise TypeError(f"{name} is a number of seconds: write {name}=30")


def explaining_arguments(method: Callable[P, Coro[T]]) -> Callable[P, Coro[T]]:
    """Add advice to the TypeError of a lease's method.

    Unlike `check_arguments`, it leaves durations alone, because a lease also takes a timedelta for them.
    """
    signature = inspect.Signature(list(inspect.signature(method).parameters.values())[1:])

    @wraps(method)
    async def call(*args: P.args, **options: P.kwargs) -> T:
        try:
            running = method(*args, **options)
        except TypeError:
            _check_signature(method.__name__, signature, args[1:], options, is_async=False)
            raise
        return await running

    return call


def checking_all_arguments(cls: C) -> C:
    """Apply `checking_arguments` to each public method of a class, including those that it inherits."""
    for name, method in inspect.getmembers(cls, inspect.isfunction):
        if not name.startswith("_"):
            setattr(cls, name, checking_arguments(method))
    return cls


def checking_arguments(method: F) -> F:
    """Put `check_arguments` before a board's method."""
    signature = inspect.Signature(list(inspect.signature(method).parameters.values())[1:])

    def call(board: Any, /, *args: Any, **options: Any) -> Any:
        check_arguments(method.__name__, signature, args, options, board._config.is_async)
        return method(board, *args, **options)

    async def call_async(board: Any, /, *args: Any, **options: Any) -> Any:
        return await call(board, *args, **options)

    return cast(F, wraps(method)(call_async if inspect.iscoroutinefunction(method) else call))
