"""Typed views of the API's JSON objects."""

import json
import math
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, Self

Object = dict[str, Any]


def encode(value: Any) -> bytes:
    return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()


def decode(document: bytes) -> Any:
    try:
        return json.loads(document)
    except ValueError:  # Python refuses integers of thousands of digits, which other clients can store.
        return json.loads(document, parse_int=_integer)


def _integer(digits: str) -> int | Decimal:
    try:
        return int(digits)
    except ValueError:
        return Decimal(digits)


def given(**members: Any) -> Object:
    """Leave out the members that are None."""
    return {name: value for name, value in members.items() if value is not None}


def millis(seconds: float | None) -> int | None:
    """Round up, because the nodes read 0 as "not given"."""
    return None if seconds is None else math.ceil(seconds * 1000)


@dataclass(frozen=True, kw_only=True)
class Record:
    """The usual members are attributes, and `json` has all that the node sent."""

    json: Object = field(repr=False, compare=False)

    @classmethod
    def parse(cls, members: Object) -> Self:
        return cls(json=members, **{name: members[name] for name in cls.__dataclass_fields__ if name in members})


@dataclass(frozen=True, kw_only=True)
class Result(Record):
    """The answer to a write. It is true if the outcome is "ok", and false after a conflict."""

    outcome: str
    key: str = ""
    version: int = 0
    rev: int = 0
    value: Any = None
    replayed: bool = False

    def __bool__(self) -> bool:
        return self.outcome == "ok"


@dataclass(frozen=True, kw_only=True)
class Entry(Record):
    """One version of a key."""

    key: str
    value: Any = None
    version: int
    rev: int
    author: str
    time: str
    deleted: bool = False


@dataclass(frozen=True, kw_only=True)
class Event(Record):
    """One event of the feed. Pass its `cursor` to `watch` to continue after it."""

    kind: str
    rev: int
    cursor: str
    key: str = ""
    version: int = 0
    author: str = ""
    value: Any = None
    value_gone: bool = False


@dataclass(frozen=True, kw_only=True)
class ItemResult(Record):
    """A completed item."""

    key: str
    input: Any
    result: Any
    worker: str
    attempts: int
    input_gone: bool = False
    result_gone: bool = False


@dataclass(frozen=True, kw_only=True)
class Phase(Record):
    """A phase and its data."""

    id: str
    status: str
    version: int
    data: Object = field(default_factory=dict)
