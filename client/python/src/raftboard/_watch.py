"""The feed of events, read by long polls from a cursor."""

import asyncio
import math
import re
from collections import deque
from collections.abc import Generator
from typing import Any, Self

from ._client import Client
from ._engine import log, now
from ._errors import Error, RateLimited, Unavailable
from ._records import Event, Object, millis
from ._request import Request

POLL_TIME = 20.0


def _with_keys_below(pattern: str) -> list[str]:
    """Expand a name without a wildcard into patterns that also match the keys below it.

    Anything else stays as it is. That includes a name with a colon, such as msg:17, which is no key.
    """
    if not re.fullmatch(r"[^/*:][^*:]*", pattern):
        return [pattern]
    return [f"{pattern}**"] if pattern.endswith("/") else [pattern, f"{pattern}/**"]


class AsyncWatch:
    """An iterator over events. It holds no connection between events, so it needs no closing.

    Without a revision or a cursor, it begins when you ask for the first event. Await the watch to begin at once.
    """

    def __init__(self, client: Client, query: Object, start: Object, timeout: float | None) -> None:
        self._client, self._query, self._position = client, query, start
        self._timeout = math.inf if timeout is None else timeout
        self._events: deque[Event] = deque()
        self._asked: list[str] = []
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
        # The first request does not wait. Its answer fixes where the watch begins, and a long poll could break off
        # before it has brought that answer.
        if not self._begun:
            await self._open()
            self._begun = True
        return self

    async def _open(self) -> None:
        """Read the first page, and warn of each of the caller's patterns that no namespace matches."""
        meant = {name: _with_keys_below(name) for name in self._query["pattern"]}
        self._asked = [pattern for patterns in meant.values() for pattern in patterns]
        try:
            page = await self._fetch(0)
        except Error as error:
            if error.code not in ("forbidden", "bad_request") or len(self._asked) == len(meant):
                raise
            # The node may have refused only the patterns that were added for the keys below a name, so ask without
            # them. The token may reach only the key itself, or the key may be too long to have others below it.
            self._asked = [patterns[0] for patterns in meant.values()]
            page = await self._fetch(0)
        matched = set(self._asked).difference(page.get("unmatched", ()))
        if unmatched := [name for name, patterns in meant.items() if matched.isdisjoint(patterns)]:
            advice = "check the patterns of the watch; NAME/** matches the keys below a name"
            log.warning("no namespace of the board matches %s: %s", unmatched, advice)

    async def _fetch(self, wait: float) -> Object:
        query = self._query | self._position | {"pattern": self._asked, "wait_ms": millis(wait), "limit": 1000}
        page = await self._client._send(Request("GET", "wait", query=query, wait=wait))
        incarnation = page["cursor"].rpartition("-")[0]
        events = [Event.parse({"cursor": f"{incarnation}-{e['rev']}.{e['sub']}", **e}) for e in page["events"]]
        self._events.extend(events)
        self._position = {"cursor": page["cursor"]}
        return page
