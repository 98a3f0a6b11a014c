"""The feed of events, read by long polls from a cursor."""

import asyncio
import math
from collections import deque
from collections.abc import Generator
from typing import Any, Self

from ._client import Client
from ._engine import log, now
from ._errors import RateLimited, Unavailable
from ._records import Event, Object, millis
from ._session import Request

POLL_TIME = 20.0


class AsyncWatch:
    """An iterator over events. It holds no connection between steps, so it needs no closing.

    A watch of the present begins at its first step. Await the watch to make it begin at once.
    """

    def __init__(self, client: Client, query: Object, start: Object, timeout: float | None) -> None:
        self._client, self._query, self._position = client, query, start
        self._timeout = math.inf if timeout is None else timeout
        self._events: deque[Event] = deque()
        self._begun = False

    def __await__(self) -> Generator[Any, None, Self]:
        return self._begin().__await__()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Event:
        await self._begin()
        deadline = now() + self._timeout
        while not self._events:
            try:
                await self._fetch(max(0, min(POLL_TIME, deadline - now())))
            except (Unavailable, RateLimited) as error:
                if now() >= deadline:
                    raise
                log.warning("the watch will try again: %s", error)
                await self._client._run(asyncio.sleep(1))
                continue
            if not self._events and now() >= deadline:
                raise StopAsyncIteration
        return self._events.popleft()

    async def _begin(self) -> Self:
        if not self._begun:  # A long poll that broke off would lose the starting point.
            await self._fetch(0)
            self._begun = True
        return self

    async def _fetch(self, wait: float) -> None:
        query = self._query | self._position | {"wait_ms": millis(wait), "limit": 1000}
        page = await self._client._send(Request("GET", "wait", query=query, wait=wait))
        if not self._begun and page.get("unmatched"):
            log.warning("no namespace of the board matches %s: check the patterns of the watch", page["unmatched"])
        incarnation = page["cursor"].rpartition("-")[0]
        events = [Event.parse({"cursor": f"{incarnation}-{e['rev']}.{e['sub']}", **e}) for e in page["events"]]
        self._events.extend(events)
        self._position = {"cursor": page["cursor"]}
