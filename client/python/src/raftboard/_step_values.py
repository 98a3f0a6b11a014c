"""Says what a step's result loses as JSON, and how to keep it."""

import operator
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import reduce
from types import GenericAlias, NoneType, UnionType
from typing import Any, get_args, get_origin

from ._differences import class_of, differences, fields_of, is_plain_json
from ._records import decode, encode
from ._values import from_json

DEEPEST_PLACE = 8  # The search for a bad part stops at this depth, because a value may contain itself.
LONGEST_FIXED_TUPLE = 4  # A longer one is suggested as tuple[X, ...].
_PLAIN_ADVICE = "return only the plain data that you need, or name the exact class in `returns` and in each field"


def place_without_json(value: Any, path: str = "result", depth: int = DEEPEST_PLACE) -> str:
    """Find the innermost part that keeps a value from being encoded."""
    parts: Iterable[tuple[str, Any]] = ()
    if isinstance(value, dict):
        parts = ((f"{path}[{key!r:.40}]", member) for key, member in value.items())
    elif isinstance(value, list | tuple):
        parts = ((f"{path}[{index}]", member) for index, member in enumerate(value))
    for place, member in parts if depth else ():
        try:
            encode(member)
        except (TypeError, ValueError, RecursionError):
            return place_without_json(member, place, depth - 1)
    return path


def loss_in(given: Any, back: Any, data: bytes) -> str:
    """Describe the first difference between a result and what came back from its JSON, or return ""."""
    if is_plain_json(given):  # It is stored whole, and this test is much quicker than a comparison.
        return ""
    found = next(differences(given, back, "result"), None)
    return f"{found}: {found.advice or _advice(given, data)}" if found else ""


def loss_by_refusal(given: Any, data: bytes, refusal: Exception) -> str:
    """Describe why the type in the step's `returns` has refused the JSON of a result.

    Return "" if the result was plain data. It has then lost nothing as JSON, and the next attempt's result may fit.
    """
    if not any(differences(given, decode(data), "result")):
        return ""
    problem = str(refusal)
    if hasattr(refusal, "error_count") and hasattr(refusal, "errors"):  # Pydantic's own text takes many lines.
        first = refusal.errors()[0]
        problem = f"{'.'.join(map(str, (getattr(refusal, 'title', 'result'), *first['loc'])))}: {first['msg']}"
    return f"it cannot be read back ({problem:.200}): {_advice(given, data)}"


def _advice(given: Any, data: bytes) -> str:
    """Say how to keep the result whole. A type for `returns` is suggested only if it restores this very result."""
    with suppress(Exception):  # A class may refuse a value with any exception.
        hint = _hint_for(given)
        found = next(differences(given, from_json(hint, decode(data)), "result"), None)
        if not found:
            return f"pass returns={_spelled(hint)}{_home_of(given)}"
        if found.advice:
            return f"{found}: {found.advice}"
    return _PLAIN_ADVICE


def _hint_for(value: Any) -> Any:
    """Build the type annotation that describes a value."""
    kind: Any = type(value)
    if fields_of(value) is not None:
        return _with_parameter(value)
    if kind is Counter and value:
        return GenericAlias(Counter, _hint_for_all(value))
    if isinstance(value, Mapping) and value:
        return GenericAlias(kind, (_hint_for_all(value), _hint_for_all(value.values())))
    if kind is tuple and value:
        is_short = len(value) <= LONGEST_FIXED_TUPLE
        return GenericAlias(tuple, tuple(map(_hint_for, value)) if is_short else (_hint_for_all(value), ...))
    if kind is list and value:
        return GenericAlias(list, _hint_for_all(value))
    return kind


def _with_parameter(model: Any) -> Any:
    """Return a model's class. If that is generic, fill in its parameter, as in ParsedChatCompletion[YourClass].

    A library may leave the parameter open. It is guessed as the first class in the model from another package.
    """
    generic: Any = class_of(model)
    if len(getattr(generic, "__pydantic_generic_metadata__", {}).get("parameters", ())) != 1:
        return type(model)
    parameter = next(_foreign_classes(model, _package_of(model)), None)
    return generic[parameter] if parameter else type(model)


def _foreign_classes(value: Any, package: str) -> Iterator[type]:
    held = fields_of(value)
    if held is not None and _package_of(value) != package:
        yield type(value)
    for member in value if isinstance(value, list) else (held or {}).values():
        yield from _foreign_classes(member, package)


def _package_of(value: Any) -> str:
    return class_of(value).__module__.partition(".")[0]


def _hint_for_all(values: Iterable[Any]) -> Any:
    return reduce(operator.or_, dict.fromkeys(map(_hint_for, values)))


def _spelled(hint: Any) -> str:
    if isinstance(hint, UnionType):
        return " | ".join(map(_spelled, get_args(hint)))
    if origin := get_origin(hint):
        return f"{origin.__name__}[{', '.join(map(_spelled, get_args(hint)))}]"
    return {NoneType: "None", ...: "..."}.get(hint) or str(hint.__name__)


def _home_of(value: Any) -> str:
    module = class_of(value).__module__
    return "" if module in ("builtins", "__main__") else f" (from {module})"
