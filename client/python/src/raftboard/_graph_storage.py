"""The two places that can store LangGraph checkpoints: an item's steps, and keys.

Both classes have the same three methods. The coroutines run on the engine.
"""

import asyncio
import re
from dataclasses import dataclass
from typing import Any, NamedTuple

from . import _steps
from ._errors import Error, NotFound
from ._holding import Hold
from ._records import Object, encode
from ._request import Request, get, post
from ._session import Session
from ._steps import GRAPH_PREFIX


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
