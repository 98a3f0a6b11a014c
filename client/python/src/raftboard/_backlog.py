"""Prepares the list of `post_all`: checks its items, puts prerequisites first and splits it into requests."""

import hashlib
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from itertools import pairwise
from typing import Any, NamedTuple

from ._client import Client
from ._disk import Attach, Found, Hidden, find
from ._engine import log
from ._errors import Error, Forbidden, NotFound, RateLimited, Unavailable
from ._patterns import KeyFinder, compile_pattern, may_overlap
from ._records import Object, encode, given, millis
from ._request import get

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
    values: dict[str, bytes]  # The JSON of each item's value, by key. The rows of the requests lack it.
    files: dict[str, Found]

    def encode(self, body: Object) -> bytes:
        """Encode one of the requests, with the values of its items."""
        pieces = [b'{"items":[']
        for row in body["items"]:
            pieces += encode(row)[:-1], b',"value":', self.values[row["key"]], b"},"
        pieces[-1] = b"}],"
        pieces.append(encode({name: member for name, member in body.items() if name != "items"})[1:])
        return b"".join(pieces)


def prepare(items: Iterable[Item]) -> Backlog:
    """Make the bodies of the requests. Each has a hash of the whole list, so the board can resume after a break."""
    items = list(_ordered(items))
    rows = [item_json(item) for item in items]
    files = {item.key: found for item in items if item.attach and (found := find(item.attach, item.hidden))}
    dependents = Counter(need for row in rows for need in prerequisites(row))
    digest = hashlib.sha256()
    starts: list[int] = []  # The index of each request's first row.
    values = {}
    size = needs = 0  # The bytes and the prerequisites of the request that is being filled.
    for index, row in enumerate(rows):
        value = values[row["key"]] = encode(row.pop("value"))
        digest.update(f"{row['key']} {len(value)} ".encode())
        digest.update(value)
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
    return Backlog(requests, values, files)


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
    for root, item in listed.items():
        if not (item.needs or item.after):
            placed[root] = None
            continue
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


# Checking the list against the board

# The bytes that the board charges for an item on top of its texts, as in fsm/state/limits.go.
ENTRY_BYTES = 128
LEASE_BYTES = 256
NEED_BYTES = 64

COMFORTABLE = 0.8  # A list that takes more of the room leaves little for its results.
NOTHING_POSTED = "so nothing was posted"


class _Size(NamedTuple):
    """What an item takes of the board, and the part of that which is its value."""

    whole: int
    value: int


async def check_backlog(client: Client, backlog: Backlog, *, needs_room: bool) -> None:
    """Check the list of `post_all` against the board's namespaces and limits, before any of it is posted.

    The board would otherwise refuse a request in the middle, and leave the list half posted.
    """
    board = await client._send(get(f"/v1/boards/{client._config.board}"))
    board["namespaces"] += await _declared_by_posting(client, backlog, board)
    await client._run.compute(_check_items, backlog, board)
    if needs_room:
        await _check_room(client, backlog, board)


async def _declared_by_posting(client: Client, backlog: Backlog, board: Object) -> list[Object]:
    """Return the namespaces that the posts themselves will declare.

    On a node that runs with `dev --any-key`, a post declares a namespace for its key's first segment if that has none.
    Only such a node accepts a read of an undeclared key. So one read shows whether the post will declare a namespace.
    """
    folders = {f"{key.partition('/')[0]}/**": key for key in backlog.values if "/" in key}
    coming = []
    for pattern, key in folders.items():
        if any(may_overlap(pattern, namespace["pattern"]) for namespace in board["namespaces"]):
            continue
        try:
            with suppress(NotFound):
                await client._send(get(f"keys/{key}"))
        except (Unavailable, RateLimited):
            raise
        except Error:  # The node refuses the undeclared key, so no post will declare a namespace.
            break
        coming.append({"pattern": pattern, "mode": "leased"})
    return coming


def _check_items(backlog: Backlog, board: Object) -> None:
    namespaces = [(compile_pattern(namespace["pattern"]), namespace) for namespace in board["namespaces"]]
    for key, value in backlog.values.items():
        namespace = next((namespace for pattern, namespace in namespaces if pattern.fullmatch(key)), None)
        if not namespace or namespace["mode"] != "leased":
            leased = ", ".join(each["pattern"] for _, each in namespaces if each["mode"] == "leased") or "none"
            raise Error.make(
                "wrong_mode" if namespace else "undeclared_namespace",
                f"{key} is in no leased namespace of the board, {NOTHING_POSTED}",
                f"use keys in a leased namespace ({leased}), or add one with board.add_namespace(pattern, 'leased')",
                key=key,
            )
        if (size := len(value)) > (limit := namespace.get("max_value_bytes") or board["max_value_bytes"]):
            raise Error.make(
                "too_large",
                f"the value of {key} has {size} bytes and the limit is {limit}, {NOTHING_POSTED}",
                "post a reference to the data instead, or raise max_value_bytes with `raftboard board settings`",
                key=key,
                got=size,
                limit=limit,
            )


