"""Reads what a client trusts and proves itself with: the files for TLS and of profiles, and login strings.

Another process may read or replace such a file at any moment, even while the client runs. This module also recognizes
a server that refuses the client's certificate.
"""

import base64
import hashlib
import json
import os
import re
import ssl
import sys
import time
import unicodedata
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

from ._engine import log

T = TypeVar("T")


# Files that other processes use

# Windows refuses a read during a rename, and a rename during a read. On other systems, a refusal is final.
_PAUSES = (0.01, 0.04, 0.15, 0.6, 1.2) if sys.platform == "win32" else ()


def when_not_in_use(operation: Callable[[], T]) -> T:
    for pause in _PAUSES:
        with suppress(PermissionError):
            return operation()
        time.sleep(pause)
    return operation()


def read_shared(path: str | Path) -> bytes:
    return when_not_in_use(Path(path).read_bytes)


def read_shared_text(path: str | Path) -> str:
    """Return the text without a byte order mark and surrounding white space."""
    return read_shared(path).decode("utf-8-sig", errors="replace").strip()


# Files for TLS

_REFUSING_ALERT = re.compile("ALERT_.*(CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED|HANDSHAKE_FAILURE|DECRYPT_ERROR)")
_CERTIFICATE = re.compile(rb"-----BEGIN CERTIFICATE-----([A-Za-z0-9+/=\s]+)-----END CERTIFICATE-----")


class NotPinned(OSError):
    """A server does not have the authority that a login string pins."""


class TLSFiles:
    def __init__(self, cacert: str, cert: str, key_file: str) -> None:
        self._paths = [path and os.path.abspath(path) for path in (cacert, cert, key_file)]
        self.has_certificate = bool(cert)
        self._loaded = self._stamps()  # They tell whether a file has changed since.
        self._cluster = cluster_of(self._paths[0])  # The cluster's ID, if cacert is a file of a saved profile.
        self._context = self._load()

    def context(self) -> ssl.SSLContext:
        """Return the context for a new connection, from the files as they are now."""
        if (stamps := self._stamps()) != self._loaded:
            self._loaded = stamps
            try:
                self._context = self._load()
            except ValueError as error:  # A certificate may have been replaced before its key.
                log.warning("the client keeps its old TLS files, because it cannot load the new ones: %s", error)
        return self._context

    def _stamps(self) -> dict[str, tuple[int, int, int]]:
        stamps = {}
        for path in filter(None, self._paths):
            with suppress(OSError):  # Loading reports a missing file.
                status = os.stat(path)
                stamps[path] = (status.st_ino, status.st_size, status.st_ctime_ns + status.st_mtime_ns)
        return stamps

    def _load(self) -> ssl.SSLContext:
        cacert, cert, key_file = self._paths
        try:
            context = when_not_in_use(lambda: self._trusting(cacert))
            check_cluster(cacert, self._cluster)
            if cert:
                context.load_cert_chain(cert, key_file or None)
        except OSError as error:
            raise ValueError(f"check the files {cacert=}, {cert=} and {key_file=}: {error}") from error
        return context

    def _trusting(self, cacert: str) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=cacert or None)


class ProfileTLS(TLSFiles):
    """The files of a saved profile. It refuses to reload them once a later login has given them to another cluster."""

    def __init__(self, cacert: str, authorities: frozenset[bytes], cert: str, key_file: str) -> None:
        self._authorities = authorities  # As they were read last.
        super().__init__(cacert, cert, key_file)

    def check_cluster(self, cacert: str) -> frozenset[bytes]:
        """Return the authorities in a file. Raise ValueError if they have none in common with those trusted so far."""
        saved = read_certificates(cacert)
        if saved.isdisjoint(self._authorities):
            raise ValueError(f"{cacert} now belongs to another cluster, for which you need a new client")
        return saved

    def _trusting(self, cacert: str) -> ssl.SSLContext:
        self._authorities = self.check_cluster(cacert)
        return _trusting_only(b"".join(self._authorities))


class PinnedTLS(TLSFiles):
    """Trusts nobody until it has been offered the certificate that has the pinned hash."""

    def __init__(self, pin: bytes, cert: str, key_file: str) -> None:
        self._pin, self.authority = pin, b""
        super().__init__("", cert, key_file)

    def offer(self, bundle: bytes) -> None:
        """Trust the pinned certificate of a bundle. The bundle is unverified, so its other certificates are ignored."""
        pinned = [der for der in _certificates(bundle) if hashlib.sha256(der).digest() == self._pin]
        if not pinned:
            raise NotPinned("it lacks the pinned authority: it is another cluster, or the authority was replaced")
        if not self.authority:
            self.authority = pinned[0]
            self._context.load_verify_locations(cadata=self.authority)

    def _trusting(self, cacert: str) -> ssl.SSLContext:
        return _trusting_only(self.authority)


def _trusting_only(authorities: bytes) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if authorities:
        context.load_verify_locations(cadata=authorities)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # The cluster's authority may be an intermediate one.
    return context


def unverified_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def read_certificates(path: str) -> frozenset[bytes]:
    return _certificates(read_shared(path))


