"""Loads the files for TLS, which may be replaced while the client runs, and recognizes a server's refusal."""

import base64
import hashlib
import os
import re
import ssl
from contextlib import suppress

from ._engine import log
from ._profile_pin import check_cluster, cluster_of
from ._shared_files import read_shared, when_not_in_use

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
