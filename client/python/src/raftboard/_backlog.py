"""Checks a list of items, orders it and splits it into requests."""

import hashlib
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import KW_ONLY, dataclass
from itertools import pairwise
from typing import Any

from ._records import Object, encode, given, millis

BATCH_ITEMS = 256
BATCH_NEEDS = 4096
BATCH_BYTES = 256 << 10


@dataclass(frozen=True)
class Item:
    """A piece of work. Priority 0 is claimed first and 9 last. `needs` names items that must be done before."""

    key: str
    value: Any
    _: KW_ONLY
    priority: int | None = None
    delay: float | None = None
    needs: Sequence[str] = ()

    def __post_init__(self) -> None:
        if isinstance(self.needs, str):
            raise TypeError(f"needs is a list of keys: write needs=[{self.needs!r}]")


@dataclass
class Posted:
    """What `post_all` did. `different` counts the existing items that have another value on the board.

    `restored` counts the existing items that had lost their input below feature level 3, and got it back.
    """

    posted: int = 0
    existing: int = 0
    different: int = 0
    restored: int = 0


def item_json(item: Item) -> Object:
    needs = list(dict.fromkeys(item.needs)) or None
    return {"key": item.key, "value": item.value} | given(
        priority=item.priority, delay_ms=millis(item.delay), needs=needs
    )


@dataclass(frozen=True)
class Backlog:
    requests: list[Object]
    value_bytes: dict[str, int]  # By key.


def prepare(items: Iterable[Item]) -> Backlog:
    """Make the bodies of the requests. The list's hash lets the board resume an interrupted run."""
    rows = [item_json(item) for item in _ordered(items)]
    dependents = Counter(need for row in rows for need in row.get("needs", ()))
    digest = hashlib.sha256()
    starts: list[int] = []
    value_bytes = {}
    size = needs = 0
    for index, row in enumerate(rows):
        value = encode(row["value"])
        value_bytes[row["key"]] = len(value)
        digest.update(f"{row['key']} {len(value)} ".encode() + value)
        if row["key"] in dependents:  # The board must not purge it before its dependents arrive.
            row["expected_dependents"] = dependents[row["key"]]
        row_needs = row.get("needs", ())
        row_size = len(row["key"]) + len(value) + sum(map(len, row_needs))
        size, needs = size + row_size, needs + len(row_needs)
        if not starts or index - starts[-1] == BATCH_ITEMS or size > BATCH_BYTES or needs > BATCH_NEEDS:
            starts.append(index)
            size, needs = row_size, len(row_needs)
    backlog = {"id": digest.hexdigest()[:32], "total": len(rows)}
    requests = [
        {"items": rows[start:end], "skip_existing": True, "backlog": backlog | {"offset": start}}
        for start, end in pairwise([*starts, len(rows)])
    ]
    return Backlog(requests, value_bytes)


def _ordered(items: Iterable[Item]) -> Iterable[Item]:
    """Keep the order, but move each prerequisite before the first item that needs it."""
    listed: dict[str, Item] = {}
    for item in items:
        if item.key in listed:
            raise ValueError(f"two items have the key {item.key!r}: give each its own")
        listed[item.key] = item
    placed: dict[str, Item] = {}
    for root in listed.values():
        path = {root.key: iter(root.needs)}  # A chain may be too long for recursion.
        while path:
            key = next(reversed(path))
            need = next(path[key], None)
            if need is None:
                path.popitem()
                placed[key] = listed[key]
            elif need in path:
                raise ValueError(f"{key!r} needs {need!r}, which forms a cycle: remove one of the needs")
            elif need in listed and need not in placed:
                path[need] = iter(listed[need].needs)
    return placed.values()
