"""The proxy that HTTPS_PROXY names, and tunnels through it. The rules are those of the Go client."""

import asyncio
import errno
import inspect
import os
import re
import socket
import ssl
from base64 import b64encode
from contextlib import suppress
from http.client import responses
from ipaddress import ip_address, ip_network
from typing import Any
from urllib.parse import unquote_to_bytes, urlsplit

MAX_ANSWER_BYTES = 16 << 10
_WINDOWS_ERRORS = {1225: errno.ECONNREFUSED, 1231: errno.ENETUNREACH}  # As asyncio gets them when it connects.


class Refusal(OSError):
    """The proxy has refused a tunnel. Its own words are left out, because they may repeat the credentials."""

    def __init__(self, status: int) -> None:
        super().__init__(f"it answered {status} {responses.get(status, '')}".strip())
        self.status = status


class _Answer(asyncio.Protocol):
    def __init__(self) -> None:
        self.head = b""
        self.complete = asyncio.Event()

    def data_received(self, data: bytes) -> None:
        self.head += data
        # The answer is complete at an empty line. It is also over if it cannot be HTTP, or if it is too long.
        if re.search(rb"\A[^H]|\n\r?\n", self.head) or len(self.head) > MAX_ANSWER_BYTES:
            self.complete.set()

    def connection_lost(self, exc: Exception | None) -> None:
        self.complete.set()


class Proxy:
    """The way to one node through a proxy."""

    def __init__(self, variable: str, value: str, target: str) -> None:
        self._variable, self._target = variable, target
        scheme, _, rest = (value if "://" in value else f"http://{value}").partition("://")
        # Split off the credentials first. Otherwise a part of a password with a bare / or # could be parsed as the
        # host, and then be shown in an error.
        credentials, _, rest = rest.rpartition("@")
        self._authorization = ""
        if credentials:
            user, _, password = credentials.partition(":")
            encoded = b64encode(unquote_to_bytes(os.fsencode(f"{user}:{password}"))).decode()
            self._authorization = f"Proxy-Authorization: Basic {encoded}\r\n"
        self._tls = ssl.create_default_context() if scheme.lower() == "https" else None
        self._host, self._port = "", 0
        with suppress(ValueError, KeyError):  # A bad value matters only once the proxy is needed.
            url, usual_port = urlsplit(f"//{rest}"), {"http": 80, "https": 443}[scheme.lower()]
            self._host, self._port = (url.hostname or "").encode("idna").decode(), url.port or usual_port

    async def tunnel(self) -> asyncio.Transport:
        if not self._host:
            raise OSError("the value is not an http:// or https:// URL")
        try:
            transport, answer = await asyncio.get_running_loop().create_connection(
                _Answer, self._host, self._port, ssl=self._tls
            )
        except ssl.SSLError as error:  # It must not pass for a fault of the node's certificate.
            raise OSError(str(error)) from error
        try:
            head = f"CONNECT {self._target} HTTP/1.1\r\nHost: {self._target}\r\n{self._authorization}\r\n"
            transport.write(head.encode())
            await answer.complete.wait()
            if not (status := re.match(rb"HTTP/1\.\d (\d{3})", answer.head)):
                raise OSError("its answer is not HTTP" if answer.head else "it closed the connection")
            if not status[1].startswith(b"2"):
                raise Refusal(int(status[1]))
            if transport.is_closing():
                raise OSError("it closed the connection")
        except BaseException:
            transport.abort()
            raise
        _mend_nested_tls(transport)
        return transport

    def cause(self, direct: BaseException | None, tunnel: BaseException | None) -> str:
        """Say why both ways to the node have failed. None stands for an attempt that has got no answer."""
        name = f"the proxy {_address(self._host, self._port)}" if self._host else "the proxy"
        return (
            f"{name} of {self._variable} failed ({_brief(tunnel)}), and so did a direct connection ({_brief(direct)})"
        )

    def next_step(self, direct: BaseException | None, tunnel: BaseException | None) -> str:
        scheme = "https" if self._tls else "http"
        form = "https://HOST:PORT only if it speaks TLS" if self._tls else "http://HOST:PORT"
        if tunnel and isinstance(tunnel.__cause__, ssl.SSLCertVerificationError):
            advice = (
                f"check that the proxy's certificate is valid for the host in {self._variable}, "
                "and that the system or SSL_CERT_FILE has its authority"
            )
        elif not isinstance(tunnel, Refusal):
            advice = f"check that the proxy runs, and that {self._variable} names it as {form}"
        elif tunnel.status in (401, 407):
            advice = f"give the proxy's user and password, as in {self._variable}={scheme}://USER:PASSWORD@HOST:PORT"
        elif tunnel.status >= 500:
            return f"check that the nodes run, and that the proxy can resolve and reach {self._target}"
        else:
            advice = f"have the proxy allow CONNECT to {self._target}; many proxies allow only port 443"
        if is_refused(direct):
            return f"if this machine needs no proxy to reach the nodes, check that they run; otherwise {advice}"
        return advice


