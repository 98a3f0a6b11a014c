"""Stores LangGraph's checkpoints on the board. The coroutines run on the engine.

There are three layers. A *place* stores rows: `Steps` as the steps of an item, and `Keys` as keys. Both have the same
three methods. `Records` stores JSON of any size in a place. `Thread` lays out a *thread*, which is one series of
checkpoints in LangGraph, as records.
"""

import asyncio
import hashlib
import math
import re
import secrets
import time
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any, NamedTuple
from uuid import UUID
from weakref import WeakValueDictionary

from . import _steps
from ._engine import T, in_thread
from ._errors import Error, NotFound
from ._holding import Hold
from ._patterns import may_overlap
from ._records import Object, encode
from ._request import Request, get, post
from ._session import Session
from ._steps import GRAPH_PREFIX

# Places


class Changed(Error):
    """A record is not as the caller last saw it."""


class Row(NamedTuple):
    name: str
    value: Any = None
    version: int = 0


def checked_prefix(prefix: str) -> str:
    if len(prefix) > 48 or not re.fullmatch(r"[\w.-]+(/[\w.-]+){0,2}", prefix, re.ASCII):
        raise ValueError("prefix must be a key of at most 3 segments and 48 characters")
    return prefix


@dataclass(frozen=True)
class Keys:
    session: Session
    prefix: str

    async def read(self, name: str) -> Row:
        try:
            return self._row(await self._send(get(f"keys/{self.prefix}/{name}")))
        except NotFound as error:
            if "key" not in error.json:  # The board itself is missing.
                raise
            return Row(name, None, error.json.get("version", 0))

    async def below(self, folder: str, limit: int | None = None, values: bool = True) -> list[Row]:
        query: Object = {"pattern": f"{self.prefix}/{folder}/**", "values": values, "limit": min(limit or 1000, 1000)}
        rows: list[Row] = []
        while True:
            page = await self._send(get("keys", **query))
            rows += map(self._row, page["keys"])
            if "cursor" not in page or (limit and len(rows) >= limit):
                return rows
            query["cursor"] = page["cursor"]

    async def commit(self, changes: Object, versions: dict[str, int]) -> int:
        """Store the values in `changes`, where None deletes a record. Return the new version of the first change.

        Raise Changed unless each record in `versions` still has that version.
        """
        ops = []
        for name, value in changes.items():
            target = {"key": f"{self.prefix}/{name}", "if_version": versions.get(name, 0)}
            ops.append({"delete": target} if value is None else {"set": target | {"value": value}})
        others = versions.keys() - changes.keys()
        guards = [{"version": {"key": f"{self.prefix}/{name}", "version": versions[name]}} for name in others]
        answer = await self._send(post("txn", guards=guards, ops=ops))
        if answer["outcome"] != "ok":
            raise Changed(answer)
        return int(answer["results"][0]["version"])

    async def expires(self) -> bool:
        """Whether the board removes these keys by age."""
        namespaces = (await self._send(get("schema")))["namespaces"]
        return any(space.get("keep_ms") and may_overlap(f"{self.prefix}/**", space["pattern"]) for space in namespaces)

    def _row(self, row: Object) -> Row:
        return Row(row["key"].removeprefix(f"{self.prefix}/"), row.get("value"), row["version"])

    async def _send(self, request: Request) -> Object:
        try:
            return await self.session.send(request)
        except Error as error:
            if error.code != "undeclared_namespace":
                raise
            command = f"raftboard board settings -b {self.session.config.board} '{self.prefix}/**:mode=shared'"
            raise Error.make(error.code, f"no namespace holds {self.prefix}/**", f"run `{command}`") from error


@dataclass(frozen=True)
class Steps:
    """Stores records as steps of an item.

    Steps have no versions, so a hash of the value stands in for one. The hash is checked in a separate read before the
    write. That is safe, because only the holder of the lease writes steps, and does so under a lock.
    """

    hold: Hold

    def __post_init__(self) -> None:
        self.hold.steps.has_checkpoints = True

    async def read(self, name: str) -> Row:
        return next(map(self._row, await _steps.read(self.hold, [GRAPH_PREFIX + name])), Row(name))

    async def below(self, folder: str, limit: int | None = None, values: bool = True) -> list[Row]:
        rows = await _steps.read(self.hold, prefix=f"{GRAPH_PREFIX}{folder}/", limit=limit, values=values)
        return [self._row(row) for row in rows]

    async def commit(self, changes: Object, versions: dict[str, int]) -> int:
        """Like `Keys.commit`. A commit that only deletes checks no versions."""
        stored = {GRAPH_PREFIX + name: encode(value) for name, value in changes.items() if value is not None}
        if stored and any(row.version != versions[row.name] for row in await asyncio.gather(*map(self.read, versions))):
            raise Changed.make("conflict", "another process changes these steps", "use a lease in one process only")
        deleted = [GRAPH_PREFIX + name for name in changes if changes[name] is None]
        # A record comes after its chunks, so a job that forgets all from one step on keeps no record without them.
        await _steps.store(self.hold, dict(reversed(stored.items())), deleted)
        first_value = next(iter(stored.values()), b"")
        return hash(first_value)

    def _row(self, row: Object) -> Row:
        return Row(row["name"].removeprefix(GRAPH_PREFIX), row.get("value"), hash(encode(row.get("value"))))


