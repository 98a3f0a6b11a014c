"""Finds what a value loses when it is stored and read back.

The messages give only the place and the type of what is lost, because the value itself may be secret.
"""

from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any, NamedTuple

_JSON_TYPES = (dict, list, str, int, float, bool, type(None))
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


def is_plain_json(value: Any) -> bool:
    if type(value) is dict:
        return all(type(key) is str for key in value) and all(map(is_plain_json, value.values()))
    if type(value) is list:
        return all(map(is_plain_json, value))
    return type(value) in _JSON_TYPES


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
