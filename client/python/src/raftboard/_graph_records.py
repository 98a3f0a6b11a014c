"""Stores the JSON records of LangGraph checkpoints, which may have any size. The coroutines run on the engine.

A *thread* is one series of checkpoints in LangGraph. Each of its records is stored below records/THREAD/. The large
parts of a record are moved into chunks below chunks/THREAD/, which the records of one thread share.

Deleting unused chunks is safe while a graph runs. A chunk never changes, and its name is never used again. A writer
reuses a chunk only in a commit which checks that some record with that chunk is still there. So once no record refers
to a chunk, none ever will.

Chunks that do not fit into their record's commit are uploaded before it. Meanwhile an empty record with the name
BATCH.TIME protects them from deletion. BATCH is the random prefix of their names, and TIME is when the upload began.
If that record is deleted, the writer starts again.
"""

import asyncio
import hashlib
import math
import secrets
import time
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakValueDictionary

from ._engine import T, in_thread
from ._errors import Error
from ._graph_storage import Changed, Keys, Row, Steps
from ._records import Object, encode

COMMIT_NAMES, COMMIT_BYTES = 60, 900_000  # A txn takes 64 operations, 64 guards and 1 MiB.
INLINE_BYTES, CHUNK_BYTES = 2048, 16_384  # A growing list writes its last chunk again, so chunks are small.
MIN_VALUE_LIMIT = 512
KNOWN_CHUNKS = 50_000
TRIES = 20
UPLOAD_TIME = 3600  # Pruning treats an upload as abandoned if it began more than so many seconds ago.

_locks: WeakValueDictionary[object, asyncio.Lock] = WeakValueDictionary()


def digest(value: Any) -> str:
    return hashlib.sha256(encode(value)).hexdigest()[:32]


async def retried(work: Callable[[], Awaitable[T]]) -> T:
    for _ in range(TRIES):
        with suppress(Changed):
            return await work()
    return await work()


@dataclass
class Memory:
    """What a saver remembers between calls, so that it does not upload a chunk twice.

    A key of `chunks` has three parts: the hash of the place that stores the records, the thread, and the digest of some
    content. Its value has the name of the chunk with that content, and a record that refers to this chunk.
    """

    value_limit: int = 8 * CHUNK_BYTES
    chunks: OrderedDict[tuple[int, str, str], tuple[str, Row]] = field(default_factory=OrderedDict)


