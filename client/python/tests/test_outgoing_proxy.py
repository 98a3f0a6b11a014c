"""Outgoing proxies on loopback. The tests of deployment use tinyproxy, which cannot speak TLS."""

import asyncio
import socket
from collections.abc import Iterator

import pytest

from raftboard._dialer import Dialer

HOST = "127.1"  # The system reads this as 127.0.0.1, but the client takes it for a name, to which the proxy applies.


@pytest.fixture
def closed(monkeypatch: pytest.MonkeyPatch) -> Iterator[socket.socket]:
    """A port that refuses connections until it listens."""
    monkeypatch.setenv("NO_PROXY", "other")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield closed


def test_a_node_that_restarts_is_reached_while_the_proxy_hangs(
    closed: socket.socket, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def check(hung: socket.socket) -> None:
        dialer = Dialer(HOST, closed.getsockname()[1], None)
        opening = asyncio.create_task(dialer.open(None))
        asked, _ = await asyncio.get_running_loop().sock_accept(hung)  # The node has refused by now.
        with asked:
            closed.listen()
            (await opening).transport.abort()
        assert dialer.last_way == "direct"

    with socket.create_server(("127.0.0.1", 0)) as hung:
        hung.setblocking(False)
        monkeypatch.setenv("HTTPS_PROXY", f"127.0.0.1:{hung.getsockname()[1]}")
        asyncio.run(asyncio.wait_for(check(hung), 20))