# Records

COMMIT_NAMES, COMMIT_BYTES = 60, 900_000  # A txn takes 64 operations, 64 guards and 1 MiB.
INLINE_BYTES, CHUNK_BYTES = 2048, 16_384  # A growing list writes its last chunk again, so chunks are small.
MIN_VALUE_LIMIT = 512
KNOWN_CHUNKS = 50_000
TRIES = 20
SETTINGS_TIME = 60  # A saver relies on the board's settings for so many seconds.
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
    expires: bool = False
    settings_read_at: float = -math.inf


class Records:
    """The records of one thread, for the time of one call.

    Each is stored below records/THREAD/. The large parts of a record are moved into chunks below chunks/THREAD/, which
    the records of one thread share.

    Deleting unused chunks is safe while a graph runs. A chunk never changes, and its name is never used again. A writer
    reuses a chunk only in a commit which checks that some record with that chunk is still there. So once no record
    refers to a chunk, none ever will.

    Chunks that do not fit into their record's commit are uploaded before it. Meanwhile an empty record with the name
    BATCH.TIME protects them from deletion. BATCH is the random prefix of their names, and TIME is when the upload
    began. If that record is deleted, the writer starts again.
    """

    def __init__(self, place: Keys | Steps, thread: str, memory: Memory) -> None:
        self.place, self.folder, self._chunks, self._memory = place, f"records/{thread}", f"chunks/{thread}", memory
        self._scope = hash(place), thread
        self._fetched: dict[str, tuple[Any, str]] = {}
        self._readers = asyncio.Semaphore(32)  # Thousands of reads at once would run out of time in the queue.

    @property
    def lock(self) -> asyncio.Lock:
        """Writers wait for each other, because LangGraph stores a node's output and the next state at the same time."""
        return _locks.setdefault((self.place, self.folder), asyncio.Lock())

    async def expires(self) -> bool:
        """Whether each key goes at an age of its own. A record must then rest on nothing that is older than itself."""
        memory = self._memory
        if isinstance(self.place, Keys) and time.monotonic() > memory.settings_read_at + SETTINGS_TIME:
            memory.expires, memory.settings_read_at = await self.place.expires(), time.monotonic()
        return memory.expires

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
        shares_chunks = not await self.expires()

        def add_check(row: Row) -> bool:
            """Make the commit check the version of `row`. Fail if it has no room, or expects another version."""
            has_room = row.name in versions or len(versions) < COMMIT_NAMES
            return has_room and versions.setdefault(row.name, row.version) == row.version

        def chunk_for(part: Any) -> str:
            if (key := digest(part)) in used:
                return used[key]
            if shares_chunks and (known := self._memory.chunks.get((*self._scope, key))):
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


# Threads

_ABOVE_ALL_POSITIONS = "z"  # A position has only hexadecimal digits.


def position(checkpoint_id: str) -> str:
    """Turn a checkpoint's id into a name that sorts the newest first, because the board lists in ascending order."""
    try:
        return f"{2**128 - 1 - UUID(str(checkpoint_id)).int:032x}"
    except ValueError:
        raise ValueError(f"{checkpoint_id!r} is no UUID: take a checkpoint_id from get_state_history") from None


def position_of(row: Row) -> str:
    return row.name.split("/")[3]


def checkpoints(rows: list[Row]) -> list[list[Row]]:
    """Return each checkpoint with its tasks, newest first. Tasks can arrive before their checkpoint."""
    groups = (list(group) for _, group in groupby(rows, lambda row: row.name.rpartition("/")[0]))
    return sorted((group for group in groups if group[0].name.endswith("/checkpoint")), key=lambda g: position_of(g[0]))


