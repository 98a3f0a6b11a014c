"""Learns between renewals that the board has cancelled an item, ended its attempt or taken a lock away."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Protocol
from weakref import WeakSet

from ._engine import log
from ._errors import Error
from ._records import Object

ASK_EVERY = 1.0
LEASES_PER_REQUEST = 4096


class Watched(Protocol):
    """A lease or lock that wants to hear of its end."""

    grant: Object
    over: asyncio.Event

    async def notice(self, ending: Object) -> None: ...


class EndedLeases:
    """Asks the board every second which of a session's leases have ended, as long as the session holds any.

    It runs on the engine, which is the client's background thread.
    """

    def __init__(self, ask: Callable[[list[str]], Awaitable[Object]]) -> None:
        self._ask = ask
        self._holds: WeakSet[Watched] = WeakSet()
        self._task: asyncio.Task[None] | None = None

    def watch(self, hold: Watched) -> None:
        self._holds.add(hold)
        if not self._task or self._task.done():
            self._task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        while True:
            await asyncio.sleep(ASK_EVERY)
            held = [hold for hold in self._holds if not hold.over.is_set()]
            if not held:
                return
            for start in range(0, len(held), LEASES_PER_REQUEST):
                await self._check(held[start : start + LEASES_PER_REQUEST])

    async def _check(self, held: list[Watched]) -> None:
        holds: dict[str, list[Watched]] = {}
        for hold in held:  # Nested locks of an item can have one handle.
            holds.setdefault(hold.grant["lease"], []).append(hold)
        try:
            for row in (await self._ask(list(holds)))["ended"]:
                for hold in holds[row["lease"]]:
                    await hold.notice(row)
        except Error:  # The leases' renewals report an outage or a refused credential.
            pass
        except Exception:
            log.exception("looking for cancelled items failed unexpectedly, and is tried again")