class Records:
    """The records of one thread, for the time of one call."""

    def __init__(self, place: Keys | Steps, thread: str, memory: Memory) -> None:
        self.place, self.folder, self._chunks, self._memory = place, f"records/{thread}", f"chunks/{thread}", memory
        self._scope = hash(place), thread
        self._fetched: dict[str, tuple[Any, str]] = {}
        self._readers = asyncio.Semaphore(32)  # Thousands of reads at once would run out of time in the queue.

    @property
    def lock(self) -> asyncio.Lock:
        """Writers wait for each other, because LangGraph stores a node's output and the next state at the same time."""
        return _locks.setdefault((self.place, self.folder), asyncio.Lock())

    async def load(self, row: Row, member: str) -> Any:
        """Return one member of a record, with the content of its chunks put back in."""

        # `within` names the chunks that enclose the present one, which reveals a cycle.
        async def fetch(chunk: str, within: tuple[str, ...]) -> Any:
            if chunk in within:
                raise Error.make("bad_request", f"a chunk of {row.name} holds itself", "call delete_thread")
            if chunk not in self._fetched:
                async with self._readers:
                    value = (await self.place.read(f"{self._chunks}/{chunk}")).value
                if value is None:
                    message = f"{row.name} has lost its chunk {chunk}"
                    raise Changed.make("not_found", message, "remove the thread with delete_thread")
                self._fetched[chunk] = value, digest(value)
            content, content_digest = self._fetched[chunk]
            self._remember(content_digest, chunk, row)
            return await unfold(content, (*within, chunk))

        async def unfold(tree: Any, within: tuple[str, ...] = ()) -> Any:
            """Undo `_fold`, which replaces a large text, dict or list by {"$chunks": the names of its parts}."""
            if b'"$chunks":' not in encode(tree) or isinstance(tree, str):
                return tree
            if isinstance(tree, list):
                return await asyncio.gather(*(unfold(each, within) for each in tree))
            if "$chunks" not in tree:
                return dict(zip(tree, await unfold(list(tree.values()), within), strict=True))
            parts = await asyncio.gather(*(fetch(chunk, within) for chunk in await unfold(tree["$chunks"], within)))
            if isinstance(parts[0], str):
                return parts[0] + "".join(part[tree["overlap"] :] for part in parts[1:])
            if isinstance(parts[0], dict):
                return {key: value for part in parts for key, value in part.items()}
            return [each for part in parts for each in part]

        return await unfold(row.value[member])

    async def store(self, name: str, record: Object, versions: dict[str, int]) -> None:
        """Store a record if the records in `versions` still have those versions, and otherwise raise Changed.

        After an error it forgets the chunks that it used, so the next try relies on none of them.
        """
        versions = dict(versions)
        used: dict[str, str] = {}  # The name of each chunk of this record, by the digest of its content.
        new: dict[str, Any] = {}  # The content of each chunk that must be uploaded, by its full name.
        batch = secrets.token_hex(10)

        def add_check(row: Row) -> bool:
            """Make the commit check the version of `row`. Fail if it has no room, or expects another version."""
            has_room = row.name in versions or len(versions) < COMMIT_NAMES
            return has_room and versions.setdefault(row.name, row.version) == row.version

        def chunk_for(part: Any) -> str:
            if (key := digest(part)) in used:
                return used[key]
            if known := self._memory.chunks.get((*self._scope, key)):
                # A known chunk is reused only if the commit can check the version of a record that refers to it.
                chunk, referrer = known
                if add_check(referrer):
                    used[key] = chunk
                    return chunk
            used[key] = f"{batch}.{len(new)}"
            new[f"{self._chunks}/{used[key]}"] = part
            return used[key]

        limit = self._memory.value_limit
        folded = await in_thread(lambda: {key: _fold(tree, limit, chunk_for) for key, tree in record.items()})
        # `last` has the new chunks that go into the record's own commit. The groups in `ahead` are uploaded before.
        *ahead, last = map(dict, await in_thread(lambda: list(_groups(new.items(), COMMIT_BYTES, COMMIT_NAMES))))
        try:
            if ahead:
                upload = f"{self.folder}/{batch}.{int(time.time())}"
                # Store the protecting record with one group. The final commit checks that record, and deletes it.
                versions[upload] = await self.place.commit({upload: {}} | ahead.pop(), {})
                last[upload] = None
            for chunks in ahead:
                await self.place.commit(chunks, {})
            version = await self.place.commit({name: folded} | last, versions)
        except Error as error:
            for key in used:
                self._memory.chunks.pop((*self._scope, key), None)
            if error.code == "too_large" and MIN_VALUE_LIMIT <= error.json.get("limit", 0) < limit:
                # The board has a lower limit on values than was assumed. The next try makes smaller chunks.
                self._memory.value_limit = error.json["limit"]
                raise Changed(error.json) from error
            raise
        for key, chunk in used.items():
            self._remember(key, chunk, Row(name, None, version))

    async def remove(self, choose: Callable[[list[Row]], Awaitable[list[Row]]], everything: bool) -> None:
        """Delete the records that `choose` returns, in that order, and then the chunks to which no record refers.

        The empty record of an upload is deleted too if the upload is abandoned, or in any case with `everything`.
        """
        chunks = await self.place.below(self._chunks, values=False)
        rows = await self.place.below(self.folder)
        too_old = math.inf if everything else time.time() - UPLOAD_TIME
        doomed = [row for row in rows if not row.value and int(row.name.rpartition(".")[2]) < too_old]
        doomed += await choose([row for row in rows if row.value])
        spared = {row.name for row in rows} - {row.name for row in doomed}
        while doomed:
            await self._delete(doomed)
            # Meanwhile a graph may have added a record that depends on a deleted one, and so must go too. Its member
            # "needs" has the digest of that record's name below records/THREAD/.
            rows = await self.place.below(self.folder)
            gone = {digest(row.name.split("/")[2:]) for row in doomed}
            doomed = [row for row in rows if row.name not in spared and row.value.get("needs") in gone]
        # Loading the remaining records fills `_fetched` with the chunks that are still in use.
        self._fetched.clear()
        for row in rows:
            for member in row.value:
                await self.load(row, member)
        # The chunks of an upload that is still under way stay. Their names begin with chunks/THREAD/BATCH.
        uploads = tuple(row.name.replace(self.folder, self._chunks).partition(".")[0] for row in rows if not row.value)
        unused = (row for row in chunks if row.name.rpartition("/")[2] not in self._fetched)
        await self._delete([row for row in unused if not row.name.startswith(uploads)])

    async def _delete(self, rows: list[Row]) -> None:
        for start in range(0, len(rows), COMMIT_NAMES):
            versions = {row.name: row.version for row in rows[start : start + COMMIT_NAMES]}
            await self.place.commit(dict.fromkeys(versions), versions)

    def _remember(self, key: str, chunk: str, row: Row) -> None:
        self._memory.chunks[*self._scope, key] = chunk, Row(row.name, None, row.version)
        self._memory.chunks.move_to_end((*self._scope, key))
        if len(self._memory.chunks) > KNOWN_CHUNKS:
            self._memory.chunks.popitem(last=False)


def _fold(tree: Any, limit: int, chunk_for: Callable[[Any], str]) -> Any:
    """Make a JSON value small by moving its large parts into chunks.

    `chunk_for` returns the chunk's name for a part.
    """
    small, room = min(limit // 4, INLINE_BYTES), min(limit, CHUNK_BYTES)
    if len(encode(tree)) <= small:
        return tree
    # A long text is cut into pieces. A character takes up to six bytes in JSON, so a piece has limit // 8 of them.
    # The pieces overlap, so that a node's hook, which checks each piece, sees every word whole.
    if isinstance(tree, str):
        length, overlap = limit // 8, limit // 128
        names = [chunk_for(tree[max(0, at - overlap) : at + length]) for at in range(0, len(tree), length)]
        return {"$chunks": _fold(names, limit, chunk_for), "overlap": overlap}
    if isinstance(tree, dict):
        tree = {key: _fold(value, limit, chunk_for) for key, value in tree.items()}
        parts: Iterator[Any] = map(dict, _groups(tree.items(), room, room))
    else:
        tree = [_fold(value, limit, chunk_for) for value in tree]
        parts = _groups(tree, room, room)
    return tree if len(encode(tree)) <= small else {"$chunks": _fold(list(map(chunk_for, parts)), limit, chunk_for)}


def _groups(values: Iterable[T], max_bytes: int, max_count: int) -> Iterator[list[T]]:
    group, total = list[T](), 1
    for value in values:
        size = len(encode(value)) + 1
        if group and (total + size > max_bytes or len(group) == max_count):
            yield group
            group, total = [], 1
        group.append(value)
        total += size
    yield group
