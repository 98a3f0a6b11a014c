"""Turns dataclasses and Pydantic models into JSON values and back, and finds what a value loses on the way.

It never imports Pydantic. The messages give only the place and the type of what is lost, because the value itself may
be secret.
"""

import inspect
import json
from collections import Counter, OrderedDict, deque
from collections.abc import Collection, Iterator, Mapping, Set
from contextlib import suppress
from dataclasses import fields, is_dataclass
from datetime import date, time, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import Path, PurePath
from types import UnionType
from typing import (
    Annotated,
    Any,
    Literal,
    NamedTuple,
    NotRequired,
    Union,
    get_args,
    get_origin,
    get_type_hints,
    is_typeddict,
)
from uuid import UUID

# Responses of model providers


def is_answer_class(kind: type) -> bool:
    """Whether this is a response class of OpenAI's or Anthropic's client, or of one from the same code generator.

    These clients do not validate what a server sends. When a response goes back to the server as part of a
    conversation, they send only the fields that it came with. So a stored one needs `restore_as_received`.
    """
    # Such a response class is a Pydantic model whose model_construct is replaced by a method named `construct`.
    construct = getattr(kind, "model_construct", None)
    return getattr(construct, "__name__", "") == "construct" and hasattr(kind, "to_dict")


def has_shape_of(kind: Any, stored: Any, refusal: Any) -> bool:
    """Whether JSON that failed validation was still made from this class, and not from a similar one.

    It must have all required fields, and Pydantic's `refusal` must not be about the field named "type".
    """
    required = {name for name, field in kind.model_fields.items() if field.is_required()}
    if not (isinstance(stored, dict) and required <= stored.keys()):
        return False
    return not any(error["loc"] == ("type",) for error in refusal.errors())


def restore_as_received(value: Any, stored: Any) -> None:
    """Change the response objects inside a value back to the state in which they came from the server.

    The stored JSON has every field, even those that the server left out. It also has each field under its name, while
    the class expects the field's alias.
    """
    if isinstance(value, list) and isinstance(stored, list):
        for pair in zip(value, stored, strict=False):
            restore_as_received(*pair)
    if not isinstance(stored, dict):
        return
    is_answer = is_answer_class(type(value))
    for name, field in getattr(type(value), "model_fields", {}).items():
        if name not in stored:
            continue
        if is_answer and stored[name] is None and not field.is_required():
            value.model_fields_set.discard(name)
        elif is_answer and field.alias and name not in value.model_fields_set:
            setattr(value, name, stored[name])
        else:
            restore_as_received(vars(value).get(name), stored[name])


# To JSON and back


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


def from_json(hint: Any, value: Any, exact: bool = False) -> Any:
    """Build a value of the type `hint`. A hint that names no class leaves the value as it is.

    `exact` is for a value from another program. A TypedDict then needs its required keys, and true is no number.
    """
    if hint is Any:
        return value
    kind, members = get_origin(hint) or hint, get_args(hint)
    if kind is Annotated:
        return from_json(members[0], value, exact)
    if kind in (Union, UnionType):
        if type(value) in members:
            return value
        fits = []
        for member in members:
            with suppress(Exception):  # A validator may raise anything at another class's fields.
                fits.append(from_json(member, value, exact))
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
    elif not isinstance(kind, type):
        return value
    elif (built := _instance(kind, members, value, exact)) is not NotImplemented:
        return built
    raise TypeError(f"{value!r:.80} does not fit the type {hint}")


def places_of(error: Exception) -> list[str | int]:
    """Return the names and indexes that lead to the part of a value which `from_json` has refused with this error."""
    places: list[str | int] = vars(error).setdefault("_raftboard_places", [])
    return places


def _part(place: str | int, hint: Any, value: Any, exact: bool) -> Any:
    try:
        return from_json(hint, value, exact)
    except Exception as error:
        places_of(error).insert(0, place)
        raise


