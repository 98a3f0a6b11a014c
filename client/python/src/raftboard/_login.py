"""Login strings, which `raftboard invite NAME` prints."""

import base64
import hashlib
import re
import unicodedata
from dataclasses import dataclass, field

PREFIX, JOIN_PREFIX = "rblogin_", "rbjoin_"
_LOGIN_VERSION = 1
_PIN_END, _CHECKSUM_BYTES = 33, 4
_PUNCTUATION = "\"'`\u201c\u201d\u2018\u2019<>."
_GRPC_PORT, _HTTP_PORT = "8970", "8972"


@dataclass(frozen=True)
class Login:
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
