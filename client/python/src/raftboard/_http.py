"""HTTP/1.1 over kept-alive connections, since the standard library has no client for asyncio.

It also copes with slow links: a Try ends only for lack of progress, and a Window limits the bytes in flight.
"""

import asyncio
import json
import math
import re
import socket
import ssl
import struct
import sys
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple, TypeVar, cast
from urllib.parse import SplitResult

from ._config import Config
from ._credentials import NotPinned, PinnedTLS, refuses_client, unverified_context
from ._engine import Coro, now
from ._proxy import Proxy, is_refused, proxy_for

T = TypeVar("T")


# One connection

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

    @property
    def is_stream(self) -> bool:
        """Whether the body is a stream of server-sent events, which is still to be read."""
        return self.status == 200 and self.headers.get("content-type", "").startswith("text/event-stream")

    @property
    def is_chunked(self) -> bool:
        return self.headers.get("transfer-encoding", "").lower() == "chunked"


class Connection(asyncio.Protocol):
    """An HTTP connection. Unlike a StreamWriter, it sends nothing when a forked child garbage-collects it.

    It also knows how far its transfer has come.
    """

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
        if (start := Response(status, headers, b"")).is_stream:
            return start
        if start.is_chunked:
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


# Connecting

HEAD_START = 0.2  # For so many seconds, the direct connection is tried before the proxy is tried too.
LONG_HEAD_START = 1.0  # Enough for a handshake with the farthest node.
REDIAL_AFTER = 0.2


class Dialer:
    """Connects to a node directly if it can, and otherwise through the proxy."""

    def __init__(self, host: str, port: int, server_name: str | None) -> None:
        self._host, self._port, self._server_name = host, port, server_name
        self._proxy = proxy_for(host, port)
        self.last_way = ""  # How the node was last reached: "direct" or "proxy". It is cleared when the node fails.
        self.cause = self.next_step = ""  # Texts for an error message, if the last try has failed both ways.

    async def open(self, context: ssl.SSLContext | None) -> Connection:
        return await (self._race(self._proxy, context) if self._proxy else self._direct(context))

    async def _race(self, proxy: Proxy, context: ssl.SSLContext | None) -> Connection:
        """Try both ways, and take the first that reaches the node.

        The race includes the TLS handshake, so a proxy that grants a tunnel and then intercepts it cannot win.
        """
        # The direct way gets only a short head start if no way has worked yet and the certificate is checked.
        verifies = context and context.verify_mode == ssl.CERT_REQUIRED
        head_start = HEAD_START if verifies and not self.last_way else LONG_HEAD_START
        direct = asyncio.create_task(self._direct(context))
        ways = [direct]  # The tunnel through the proxy becomes ways[1], if it is tried.
        winner = None
        refusal = None  # The error of the previous direct try, once there has been a redial.

        def failures() -> tuple[BaseException | None, BaseException | None]:
            """The errors of the direct way and of the tunnel."""
            return _failure(direct) or refusal, _failure(ways[1])

        try:
            await asyncio.wait(ways, timeout=0 if self.last_way == "proxy" else head_start)
            # If the direct way worked last time and fails now, the node has most likely stopped.
            # The proxy is then left out, so that a hung one cannot delay the failover.
            if _reached(direct) or (direct.done() and self.last_way == "direct"):
                winner = direct
            else:
                tunnel = asyncio.create_task(self._tunnel(proxy, context))
                ways.append(tunnel)
                # While the node refuses and the proxy hangs, keep dialing directly, because the node may be restarting.
                while await _hangs_after_refusal(direct, tunnel):
                    refusal = direct.exception()
                    ways[0] = direct = asyncio.create_task(self._direct(context))
                winner = await _first_to_reach(direct, tunnel)
            if not winner:
                raise ConnectionError(proxy.cause(*failures()))
            self.last_way = "direct" if winner is direct else "proxy"
            return winner.result()
        finally:
            if winner:
                self.cause = self.next_step = ""
            elif len(ways) > 1:
                self.cause, self.next_step = proxy.cause(*failures()), proxy.next_step(*failures())
            for way in ways:
                if way is not winner:
                    way.cancel()
                    way.add_done_callback(_discard)

    async def _direct(self, context: ssl.SSLContext | None) -> Connection:
        _, connection = await asyncio.get_running_loop().create_connection(
            Connection, self._host, self._port, ssl=context, server_hostname=self._server_name
        )
        return connection

    async def _tunnel(self, proxy: Proxy, context: ssl.SSLContext | None) -> Connection:
        transport, connection = await proxy.tunnel(), Connection()
        connection.connection_made(transport)
        if not context:
            transport.set_protocol(connection)
        elif secured := await asyncio.get_running_loop().start_tls(
            transport, connection, context, server_hostname=self._server_name
        ):
            connection.transport = secured
        else:
            raise connection.refusal or ConnectionError()
        return connection