def _instance(kind: Any, members: tuple[Any, ...], value: Any, exact: bool) -> Any:
    # This returns NotImplemented if the value does not fit `kind`. `members` are its parameters, as in list[int].
    if hasattr(kind, "model_validate_json"):
        return _model(kind, value)
    if is_typeddict(kind) and isinstance(value, dict):
        if exact and (missing := _required_keys(kind) - value.keys()):
            raise TypeError(f"the key {min(missing)!r} is missing")
        hints = get_type_hints(kind)
        return {name: _part(name, hints.get(name, Any), member, exact) for name, member in value.items()}
    if hasattr(kind, "__dataclass_fields__") and isinstance(value, dict):
        hints = get_type_hints(kind)
        found = {name: _part(name, hints.get(name, Any), member, exact) for name, member in value.items()}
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
        pairs = {_key_from_json(key_type, key): _part(key, value_type, member, exact) for key, member in value.items()}
        return kind(pairs) if kind in (Counter, OrderedDict) else pairs
    if issubclass(kind, Collection) and not issubclass(kind, str | Mapping) and isinstance(value, list):
        # Find one type for each element. A named tuple has them in its fields, and tuple[int, str] in `members`.
        # Any other collection repeats its first parameter.
        if hasattr(kind, "_fields"):
            members = tuple(get_type_hints(kind).get(name, Any) for name in kind._fields)
        elif not (kind is tuple and members and ... not in members):
            members = (members[:1] or (Any,)) * len(value)
        items = [_part(index, *pair, exact) for index, pair in enumerate(zip(members, value, strict=True))]
        if inspect.isabstract(kind):  # A list will do for Sequence and the like.
            return items
        make = getattr(kind, "_make", kind)  # A named tuple takes a list only through _make.
        return make(items)
    if exact and isinstance(value, bool) and kind in (int, float):
        return NotImplemented
    accepted = (int | float) if kind is float else kind
    return value if isinstance(value, accepted) else NotImplemented


def _required_keys(kind: Any) -> set[str]:
    """Python's own list overlooks NotRequired in an annotation that is a text."""
    hints = get_type_hints(kind, include_extras=True)
    return {name for name in kind.__required_keys__ if get_origin(hints[name]) is not NotRequired}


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


# What a value loses

_JSON_TYPES = (str, dict, list, int, float, bool, type(None))
SECRET_ADVICE = "leave the secret out, and read it where it is needed"


class Difference(NamedTuple):
    path: str
    problem: str
    advice: str = ""  # It is empty if the fix depends on where the value is stored.
    is_tuple_as_list: bool = False

    def __str__(self) -> str:
        return f"{self.path} {self.problem}"


def is_secret(kind: type) -> bool:
    return hasattr(kind, "get_secret_value")


def copy_json(value: Any) -> tuple[Any, bool]:
    """Copy the dicts and lists of a value of any depth, and tell whether it is plain JSON. It must not contain itself.

    The copy of plain JSON is what encoding and decoding would give, and its texts are not read.
    """
    containers: list[Any] = [[value]]
    is_plain = True
    for container in containers:
        is_dict = type(container) is dict
        for key, member in container.items() if is_dict else enumerate(container):
            kind = type(member)
            if kind is dict or kind is list:
                container[key] = copy = member.copy()
                containers.append(copy)
            if kind not in _JSON_TYPES or (is_dict and type(key) is not str):
                is_plain = False
    return containers[0][0], is_plain


def class_of(value: object) -> type:
    """Return a value's class. Pydantic makes a class for each Model[X], and for those this returns Model itself."""
    return getattr(type(value), "__pydantic_generic_metadata__", {}).get("origin") or type(value)


def fields_of(value: Any) -> dict[str, Any] | None:
    """Return what a model, a dataclass or a named tuple holds, or None for any other value."""
    kind = type(value)
    if hasattr(kind, "model_fields"):
        declared = {name: vars(value).get(name) for name in kind.model_fields}
        extra, private = getattr(value, "__pydantic_extra__", None), getattr(value, "__pydantic_private__", None)
        return declared | (extra or {}) | (private or {})
    if is_dataclass(kind):
        return {field.name: getattr(value, field.name, None) for field in fields(kind)}
    if isinstance(value, tuple) and hasattr(value, "_asdict"):
        return dict(value._asdict())
    if (kind.__module__, kind.__name__) == ("langgraph.types", "Send"):
        return {"node": value.node, "arg": value.arg}
    return None