class _History:
    """The checkpoints of a thread, from their members `about`, which must come newest first."""

    def __init__(self, abouts: list[Object]) -> None:
        self.latest: dict[str, str] = {}  # The id of the newest checkpoint, by namespace.
        self._deltas: dict[str, set[str]] = {}  # The delta channels, by namespace.
        for about in abouts:
            self._deltas.setdefault(about["namespace"], set()).update(about["deltas"])
            self.latest.setdefault(about["namespace"], about["id"])
        self._by_id = {(about["namespace"], about["id"]): about for about in abouts}

    def survivors(self, runs: frozenset[str] | None) -> set[tuple[str, str]]:
        """Return the namespace and id of each checkpoint that stays, for its own sake or for a descendant's.

        Without `runs`, the latest checkpoint of each namespace stays. With `runs`, those of other runs stay.
        """
        chosen = set[tuple[str, str]]()
        sources = set[tuple[str, str, str]]()
        for (namespace, checkpoint_id), about in self._by_id.items():
            stays = (checkpoint_id == self.latest[namespace]) if runs is None else (about["run"] not in runs)
            if not stays:
                continue
            chosen.add((namespace, checkpoint_id))
            for channel in self._deltas[namespace]:
                self._add_sources(sources, about, channel)
        return chosen | {(namespace, checkpoint_id) for namespace, checkpoint_id, _ in sources}

    def _add_sources(self, sources: set[tuple[str, str, str]], about: Object, channel: str) -> None:
        """Add a checkpoint and its ancestors, back to the nearest that has the value of a delta channel.

        An entry has a namespace, a checkpoint's id and the channel. The walk ends where an earlier one has been.
        """
        namespace = about["namespace"]
        current: Object | None = about
        while current and (namespace, current["id"], channel) not in sources:
            sources.add((namespace, current["id"], channel))
            if channel in current["channels"]:
                return
            current = self._by_id.get((namespace, current["parent"]))


