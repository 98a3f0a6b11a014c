"""The files for TLS, which may be replaced while the client runs, and a server's refusal of them."""

import os
import re
import ssl
from contextlib import suppress

from ._engine import log

_REFUSING_ALERT = re.compile("ALERT_.*(CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED|HANDSHAKE_FAILURE|DECRYPT_ERROR)")


class TLSFiles:
    def __init__(self, cacert: str, cert: str, key_file: str) -> None:
        self._paths = [path and os.path.abspath(path) for path in (cacert, cert, key_file)]
        self.has_certificate = bool(cert)
        self._loaded = self._stamps()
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
            context = ssl.create_default_context(cafile=cacert or None)
            if cert:
                context.load_cert_chain(cert, key_file or None)
        except OSError as error:
            raise ValueError(f"check the files {cacert=}, {cert=} and {key_file=}: {error}") from error
        return context


def refuses_client(error: BaseException | None) -> bool:
    """TLS 1.3 refuses a client only after the client has finished its part of the handshake."""
    return isinstance(error, ssl.SSLError) and bool(_REFUSING_ALERT.search(str(error)))