def differences(given: Any, back: Any, path: str, within: tuple[int, ...] = ()) -> Iterator[Difference]:
    """Yield the differences between a value and the copy that came back from storage.

    Plain JSON may come back as a richer type. That is no difference, because only a declared type causes it.
    `path` says where the value is, and `within` has the ids of the values that enclose it.
    """
    is_cycle = id(given) in within and type(given) is type(back)  # A private field may point to its parent.
    if given is back or is_cycle:
        return
    within = (*within, id(given))
    if is_secret(type(given)):
        if given != back:
            yield Difference(path, "is a secret, which is not stored", SECRET_ADVICE)
        return
    is_converted = class_of(given) is not class_of(back)
    if is_converted and not _may_become(given, back):
        problem = f"would turn from {class_of(given).__name__} into {class_of(back).__name__}"
        is_tuple_as_list = type(given) is tuple and type(back) is list
        yield Difference(path, problem, is_tuple_as_list=is_tuple_as_list)
        if not is_tuple_as_list:
            return
    if (fields_back := fields_of(back)) is not None:
        yield from _in_fields(given, fields_back, path, within)
    elif isinstance(given, Mapping) and isinstance(back, Mapping):
        yield from _in_mapping(dict(given), back, path, within)
    elif isinstance(given, list | tuple | deque) and isinstance(back, list | tuple | deque):
        if len(given) != len(back):
            yield Difference(path, "would change its length")
        for index, (member, member_back) in enumerate(zip(list(given), back, strict=False)):
            yield from differences(member, member_back, f"{path}[{index}]", within)
    elif not (is_converted or _is_equal(given, back)):
        yield Difference(path, "would come back with another value")


def _may_become(given: Any, back: Any) -> bool:
    """Whether a value loses nothing by this change of its type."""
    if type(back) not in _JSON_TYPES:
        return given is not None and type(given) in _JSON_TYPES
    # Libraries hand out texts and numbers of their own classes, such as the text of a LangChain message.
    return isinstance(given, str | int | float) and not isinstance(given, Enum) and given == back


def _is_equal(given: Any, back: Any) -> bool:
    if hasattr(given, "tobytes"):  # A comparison of arrays gives an array.
        return bool(given.tobytes() == back.tobytes())
    if hasattr(given, "equals"):  # The same holds for data frames.
        return bool(given.equals(back))
    try:
        both_are_nan = given != given and back != back
        return bool(both_are_nan or given == back)
    except Exception:  # A value that cannot be compared is not known to have survived.
        return False


def _in_mapping(
    given: dict[Any, Any], back: Mapping[Any, Any], path: str, within: tuple[int, ...]
) -> Iterator[Difference]:
    if len(given) != len(back):
        yield Difference(path, "would change its number of keys")
        return
    keys_back = {key: key for key in back}
    for key, key_at_position in zip(given, back, strict=True):
        # A key that has changed, as from 1 to "1", is matched by its position instead.
        key_back = keys_back.get(key, key_at_position)
        yield from differences(key, key_back, f"a key of {path}")
        yield from differences(given[key], back[key_back], f"{path}[{key!r:.40}]", within)


def _in_fields(given: Any, back: dict[str, Any], path: str, within: tuple[int, ...]) -> Iterator[Difference]:
    held = fields_of(given)
    # Plain data was given, and a class has parsed it by its own rules. So only the models, dataclasses and named tuples
    # inside that data are compared.
    if held is None:
        parsed = given.items() if isinstance(given, dict) else ()
        held = {name: member for name, member in parsed if name in back and _holds_object(member)}
    for name, member in held.items():
        for found in differences(member, back.get(name), f"{path}.{name}", within):
            yield _explained(found, type(given), name, f"{path}.{name}")


def _holds_object(value: Any) -> bool:
    if isinstance(value, dict | list):
        return any(map(_holds_object, value.values() if isinstance(value, dict) else value))
    return fields_of(value) is not None


def _explained(found: Difference, model: type, name: str, path: str) -> Difference:
    """Name the setting of a model's field that causes a difference."""
    field = getattr(model, "model_fields", {}).get(name)
    if found.advice or found.is_tuple_as_list:
        return found
    if name in getattr(model, "__private_attributes__", ()):
        return Difference(path, "is private, so it is not stored", "make it a field, or set it afterwards")
    if field and field.exclude:
        return Difference(path, "is excluded, so it is not stored", "remove exclude=True, or set it afterwards")
    has_alias = field and (field.validation_alias or field.serialization_alias)
    if has_alias and found.path == path:
        return found._replace(advice=f"give {model.__name__} populate_by_name=True, without serialize_by_alias")
    return found
