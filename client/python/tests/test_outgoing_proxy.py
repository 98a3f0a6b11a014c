"""Outgoing proxies on loopback. The tests of deployment use tinyproxy, which cannot speak TLS."""

import asyncio
import select
import socket
import socketserver
import ssl
import threading
from base64 import b64encode
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from cluster import Cluster

import raftboard
from raftboard._http import Dialer

HOST = "127.1"  # The system reads this as 127.0.0.1, but the client takes it for a name, to which the proxy applies.


class SecureProxy(socketserver.ThreadingTCPServer):
    """It speaks TLS, wants a password, and leads every tunnel to `node`."""

    daemon_threads = True

    def __init__(self, folder: Path, node: str) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.node = self.server_address[1], node
        self.heads: list[bytes] = []
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(folder / "gate.crt", folder / "gate.key")
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def __exit__(self, *exception: object) -> None:
        self.shutdown()
        self.server_close()

    def finish_request(self, request: Any, address: Any) -> None:
        with suppress(OSError), self._tls.wrap_socket(request, server_side=True) as client:
            self.heads.append(head := client.recv(1 << 16))
            if b"Proxy-Authorization: Basic " + b64encode(b"ann:sesame") not in head:
                client.sendall(b"HTTP/1.1 407 No\r\n\r\n")
                return
            host, port = self.node.split(":")
            with socket.create_connection((host, int(port))) as node:
                client.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
                while data := (source := select.select([node, client], [], [])[0][0]).recv(1 << 16):
                    (node if source is client else client).sendall(data)


@pytest.fixture(scope="module")
def secure(binary: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with Cluster(binary, tmp_path_factory.mktemp("secure"), size=1, flags=(f"--http-host={HOST}",)) as cluster:
        cluster.run("cert", "ca", "--out=gate")
        cluster.run("cert", "issue", "--ca=gate", "--out=gate", "--name=gate", "--host=127.0.0.1")
        yield cluster


@pytest.fixture
def proxy(secure: Cluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[SecureProxy]:
    with SecureProxy(secure.folder / "gate", secure.http[0]) as proxy:
        monkeypatch.setenv("HTTPS_PROXY", f"https://ann:sesame@127.0.0.1:{proxy.port}")
        monkeypatch.setenv("SSL_CERT_FILE", str(secure.folder / "gate/ca.crt"))
        yield proxy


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
        async with asyncio.timeout(20):
            asked, _ = await asyncio.get_running_loop().sock_accept(hung)  # The node has refused by now.
            with asked:
                closed.listen()
                (await opening).transport.abort()
        assert dialer.last_way == "direct"

    with socket.create_server(("127.0.0.1", 0)) as hung:
        hung.setblocking(False)
        monkeypatch.setenv("HTTPS_PROXY", f"127.0.0.1:{hung.getsockname()[1]}")
        asyncio.run(check(hung))


def behind_proxy(secure: Cluster, closed: socket.socket, **changes: Any) -> raftboard.Board:
    files = {"cacert": "ca.crt", "cert": "n0.crt", "key_file": "n0.key"}
    options = {"server_name": "127.0.0.1", "timeout": 60} | files | changes
    options |= {name: secure.folder / options[name] for name in files}
    return raftboard.connect(f"https://{HOST}:{closed.getsockname()[1]}", **options)


def test_an_https_proxy_carries_tls_to_the_node(secure: Cluster, proxy: SecureProxy, closed: socket.socket) -> None:
    with behind_proxy(secure, closed) as board:
        board.append("facts/a", value := "x" * 400_000)
        assert board.get("facts/a").value == value
    assert [head.split()[:2] for head in proxy.heads] == [[b"CONNECT", f"{HOST}:{closed.getsockname()[1]}".encode()]]


def test_an_https_proxy_reaches_a_node_without_tls(
    binary: str, tmp_path: Path, proxy: SecureProxy, closed: socket.socket
) -> None:
    with Cluster(binary, tmp_path, size=1, secure=False, flags=(f"--http-host={HOST}",)) as plain:
        proxy.node = plain.http[0]
        with plain.operator(f"http://{HOST}:{closed.getsockname()[1]}", name="ann") as board:
            assert board.append("facts/a", 1).version == 1


@pytest.mark.parametrize(
    ("changes", "says"),
    [
        ({"cacert": "gate/ca.crt"}, "CERTIFICATE_VERIFY_FAILED.*check url, cacert"),
        ({"cert": "gate/gate.crt", "key_file": "gate/gate.key"}, "refused the client's certificate"),
    ],
)
def test_a_failure_of_tls_with_the_node_is_not_blamed_on_an_https_proxy(
    secure: Cluster, proxy: SecureProxy, closed: socket.socket, changes: dict[str, str], says: str
) -> None:
    with behind_proxy(secure, closed, **changes) as board, pytest.raises(raftboard.NotDone, match=says):
        board.append("facts/a", 1)


@pytest.mark.parametrize(("host", "authority"), [("127.0.0.1", "ca.crt"), (HOST, "gate/ca.crt")])
def test_an_https_proxy_with_the_wrong_certificate_gets_no_password(
    secure: Cluster, proxy: SecureProxy, closed: socket.socket, host: str, authority: str
) -> None:
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("HTTPS_PROXY", f"https://ann:sesame@{host}:{proxy.port}")
        environment.setenv("SSL_CERT_FILE", str(secure.folder / authority))
        dialer = Dialer(HOST, closed.getsockname()[1], None)
    with pytest.raises(ConnectionError, match=r"the proxy .* failed .*CERTIFICATE_VERIFY_FAILED"):
        asyncio.run(dialer.open(None))
    assert not proxy.heads
    assert "SSL_CERT_FILE" in dialer.next_step


def test_the_advice_for_an_https_proxy_keeps_the_password_encrypted(
    proxy: SecureProxy, closed: socket.socket, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HTTPS_PROXY", f"https://127.0.0.1:{proxy.port}")
    dialer = Dialer(HOST, closed.getsockname()[1], None)
    with pytest.raises(ConnectionError, match="407"):
        asyncio.run(dialer.open(None))
    assert "=https://USER:PASSWORD@" in dialer.next_step
