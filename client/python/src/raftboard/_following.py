"""Follows a run: reads its stream of server-sent events, and reconnects with the last cursor.

The connection belongs to the engine, which is the client's background thread, so a reader needs no thread of its own.
"""

import asyncio
import weakref
from collections import deque
from collections.abc import Generator
from dataclasses import dataclass, field, replace
from typing import Any, Self

from ._client import Client
from ._engine import Coro, backoff, now
from ._errors import Error, RateLimited, Unavailable
from ._http import PROBE_TIME, Stream
from ._records import Record, decode, encode
from ._request import Request
from ._session import Session

LOOK_AFTER = 3.0  # After so many silent seconds, a reader checks that its node is alive.
LONGEST_SILENCE = 60.0  # A node sends a comment more often, so the connection has died unnoticed.


@dataclass(frozen=True, kw_only=True)
class RunEvent(Record):
    """What has happened to the item `key` of a run. Pass `cursor` as `after` to go on behind this event.

    The `kind` "state" or "progress" has the field of that name, and a "piece" has a `step` and a `value`. After a
    "reset", drop the pieces of that key and step. A "gap" says that some of them are missing, and gives the `reason`.
    An "end" has the `state` "done" with a `result`, or "parked" or "cancelled" with a `reason`.
    """

    kind: str
    cursor: str
    key: str
    state: str = ""
    progress: str = ""
    step: str = ""
    value: Any = None
    result: Any = None
    result_gone: bool = False  # The board no longer has the result.
    reason: str = ""
    _text: str = field(default="", repr=False, compare=False)  # Python cannot write every number that it can read.

    def sse(self) -> str:
        """Return the text of this event as a server-sent event, to pass it on to a browser."""
        return f"id: {self.cursor}\nevent: {self.kind}\ndata: {self._text or encode(self.json).decode()}\n\n"


class _Reader:
    """The part of a follower that runs on the engine. It must not refer to the follower, whose end closes it."""

    def __init__(self, session: Session, key: str, after: str | None, children: bool) -> None:
        self.session, self._key, self._cursor, self._children = session, key, after, children
        self.events: deque[RunEvent] = deque()  # The caller takes them out, so that its cancellation loses none.
        self.is_over = False
        self._stream: Stream | None = None
        self._line = bytearray()  # The start of a line whose end has not arrived.
        self._data: list[bytes] = []  # Of the event that is arriving.
        self._turn = asyncio.Lock()

    async def open(self) -> None:
        query = {"after": self._cursor or None, "children": self._children or None}
        try:
            await self.session.send(Request("GET", f"follow/{self._key}", query=query, on_stream=self._attach))
        except BaseException:
            self.disconnect()
            raise
        if not self._stream:
            raise Error.make("bad_request", "the answer is no stream of events", "check the proxy before the nodes")

    def _attach(self, stream: Stream) -> None:
        self.disconnect()
        self._stream = stream
        if self.is_over:
            self.disconnect()

    def disconnect(self) -> None:
        if self._stream:
            self._stream.close()
        self._stream, self._line, self._data = None, bytearray(), []

    def close(self) -> None:
        self.is_over = True
        self.disconnect()

    def close_soon(self) -> None:
        """Any thread may call this."""
        self.session.engine.loop.call_soon_threadsafe(self.close)

    async def fill(self) -> None:
        """Return once there are events, or the run is over."""
        async with self._turn:
            failures = 0
            while not (self.events or self.is_over):
                if not self._stream:
                    await asyncio.sleep(backoff(failures))
                    failures += 1
                    await self._reopen()
                    continue
                stream = self._stream
                data = await self._read(stream)
                if data and stream is self._stream:  # After `disconnect`, the start of this data is gone.
                    self._parse(data)
                else:
                    self.disconnect()

    async def _reopen(self) -> None:
        try:
            await self.open()
        except (Unavailable, RateLimited) as error:
            if not self.is_over:
                self.session.warn_of_outage(self.session.nodes[0], f"a run cannot be followed: {error.message}")

    async def _read(self, stream: Stream) -> bytes:
        """Return what arrives next, or nothing if the connection has ended or its node hangs."""
        began, node = now(), stream.node
        while now() - began < LONGEST_SILENCE:
            try:
                async with asyncio.timeout(LOOK_AFTER):
                    return await stream.read()
            except TimeoutError:
                was_heard = now() - node.heard_at < LOOK_AFTER
                if not (was_heard or await node.responds(self.session.credentials(), PROBE_TIME)):
                    self.session.members.move_on(node)
                    break
        return b""

    def _parse(self, data: bytes) -> None:
        self._line += data
        if b"\n" not in data:
            return
        *lines, self._line = self._line.split(b"\n")
        for line in lines:
            if line.startswith(b"data:"):
                self._data.append(bytes(line[5:].strip()))
            elif self._data and not line.strip():
                self._take(b" ".join(self._data))
                self._data = []

    def _take(self, data: bytes) -> None:
        event = replace(RunEvent.parse(decode(data)), _text=data.decode())
        self.events.append(event)
        self._cursor = event.cursor
        if event.kind == "end" and event.key == self._key:
            self.close()


class AsyncFollow:
    """An iterator over the events of a run. Await it, or enter it with `async with`, to connect at once.

    Its connection is closed at the run's end, when a wait for an event is cancelled, and when you drop or close it.
    """

    def __init__(self, client: Client, key: str, after: str | None, children: bool) -> None:
        if not (isinstance(key, str) and key):
            raise TypeError(f"follow takes the key of an item, and not {key!r:.60}: write follow('claims/report')")
        self._run, self._reader = client._run, _Reader(client._session, key, after, children)
        self._has_begun = False
        weakref.finalize(self, self._reader.close_soon)

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        if not (self._has_begun or self._reader.is_over):
            await self._wait(self._reader.open())
            self._has_begun = True
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> RunEvent:
        reader = self._reader
        await self
        while not reader.events:
            if reader.is_over and not reader.events:  # The engine adds the last event before it says so.
                raise StopAsyncIteration
            await self._wait(reader.fill())
        return reader.events.popleft()

    async def _wait(self, work: Coro[None]) -> None:
        try:
            await self._run(work)
        except BaseException:
            # A caller that is cancelled rarely comes back, and its traceback may keep this object alive.
            self._reader.session.engine.after_errands(self._reader.disconnect)
            raise

    async def aclose(self) -> None:
        """Stop following. The run goes on."""

        async def close() -> None:
            self._reader.close()
            self._reader.events.clear()

        await self._run(close())