class Thread(Records):
    """Lays out the checkpoints of a thread as records.

    Each checkpoint has a folder, records/THREAD/NAMESPACE/POSITION, where POSITION is made from the checkpoint's id.
    The folder has the record `checkpoint`, and after it one record for each task that ran from that checkpoint. Each
    record has a small member `about` and a large one, `data`.

    A checkpoint holds the whole state, except for LangGraph's delta channels. The values of those come from the tasks
    of earlier checkpoints. So a checkpoint with such a channel refers to its parent in a third member, `needs`.
    """

    def folder_of(self, namespace: str, checkpoint_id: str | None) -> str:
        return f"{self.folder}/{digest(namespace)}" + (f"/{position(checkpoint_id)}" if checkpoint_id else "")

    async def put(self, about: Object, data: Object, *, copied: bool = False) -> None:
        """Store a checkpoint, or the writes of a task.

        `data` has a task's writes by their index. As in LangGraph, a write replaces a stored one only if its index is
        negative. `copied` says that the record comes from another thread, so its parent may be missing.
        """
        # `own` is the checkpoint's record, and `name` is the record to write.
        # `basis` is the parent's record, or `own` if the checkpoint has no parent.
        own = f"{self.folder_of(about['namespace'], about['id'])}/checkpoint"
        name = own.removesuffix("checkpoint") + f"task.{digest(about['task'])}" if "task" in about else own
        basis = f"{self.folder_of(about['namespace'], about['parent'])}/checkpoint" if about.get("parent") else own

        async def write(old: Row) -> None:
            record = dict[str, object](about=about, data=data, needs=None)
            versions = {name: old.version}  # The versions that the write expects, by the name of the record.
            if old.value and "task" in about:
                kept = await self.load(old, "data")
                record["data"] = kept | {index: data[index] for index in data if int(index) < 0 or index not in kept}
            # A delta channel has no value in this checkpoint, so the checkpoint needs its parent.
            if basis != own and set(about["deltas"]) - set(about["channels"]):
                if await self.expires():
                    message = "a delta channel needs its thread's old checkpoints, which keep_ms would remove"
                    raise Error.make("bad_request", message, "use a prefix in a namespace without keep_ms")
                if (parent := await self.place.read(basis)).value:
                    record["needs"] = digest(basis.split("/")[2:])  # The parent's name without records/THREAD.
                    versions[basis] = parent.version
                elif not copied:  # The oldest checkpoint of a pruned thread has no parent.
                    raise Error.make("not_found", "the history of a delta channel was deleted", "start a new thread")
            await self.store(name, record, versions)

        async def read_and_write() -> None:
            # Loading the parent reminds the saver of the chunks that are still there, which the write can then reuse.
            if (row := await self.place.read(basis)).value:
                await self.load(row, "data")
            await write(await self.place.read(name))

        async with self.lock:
            # The first try assumes that the record is new, which saves a read.
            with suppress(Changed):
                return await write(Row(name))
            await retried(read_and_write)

    async def check_history(self, row: Row, about: Object) -> None:
        """Raise Changed if a checkpoint needs a parent that is gone. LangGraph would take the rest for the whole."""
        if not row.value.get("needs"):
            return
        # Pruning may leave such a checkpoint without its parent, for the sake of the one delta channel that it holds.
        ends_a_history = not set(about["deltas"]).isdisjoint(about["channels"])
        if ends_a_history and not await self.expires():
            return
        if not (await self.place.read(f"{self.folder_of(about['namespace'], about['parent'])}/checkpoint")).value:
            message = f"{row.name} has lost the history of a delta channel"
            raise Changed.make("not_found", message, "remove the thread with delete_thread")

    async def copy_to(self, target: "Thread", thread_id: str) -> None:
        for group in reversed(checkpoints(await self.place.below(self.folder))):
            for row in reversed(group):  # A checkpoint appears after all that it rests on.
                about = await self.load(row, "about") | {"thread": thread_id}
                await self.check_history(row, about)
                await target.put(about, await self.load(row, "data"), copied=True)

    async def prune(self, *, keep_latest: bool = False, runs: frozenset[str] | None = None) -> None:
        """Delete everything, or all but the latest checkpoint of each namespace, or the checkpoints of some runs."""
        everything = not keep_latest and runs is None

        async def choose(rows: list[Row]) -> list[Row]:
            # The deletion may stop halfway. So the oldest records go first, which keeps the newest state for longest.
            # But if any record needs its parent, the newest go first, so that no record outlasts what it needs.
            oldest_first = not any(row.value.get("needs") for row in rows)
            doomed = rows if everything else await self._unneeded(rows, runs)
            return sorted(doomed, key=position_of, reverse=oldest_first)  # An older position is a larger one.

        async with self.lock:
            await retried(lambda: self.remove(choose, everything))

    async def _unneeded(self, rows: list[Row], runs: frozenset[str] | None) -> list[Row]:
        """Return the records of the checkpoints that do not survive, with those of their tasks."""
        history = _History([await self.load(group[0], "about") for group in checkpoints(rows)])
        kept_folders = {self.folder_of(*survivor) for survivor in history.survivors(runs)}
        newest = {digest(namespace): position(checkpoint_id) for namespace, checkpoint_id in history.latest.items()}

        def awaits_checkpoint(row: Row) -> bool:
            """Whether this is a task whose checkpoint is still being stored, so that it must stay.

            Such a task is newer than all checkpoints of its namespace, if any. A newer position is a smaller one.
            """
            namespace_digest = row.name.split("/")[2]
            return position_of(row) < newest.get(namespace_digest, _ABOVE_ALL_POSITIONS)

        return [row for row in rows if not awaits_checkpoint(row) and row.name.rpartition("/")[0] not in kept_folders]


# Forgotten answers


def _folder(thread: str) -> str:
    return f"answers/{thread}"


async def note_answers(place: Keys, hold: Hold, thread: str, *, has_begun: bool) -> bool:
    """Record that the thread may use the job's answers so far. Return False instead if it has used forgotten ones.

    When an answer is corrected, the board forgets the steps that came after it, and so the checkpoints among them. A
    thread below a prefix is no step. It would resume behind the wait, and finish with the old answer. So a job that
    runs such a thread after a wait stores a small step, a *witness*, and lists it in a record beside the thread. If a
    listed witness is missing, the job has gone back since, or has started afresh.
    """
    item = digest([hold.name, hold.grant.get("posted_version") or hold.grant.get("version")])
    record = await place.read(f"{_folder(thread)}/{item}")
    witnesses: list[str] = (record.value or []) if has_begun else []
    # The job forgets all from one point on, so the newest witness is always among the first to go.
    if witnesses and not await _steps.read(hold, witnesses[-1:]):
        return False
    witness = f"{_steps.GRAPH_PREFIX}{_folder(thread)}/{digest(sorted(hold.gate.answered))}"
    if hold.gate.answered and witness not in witnesses:
        await _steps.store(hold, {witness: b"true"})
        witnesses = [*witnesses, witness]
    if witnesses != (record.value or []):
        await place.commit({record.name: witnesses}, {record.name: record.version})
    return True


async def forget_answers(place: Keys, thread: str) -> None:
    for record in await place.below(_folder(thread), values=False):
        await place.commit({record.name: None}, {record.name: record.version})
