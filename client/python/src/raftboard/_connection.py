"""One HTTP/1.1 connection, and how far its transfer has come."""

import asyncio
import math
import re
import socket
import struct
import sys
from contextlib import suppress
from typing import NamedTuple, cast

from ._engine import now
from ._tls import refuses_client

LARGE_BYTES = 16 << 10
# So many bytes at the start of an answer are kept in `Connection.arriving`, where a caller can read them while the rest
# arrives. That is enough for the lease handles of a batch.
START_BYTES = 256 << 10
TCP_INFO = struct.Struct("52xII60xQ")  # Linux: ms since the last data, ms since the last ACK, acknowledged bytes.


class NotANode(OSError):
    """Something else than a node's HTTP port answered."""


class Response(NamedTuple):
    status: int
    headers: dict[str, str]
    body: bytes


class Connection(asyncio.Protocol):
    """An HTTP connection. Unlike a StreamWriter, it sends nothing when a forked child garbage-collects it."""

    def __init__(self) -> None:
        self.reader = asyncio.StreamReader()
        self.refusal: Exception | None = None  # The TLS error with which the server has refused this client.
        self.heard = False  # The server has sent something.
        self.bytes_left = math.inf  # The connection is dropped if the server sends more.
        self.request_bytes = 0
        self.wants_range = False
        self.is_large = False  # The current request or its answer is large.
        self.arriving = b""  # The start of the answer's body.
        self._moved_at = 0.0
        self._acknowledged = 0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self._socket = transport.get_extra_info("socket")

    def data_received(self, data: bytes) -> None:
        self.heard, self._moved_at = True, now()
        self.bytes_left -= len(data)
        if self.bytes_left < 0:
            self.transport.abort()
        else:
            self.reader.feed_data(data)

    def connection_lost(self, exc: Exception | None) -> None:
        if not self.heard and refuses_client(exc):
            self.refusal = exc
        self.reader.feed_eof()

    def send(self, head: bytes, body: bytes) -> None:
        self.request_bytes = len(body)
        self.is_large = len(body) >= LARGE_BYTES
        self.arriving = b""
        # A node waits only briefly for the head. A TLS record can be read only once it is whole, so the head must not
        # share one with a large body.
        if self.is_large:
            self.transport.write(head)
            self.transport.write(body)
        else:
            self.transport.write(head + body)

    def moved_at(self) -> float:
        """When bytes last moved. Only the kernel sees an upload advance, or a part of a TLS record arrive."""
        if sys.platform == "linux":
            with suppress(OSError, struct.error):  # The socket is closed, or the kernel tells less.
                info = self._socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_INFO.size)
                since_data, since_ack, acknowledged = TCP_INFO.unpack(info)
                # If more of a large request has been acknowledged, the last ACK counts as movement too.
                if self.is_large and acknowledged > self._acknowledged:
                    self._acknowledged = acknowledged
                    since_data = min(since_data, since_ack)
                if acknowledged:  # The kernels of some sandboxes report only zeros.
                    self._moved_at = max(self._moved_at, now() - since_data / 1000)
        return self._moved_at

    async def read_response(self) -> Response:
        if await self.reader.readexactly(7) != b"HTTP/1.":
            raise NotANode("this is not an HTTP port")
        # The start of the status line has been read, so the head begins like "1 200 OK".
        head = (await self.reader.readuntil(b"\r\n\r\n")).decode("latin-1")
        status = int(head[2:5])
        if status < 200:  # This is an interim answer, and the real one follows.
            return await self.read_response()
        headers = {name.lower(): value.strip() for name, value in re.findall(r"\n([^:\r]+):(.*)", head)}
        # The answer has the whole file instead of a range. It is not read, because it may not fit in memory.
        if self.wants_range and status == 200:
            raise NotANode("a proxy has dropped the header Range: make it pass that on")
        if headers.get("transfer-encoding", "").lower() == "chunked":
            body = await self._read_chunks()
        elif "content-length" in headers:
            try:
                body = await self._read_body(int(headers["content-length"]))
            except asyncio.IncompleteReadError as cut:
                if not (status == 206 and self.arriving):
                    raise
                # A range of a file broke off. Return the part that has arrived, and the caller asks for the rest.
                # If the cause is a damaged file, the answer to that request says so.
                body = self.arriving + cut.partial
        else:
            body = await self.reader.read()
        # The connection cannot be reused after an answer in HTTP/1.0, or if the server is about to close it.
        if head[0] == "0" or headers.get("connection", "").lower() == "close":
            self.transport.abort()
        return Response(status, headers, body)

    async def _read_body(self, size: int) -> bytes:
        self.is_large |= len(self.arriving) + size >= LARGE_BYTES
        start = b""
        while len(start) < size and len(self.arriving) < START_BYTES:
            if not (part := await self.reader.read(min(size - len(start), START_BYTES))):
                raise asyncio.IncompleteReadError(b"", size)
            start += part
            self.arriving += part
        return start + await self.reader.readexactly(size - len(start))

    async def _read_chunks(self) -> bytes:
        chunks = []
        while size := int((await self.reader.readuntil(b"\r\n")).partition(b";")[0], 16):
            chunks.append(await self._read_body(size))
            await self.reader.readexactly(2)
        while await self.reader.readuntil(b"\r\n") != b"\r\n":
            pass  # Skip the trailers.
        return b"".join(chunks)
