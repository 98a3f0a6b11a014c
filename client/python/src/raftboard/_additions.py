"""Sends the amounts of `lease.add` to the board as increments, and lets the board sum them up.

A lease that came from another process needs this. Other reports carry the attempt's totals, but the new holder does
not know what the earlier one has added.
"""

import asyncio
import threading
from collections.abc import Mapping
from concurrent.futures import Future
from dataclasses import replace

from ._engine import backoff, linger, log
from ._errors import Error, NotDone, RateLimited, Unavailable, UnknownOutcome
from ._records import Object
from ._request import post
from ._session import Session
from ._totals import Totals


class BoardAdditions:
    """Any thread may call `add`. The coroutines run on the engine, which is the client's background thread."""

    def __init__(self, session: Session, grant: Object) -> None:
        self._session, self._grant = session, grant
        self._lock = threading.RLock()  # A signal handler may add.
        self._unsent = Totals()
        self._sending = asyncio.Lock()
        self._last_delivery: Future[None] | None = None

    def add(self, amounts: Mapping[str, float]) -> None:
        with self._lock:
            has_delivery = bool(self._unsent.values)  # A delivery that has yet to begin takes these amounts too.
            self._unsent = self._unsent.plus(amounts).checked()
            if amounts and not has_delivery:
                self._last_delivery = self._session.clean_up(self._deliver())

    async def flush(self) -> None:
        """Wait until the amounts so far have reached the board, so that it never has a result without its cost."""
        if delivery := self._last_delivery:
            await linger(delivery, self._session.config.timeout)
            if not delivery.done():
                message = f"what was added to the counts of {self._grant['key']} has not reached the board"
                raise NotDone.make("unavailable", message, "check that the cluster is up")

    async def _deliver(self) -> None:
        async with self._sending:
            with self._lock:
                amounts, self._unsent = self._unsent.values, Totals()
            try:
                await self._send(amounts)
            # The job does not fail for this, because its next attempt would only pay the same costs again.
            except Error as error:
                log.warning("the sums of %s lack %s, which the board refused: %s", self._grant["key"], amounts, error)

    async def _send(self, amounts: Mapping[str, float]) -> None:
        request, failures = post(f"claims/{self._grant['lease']}/add", counts=amounts), 0
        while True:
            try:
                await self._session.send(request)
                return
            except (Unavailable, RateLimited) as error:
                if isinstance(error, UnknownOutcome):
                    request = replace(request, key=error.idempotency_key)
            await asyncio.sleep(backoff(failures))
            failures += 1
