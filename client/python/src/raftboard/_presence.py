"""Tells the board where a worker runs and what it serves. The coroutines run on the client's background thread.

The worker sends these facts when it opens a *loop*, which is a session on the board that holds leases. Each *slot*,
which runs one job at a time, has a loop of its own. One more loop stands for the whole worker.
"""

import asyncio
import os
import re
import secrets
import socket
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from ._engine import PARTING_TIME, now
from ._errors import Error
from ._records import Object, given
from ._request import Request, get, post
from ._session import Session

RENEW_EVERY = 10.0  # A third of the time for which a loop may be silent.
DRAIN_POLL = 0.5
MAX_RETIRED = 64  # The worker remembers so many retired loops in order to close them. Older ones expire by themselves.


class Presence:
    def __init__(self, session: Session, pattern: str, draining: Callable[[], bool]) -> None:
        self._session, self._draining = session, draining
        self.policy: Object = {}  # The worker's options that the board acts on.
        self._process: Object = {
            "host": re.sub(r"[^A-Za-z0-9._-]", "-", socket.gethostname())[:64],
            "pid": os.getpid(),
            "worker_id": secrets.token_hex(12),
            "pattern": pattern,
        }
        self.spares: dict[int, tuple[str, str]] = {}  # By slot, the id and the nonce of an empty loop for reuse.
        # Loops that no slot uses again. They may still hold a lease, such as a detached one.
        self.retired: deque[str] = deque(maxlen=MAX_RETIRED)
        self._worker_loop = ""
        self._renewer: asyncio.Task[None] | None = None

    def set_pattern(self, pattern: str) -> None:
        self._process["pattern"] = pattern

    async def open_loop(self, nonce: str, slot: int | None = None) -> str:
        """Open a loop, or renew the one that has this nonce, and return its id.

        The nonce is a random name that the client chooses.
        """
        self._renewer = self._renewer or asyncio.create_task(self._renewal_loop())
        process = self._process | given(slot=slot, policy=self.policy | {"draining": self._draining()})
        return str((await self._session.send(post("loops", nonce=nonce, label="work", process=process)))["loop"])

    async def _renewal_loop(self) -> None:
        """Renew the loop of the whole worker, because that of a slot falls silent during a long job."""
        renew_at = now() + RENEW_EVERY
        reported_draining = False  # A draining worker claims no more items. That is worth an early renewal.
        while True:
            # Read this before the pause, so that only a drain which outlasts a whole pause is reported.
            draining = self._draining()
            await asyncio.sleep(DRAIN_POLL)
            if now() >= renew_at or draining != reported_draining:
                renew_at = now() + RENEW_EVERY
                reported_draining = draining
                with suppress(Error):  # The claims and the renewals of leases report an outage.
                    self._worker_loop = await self.open_loop(self._process["worker_id"])

    async def end_loop(self, loop: str) -> None:
        """Close a slot's loop.

        The worker's own loop is opened first, because the board forgets a worker's failures when its last loop ends.
        """
        with suppress(Error):  # The loop then ends by itself.
            self._worker_loop = self._worker_loop or await self.open_loop(self._process["worker_id"])
            await self._session.send(Request("DELETE", f"loops/{loop}"))

    async def close(self) -> None:
        """Close the empty loops. While a loop lives, the board may hold retried items back for this worker."""
        if self._renewer:
            self._renewer.cancel()
        with suppress(TimeoutError):
            async with asyncio.timeout(PARTING_TIME):
                loops = filter(None, [self._worker_loop, *(loop for loop, _ in self.spares.values()), *self.retired])
                await asyncio.gather(*map(self._close_if_empty, loops))

    async def _close_if_empty(self, loop: str) -> None:
        with suppress(Error):  # The loop then ends by itself.
            found = await self._session.send(get(f"loops/{loop}"))
            if found["state"] == "active" and not found["claims"]:
                await self._session.send(Request("DELETE", f"loops/{loop}"))


@dataclass(frozen=True)
class Slot:
    """One of a worker's parallel places for a job.

    Each has its own loop, because the board counts failures that overlap in one loop as those of a single batch.
    """

    presence: Presence
    number: int

    async def take_loop(self) -> tuple[str, str]:
        """Return the id and the nonce of the slot's spare loop, or else of a new one."""
        spare, nonce = self.presence.spares.pop(self.number, ("", secrets.token_hex(12)))
        loop = spare or await self.presence.open_loop(nonce, self.number)
        return loop, nonce

    def put_back(self, loop: str, nonce: str, *, empty: bool) -> None:
        if empty and self.number not in self.presence.spares:
            self.presence.spares[self.number] = loop, nonce
        else:
            self.presence.retired.append(loop)
