"""Prepares the list of `post_all`: checks its items, puts prerequisites first and splits it into requests."""

import hashlib
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import KW_ONLY, dataclass
from itertools import pairwise
from typing import Any

from ._disk import Attach, Found, Hidden, find
from ._patterns import KeyFinder
from ._records import Object, encode, given, millis

BATCH_ITEMS = 256
BATCH_NEEDS = 4096
BATCH_BYTES = 256 << 10
REFERENCE_BYTES = 192  # What an attachment takes in a request, apart from its name.


@dataclass(frozen=True)
class Item:
    """A piece of work. Priority 0 is claimed first and 9 last. `needs` names items that must be done before.

    `after` has the keys and patterns of items that must have ended first, in any way. If the item has an `assignee`,
    nobody else can claim it. With `accept_gaps`, it runs even if inputs were removed or invalidated, instead of being
    parked, and its result is marked incomplete.
    `attach` has paths of files and directories, or what `upload` has returned. `upload` explains `hidden`.
    """

    key: str
    value: Any
    _: KW_ONLY
    priority: int | None = None
    delay: float | None = None
    needs: Sequence[str] = ()
    after: Sequence[str] = ()
    assignee: str | None = None
    attach: Attach = ()
    hidden: Hidden = None
    accept_gaps: bool = False

    def __post_init__(self) -> None:
        _check_list("needs", self.needs)
        _check_list("after", self.after)


def _check_list(name: str, keys: Sequence[str]) -> None:
    if isinstance(keys, str):
        raise TypeError(f"{name} is a list of keys: write {name}=[{keys!r}]")


def key_list(name: str, keys: Sequence[str]) -> list[str]:
    _check_list(name, keys)
    return list(dict.fromkeys(keys))


class _WithKeys:
    # `wait_for` needs the keys of the posted items. They are kept in a slot so that `vars(posted)`, which programs
    # print, has only the counts.
    __slots__ = ("_keys",)
    _keys: list[str]


@dataclass
class Posted(_WithKeys):
    """What `post_all` did: how many items it has `posted`, and how many were `existing` already."""

    posted: int = 0
    existing: int = 0


def item_json(item: Item) -> Object:
    return {"key": item.key, "value": item.value} | given(
        priority=item.priority,
        delay_ms=millis(item.delay),
        needs=key_list("needs", item.needs) or None,
        after=key_list("after", item.after) or None,
        accept_gaps=bool(item.accept_gaps) or None,
        **{"for": item.assignee or None},
    )


def asking(members: Object, person: str | None) -> Object:
    """Turn the JSON of an item into that of a question for a person, if one is named."""
    if person is None:
        return members
    if not (isinstance(person, str) and person):
        raise TypeError(f"ask is the name of a person, and not {person!r:.60}: write ask='ann'")
    return members | {"ask": person}


def prerequisites(row: Object) -> list[str]:
    return [*row.get("needs", ()), *row.get("after", ())]


@dataclass(frozen=True)
class Backlog:
    requests: list[Object]
    value_bytes: dict[str, int]  # By key.
    files: dict[str, Found]


def prepare(items: Iterable[Item]) -> Backlog:
    """Make the bodies of the requests. Each has a hash of the whole list, so the board can resume after a break."""
    items = list(_ordered(items))
    rows = [item_json(item) for item in items]
    files = {item.key: found for item in items if item.attach and (found := find(item.attach, item.hidden))}
    dependents = Counter(need for row in rows for need in prerequisites(row))
    digest = hashlib.sha256()
    starts: list[int] = []  # The index of each request's first row.
    value_bytes = {}
    size = needs = 0  # The bytes and the prerequisites of the request that is being filled.
    for index, row in enumerate(rows):
        value = encode(row["value"])
        value_bytes[row["key"]] = len(value)
        digest.update(f"{row['key']} {len(value)} ".encode() + value)
        if row["key"] in dependents:  # The board must not purge it before its dependents arrive.
            row["expected_dependents"] = dependents[row["key"]]
        row_needs = prerequisites(row)
        row_size = len(row["key"]) + len(value) + sum(map(len, row_needs))
        for file in files.get(row["key"], ()):
            digest.update(label := encode([file.name, file.size]))
            row_size += len(label) + REFERENCE_BYTES
        size, needs = size + row_size, needs + len(row_needs)
        overflows = size > BATCH_BYTES or needs > BATCH_NEEDS
        if not starts or index - starts[-1] == BATCH_ITEMS or overflows:  # This row begins a new request.
            starts.append(index)
            size, needs = row_size, len(row_needs)
    backlog = {"id": digest.hexdigest()[:32], "total": len(rows)}
    requests = [
        {"items": rows[start:end], "skip_existing": True, "backlog": backlog | {"offset": start}}
        for start, end in pairwise([*starts, len(rows)])
    ]
    return Backlog(requests, value_bytes, files)


def _ordered(items: Iterable[Item]) -> Iterable[Item]:
    """Keep the order, but move each prerequisite before the first item that needs it or comes after it."""
    listed: dict[str, Item] = {}
    for item in items:
        if not hasattr(item, "key"):
            raise TypeError("post_all takes a list of raftboard.Item(key, value); post_to takes a value without a key")
        if item.key in listed:
            raise ValueError(f"two items have the key {item.key!r}: give each its own")
        listed[item.key] = item
    patterns = {entry for item in listed.values() for entry in item.after if "*" in entry}
    finder = KeyFinder(listed, patterns)

    def earlier(name: str) -> Iterator[str]:
        """Return the keys and patterns that must come before a key, or for a pattern the keys that match it."""
        if name in listed:
            return iter([*listed[name].needs, *listed[name].after])
        # An item that itself comes after this pattern is left out, because it does not wait for itself.
        awaited = (key for key in finder.matches(name) if name not in listed[key].after)
        return iter(sorted(awaited, key=places.__getitem__))

    places = {key: place for place, key in enumerate(listed)}
    placed: dict[str, None] = {}  # An ordered set: the keys and patterns in their final order.
    for root in listed:
        # This is a depth-first search without recursion, for which a chain may be too long. `path` is its stack, and
        # maps each name to its prerequisites that have yet to be visited.
        path = {root: earlier(root)}
        while path:
            name = next(reversed(path))
            need = next(path[name], None)
            if need is None:
                path.popitem()
                placed[name] = None
            elif need in path:
                cycle = [*path][[*path].index(need) :]
                shown = cycle if len(cycle) <= 10 else [*cycle[:5], f"({len(cycle) - 10} more)", *cycle[-5:]]
                raise ValueError(
                    f"the items form a cycle, {' -> '.join([*shown, need])}: remove an entry of needs or after"
                )
            elif (need in listed or need in patterns) and need not in placed:
                path[need] = earlier(need)
    return [listed[name] for name in placed if name in listed]