async def _check_room(client: Client, backlog: Backlog, board: Object) -> None:
    # A scoped job writes under its worker's name, and may not ask for it.
    author = client._config.name or (await client._run(client._session.root.send(get("/v1/whoami"))))["principal"]
    sizes = {row["key"]: _item_size(row, len(backlog.values[row["key"]]), author) for row in _unsent(backlog, board)}
    room = board.get("room") or {"board_bytes": max(0, board["max_board_bytes"] - board["bytes"])}
    room = room | board.get("disk_room", {})
    if all(need <= COMFORTABLE * left for _, need, left in _demands(sizes, room)):
        return
    # The list may not fit, so look more closely. Items that exist already need no room. Also, a full board makes room
    # by dropping old versions. `stays` adds up the bytes of the current versions, which it cannot drop.
    stays = 0
    leased = [
        compile_pattern(namespace["pattern"]) for namespace in board["namespaces"] if namespace["mode"] == "leased"
    ]
    try:
        async for row in _listing(client, board, backlog):
            stays += ENTRY_BYTES + len(row["key"]) + len(row["author"]) + row["bytes"]
            if any(pattern.fullmatch(row["key"]) for pattern in leased):
                stays += LEASE_BYTES
            sizes.pop(row["key"], None)
    except Forbidden:
        # The caller is not allowed to list the keys, so any of the items may exist already. Compare the list only with
        # the board's own limit. Bytes that were not listed count as bytes that the board can drop.
        room = {"board_bytes": room["board_bytes"]}
    history_bytes = max(0, board["bytes"] - stays)
    if not (shortage := _shortage(sizes, room, history_bytes)):
        return _warn_if_tight(sizes, room)
    setting, need, left = shortage
    of_board = ""
    if setting != "max_board_bytes":
        where, command = f"the cluster's {setting.replace('_', ' ')}", f"raftboard node settings {setting}=SIZE"
        if largest := await _largest_board(client, setting):
            of_board = f" of the largest board, {largest}"
    else:
        where, command = "the board", f"raftboard board settings -b {board['board']} max_board_bytes=SIZE"
    raise Error.make(
        "limit_board_bytes",
        f"the new items take {need:,} bytes and {where} has room for {left:,}, {NOTHING_POSTED}",
        f"raise the limit with `{command}`, or purge finished items{of_board}; with keep_done, which deletes results, "
        "and running workers, post_all(items, wait=600) posts as room appears",
        field=setting,
        got=need,
        limit=left,
    )


async def _largest_board(client: Client, budget: str) -> str:
    """Name the board that takes most of the memory or disk budget, if any holds something and the caller may see it."""
    taken = "bytes" if budget == "disk_budget" else "memory_bytes"
    with suppress(Error):  # The refusal matters more than this detail.
        if rows := [row for row in (await client._send(get("/v1/boards")))["boards"] if row["bytes"]]:
            return str(max(rows, key=lambda row: row.get(taken, 0))["board"])
    return ""


def _unsent(backlog: Backlog, board: Object) -> list[Object]:
    """Leave out the rows that an earlier run posted. The board skips them, even if they were purged since."""
    list_id = backlog.requests[0]["backlog"]["id"]
    sent = next((known["offset"] for known in board.get("backlogs", ()) if known["id"] == list_id), 0)
    return [row for body in backlog.requests for row in body["items"]][sent:]


async def _listing(client: Client, board: Object, backlog: Backlog) -> AsyncIterator[Object]:
    """List the keys of the whole board. If the token may not read them all, list only the namespaces of the items."""
    patterns = ["**"]
    try:
        await client._send(get("keys", pattern="**", limit=1))
    except Forbidden:
        declared = [namespace["pattern"] for namespace in board["namespaces"]]
        patterns = [text for text in declared if any(map(compile_pattern(text).fullmatch, backlog.values))]
    for pattern in patterns:
        async for row in client._rows(get("keys", pattern=pattern, limit=1000), "keys"):
            yield row


def _item_size(row: Object, value_bytes: int, author: str) -> _Size:
    needs = sum(NEED_BYTES + len(need) for need in prerequisites(row))
    names = len(row["key"]) + len(author) + len(row.get("for", ""))
    return _Size(ENTRY_BYTES + LEASE_BYTES + names + value_bytes + needs, value_bytes)


def _demands(sizes: dict[str, _Size], room: Object) -> list[tuple[str, int, int]]:
    """For each limit, return its setting, the bytes that the items take and the bytes that are left."""
    need = sum(size.whole for size in sizes.values())
    demands = [("max_board_bytes", need, room["board_bytes"])]
    if "disk_bytes" in room:
        large, reference = room["large_value_bytes"], room["reference_bytes"]
        on_disk = [size.value - reference if size.value > large else 0 for size in sizes.values()]
        # A large value is kept on disk, but it needs memory while it is posted. Memory is fullest at the end of the
        # list, so the last value counts in full.
        memory = need - sum(on_disk[:-1]) + len(sizes) * room["item_bytes"]
        demands += [("disk_budget", need, room["disk_bytes"]), ("memory_budget", memory, room["memory_bytes"])]
    elif "budget_bytes" in room:
        demands.append(("memory_budget", need + len(sizes) * room["item_bytes"], room["budget_bytes"]))
    return demands


def _shortage(sizes: dict[str, _Size], room: Object, history_bytes: int) -> tuple[str, int, int] | None:
    """Return the first of the `_demands` that does not fit. A full board drops `history_bytes` of old versions."""
    for setting, need, left in _demands(sizes, room):
        if setting == "max_board_bytes":
            left += history_bytes
        if need > left:
            return setting, need, left
    return None


def _warn_if_tight(sizes: dict[str, _Size], room: Object) -> None:
    for setting, need, left in _demands(sizes, room):
        if need > COMFORTABLE * left:
            message = "the items take %d of the %d bytes that are left under %s: raise it, or their results may not fit"
            log.warning(message, need, left, setting)
