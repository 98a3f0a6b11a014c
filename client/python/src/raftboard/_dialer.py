"""Connects to a node directly if it can, and otherwise through the proxy."""

import asyncio
import ssl

from ._connection import Connection
from ._proxy import Proxy, is_refused, proxy_for

HEAD_START = 0.2  # For so many seconds, the direct connection is tried before the proxy is tried too.
LONG_HEAD_START = 1.0  # Enough for a handshake with the farthest node.
REDIAL_AFTER = 0.2


class Dialer:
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