async def _hangs_after_refusal(direct: asyncio.Task[Connection], tunnel: asyncio.Task[Connection]) -> bool:
    """Whether the node refuses the direct connection, and the proxy has still not answered a little later."""
    await asyncio.wait([direct, tunnel], return_when=asyncio.FIRST_COMPLETED)
    if not is_refused(_failure(direct)):
        return False
    await asyncio.wait([tunnel], timeout=REDIAL_AFTER)
    return not tunnel.done()


async def _first_to_reach(
    direct: asyncio.Task[Connection], tunnel: asyncio.Task[Connection]
) -> asyncio.Task[Connection] | None:
    pending = {direct, tunnel}
    while pending and not (_reached(direct) or _reached(tunnel)):
        _, pending = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
    # The tunnel may have ended with a wrong certificate, which may be the proxy's own.
    # So give the direct way more time.
    if _failure(tunnel):
        await asyncio.wait([direct], timeout=LONG_HEAD_START)
    return next(filter(_reached, (direct, tunnel)), None)


def _failure(way: asyncio.Task[Connection]) -> BaseException | None:
    return way.exception() if way.done() else None


def _reached(way: asyncio.Task[Connection]) -> bool:
    """Whether a server has answered on this way, even if only with a TLS error."""
    return way.done() and isinstance(way.exception(), ssl.SSLError | None)


def _discard(way: asyncio.Task[Connection]) -> None:
    if not way.cancelled() and not way.exception():
        way.result().transport.abort()


# The connections to one node

IDLE_TIME = 30.0  # Nodes close an idle connection after two minutes.
MAX_IDLE = 64
MAX_UNVERIFIED_BYTES = 1 << 20
PROBE_TIME = 2.0
USER_AGENT = "raftboard-python"


class ClientRefused(OSError):
    """The server refused the client in the TLS handshake, so it has read no request."""

    def __str__(self) -> str:
        return f"it refused the client's certificate, or wants one: {self.args[0]}"


def port_of(url: SplitResult) -> int:
    return url.port or (443 if url.scheme == "https" else 80)


