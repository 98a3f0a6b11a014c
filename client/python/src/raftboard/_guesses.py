"""Raises the usual exception for an attribute or argument that does not exist, and names those that do."""

import inspect
from collections.abc import Callable, Iterable, Mapping
from datetime import timedelta
from difflib import get_close_matches
from functools import wraps
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar, cast

from ._engine import Coro, T

P = ParamSpec("P")
C = TypeVar("C", bound=type)
F = TypeVar("F", bound=Callable[..., Any])

MAX_LISTED = 40
_DURATIONS = frozenset(("wait", "timeout", "ttl", "delay", "time_limit", "drain_timeout", "retry_after"))
_EVERYDAY_CALLS = (
    "get(key), set(key, value), mutate(key, function), append(key, value), entries(pattern), delete_all(pattern), "
    "watch(pattern), search(text), lock(name), post_to(queue, value), post_and_wait(queue, value), "
    "work(queue, function), claim(queue), results(queue), counts(queue) and retry(key)"
)
# The keywords of release 0.6.0 that are gone.
_REMOVED = {
    "ride_out": "pass retry_for=1800 to keep trying through an outage of 30 minutes, or leave it out",
    "back_off_alone": "pass retry_for=1800 to keep trying through an outage of 30 minutes, or leave it out",
    "strict": "leave it out, because every refusal raises",
}
_NOT_TAKEN = {("work_batch", "scope"): "the items of a batch may be of several groups, so use board.work"}


def attribute_advice(name: str, members: Iterable[str], holder: object) -> str:
    """Advise on the attribute `name`, which `holder` lacks."""
    public = [member for member in members if not member.startswith("_")]
    if len(public) <= MAX_LISTED:
        return f"it has {', '.join(public)}" if public else "enter it with a `with` statement, and use what that gives"
    similar = get_close_matches(name, public)
    calls = (_as_call(member, inspect.getattr_static(holder, member, None)) for member in similar)
    nearest = f"did you mean {' or '.join(calls)}? " if similar else ""
    return f"{nearest}{_ways_on(holder, public)}"


def _ways_on(holder: object, public: list[str]) -> str:
    if holder is None:  # The package itself lacks the name.
        return "begin with `board = raftboard.connect()`; help(raftboard) lists all names"
    if "post_to" in public:
        return f"a board's everyday calls are {_EVERYDAY_CALLS}, and help(raftboard.Board) lists all"
    return f"it has {', '.join(public)}"


def _as_call(name: str, member: object) -> str:
    """Show a method with its parameters, so that the reader does not have to guess those next."""
    if not inspect.isfunction(member):
        return name
    parameters = inspect.signature(member).parameters.values()
    bare = [each.replace(annotation=each.empty) for each in parameters if each.name != "self"]
    return f"{name}{inspect.Signature(bare)}"


class Guiding:
    """A base class that adds advice to an AttributeError. The attribute stays missing for `hasattr` and `dir`."""

    if not TYPE_CHECKING:  # A type checker that saw this method would accept every attribute.

        def __getattr__(self, name):
            kind = type(self)
            # A private name gets no advice. A name that the class has is a property which has raised AttributeError.
            # In both cases the plain lookup raises the right error.
            if name.startswith("_") or hasattr(kind, name):
                return object.__getattribute__(self, name)
            message = f"{kind.__name__!r} object has no attribute {name!r}: {attribute_advice(name, dir(self), self)}"
            raise AttributeError(message, name=None, obj=self)  # With a name, Python would add a guess of its own.


def _keyword_advice(keyword: str, parameters: Iterable[str]) -> str:
    if keyword in _REMOVED:
        return _REMOVED[keyword]
    return "".join(f"did you mean {near}=?" for near in get_close_matches(keyword, parameters, n=1, cutoff=0.8))


def _usage(method: str, signature: inspect.Signature) -> str:
    bare = [each.replace(annotation=each.empty) for each in signature.parameters.values()]
    return f"the call is {method}{inspect.Signature(bare)}"


def check_arguments(
    method: str, signature: inspect.Signature, args: tuple[Any, ...], options: Mapping[str, Any]
) -> None:
    _check_signature(method, signature, args, options)
    _check_durations(signature.parameters, options)


def _check_signature(
    method: str, signature: inspect.Signature, args: tuple[Any, ...], options: Mapping[str, Any]
) -> None:
    parameters = signature.parameters
    try:
        signature.bind(*args, **options)
    except TypeError as error:
        unknown = [name for name in options if name not in parameters and method != "request"]
        # The dict drops repeated advice. If no keyword is unknown, the name "" yields the method's usage.
        advice = dict.fromkeys(
            _NOT_TAKEN.get((method, name)) or _keyword_advice(name, parameters) or _usage(method, signature)
            for name in unknown or [""]
        )
        problem = f"{method}() takes no {' or '.join(map(repr, unknown))}" if unknown else f"{method}(): {error}"
        raise TypeError(f"{problem}: {'; '.join(advice)}") from None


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
            _check_signature(method.__name__, signature, args[1:], options)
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
        check_arguments(method.__name__, signature, args, options)
        return method(board, *args, **options)

    async def call_async(board: Any, /, *args: Any, **options: Any) -> Any:
        return await call(board, *args, **options)

    return cast(F, wraps(method)(call_async if inspect.iscoroutinefunction(method) else call))
