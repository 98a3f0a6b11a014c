"""The loops of a worker, which tell the board where it runs and what it serves. The coroutines run on the engine."""

import asyncio
import os
import re
import secrets
import socket
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, replace

from ._engine import PARTING_TIME, log
from ._errors import Error
from ._records import Object, given
from ._session import Request, Session, get, post

RENEW_EVERY = 10.0  # A third of the time for which a loop may be silent.
MAX_RETIRED = 64  # Older loops end by themselves.


class Presence:
    def __init__(self, session: Session, pattern: str, back_off_alone: bool) -> None:
        self._session = session
        self._process: Object = {
            "host": re.sub(r"[^A-Za-z0-9._-]", "-", socket.gethostname())[:64],
            "pid": os.getpid(),
            "worker_id": secrets.token_hex(12),
            "pattern": pattern,
            "backs_off_alone": back_off_alone,
        }
        self.backing_off = False
        self.spares: dict[int, str] = {}  # By slot. They hold nothing, and no claim uses them.
        self.retired: deque[str] = deque(maxlen=MAX_RETIRED)  # They may still hold a lease, such as a detached one.
        self._standing = ""
        self._keeper: asyncio.Task[None] | None = None

    async def open_loop(self, nonce: str, slot: int | None = None) -> str:
        self._keeper = self._keeper or asyncio.create_task(self._keep())
        request = post("loops", nonce=nonce, label="work", process=self._process | given(slot=slot))
        request = replace(request, plainer=lambda: post("loops", nonce=nonce, label="work").body)
        return str((await self._session.send(request))["loop"])

    async def _keep(self) -> None:
        """The loop of a slot falls silent during a long job, so one more stands for the whole worker."""
        while True:
            await asyncio.sleep(RENEW_EVERY)
            with suppress(Error):  # The claims and renewals report it.
                self._standing = await self.open_loop(self._process["worker_id"])

    def hear(self, answer: Object) -> None:
        if answer.get("field") == "backing_off" and not self.backing_off:
            self.backing_off = True
            log.warning(
                "the worker has failed several items in a row, so it gets one at a time, with pauses, "
                "until it completes one: check this machine"
            )

    async def close(self) -> None:
        """Other workers would leave their retries to this one for as long as one of its loops lives."""
        if self._keeper:
            self._keeper.cancel()
        with suppress(TimeoutError):
            async with asyncio.timeout(PARTING_TIME):
                loops = filter(None, [self._standing, *self.spares.values(), *self.retired])
                await asyncio.gather(*map(self._close_if_empty, loops))

    async def _close_if_empty(self, loop: str) -> None:
        with suppress(Error):  # The loop then ends by itself.
            found = await self._session.send(get(f"loops/{loop}"))
            if found["state"] == "active" and not found["claims"]:
                await self._session.send(Request("DELETE", f"loops/{loop}"))


@dataclass(frozen=True)
class Slot:
    """Each slot has its own loop, because the board takes failures that overlap in one loop for those of a batch."""

    presence: Presence
    number: int

    async def take_loop(self) -> str:
        spare = self.presence.spares.pop(self.number, "")
        return spare or await self.presence.open_loop(secrets.token_hex(12), self.number)

    def put_back(self, loop: str, *, empty: bool) -> None:
        if empty and self.number not in self.presence.spares:
            self.presence.spares[self.number] = loop
        else:
            self.presence.retired.append(loop)
