"""HTTP/1.1 over kept-alive connections, since the standard library has no client for asyncio."""

import asyncio
import math
import re
import ssl
from typing import NamedTuple, cast
from urllib.parse import SplitResult

from ._config import Config
from ._engine import now
from ._tls import NotPinned, PinnedTLS, refuses_client, unverified_context

IDLE_TIME = 30.0  # Nodes close an idle connection after two minutes.
MAX_IDLE = 64
MAX_UNVERIFIED_BYTES = 1 << 20
PROBE_TIME = 2.0
USER_AGENT = "raftboard-python"  # Release 0.2.0 sends none, and nodes show it cancelled items as parked.


class NotANode(OSError):
    """Something else than a node's HTTP port answered."""


class ClientRefused(OSError):
    """The server refused the client in the TLS handshake, so it has read no request."""

    def __str__(self) -> str:
        return f"it refused the client's certificate, or wants one: {self.args[0]}"


class Response(NamedTuple):
    status: int
    headers: dict[str, str]
    body: bytes


class Connection(asyncio.Protocol):
    """Unlike a StreamWriter, this sends nothing when a forked child collects it."""

    def __init__(self) -> None:
        self.reader = asyncio.StreamReader()
        self.refusal: Exception | None = None
        self.heard = False
        self.bytes_left = math.inf

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self.heard = True
        self.bytes_left -= len(data)
        if self.bytes_left < 0:
            self.transport.abort()
        else:
            self.reader.feed_data(data)

    def connection_lost(self, exc: Exception | None) -> None:
        if not self.heard and refuses_client(exc):
            self.refusal = exc
        self.reader.feed_eof()

    async def read_response(self) -> Response:
        if await self.reader.readexactly(7) != b"HTTP/1.":
            raise NotANode("this is not an HTTP port")
        head = (await self.reader.readuntil(b"\r\n\r\n")).decode("latin-1")
        status = int(head[2:5])
        if status < 200:
            return await self.read_response()
        headers = {name.lower(): value.strip() for name, value in re.findall(r"\n([^:\r]+):(.*)", head)}
        if headers.get("transfer-encoding", "").lower() == "chunked":
            body = await self._read_chunks()
        elif "content-length" in headers:
            body = await self.reader.readexactly(int(headers["content-length"]))
        else:
            body = await self.reader.read()
        if head[0] == "0" or headers.get("connection", "").lower() == "close":
            self.transport.abort()
        return Response(status, headers, body)

    async def _read_chunks(self) -> bytes:
        chunks = []
        while size := int((await self.reader.readuntil(b"\r\n")).partition(b";")[0], 16):
            chunks.append((await self.reader.readexactly(size + 2))[:-2])
        while await self.reader.readuntil(b"\r\n") != b"\r\n":
            pass  # Skip the trailers.
        return b"".join(chunks)


class Node:
    """The connections to one URL."""

    def __init__(self, url: SplitResult, config: Config) -> None:
        self.url = url
        self._tls = config.tls if url.scheme == "https" else None
        self._server_name = (config.server_name or url.hostname) if self._tls else None
        self._idle: dict[Connection, asyncio.TimerHandle] = {}
        self._heard = 0.0
        self._probe: asyncio.Task[bool] | None = None

    async def connect(self) -> Connection:
        while self._idle:
            connection, timer = self._idle.popitem()
            timer.cancel()
            if not (connection.transport.is_closing() or connection.reader.at_eof()):
                return connection
        if isinstance(self._tls, PinnedTLS) and not self._tls.authority:
            self._tls.offer(await self._fetch_authorities())
        return await self._open(self._tls.context() if self._tls else None)

    async def _fetch_authorities(self) -> bytes:
        """Nothing vouches for this connection, so it carries no credential and is never used again."""
        connection = await self._open(unverified_context())
        connection.bytes_left = MAX_UNVERIFIED_BYTES
        response = await self._round_trip(connection, "GET", "/ca.crt", {}, b"")
        connection.transport.abort()
        if response.status != 200:
            failure = ConnectionError if response.status in (408, 429) or response.status >= 500 else NotPinned
            raise failure(f"GET /ca.crt got the answer {response.status} {response.body[:200]!r}")
        return response.body

    async def _open(self, context: ssl.SSLContext | None) -> Connection:
        port = self.url.port or (443 if self._tls else 80)
        try:
            _, connection = await asyncio.get_running_loop().create_connection(
                Connection, self.url.hostname or "", port, ssl=context, server_hostname=self._server_name
            )
        except ssl.SSLError as error:
            if refuses_client(error):
                raise ClientRefused(error) from error
            raise
        return connection

    async def connect_accepted(self) -> Connection:
        """Learn whether the client's certificate is accepted before a write depends on it.

        The refusal can get lost when the server hangs up on a long request, which would leave that in doubt.
        """
        connection = await self.connect()
        if self._tls and self._tls.has_certificate and not connection.heard:
            await self._round_trip(connection, "GET", "/v1/whoami", {}, b"")
            if connection.transport.is_closing():  # A proxy may answer only once on a connection.
                return await self.connect()
        return connection

    async def exchange(
        self, connection: Connection, method: str, target: str, headers: dict[str, str], body: bytes
    ) -> Response:
        response = await self._round_trip(connection, method, target, headers, body)
        self._heard = now()
        self._idle[connection] = asyncio.get_running_loop().call_later(IDLE_TIME, self._drop, connection)
        if len(self._idle) > MAX_IDLE:
            self._drop(connection)
        return response

    async def _round_trip(
        self, connection: Connection, method: str, target: str, headers: dict[str, str], body: bytes
    ) -> Response:
        headers = {"Host": self.url.netloc, "User-Agent": USER_AGENT, "Content-Length": str(len(body)), **headers}
        head = "".join(f"{name}: {value}\r\n" for name, value in headers.items() if value)
        try:
            connection.transport.write(f"{method} {self.url.path}{target} HTTP/1.1\r\n{head}\r\n".encode() + body)
            return await connection.read_response()
        except BaseException as error:
            connection.transport.abort()
            if isinstance(error, EOFError | ValueError | asyncio.LimitOverrunError):
                if connection.refusal:
                    raise ClientRefused(connection.refusal) from error
                raise ConnectionError("the answer broke off") from error
            raise

    async def raise_when_hung(self, headers: dict[str, str]) -> Response:
        """Tell a hung node from a long wait. All waits at this node share one probe."""
        while True:
            await asyncio.sleep(PROBE_TIME)
            if now() - self._heard >= PROBE_TIME:
                if not self._probe or self._probe.done():
                    self._probe = asyncio.create_task(self._responds(headers))
                if not await asyncio.shield(self._probe):
                    raise TimeoutError

    async def _responds(self, headers: dict[str, str]) -> bool:
        try:
            async with asyncio.timeout(PROBE_TIME):
                await self.exchange(await self.connect(), "GET", "/v1/whoami", headers, b"")
        except OSError:
            return False
        return True

    def _drop(self, connection: Connection) -> None:
        self._idle.pop(connection).cancel()
        connection.transport.abort()

    def close_idle(self) -> None:
        for connection in list(self._idle):
            self._drop(connection)