class Node:
    """The connections to one URL.

    A URL is *learned* if the cluster has announced it, and the user has not configured it. Only then is `cluster_id`
    given, and the server at that URL must show this ID.
    """

    def __init__(self, url: SplitResult, config: Config, cluster_id: str = "") -> None:
        self.url = url
        self.own_url: SplitResult | None = None  # The URL under which the cluster lists the node.
        self.members_version = "none"  # The version of the last list of cluster members that this node has sent.
        self.is_learned = bool(cluster_id)
        self._cluster_id = cluster_id
        self._tls = config.tls if url.scheme == "https" else None
        server_name = (config.server_name or url.hostname) if self._tls else None
        self.dialer = Dialer(url.hostname or "", port_of(url), server_name)
        self._busy: set[Connection] = set()
        self._idle: dict[Connection, float] = {}  # The time since which each has been idle, with the oldest first.
        self._sweep: asyncio.TimerHandle | None = None
        self.heard_at = 0.0  # When the node last answered a request.
        self._transfer_moved_at = 0.0
        self._looked_at = 0.0  # When transfer_moved_at last looked at the busy connections.
        self._probe: asyncio.Task[bool] | None = None

    def take_idle(self) -> Connection | None:
        while self._idle:
            connection, _ = self._idle.popitem()
            if not (connection.transport.is_closing() or connection.reader.at_eof()):
                return connection
        return None

    async def connect(self) -> Connection:
        if idle := self.take_idle():
            return idle
        if isinstance(self._tls, PinnedTLS) and not self._tls.authority:
            self._tls.offer(await self._fetch_authorities())
        connection = await self._open(self._tls.context() if self._tls else None)
        if self.is_learned:
            await self._check_cluster(connection)
        return connection

    async def _check_cluster(self, connection: Connection) -> None:
        """Check the server's cluster ID before a token is sent, because another cluster may have taken the address."""
        allowed = connection.bytes_left
        connection.bytes_left = MAX_UNVERIFIED_BYTES
        response = await self._round_trip(connection, "GET", "/v1/cluster/id", {}, b"")
        connection.bytes_left = allowed
        try:
            shown = json.loads(response.body)["cluster_id"]
        except (ValueError, LookupError, TypeError):
            shown = None
        if shown != self._cluster_id:
            connection.transport.abort()
            raise ConnectionError("it does not show the ID of this cluster")

    async def _fetch_authorities(self) -> bytes:
        """Download the cluster's CA certificates. This connection is unverified, so it carries no credential."""
        connection = await self._open(unverified_context())
        connection.bytes_left = MAX_UNVERIFIED_BYTES
        response = await self._round_trip(connection, "GET", "/ca.crt", {}, b"")
        connection.transport.abort()
        if response.status != 200:
            failure = ConnectionError if response.status in (408, 429) or response.status >= 500 else NotPinned
            raise failure(f"GET /ca.crt got the answer {response.status} {response.body[:200]!r}")
        return response.body

    async def _open(self, context: ssl.SSLContext | None) -> Connection:
        try:
            return await self.dialer.open(context)
        except ssl.SSLError as error:
            if refuses_client(error):
                raise ClientRefused(error) from error
            raise

    async def connect_accepted(self) -> Connection:
        """Connect, and learn whether the server accepts the client's certificate before a write is sent.

        If the server hung up in the middle of a long request, its refusal could get lost. The client would then not
        know whether the write was applied.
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
        self.heard_at = now()
        if connection.is_large:
            self._transfer_moved_at = self.heard_at
        if not response.is_stream:
            self.keep_idle(connection)
        return response

    def keep_idle(self, connection: Connection) -> None:
        self._idle[connection] = now()
        if not self._sweep:
            self._drop_old()  # This also starts the timer.
        if len(self._idle) > MAX_IDLE:
            self._drop(connection)

    async def _round_trip(
        self, connection: Connection, method: str, target: str, headers: dict[str, str], body: bytes
    ) -> Response:
        headers = {"Host": self.url.netloc, "User-Agent": USER_AGENT, "Content-Length": str(len(body)), **headers}
        head = "".join(f"{name}: {value}\r\n" for name, value in headers.items() if value)
        self._busy.add(connection)
        connection.wants_range = "Range" in headers
        try:
            connection.send(f"{method} {self.url.path}{target} HTTP/1.1\r\n{head}\r\n".encode(), body)
            return await connection.read_response()
        except BaseException as error:
            connection.transport.abort()
            if isinstance(error, EOFError | ValueError | asyncio.LimitOverrunError):
                if connection.refusal:
                    raise ClientRefused(connection.refusal) from error
                raise ConnectionError("the answer broke off") from error
            raise
        finally:
            self._busy.remove(connection)
            connection.arriving = b""

    def transfer_moved_at(self) -> float:
        """When a large request or answer last made progress."""
        if now() - self._looked_at > 0.1:  # Hundreds of calls may ask, so the answer is reused for a short time.
            moving = (connection.moved_at() for connection in self._busy if connection.is_large)
            self._transfer_moved_at = max([self._transfer_moved_at, *moving])
            self._looked_at = now()
        return self._transfer_moved_at

    async def responds(self, headers: dict[str, str], patience: float) -> bool:
        """Whether the node answers a probe, which tells a hung node from a long wait or a slow transfer.

        All calls at this node share one probe.
        """
        if not self._probe or self._probe.done():
            self._probe = asyncio.create_task(self._ask(headers, patience))
        return await asyncio.shield(self._probe)

    async def _ask(self, headers: dict[str, str], patience: float) -> bool:
        try:
            async with asyncio.timeout(patience):
                connection = await self.connect()
            async with asyncio.timeout(patience):
                await self.exchange(connection, "GET", "/v1/whoami", headers, b"")
        except OSError:
            return False
        return True

    def _drop_old(self) -> None:
        """Close the connections that have been idle too long. One timer serves all, since most are reused at once."""
        self._sweep = None
        for connection, since in list(self._idle.items()):
            if (left := since + IDLE_TIME - now()) > 0:
                self._sweep = asyncio.get_running_loop().call_later(left, self._drop_old)
                return
            self._drop(connection)

    def _drop(self, connection: Connection) -> None:
        del self._idle[connection]
        connection.transport.abort()

    def close_idle(self) -> None:
        for connection in list(self._idle):
            self._drop(connection)


class Stream:
    """The body of an answer that goes on for long. It owns its connection."""

    def __init__(self, node: Node, connection: Connection, response: Response) -> None:
        self.node, self._connection, self._is_chunked = node, connection, response.is_chunked
        self._left_in_chunk = 0
        # This makes the connection pause while its reader is behind, so that a slow caller takes no memory.
        connection.reader.set_transport(connection.transport)

    async def read(self) -> bytes:
        """Return the next bytes, or none once the body has ended or broken off. A cancellation loses nothing."""
        reader = self._connection.reader
        if not self._is_chunked:
            return await reader.read(START_BYTES)
        try:
            while not self._left_in_chunk:
                if size := (await reader.readuntil(b"\r\n")).partition(b";")[0].strip():  # An empty line ends a chunk.
                    self._left_in_chunk = int(size, 16)
                    if not self._left_in_chunk:
                        return b""
        except (EOFError, ValueError, asyncio.LimitOverrunError):
            return b""
        data = await reader.read(min(self._left_in_chunk, START_BYTES))
        self._left_in_chunk -= len(data)
        return data

    def close(self) -> None:
        self._connection.transport.abort()


# One try of a request

LOOK_EVERY = 0.25
# A proxy may buffer an upload, and the client then cannot see its progress. Such an upload is assumed to move at least
# so many bytes a second.
LEAST_RATE = 8 << 10
STALL_TIME = 30.0  # TCP can pause one connection for so long on a crowded link.


class Try:
    """One request to one node.

    To tell a slow link from a dead node, it fails after `patience` seconds without progress, and not after a total
    time. While large transfers with the same node explain the delay, it waits for up to `crowded_patience` seconds.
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


