"""A LangGraph store and checkpointer on a board. Nothing else in this package needs langgraph."""

import operator
import re
import warnings
from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from functools import cache
from typing import Any

from langgraph.store.base import BaseStore, GetOp, Item, ListNamespacesOp, Op, PutOp, Result, SearchItem, SearchOp

from . import AsyncBoard, Board, Conflict, Entry, Error, NotFound
from ._engine import BlockingRunner, Runner, drive, log
from ._graph_saver import RaftboardSaver
from ._graph_storage import checked_prefix, digest
from ._records import Object, encode
from ._request import Request
from ._search import MAX_HITS, MAX_QUERY_BYTES, Hits

__all__ = ["LostUpdate", "RaftboardSaver", "RaftboardStore"]

# A LangGraph namespace is a tuple of labels, and the first ones become segments of the board's key. A key has at most
# 8 segments and 256 bytes, so further labels go only into the hash at its end.
_LABELS_IN_KEY = 4
_PLAIN_LABEL = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]{0,35}")
_ORDERINGS = {"$gt": operator.gt, "$gte": operator.ge, "$lt": operator.lt, "$lte": operator.le}
_FEW_HITS = 10  # Up to this many hits are quick to fetch one by one.
_MAX_FILTER_BYTES = 8192
_warn_once = cache(log.warning)
_Page = list[tuple[Entry, float | None]]


class LostUpdate(Error):
    """A strict store did not write, because it has not read the item's current value."""