def proxy_for(host: str, port: int) -> Proxy | None:
    variable = "HTTPS_PROXY" if os.environ.get("HTTPS_PROXY") else "https_proxy"
    value = os.environ.get(variable, "").strip()
    listed = os.environ.get("NO_PROXY") or os.environ.get("no_proxy", "")
    exempt = f"localhost,127.0.0.0/8,::1,0.0.0.0,::,{listed}".lower().split(",")
    if not value or any(_matches(entry.strip(), host, port) for entry in exempt):
        return None
    return Proxy(variable, value, _address(host, port))


def is_refused(error: BaseException | None) -> bool:
    return isinstance(error, ConnectionRefusedError) or errno.ECONNREFUSED in _error_numbers(error)


def has_no_route(error: BaseException) -> bool:
    """Whether this machine has no route to any address of the node."""
    return _error_numbers(error) == {errno.ENETUNREACH}


def _error_numbers(error: BaseException | None) -> set[int]:
    """Read the error numbers from an error's text. For a host with several addresses, asyncio keeps nothing else."""
    numbers = map(int, re.findall(r"\[(?:Errno|WinError) (\d+)\]", str(error)))
    return {_WINDOWS_ERRORS.get(number, number) for number in numbers}


def _mend_nested_tls(transport: Any) -> None:
    """Work around a bug in early releases of Python 3.11, such as Debian 12's.

    There an error of TLS inside TLS turns into a TypeError, because the method that should close the outer layer passes
    on one argument too many. So this replaces that method by the one of the socket's transport.
    """
    protocol: Any = getattr(transport, "_ssl_protocol", None)
    if hasattr(protocol, "_abort") and not inspect.signature(protocol._abort).parameters:
        transport._force_close = protocol._transport._force_close


def _matches(entry: str, host: str, port: int) -> bool:
    """Whether an entry of NO_PROXY covers a host and port. Unlike urllib, this knows ranges of addresses."""
    if with_port := re.fullmatch(r"(\[.*\]|[^:]*):(\d+)", entry):
        return int(with_port[2]) == port and _matches(with_port[1], host, port)
    if entry in ("", "*"):
        return entry == "*"
    try:
        address = ip_address(host)
    except ValueError:
        return host == entry or host.endswith("." + entry.removeprefix("*").removeprefix("."))
    try:
        return (getattr(address, "ipv4_mapped", None) or address) in ip_network(entry.strip("[]"), strict=False)
    except ValueError:
        return False


def _address(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _brief(error: BaseException | None) -> str:
    if isinstance(error, socket.gaierror):
        return "the name does not resolve"
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    if isinstance(error, OSError) and getattr(error, "winerror", None):  # Its errno is mostly EINVAL.
        return str(error.strerror).lower()
    if isinstance(error, OSError) and error.errno and not isinstance(error, ssl.SSLError):
        return os.strerror(error.errno).lower()
    return (str(error) or "it closed the connection") if error else "no answer"
