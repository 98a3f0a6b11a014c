"""HTTP/1.1 over kept-alive connections, since the standard library has no client for asyncio."""

import asyncio
import json
import ssl
from urllib.parse import SplitResult

from ._config import Config
from ._connection import Connection, Response
from ._dialer import Dialer
from ._engine import now
from ._tls import NotPinned, PinnedTLS, refuses_client, unverified_context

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