class RaftboardStore(BaseStore):
    """Keeps items below `prefix`, which must be in a shared or owned namespace. See `setup`.

    >>> from raftboard.langgraph import RaftboardStore
    >>> store = RaftboardStore(board)
    >>> store.setup()
    >>> store.put(("users", "ann"), "drink", {"likes": "green tea"})
    >>> [item.value for item in store.search(("users",), query="tea")]
    [{'likes': 'green tea'}]

    The last write wins. With `strict`, a put or delete instead raises LostUpdate if the item has
    changed since this store object last read or wrote it.

    `search(query=...)` ranks whole values by their words, so it ignores `index`. Items that match no word
    come last. A name in a `filter` is a field or, if the item has no such field, a path like "user.level".
    A batch is not atomic, and `ttl` is not supported.

    Unlike InMemoryStore, this store keeps `created_at` across updates, sorts unranked results by namespace
    and then age, lists no empty namespaces, and skips items that a numeric filter cannot compare.
    """

    def __init__(self, board: Board | AsyncBoard, *, prefix: str = "store", strict: bool = False) -> None:
        self._blocking = AsyncBoard._sharing(board, BlockingRunner())
        self._async = AsyncBoard._sharing(board, Runner())
        self._prefix, self._strict = checked_prefix(prefix), strict
        self._seen: dict[str, int] = {}

    def setup(self) -> None:
        """Declare the shared namespace `prefix/**` unless it exists. Declaring needs an operator."""
        drive(self._setup(self._blocking))

    async def asetup(self) -> None:
        """Like `setup`, for asyncio."""
        await self._setup(self._async)

    def pattern_of(self, namespace: tuple[str, ...]) -> str:
        """Return the pattern of all items in and below a namespace, for `board.erase`. Keys may have hashed labels."""
        if isinstance(namespace, str) or not 0 < len(namespace) <= _LABELS_IN_KEY:
            raise ValueError(f"give a tuple of 1 to {_LABELS_IN_KEY} labels, because a key has no more of them")
        return f"{self._folder(namespace)}/**"

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        return drive(self._batch(self._blocking, ops))

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        return await self._batch(self._async, ops)

    async def _setup(self, board: AsyncBoard) -> None:
        pattern = f"{self._prefix}/**"
        while True:
            settings = await board.request("GET", "settings")
            if any(namespace["pattern"] == pattern for namespace in settings["namespaces"]):
                return
            settings["namespaces"].append({"pattern": pattern, "mode": "shared"})
            with suppress(Conflict):
                await board.request("PUT", "settings", settings)
                return

    async def _batch(self, board: AsyncBoard, ops: Iterable[Op]) -> list[Result]:
        """As in InMemoryStore, reads see the state before the batch, and an item's last put counts."""
        ops = list(ops)
        for op in ops:
            _check_supported(op)
        puts = {self._key(op.namespace, op.key): op for op in ops if isinstance(op, PutOp)}
        # Take the versions before this batch's reads update them, because the caller made its puts without those reads.
        seen = {key: self._seen.get(key, 0) for key in puts}
        results = [await self._read(board, op) for op in ops]
        for key, put in puts.items():
            await self._put(board, key, put, seen[key])
        return results

    async def _read(self, board: AsyncBoard, op: Op) -> Result:
        if isinstance(op, GetOp):
            key = self._key(op.namespace, op.key)
            entry = await board.get(key)
            self._saw(key, entry.version if entry else 0)
            return Item(**_value_of(entry)) if entry else None
        if isinstance(op, SearchOp):
            found = await self._search(board, op)
            for entry, _ in found:
                self._saw(entry.key, entry.version)
            return [SearchItem(**_value_of(entry), score=score) for entry, score in found]
        if isinstance(op, ListNamespacesOp):
            where = [_labels(each.path, each.match_type, wildcard="*") for each in op.match_conditions or ()]
            order = ["namespace"] if op.max_depth is None else [f"namespace.{n}" for n in range(op.max_depth)]
            pattern = f"{self._prefix}/**"
            if (page := await _select(board, op, pattern, where, order=order, distinct=True)) is not None:
                return [tuple(entry.value["namespace"][: op.max_depth]) for entry, _ in page]
            names = {tuple(entry.value["namespace"][: op.max_depth]) for entry in await _scan(board, pattern, where)}
            return sorted(names)[op.offset : op.offset + op.limit]
        return None

    async def _search(self, board: AsyncBoard, op: SearchOp) -> _Page:
        """A query orders the items and removes none, as in a store with embeddings."""
        text, pattern = _searchable(op.query or ""), f"{self._folder(op.namespace_prefix)}/**"
        pattern_says_all = not op.filter and len(op.namespace_prefix) <= _LABELS_IN_KEY  # No other condition is left.
        if text and pattern_says_all and 0 < op.limit <= _FEW_HITS:
            hits = await _hits(board, text, pattern, op.limit, op.offset)
            best: _Page = [(entry, hit.score) for hit in hits if (entry := await board.get(hit.key))]
            if len(best) == op.limit:  # The hits fill the page, so the items that match no word are not needed.
                return best
        fields = {f"value.{path}": wanted for path, wanted in (op.filter or {}).items()}
        where = [_labels(op.namespace_prefix, "prefix"), fields]
        page = await _select(board, op, pattern, where, order=["namespace", "created_at"], text=text, member="value")
        if page is not None:
            return page
        # The node cannot take this filter. So download the items, and search only until the page has its scores.
        found = {entry.key: entry for entry in await _scan(board, pattern, where)}
        scores: dict[str, float] = {}
        offset, needed = 0, min(op.offset + op.limit, len(found))
        while text and len(scores) < needed and (hits := await _hits(board, text, pattern, MAX_HITS, offset)):
            scores |= {hit.key: hit.score for hit in hits if hit.key in found}
            offset += MAX_HITS
        order = [*scores, *(key for key in found if key not in scores)]
        return [(found[key], scores.get(key)) for key in order[op.offset : op.offset + op.limit]]

    async def _put(self, board: AsyncBoard, key: str, op: PutOp, seen: int) -> None:
        refused: tuple[int, Conflict] | None = None  # The version that the last write expected, and its refusal.
        while True:
            entry, version = await board._read(key)
            if not entry and op.value is None:
                return self._saw(key, 0)
            if self._strict and seen != (version if entry else 0):
                message = f"this store has not read the current value of {op.key!r} in {op.namespace}"
                raise LostUpdate.make("conflict", message, "get the item, and apply your change again")
            # If nobody else has written since, one of the board's hooks refused the write, and would do so again.
            if refused and refused[0] == version:
                raise refused[1]
            try:
                if op.value is not None:
                    return self._saw(key, (await board.set(key, _stored(op, entry), if_version=version)).version)
                with suppress(NotFound):  # Somebody else has deleted it, which the next read shows.
                    await board.delete(key, if_version=version)
                    return self._saw(key, 0)
            except Conflict as conflict:
                refused = version, conflict

    def _saw(self, key: str, version: int) -> None:
        if self._strict and version:
            self._seen[key] = version
        else:
            self._seen.pop(key, None)

    def _folder(self, namespace: tuple[str, ...]) -> str:
        labels = [text if _PLAIN_LABEL.fullmatch(text) else f"h.{digest(text)}" for text in namespace[:_LABELS_IN_KEY]]
        return "/".join([self._prefix, *labels])

    def _key(self, namespace: tuple[str, ...], key: str) -> str:
        readable = "-".join(re.findall("[A-Za-z0-9]+", key))[:24] or "item"
        return f"{self._folder(namespace)}/{readable}.{digest([namespace, key])}"


async def _hits(board: AsyncBoard, text: str, pattern: str, limit: int, offset: int) -> Hits:
    """Search the values of items."""
    query = {"pattern": pattern, "limit": limit, "offset": offset, "text": text, "member": "value"}
    return Hits.parse(await board._send(Request("GET", "find", query=query, wait=board._search_wait)))


