"""Tells a slow link from a dead node: a try ends after a time without progress, and not after a total time."""

import asyncio
from collections.abc import Callable
from typing import TypeVar

from ._connection import Connection, Response
from ._engine import Coro, now
from ._http import PROBE_TIME, Node

T = TypeVar("T")

LOOK_EVERY = 0.25
# A proxy may buffer an upload, and the client then cannot see its progress. Such an upload is assumed to move at least
# so many bytes a second.
LEAST_RATE = 8 << 10
STALL_TIME = 30.0  # TCP can pause one connection for so long on a crowded link.


class Try:
    """One request to one node.

    It fails after `patience` seconds without progress. While large transfers with the same node explain the delay, it
    waits for up to `crowded_patience` seconds.
    """

    def __init__(self, node: Node, credentials: dict[str, str], patience: float, crowded_patience: float) -> None:
        self._node, self._credentials = node, credentials
        self._patience, self._crowded_patience = patience, crowded_patience
        self._began = now()
        self.excused = 0.0  # The time that went into transfers, which does not count against the call's timeout.
        self._counted_until = self._began  # During an exchange, `excused` is up to date until this moment.

    async def connect(self) -> Connection:
        if idle := self._node.take_idle():
            return idle
        try:
            return await self._watched(self._node.connect_accepted(), self._until_unreachable)
        except TimeoutError:
            raise TimeoutError(self._node.dialer.cause) from None

    async def answer(
        self, connection: Connection, exchange: Coro[Response], wait: float, on_arriving: Callable[[bytes], None]
    ) -> Response:
        """Await the answer. While it is slow to arrive, `on_arriving` is called repeatedly with its first bytes."""
        self._began = now()
        return await self._watched(exchange, lambda: self._until_stuck(connection, wait, on_arriving))

    async def _watched(self, work: Coro[T], watcher: Callable[[], Coro[None]]) -> T:
        """Await `work`, but raise TimeoutError if the watcher returns first.

        The watcher starts late, so that a quick call costs no task.
        """
        watching: list[asyncio.Task[None] | asyncio.TimerHandle] = []

        async def watch() -> None:
            await watcher()
            limit.reschedule(0)  # This makes the timeout below expire at once.

        def start() -> None:
            watching.append(asyncio.create_task(watch()))

        async with asyncio.timeout(None) as limit:
            watching.append(asyncio.get_running_loop().call_later(min(self._patience, LOOK_EVERY), start))
            try:
                return await work
            finally:
                for pending in watching:
                    pending.cancel()

    async def _until_unreachable(self) -> None:
        while (left := self._began + self._patience - now()) > 0 or self._crowded_out(self._began):
            if left > 0:
                await asyncio.sleep(left)
            else:  # The patience is used up, but other transfers explain the delay.
                await asyncio.sleep(LOOK_EVERY)
                self.excused += LOOK_EVERY

    async def _until_stuck(self, connection: Connection, wait: float, on_arriving: Callable[[bytes], None]) -> None:
        """Return once the exchange has made no progress for too long.

        Meanwhile, add the time of transfers to `excused`.
        """
        self._counted_until = self._began
        while True:
            # `moved` is when the try last made progress, or for a long poll the end of its wait.
            moved = max(self._began, connection.moved_at())
            if connection.arriving:
                on_arriving(connection.arriving)
            elif wait:
                moved = max(moved, self._began + wait)

            if moved > now():  # This is a long poll, so only a probe can tell whether the node hangs.
                self._counted_until = now()  # The wait is no transfer. The call itself allows for it.
                if now() - self._began >= PROBE_TIME and not await self._lives(PROBE_TIME):
                    return
            elif now() - moved >= self._patience:
                if not await self._delay_is_explained(connection, moved):
                    return
                self._excuse_until(max(self._node.heard_at, self._node.transfer_moved_at()))
            elif connection.is_large:
                self._excuse_until(moved)

            left = moved + self._patience - now()
            await asyncio.sleep(left if 0 < left < LOOK_EVERY else LOOK_EVERY)

    async def _delay_is_explained(self, connection: Connection, moved: float) -> bool:
        """Whether a try that has run out of patience may go on.

        It may if other transfers crowd it out, or if its own large transfer may be moving unseen and the node is alive.
        """
        if self._crowded_out(moved):
            return True
        longest_unseen = STALL_TIME if connection.arriving else connection.request_bytes / LEAST_RATE
        may_move_unseen = connection.is_large and now() - moved < longest_unseen
        return may_move_unseen and await self._lives(self._patience)

    def _excuse_until(self, moment: float) -> None:
        """Add the time up to `moment` to `excused`, as far as it has not been counted yet."""
        if moment > self._counted_until:
            self.excused += moment - self._counted_until
            self._counted_until = moment

    def _crowded_out(self, since: float) -> bool:
        """Whether large transfers with the same node explain a delay."""
        return now() - since < self._crowded_patience and now() - self._node.transfer_moved_at() < self._patience

    async def _lives(self, patience: float) -> bool:
        """Whether the node has lately answered any call, or answers a probe now."""

        def heard() -> bool:
            return now() - self._node.heard_at < patience or now() - self._node.transfer_moved_at() < patience

        return heard() or await self._node.responds(self._credentials, max(patience, PROBE_TIME)) or heard()
