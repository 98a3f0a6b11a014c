"""A LangGraph store on a board. This module alone needs the langgraph package."""

import hashlib
import operator
import re
import warnings
from collections.abc import Collection, Iterable
from datetime import UTC, datetime
from typing import Any

from langgraph.store.base import (
    BaseStore,
    GetOp,
    Item,
    ListNamespacesOp,
    MatchCondition,
    Op,
    PutOp,
    Result,
    SearchItem,
    SearchOp,
)

from . import AsyncBoard, Board, Entry, Error, NotFound
from ._engine import BlockingRunner, Runner, drive, log
from ._records import Object, encode
from ._search import MAX_HITS, MAX_QUERY_BYTES

__all__ = ["LostUpdate", "RaftboardStore"]

# A board's key has at most 8 segments and 256 bytes, so deeper labels go only into the hash.
_LABELS_IN_KEY = 4
_PLAIN_LABEL = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]{0,35}")
_ORDERINGS = {"$gt": operator.gt, "$gte": operator.ge, "$lt": operator.lt, "$lte": operator.le}


class LostUpdate(Error):
    """A strict store did not write, because it has not read the item's current value."""


class RaftboardStore(BaseStore):
    """Keeps items below `prefix`, which must be in a shared or owned namespace. See `setup`.

    The last write wins. With `strict`, a put or delete instead raises LostUpdate if the item has
    changed since this store object last read or wrote it.

    `search(query=...)` ranks whole items by their words, so it ignores `index`. Items that match no word
    come last. `search` reads every item below its prefix, and `list_namespaces` the whole store.
    A batch is not atomic, and `ttl` is not supported.

    Unlike InMemoryStore, this store keeps `created_at` across updates, sorts unranked results by namespace
    and then age, lists no empty namespaces, and skips items that a numeric filter cannot compare.
    """

    def __init__(self, board: Board | AsyncBoard, *, prefix: str = "store", strict: bool = False) -> None:
        if len(prefix) > 48 or not re.fullmatch(r"[\w.-]+(/[\w.-]+){0,2}", prefix, re.ASCII):
            raise ValueError("prefix must be a key of at most 3 segments and 48 characters")
        self._blocking = AsyncBoard._sharing(board, BlockingRunner())
        self._async = AsyncBoard._sharing(board, Runner())
        self._prefix, self._strict = prefix, strict
        self._seen: dict[str, int] = {}

    def setup(self) -> None:
        """Declare the shared namespace `prefix/**` unless it exists. Declaring needs an operator."""
        drive(self._setup(self._blocking))

    async def asetup(self) -> None:
        """Like `setup`, for asyncio."""
        await self._setup(self._async)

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
            if (await board.request("PUT", "settings", settings)).get("outcome") != "conflict":
                return

    async def _batch(self, board: AsyncBoard, ops: Iterable[Op]) -> list[Result]:
        """As in InMemoryStore, reads see the state before the batch, and an item's last put counts."""
        ops = list(ops)
        for op in ops:
            _check_supported(op)
        puts = {self._key(op.namespace, op.key): op for op in ops if isinstance(op, PutOp)}
        seen = {key: self._seen.get(key, 0) for key in puts}  # The caller has not seen this batch's reads.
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
            return await self._search(board, op)
        if isinstance(op, ListNamespacesOp):
            names = {tuple(entry.value["namespace"]) for entry in await self._below(board, ())}
            names = {name[: op.max_depth] for name in names if all(_fits(name, c) for c in op.match_conditions or ())}
            return sorted(names)[op.offset : op.offset + op.limit]
        return None

    async def _search(self, board: AsyncBoard, op: SearchOp) -> list[SearchItem]:
        """A query orders the items and removes none, as in a store with embeddings."""
        entries = await self._below(board, op.namespace_prefix)
        entries.sort(key=lambda entry: (entry.value["namespace"], entry.value["created_at"]))
        found = {entry.key: entry for entry in entries if _has(entry.value["value"], op.filter or {})}
        scores = await self._scores(board, op, found)
        order = [*scores, *(key for key in found if key not in scores)]
        page = [found[key] for key in order[op.offset : op.offset + op.limit]]
        for entry in page:
            self._saw(entry.key, entry.version)
        return [SearchItem(**_value_of(entry), score=scores.get(entry.key)) for entry in page]

    async def _scores(self, board: AsyncBoard, op: SearchOp, keys: Collection[str]) -> dict[str, float]:
        """Score enough of the keys to fill the page, the best first. The filter may have removed any of the hits."""
        text, pattern = _searchable(op.query or ""), f"{self._folder(op.namespace_prefix)}/**"
        scores: dict[str, float] = {}
        offset = 0
        while text and len(scores) < min(op.offset + op.limit, len(keys)):
            try:
                hits = await board.search(text, pattern=pattern, limit=MAX_HITS, offset=offset)
            except Error as error:
                if error.code != "not_active":
                    raise
                # BaseStore says that a store which cannot rank ignores the query.
                warnings.warn(f"RaftboardStore ignores query, because the node cannot rank: {error.hint}", stacklevel=1)
                return {}
            scores |= {hit.key: hit.score for hit in hits if hit.key in keys}
            offset += MAX_HITS
            if offset >= hits.total:
                break
        return scores

    async def _below(self, board: AsyncBoard, prefix: tuple[str, ...]) -> list[Entry]:
        entries = board.entries(f"{self._folder(prefix)}/**")
        return [entry async for entry in entries if entry.value["namespace"][: len(prefix)] == list(prefix)]

    async def _put(self, board: AsyncBoard, key: str, op: PutOp, seen: int) -> None:
        refused = None
        while True:
            entry, version = await board._read(key)
            if not entry and op.value is None:
                return self._saw(key, 0)
            if self._strict and seen != (version if entry else 0):
                message = f"this store has not read the current value of {op.key!r} in {op.namespace}"
                raise LostUpdate.make("conflict", message, "get the item, and apply your change again")
            if refused and refused[0] == version:  # Nobody else wrote, so the conflict came from a hook.
                raise Error(refused[1])
            if op.value is None:
                try:
                    result = await board.delete(key, if_version=version)
                except NotFound:
                    continue
            else:
                result = await board.set(key, _stored(op, entry), if_version=version)
            if result:
                return self._saw(key, 0 if op.value is None else result.version)
            refused = (version, result.json)

    def _saw(self, key: str, version: int) -> None:
        if self._strict and version:
            self._seen[key] = version
        else:
            self._seen.pop(key, None)

    def _folder(self, namespace: tuple[str, ...]) -> str:
        labels = [text if _PLAIN_LABEL.fullmatch(text) else f"h.{_hash(text)}" for text in namespace[:_LABELS_IN_KEY]]
        return "/".join([self._prefix, *labels])

    def _key(self, namespace: tuple[str, ...], key: str) -> str:
        readable = "-".join(re.findall("[A-Za-z0-9]+", key))[:24] or "item"
        return f"{self._folder(namespace)}/{readable}.{_hash([namespace, key])}"


def _hash(value: Any) -> str:
    return hashlib.sha256(encode(value)).hexdigest()[:32]


def _searchable(query: str) -> str:
    """Graphs often pass a whole message as the query, so no text may be refused."""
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


def _fits(namespace: tuple[str, ...], condition: MatchCondition) -> bool:
    step = {"prefix": 1, "suffix": -1}[condition.match_type]
    pairs = zip(namespace[::step], condition.path[::step], strict=False)
    return len(namespace) >= len(condition.path) and all(wanted in ("*", label) for label, wanted in pairs)


def _has(value: Any, members: Object) -> bool:
    return all(isinstance(value, dict) and _matches(value.get(name), wanted) for name, wanted in members.items())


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
    """LangGraph's items have no place for a mark, so it goes to the log."""
    if entry.invalidated or entry.rests_on_invalidated:
        log.warning("%s@%d is invalidated, or rests on a record that is", entry.key, entry.version)
    return entry.value