# Bytes in flight

LEAST_WINDOW_BYTES = 512 << 10
TRANSIT_TIME = 2.0  # The limit is LEAST_WINDOW_BYTES plus what the link carried in about this many past seconds.
FIRST_GUESS = 128 << 10  # The expected size of an answer whose kind has had none yet.


class Window:
    """Limits the bytes of large requests and answers that are in flight at once.

    A slow link then finishes one transfer after another, and has room left for the renewals of leases.

    It admits requests by their weight, which is their size plus the expected size of the answer. It expects an answer
    to be as large as the recent ones of the same `Request.kind`. The kind "" has only small answers. Small requests
    weigh nothing, and never wait. A request with a `count` stands for so many of its kind.
    """

    def __init__(self) -> None:
        self._expected: dict[str, int] = {"": 0}
        self._line: deque[tuple[str, int, int, asyncio.Future[int]]] = deque()
        self._used = 0
        # The bytes that the link has lately carried, which decay over TRANSIT_TIME, and when that was computed.
        self._carried = self._carried_at = 0.0

    @property
    def has_waiting_requests(self) -> bool:
        return bool(self._line)

    @property
    def is_full(self) -> bool:
        return bool(self._line) or not self._has_room()

    def expected(self, kind: str) -> int:
        return self._expected.get(kind, FIRST_GUESS)

    async def enter(self, kind: str, size: int, count: int = 1) -> int:
        """Wait for room, in the order of arrival. Pass the result to `leave`."""
        weight = self._weigh(kind, size, count)
        if not (weight and self.is_full):
            self._used += weight
            return weight
        admitted: asyncio.Future[int] = asyncio.Future()
        self._line.append((kind, size, count, admitted))
        try:
            return await admitted
        except asyncio.CancelledError:
            if not admitted.cancelled():  # The request was admitted just before it was cancelled.
                self.leave(admitted.result())
            raise

    def note(self, kind: str, sent: int, received: int, took: float, count: int = 1) -> None:
        """Learn from a finished request how large its kind's answers are, and how much the link carries."""
        if kind:
            self._expected[kind] = max(received // count, self._expected.get(kind, 0) * 3 // 4)
        # A slow transfer sent its first bytes long ago, so only the share `recent` of its bytes counts. If all counted,
        # transfers that end together would make room for as many new ones, however slow the link is.
        age = took / TRANSIT_TIME
        recent = -math.expm1(-age) / age if age > 0 else 1  # The mean of the decay over the time of the transfer.
        self._carried = self._lately_carried() + (sent + received) * recent
        self._carried_at = now()

    def leave(self, weight: int) -> None:
        self._used -= weight
        while self._line and self._has_room():
            kind, size, count, admitted = self._line.popleft()
            if not admitted.cancelled():
                admitted.set_result(self._weigh(kind, size, count))
                self._used += admitted.result()

    def _weigh(self, kind: str, size: int, count: int) -> int:
        weight = size + count * self.expected(kind)
        return weight if weight >= LARGE_BYTES else 0

    def _has_room(self) -> bool:
        return self._used < LEAST_WINDOW_BYTES + self._lately_carried()

    def _lately_carried(self) -> float:
        return self._carried * math.exp(min(self._carried_at - now(), 0) / TRANSIT_TIME)
