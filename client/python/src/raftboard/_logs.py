"""Reads what jobs print, how far they are and where they run."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass, field, replace
from typing import Self

from ._client import Client
from ._engine import log
from ._errors import RateLimited, Unavailable
from ._records import Object, Record
from ._request import get

FOLLOW_EVERY = 0.3  # Output makes no events, so there is nothing to watch.
_UNFINISHED = ("ready", "delayed", "blocked", "held")


@dataclass(frozen=True, kw_only=True)
class LoggedAttempt(Record):
    """One attempt at an item. `ended_by` is "" while it runs, and `attempt` is 0 if its number is not known.

    It `ran` for so many seconds, and last printed `quiet` seconds ago.
    """

    generation: int
    attempt: int = 0
    worker: str
    host: str = ""
    pid: int = 0
    slot: int | None = None
    ran: float
    quiet: float | None
    ended_by: str = ""
    reason: str = ""
    last_line: str = ""
    progress: str = ""
    counts: dict[str, float] = field(default_factory=dict, hash=False)

    @classmethod
    def parse(cls, members: Object) -> Self:
        quiet = members["quiet_ms"] / 1000 if "quiet_ms" in members else None
        flat = members | members.get("process", {}) | {"ran": members["ran_ms"] / 1000, "quiet": quiet}
        return replace(super().parse(flat), json=members)


@dataclass(frozen=True, kw_only=True)
class LogPiece(Record):
    """Output of the attempt with this `generation`. The board lacks the `dropped` bytes right before it."""

    text: str
    generation: int
    stdout: bool
    dropped: int = 0


@dataclass(frozen=True, kw_only=True)
class Log(Record):
    """The `attempts` at an item, the newest first, with the `sums` of their counts and the output of one.

    `logs_off` says that the board takes no output, because its setting keep_logs is off.
    """

    status: str
    attempts: list[LoggedAttempt] = field(hash=False)
    sums: dict[str, float] = field(hash=False)
    generation: int
    pieces: list[LogPiece] = field(hash=False)
    logs_off: bool

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(
            super().parse(members),
            attempts=[LoggedAttempt.parse(row) for row in members["attempts"]],
            pieces=[LogPiece.parse(row | {"generation": members["generation"]}) for row in members["pieces"]],
        )

    @property
    def text(self) -> str:
        """The output of both streams, without escape sequences."""
        return "".join(piece.text for piece in self.pieces)


class LogCalls(Client):
    async def logs(self, key: str, *, attempt: int | None = None) -> Log:
        """Read the attempts at an item with their hosts, progress and counts, and the output of one attempt.

        That is the newest attempt, unless `attempt` gives the number of another.
        """
        return Log.parse(await self._send(get("logs", key=key, attempt=attempt)))

    async def follow_logs(self, key: str, *, attempt: int | None = None) -> AsyncIterator[LogPiece]:
        """Iterate over an item's output as it comes, until the item is done, parked or cancelled.

        It goes on through outages and later attempts. With `attempt`, it follows only that one.
        """
        page = await self.logs(key, attempt=attempt)
        if page.logs_off:
            log.warning("the board keeps no output: turn that on with `raftboard board settings keep_logs=1`")
        while True:
            for piece in page.pieces:
                yield piece
            later = [row.generation for row in page.attempts if row.generation > page.generation]
            # A page's `more` says that its attempt has further output. Only after that does the next attempt follow.
            expects_other_attempt = not attempt and (later or page.status in _UNFINISHED)
            if not (page.json["more"] or expects_other_attempt):
                return
            if later and not page.json["more"]:
                page = await self._next_page(key, generation=min(later))
                continue
            await self._run(asyncio.sleep(FOLLOW_EVERY))
            stdout, stderr = page.json["next_stdout"], page.json["next_stderr"]
            followed = page.generation  # 0 while the item has had no attempt.
            page = await self._next_page(key, generation=followed, from_stdout=stdout, from_stderr=stderr)
            # The item had no attempt at the last read, and has several now. So go back to the oldest.
            if not followed and len(page.attempts) > 1:
                page = await self._next_page(key, generation=page.attempts[-1].generation)

    async def sums(self, pattern: str) -> dict[str, float]:
        """Add up what jobs have counted, in all attempts at the items of a pattern that are on the board."""
        return dict((await self._send(get("queue", pattern=pattern, sums=True)))["sums"])

    async def _next_page(self, key: str, **position: int) -> Log:
        while True:
            try:
                return Log.parse(await self._send(get("logs", key=key, **position)))
            except (Unavailable, RateLimited) as error:
                log.warning("following the log of %s goes on after an error: %s", key, error)
                await self._run(asyncio.sleep(1))
