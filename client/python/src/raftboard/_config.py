"""Settings from arguments and from the command line's environment variables."""

import ipaddress
import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from urllib.parse import SplitResult, urlsplit

from ._login import JOIN_PREFIX, PREFIX
from ._shared_files import read_shared_text
from ._tls import TLSFiles

File = str | os.PathLike[str]

_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
_DURATION = r"(\d+(?:\.\d+)?)(ms|s|m|h)"


@dataclass(frozen=True, kw_only=True)
class Access:
    """Where a client connects, and with which credential. _access.py works that out."""

    urls: list[SplitResult]
    tls: TLSFiles | None
    token: str = field(repr=False)
    token_file: str
    origin: str = ""  # How errors refer to the profile or login string that gave some of these values.
    renewal: str = ""  # Advice on how to replace the token, if it came from that profile or login string.
    source: str = ""  # The argument or variable that gave the credential, if one did.
    passed_over: str = ""  # Why the current profile was not used. This text is appended to hints.

    def credential_hint(self, hint: str) -> str:
        """Say where a refused credential came from, which the node that wrote the hint cannot know."""
        if self.renewal:
            hint = f"the token comes from {self.origin}: {self.renewal}"
        elif self.source and self.origin:
            hint = f"the credential comes from {self.source}, which wins over {self.origin}: remove it to use that"
        elif self.source:
            hint = f"the credential comes from {self.source}: {hint}"
        return hint + self.passed_over


@dataclass(frozen=True, kw_only=True)
class Config(Access):
    board: str
    name: str
    agent: str
    parent_agent: str
    server_name: str
    token_cluster: str | None  # If the token file belongs to a saved profile, the ID of that profile's cluster.
    incarnation: str
    timeout: float
    send_logs: bool = True
    is_async: bool = False  # The client is for asyncio, so the code in its hints needs `await`.

    def __post_init__(self) -> None:
        for name in ("name", "agent", "parent_agent", "token", "incarnation"):
            check_header(name, getattr(self, name))
        if self.agent and self.agent == self.parent_agent:
            raise ValueError("an agent cannot be its own parent: give the subagent another agent name")
        if not self.timeout > 0:
            raise ValueError("timeout must be a positive number of seconds")
        for url in self.urls:
            if self.token and url.scheme == "http" and not is_loopback(url.hostname or ""):
                raise ValueError(f"{url.geturl()} would get the token unencrypted: use https")


def setting(argument: File | None, variable: str) -> str:
    """Return the argument, even if it is empty. If it is None, return the variable RAFTBOARD_<variable>, or ""."""
    return os.environ.get(f"RAFTBOARD_{variable}", "") if argument is None else os.fspath(argument)


def stated_name(argument: str | None) -> str:
    """Return the name that the client sends, or "" to leave that to its token.

    `raftboard work` sets RAFTBOARD_AS for its jobs. If the worker got that name only from its token, it also sets
    RAFTBOARD_AS_IMPLIED to it. The client does not send such a name, because it would contradict any other token that
    the job may use.
    """
    name = setting(argument, "AS")
    return "" if argument is None and name == setting(None, "AS_IMPLIED") else name


def check_header(name: str, value: str) -> str:
    if not (value.isascii() and value.isprintable()):
        raise ValueError(f"{name} may contain only printable ASCII characters")
    return value


def read_token(path: str) -> str:
    token = read_shared_text(path)
    if not re.fullmatch("[!-~]+", token):
        raise ValueError(f"{path} holds no token: save the output of `raftboard token create NAME` there, as UTF-8")
    return token


def parse_urls(urls: str | Sequence[str]) -> list[SplitResult]:
    texts = urls.split(",") if isinstance(urls, str) else urls
    if any(PREFIX in text or JOIN_PREFIX in text for text in texts):  # Other errors would repeat the secret.
        raise ValueError("the URL is a login or join string: pass a login string as login, or in RAFTBOARD_LOGIN")
    parsed = [urlsplit(check_header("url", text.strip().rstrip("/"))) for text in texts]
    if not parsed:
        raise ValueError("give at least one URL")
    for url in parsed:
        if "@" in url.netloc:
            raise ValueError("a URL cannot hold a credential: pass it as token")
        names_server = url.scheme in ("http", "https") and url.hostname and url.port != 0
        if not names_server or url.query or url.fragment:
            raise ValueError(f"{url.geturl()!r} is not a node's URL: write it like {_likely_url(url.geturl())!r}")
    return parsed


def _likely_url(text: str) -> str:
    """Guess the URL that was meant. People often leave out the scheme, or give the command line's gRPC port."""
    if not (address := re.fullmatch(r"(?:\w+://)?([\w.-]+|\[[\w:]+\])(?::([1-9]\d*))?", text)):
        return "http://127.0.0.1:8972"
    host, port = address.groups()
    scheme = "http" if is_loopback(host.strip("[]")) else "https"
    return f"{scheme}://{host}:{'8972' if port in (None, '8970') else port}"


def default_timeout() -> float:
    text = setting(None, "TIMEOUT") or "10s"
    if not re.fullmatch(f"(?:{_DURATION})+", text):
        raise ValueError(f"RAFTBOARD_TIMEOUT is {text!r}: write a duration such as 30s or 1m30s")
    return sum(float(number) * _SECONDS[unit] for number, unit in re.findall(_DURATION, text))


def is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
