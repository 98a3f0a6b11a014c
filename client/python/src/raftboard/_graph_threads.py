"""Lays out the checkpoints of a LangGraph thread as records. The coroutines run on the engine.

Each checkpoint has a folder, records/THREAD/NAMESPACE/POSITION, where POSITION is made from the checkpoint's id. The
folder has the record `checkpoint`, and after it one record for each task that ran from that checkpoint. Each record has
a small member `about` and a large one, `data`.

A checkpoint holds the whole state, except for LangGraph's delta channels. The values of those come from the tasks of
earlier checkpoints. So a checkpoint with such a channel refers to its parent in a third member, `needs`.
"""

from contextlib import suppress
from itertools import groupby
from uuid import UUID

from ._errors import Error
from ._graph_records import Records, digest, retried
from ._graph_storage import Changed, Row
from ._records import Object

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

    async def copy_to(self, target: "Thread", thread_id: str) -> None:
        for group in reversed(checkpoints(await self.place.below(self.folder))):
            for row in reversed(group):  # A checkpoint appears after all that it rests on.
                about = await self.load(row, "about") | {"thread": thread_id}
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