def _certificates(pem: bytes) -> frozenset[bytes]:
    found = set()
    for encoded in _CERTIFICATE.findall(pem):
        with suppress(ValueError):  # A damaged certificate vouches for nobody.
            found.add(base64.b64decode(encoded))
    return frozenset(found)


def refuses_client(error: BaseException | None) -> bool:
    """Whether a TLS error means that the server refuses this client.

    Under TLS 1.3, such an error comes only after the client has finished its part of the handshake.
    """
    return isinstance(error, ssl.SSLError) and bool(_REFUSING_ALERT.search(str(error)))


# The cluster of a profile


def cluster_of(file: str) -> str | None:
    """If the file belongs to a profile, return the ID of that profile's cluster.

    Call this after reading the file. A login writes the ID first, so the old ID proves that no login came between.
    """
    if os.path.basename(file) not in ("token", "ca.crt"):
        return None
    try:
        return str(json.loads(read_shared(Path(file).with_name("profile.json")))["cluster_id"])
    except (OSError, ValueError, LookupError, TypeError, RecursionError):
        return None


def check_cluster(file: str, cluster: str | None) -> None:
    """Check that the file of a saved profile still belongs to the cluster that a client began with.

    A later login may give the profile's name, and so its files, to another cluster. Neither cluster may get the other's
    token.
    """
    if cluster is not None and cluster_of(file) != cluster:
        raise ValueError(f"{file} no longer belongs to this client's cluster: log in to it again, or start anew")


def check_pins(file: str) -> None:
    """Raise ValueError if a file belongs to a profile that no longer has the expected cluster.

    `raftboard work` tells its jobs what to expect in RAFTBOARD_PROFILE_PIN, as a list of PROFILE@CLUSTER_ID.
    """
    for pin in os.environ.get("RAFTBOARD_PROFILE_PIN", "").split(","):
        name, _, cluster = pin.partition("@")
        if cluster and name == Path(file).parent.name and cluster_of(file) is not None:
            check_cluster(file, cluster)


# Login strings

PREFIX, JOIN_PREFIX = "rblogin_", "rbjoin_"
_LOGIN_VERSION = 1
_PIN_END, _CHECKSUM_BYTES = 33, 4
_PUNCTUATION = "\"'`\u201c\u201d\u2018\u2019<>."
_GRPC_PORT, _HTTP_PORT = "8970", "8972"


@dataclass(frozen=True)
class Login:
    """What a login string says. `raftboard invite NAME` prints one."""

    pin: bytes  # The SHA-256 of the authority's certificate.
    endpoints: list[str]
    token: str = field(repr=False)

    def urls(self) -> list[str]:
        """Guess the HTTP URLs, because a login string names only gRPC ports.

        If another server has the usual HTTP port, it fails the check of the pinned certificate, and so never gets the
        token.
        """
        addresses = [endpoint.rpartition(":") for endpoint in self.endpoints]
        return [f"https://{host}:{_HTTP_PORT}" for host, _, port in addresses if port == _GRPC_PORT]


def parse_login(text: str) -> Login:
    """Decode a login string. No error repeats the text, since it is a secret."""
    text = _clean(text)
    source = "`raftboard invite NAME`"
    if text.startswith(JOIN_PREFIX):
        raise ValueError(
            f"this is a join string, which is for `raftboard serve --join`: {source} prints a login string"
        )
    if text.startswith("rbt_"):
        raise ValueError("this is a token, not a login string: pass it as token, or in RAFTBOARD_TOKEN")
    if not text.startswith(PREFIX):
        raise ValueError(f"this is no login string: give all that {source} printed, from {PREFIX} on")
    damaged = ValueError(f"the login string is cut short or altered: copy it again, or get a new one with {source}")
    raw = _decode(text.removeprefix(PREFIX))
    # The body has one byte for the version, the 32 bytes of the pin, and then a text with three parts between spaces.
    # The first part is the token, and the second is the endpoints.
    body, checksum = raw[:-_CHECKSUM_BYTES], raw[-_CHECKSUM_BYTES:]
    if not body or checksum != hashlib.sha256(PREFIX.encode() + body).digest()[:_CHECKSUM_BYTES]:
        raise damaged
    if body[0] != _LOGIN_VERSION:
        raise ValueError("a newer raftboard made this login string: install the cluster's version of this package")
    words = body[_PIN_END:].decode(errors="replace").split(" ", 2)
    if len(words) != 3 or not all(words[:2]):
        raise damaged
    return Login(body[1:_PIN_END], words[1].split(","), words[0])


def _clean(text: str) -> str:
    """Remove what mail, chat and editors add to a pasted string, and the command that came with it."""
    text = "".join(c for c in text if not (c.isspace() or unicodedata.category(c) == "Cf"))
    prefix = re.search(f"{PREFIX}|{JOIN_PREFIX}", text)
    return text[prefix.start() if prefix else 0 :].strip(_PUNCTUATION)


def _decode(encoded: str) -> bytes:
    """Decode base64. Return b"" if the text has stray characters or bits, which Python's decoder would ignore."""
    try:
        raw = base64.urlsafe_b64decode(encoded + "==")
    except ValueError:
        return b""
    return raw if base64.urlsafe_b64encode(raw).decode().rstrip("=") == encoded else b""
