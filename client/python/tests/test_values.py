"""Dataclasses and Pydantic models as values."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import Path
from typing import Annotated, Literal, NamedTuple, TypedDict
from uuid import UUID

import pydantic
import pytest

import raftboard
from raftboard._records import decode, encode
from raftboard._values import from_json


class Level(Enum):
    HIGH = 3


class Source(pydantic.BaseModel, strict=True):
    read_on: date = pydantic.Field(alias="readOn")
    tags: set[str]


@dataclass(frozen=True, slots=True)
class Report:
    at: datetime = datetime(2030, 1, 2, tzinfo=UTC)
    took: timedelta = timedelta(seconds=1.5)
    id: UUID = field(default_factory=lambda: UUID(int=1))
    path: Path = Path("a")
    tags: frozenset[str] = frozenset("cab")
    costs: dict[Level, Decimal] = field(default_factory=lambda: {Level.HIGH: Decimal("0.10")})
    source: Source = field(default_factory=lambda: Source(readOn=date(2030, 1, 1), tags={"web"}))
    earlier: "Report | None" = None
    kind: Literal["report"] = field(default="report", init=False)


class Approve(pydantic.BaseModel):
    reason: str


class Reject(Approve):
    pass


class Revise(Approve):
    changes: list[str]


class Row(NamedTuple):
    level: Level


class State(TypedDict):
    row: Row


JSON = {
    "at": "2030-01-02T00:00:00+00:00",
    "took": 1.5,
    "id": "00000000-0000-0000-0000-000000000001",
    "path": "a",
    "tags": ["a", "b", "c"],
    "costs": {"3": "0.10"},
    "source": {"read_on": "2030-01-01", "tags": ["web"]},
    "earlier": None,
    "kind": "report",
}


@pytest.mark.parametrize(("value", "stored"), [(Report(), JSON), (Report().source, JSON["source"])])
def test_every_write_takes_them(board, value, stored):
    board.set("draft", value)
    board.mutate("draft", lambda old: [old, value])
    board.append("facts/a", value)
    board.txn([{"append": {"key": "facts/b", "value": value}}])
    assert [*board.get("draft").value, board.get("facts/a").value, board.get("facts/b").value] == [stored] * 4
    board.post("claims/a1", value)
    board.post_all([raftboard.Item("claims/b1", value), raftboard.Item("claims/c1", 0)])
    board.edit("claims/c1", value=value)
    board.work("claims/a*", lambda _: value, until_empty=True, max_attempts=1)
    board.work_batch("claims/b*", lambda _: [value], size=2, until_empty=True, max_attempts=1)
    with board.claim("claims/c1") as lease:
        lease.complete(value)
    assert [(item.input, item.result) for item in board.results("claims/*")] == [(stored, stored)] * 3


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Report, Report(earlier=Report())),
        (Sequence[Source | Report], [Report(), Report().source]),
        (dict[int, tuple[Path, float]], {1: (Path("a"), 2)}),
        (tuple[Level, ...], (Level.HIGH,) * 3),
        (Path | str, "a"),
        (Approve | Revise, Revise(reason="long", changes=["cut"])),
        (Annotated[Level, "a note"], Level.HIGH),
        (State, {"row": Row(Level.HIGH)}),
    ],
)
def test_a_type_brings_the_value_back(hint, value):
    assert from_json(hint, decode(encode(value))) == value


@pytest.mark.parametrize(("hint", "value"), [(Report, [1]), (Report, {"new": 1}), (list[str], "ab"), (int | None, "1")])
def test_a_value_of_another_type_is_refused(hint, value):
    with pytest.raises(TypeError):
        from_json(hint, value)


def test_a_long_integer_does_not_turn_into_a_text():
    with pytest.raises(TypeError):
        encode(decode(b"9" * 5000))


def test_a_union_does_not_guess_between_classes_with_the_same_fields():
    with pytest.raises(TypeError, match="Literal"):
        from_json(Approve | Reject, decode(encode(Reject(reason="wrong"))))