async def _select(
    board: AsyncBoard, op: SearchOp | ListNamespacesOp, pattern: str, where: list[Object], **query: Any
) -> _Page | None:
    """Let the node filter, sort and page the items. Return None if it cannot, so that the caller does it."""
    page: _Page = []
    try:
        if len(encode(where)) > _MAX_FILTER_BYTES:
            raise ValueError("the filter is too long for a URL")
        query |= {"pattern": pattern, "where": [encode(condition).decode() for condition in where]}
        while len(page) < op.limit:
            query |= {"offset": op.offset + len(page), "limit": min(op.limit - len(page), MAX_HITS)}
            answer = await board._send(Request("GET", "select", query=query, wait=board._search_wait))
            page += [(Entry.parse(row), row.get("score")) for row in answer["keys"]]
            if op.offset + len(page) >= answer["total"]:
                break
    except (Error, TypeError, ValueError) as error:
        if isinstance(error, Error) and error.json.get("field") not in query:  # The query is not at fault.
            raise
        _warn_once("RaftboardStore downloads every item, because a node applies only filters of up to 8 KiB of JSON")
        return None
    return page


async def _scan(board: AsyncBoard, pattern: str, where: list[Object]) -> list[Entry]:
    entries = [entry async for entry in board.entries(pattern) if all(_has(entry.value, each) for each in where)]
    return sorted(entries, key=lambda entry: (entry.value["namespace"], entry.value["created_at"]))


def _searchable(query: str) -> str:
    """Clean and cut a query so that the node accepts it. Graphs often pass a whole message as the query."""
    text = " ".join(query.replace("\0", " ").split()).encode(errors="replace")
    if len(text) > MAX_QUERY_BYTES:
        message = f"RaftboardStore ranks by the first {MAX_QUERY_BYTES} bytes of query: pass its most telling words"
        warnings.warn(message, stacklevel=1)
    return text[:MAX_QUERY_BYTES].decode(errors="ignore")


def _stored(op: PutOp, old: Entry | None) -> Object:
    time = datetime.now(UTC).isoformat(timespec="microseconds")
    created = old.value["created_at"] if old else time
    return {"namespace": op.namespace, "key": op.key, "value": op.value, "created_at": created, "updated_at": time}


def _check_supported(op: Op) -> None:
    if not isinstance(op, GetOp | PutOp | SearchOp | ListNamespacesOp):
        raise NotImplementedError(f"RaftboardStore does not know the operation {type(op).__name__}")
    if isinstance(op, PutOp) and op.ttl is not None:
        raise NotImplementedError("RaftboardStore does not expire items: leave out ttl, and delete them")


def _labels(path: Sequence[str], end: str, wildcard: str | None = None) -> Object:
    """Make the condition that a namespace has these labels at one end."""
    places = enumerate(path, {"prefix": 0, "suffix": -len(path)}[end])
    return {f"namespace.{n}": {"$ne": None} if label == wildcard else label for n, label in places}


def _has(value: Any, members: Object) -> bool:
    return all(isinstance(value, dict) and _matches(_at(value, path), wanted) for path, wanted in members.items())


def _at(value: Any, path: str) -> Any:
    """Follow a path such as "user.level" or "namespace.-1". A member named like the whole path wins."""
    if isinstance(value, list):
        value = {str(n): value[n] for n in range(-len(value), len(value))}
    if not isinstance(value, dict):
        return None
    name, dot, rest = path.partition(".")
    return _at(value.get(name), rest) if dot and path not in value else value.get(path)


def _matches(value: Any, wanted: Any) -> bool:
    if isinstance(wanted, list | tuple):
        return isinstance(value, list) and len(value) == len(wanted) and all(map(_matches, value, wanted))
    if not isinstance(wanted, dict):
        return bool(value == wanted)
    if any(name.startswith("$") for name in wanted):
        return all(_compare(value, name, operand) for name, operand in wanted.items())
    return isinstance(value, dict) and _has(value, wanted)


def _compare(value: Any, name: str, operand: Any) -> bool:
    if name in ("$eq", "$ne"):
        return bool(value == operand) == (name == "$eq")
    if name not in _ORDERINGS:
        raise ValueError(f"unknown operator {name!r}: use $eq, $ne, {', '.join(_ORDERINGS)}")
    bound = float(operand)
    try:
        return bool(_ORDERINGS[name](float(value), bound))
    except (TypeError, ValueError):  # An item without such a number does not match.
        return False


def _value_of(entry: Entry) -> Any:
    """Return the stored item. LangGraph has no field to say that it was invalidated, so that goes to the log."""
    if entry.invalidated or entry.rests_on_invalidated:
        log.warning("%s@%d is invalidated, or rests on a record that is", entry.key, entry.version)
    return entry.value
