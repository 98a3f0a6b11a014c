"""Checks the list of `post_all` against the board's namespaces and limits, before any of it is posted.

The board would otherwise refuse a request in the middle, and leave the list half posted.
"""

from collections.abc import AsyncIterator
from contextlib import suppress
from typing import NamedTuple

from ._backlog import Backlog, prerequisites
from ._client import Client
from ._engine import log
from ._errors import Error, Forbidden, NotFound, RateLimited, Unavailable
from ._patterns import compile_pattern, may_overlap
from ._records import Object
from ._request import get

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
    folders = {f"{key.partition('/')[0]}/**": key for key in backlog.value_bytes if "/" in key}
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
    for key, size in backlog.value_bytes.items():
        namespace = next((namespace for pattern, namespace in namespaces if pattern.fullmatch(key)), None)
        if not namespace or namespace["mode"] != "leased":
            leased = ", ".join(each["pattern"] for _, each in namespaces if each["mode"] == "leased") or "none"
            raise Error.make(
                "wrong_mode" if namespace else "undeclared_namespace",
                f"{key} is in no leased namespace of the board, {NOTHING_POSTED}",
                f"use keys in a leased namespace ({leased}), or add one with board.add_namespace(pattern, 'leased')",
                key=key,
            )
        if size > (limit := namespace.get("max_value_bytes") or board["max_value_bytes"]):
            raise Error.make(
                "too_large",
                f"the value of {key} has {size} bytes and the limit is {limit}, {NOTHING_POSTED}",
                "post a reference to the data instead, or raise max_value_bytes with `raftboard board settings`",
                key=key,
                got=size,
                limit=limit,
            )


async def _check_room(client: Client, backlog: Backlog, board: Object) -> None:
    author = client._config.name or (await client._send(get("/v1/whoami")))["principal"]
    sizes = {row["key"]: _item_size(row, backlog.value_bytes[row["key"]], author) for row in _unsent(backlog, board)}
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
        patterns = [text for text in declared if any(map(compile_pattern(text).fullmatch, backlog.value_bytes))]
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
