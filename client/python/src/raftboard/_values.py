"""Turns dataclasses and Pydantic models into JSON values, and back. It never imports Pydantic."""

import inspect
import json
from collections import Counter, OrderedDict
from collections.abc import Collection, Mapping, Set
from contextlib import suppress
from dataclasses import fields, is_dataclass
from datetime import date, time, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import Path, PurePath
from types import UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin, get_type_hints, is_typeddict
from uuid import UUID

from ._model_answers import has_shape_of, is_answer_class, restore_as_received


def to_json(value: Any) -> Any:
    """Convert what the json module does not know."""
    if hasattr(type(value), "model_dump"):
        return value.model_dump(mode="json", round_trip=True)
    if is_dataclass(type(value)):
        return {field.name: _field_to_json(getattr(value, field.name)) for field in fields(value)}
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    # A relative path gets forward slashes, because a worker on another system may read it.
    if isinstance(value, Path) and not value.anchor:
        return value.as_posix()
    if isinstance(value, UUID | PurePath):
        return str(value)
    # A Decimal becomes a text, unless it has more than 640 digits. Such a Decimal stands for a huge integer that was
    # read from the board. Writing it back must not turn it into a text, so it is refused below.
    if isinstance(value, Decimal) and value.adjusted() < 640:
        return str(value)
    advice = "use lists, dicts, dataclasses or Pydantic models, and attach binary data as a file"
    raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable: {advice}")


def _field_to_json(value: Any) -> Any:
    """Convert a field of a dataclass. Sets and keys of any type are allowed, since its declared type restores them."""
    if isinstance(value, Mapping):
        return {_field_to_json(key): _field_to_json(member) for key, member in value.items()}
    if isinstance(value, Set):  # In a fixed order, so that a repeated post is identical.
        return sorted(map(_field_to_json, value), key=repr)
    if isinstance(value, list | tuple):
        return [*map(_field_to_json, value)]
    return value if isinstance(value, str | int | float | None) else to_json(value)


def from_json(hint: Any, value: Any) -> Any:
    """Build a value of the type `hint`. A hint that names no class leaves the value as it is."""
    kind, members = get_origin(hint) or hint, get_args(hint)
    if kind is Annotated:
        return from_json(members[0], value)
    if kind in (Union, UnionType):
        if type(value) in members:
            return value
        fits = []
        for member in members:
            with suppress(Exception):  # A validator may raise anything at another class's fields.
                fits.append(from_json(member, value))
        # Several classes may accept the dict, because a class can ignore fields or fill them in.
        # Prefer the classes that have exactly its fields.
        if len(fits) > 1 and isinstance(value, dict):
            fits = [fit for fit in fits if set(_field_to_json(fit)) == set(value)] or fits
            if len(set(map(type, fits))) > 1:
                raise TypeError(f"{value!r:.80} fits several types of {hint}: give each a field with its own Literal")
        if fits:
            return fits[0]
    elif kind is Literal:
        if value in members:
            return value
    elif kind is Any or not isinstance(kind, type):
        return value
    elif (built := _instance(kind, members, value)) is not NotImplemented:
        return built
    raise TypeError(f"{value!r:.80} does not fit the type {hint}")


def _instance(kind: Any, members: tuple[Any, ...], value: Any) -> Any:
    # This returns NotImplemented if the value does not fit `kind`. `members` are its parameters, as in list[int].
    if hasattr(kind, "model_validate_json"):
        return _model(kind, value)
    if is_typeddict(kind) and isinstance(value, dict):
        return {name: from_json(get_type_hints(kind).get(name, Any), member) for name, member in value.items()}
    if hasattr(kind, "__dataclass_fields__") and isinstance(value, dict):
        hints = get_type_hints(kind)
        found = {name: from_json(hints.get(name, Any), member) for name, member in value.items()}
        # The constructor does not take fields with init=False, so those are set afterwards.
        late = {field.name: found.pop(field.name) for field in fields(kind) if not field.init and field.name in found}
        made = kind(**found)
        for name, member in late.items():
            object.__setattr__(made, name, member)
        return made
    if issubclass(kind, Enum) or (issubclass(kind, UUID | PurePath | Decimal) and isinstance(value, str)):
        return kind(value)
    if issubclass(kind, date | time):
        return kind.fromisoformat(value)
    if kind is timedelta:
        return timedelta(seconds=value)
    if issubclass(kind, Mapping) and isinstance(value, dict):
        key_type, value_type = (*members, Any, Any)[:2]  # A parameter that is missing counts as Any.
        pairs = {_key_from_json(key_type, key): from_json(value_type, member) for key, member in value.items()}
        return kind(pairs) if kind in (Counter, OrderedDict) else pairs
    if issubclass(kind, Collection) and not issubclass(kind, str | Mapping) and isinstance(value, list):
        # Find one type for each element. A named tuple has them in its fields, and tuple[int, str] in `members`.
        # Any other collection repeats its first parameter.
        if hasattr(kind, "_fields"):
            members = tuple(get_type_hints(kind).get(name, Any) for name in kind._fields)
        elif not (kind is tuple and members and ... not in members):
            members = (members[:1] or (Any,)) * len(value)
        items = [from_json(*pair) for pair in zip(members, value, strict=True)]
        if inspect.isabstract(kind):  # A list will do for Sequence and the like.
            return items
        make = getattr(kind, "_make", kind)  # A named tuple takes a list only through _make.
        return make(items)
    accepted = (int | float) if kind is float else kind
    return value if isinstance(value, accepted) else NotImplemented


def _model(kind: Any, value: Any) -> Any:
    validate = kind.model_validate_json
    # The JSON has each field under its name, and not its alias. Pydantic can be told so since its release 2.11.
    options = {"by_name": True} if "by_name" in inspect.signature(validate).parameters else {}
    try:
        model = validate(json.dumps(value), **options)
    except ValueError as refusal:
        # The clients of model providers do not validate a server's response, so such a response is rebuilt unchecked.
        if not (is_answer_class(kind) and has_shape_of(kind, value, refusal)):
            raise
        model = kind.model_construct(**value)
    restore_as_received(model, value)
    return model


def _key_from_json(hint: Any, key: str) -> Any:
    with suppress(TypeError, ValueError):
        return from_json(hint, key)
    return from_json(hint, json.loads(key))  # JSON has turned a number into a text.
