"""A client's settings: where to connect, which certificate authority to trust, and which credential and name to send.

Arguments win over the command line's environment variables. Those win over a login string, or a profile that
`raftboard login` has saved.
"""

import getpass
import hashlib
import ipaddress
import json
import os
import re
import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from urllib.parse import SplitResult, urlsplit

from ._credentials import (
    JOIN_PREFIX,
    PREFIX,
    Login,
    PinnedTLS,
    ProfileTLS,
    TLSFiles,
    check_pins,
    cluster_of,
    parse_login,
    read_certificates,
    read_shared,
    read_shared_text,
)
from ._engine import log

File = str | os.PathLike[str]

_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
_DURATION = r"(\d+(?:\.\d+)?)(ms|s|m|h)"


@dataclass(frozen=True, kw_only=True)
class Access:
    """Where a client connects, and with which credential. `find_access` works that out."""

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


JOB_TOKEN_PREFIX = "rbt_job00000_"  # As in boardpb.IsJobToken.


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
        # A job's token also confines it on a cluster without TLS, where anybody may call without a token.
        is_secret = self.token and not self.token.startswith(JOB_TOKEN_PREFIX)
        for url in self.urls:
            if is_secret and url.scheme == "http" and not is_loopback(url.hostname or ""):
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


# Saved profiles

NO_PROFILE = "none"
_PROFILE_VERSION = 1


@dataclass(frozen=True)
class Profile:
    name: str
    urls: list[str]
    endpoints: list[str]
    cacert: str
    authorities: frozenset[bytes]
    token_file: str
    token: str = field(repr=False)


def config_dir() -> Path | None:
    """Return the directory of the profiles, or None if the user has no home directory."""
    if given := setting(None, "CONFIG_DIR").strip():
        return Path(given).absolute()
    if base := os.environ.get("XDG_CONFIG_HOME", "").strip():
        return Path(base, "raftboard").absolute()
    home = os.path.expanduser("~")
    return None if home in ("", "~") else Path(home, ".config", "raftboard").absolute()


def current_name() -> str:
    """Return the name of the current profile, or "" if there is none.

    A directory that cannot be entered counts as having none, because a service often has another user's HOME.
    """
    if not (directory := config_dir()):
        return ""
    path = directory / "current"
    try:
        return read_shared_text(path) if os.path.exists(path) else ""
    except OSError as error:
        raise ValueError(f"the current profile's name cannot be read ({error}): set RAFTBOARD_PROFILE") from error


def read_profile(name: str) -> Profile:
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}", name):  # It may be a secret, so the error leaves it out.
        raise ValueError("that is no profile's name: `raftboard profile list` shows them; a login string goes in login")
    if not (directory := config_dir()):
        raise ValueError("you have no home directory for profiles: set RAFTBOARD_CONFIG_DIR")
    folder = directory / "profiles" / name
    cacert, token_file = str(folder / "ca.crt"), str(folder / "token")
    login = f"run `raftboard login STRING --profile {name}`"
    if not os.path.lexists(folder):
        raise ValueError(f"there is no profile {name!r} in {directory}: {login}, or see `raftboard profile list`")
    try:
        saved = json.loads(read_shared(folder / "profile.json"))
        if not isinstance(saved, dict) or saved.get("version") != _PROFILE_VERSION:
            raise ValueError(f"profile.json is not of version {_PROFILE_VERSION}, the only one that this package reads")
        urls, endpoints = _texts(saved.get("urls")), _texts(saved.get("endpoints"))
        token = read_token(token_file)
        if not (authorities := read_certificates(cacert)):
            raise ValueError(f"{cacert} holds no certificate")
    except (OSError, ValueError, RecursionError) as error:
        cause = f"{folder / 'profile.json'}: {error}" if isinstance(error, json.JSONDecodeError) else error
        raise ValueError(f"the profile {name!r} cannot be used ({cause}): {login}") from error
    return Profile(name, urls, endpoints, cacert, authorities, token_file, token)


def _texts(value: object) -> list[str]:
    if value is None:
        return []
    if not (isinstance(value, list) and all(isinstance(text, str) for text in value)):
        raise ValueError("urls and endpoints in profile.json must be lists of strings")
    return value


# Choosing among the sources


@dataclass(frozen=True, kw_only=True)
class Given:
    """What the arguments and environment variables say. None means that they say nothing."""

    urls: list[SplitResult] | None
    endpoints: list[str]  # The gRPC addresses of RAFTBOARD_ENDPOINTS, if no URL is given.
    token: str | None = field(repr=False)
    token_file: str
    cacert: str | None
    cert: str
    key_file: str
    server_name: str
    # These repeat `cacert` and `token_file` if the path came from a variable, and are empty otherwise.
    # The caller may not know that such a variable is set.
    inherited_cacert: str
    inherited_token_file: str
    source: str  # The argument or variable that gave the credential.

    @property
    def has_credential(self) -> bool:
        return self.token is not None or bool(self.cert)


def read_given(
    url: str | Sequence[str] | None,
    token: str | None,
    token_file: File | None,
    cacert: File | None,
    cert: File | None,
    key_file: File | None,
    server_name: str | None,
) -> Given:
    # `setting(argument, NAME)` returns the argument, or the variable RAFTBOARD_NAME if the argument is None.
    inherited_cacert = setting(None, "CACERT") if cacert is None else ""
    inherited_token_file = ""
    source = _credential_source(token, token_file, cert)
    if token is None and token_file is None:
        inherited_token_file = setting(None, "TOKEN_FILE")
        token = setting(None, "TOKEN") or None
        token_file = inherited_token_file or None
    if token and token_file:
        raise ValueError("give either a token or a token file, not both")
    path = os.fspath(token_file or "")
    if token is not None or token_file is not None:
        token = read_token(path) if path else (token or "").strip()
    if token and (PREFIX in token or JOIN_PREFIX in token):
        raise ValueError("the token is a login or join string: pass a login string as login, or in RAFTBOARD_LOGIN")
    # A job inherits these files from its worker's profile, which may have been given to another cluster since.
    check_pins(inherited_cacert)
    check_pins(inherited_token_file)
    if url is None:
        url = setting(None, "URL") or None
    return Given(
        urls=None if url is None else parse_urls(url),
        endpoints=setting(None, "ENDPOINTS").replace(",", " ").split() if url is None else [],
        token=token,
        token_file=path,
        # An empty argument stays "", which chooses the system's authorities. An empty variable becomes None.
        cacert=setting(cacert, "CACERT") or (None if cacert is None else ""),
        cert=setting(cert, "CERT"),
        key_file=setting(key_file, "KEY_FILE"),
        server_name=setting(server_name, "SERVER_NAME"),
        inherited_cacert=inherited_cacert,
        inherited_token_file=inherited_token_file,
        source=source,
    )


def _credential_source(token: str | None, token_file: File | None, cert: File | None) -> str:
    if token or token_file:
        return "the argument token" if token else "the argument token_file"
    # The variables count only if neither argument was given, not even as an empty text.
    if token is None and token_file is None:
        for variable in ("TOKEN_FILE", "TOKEN"):
            if setting(None, variable):
                return f"RAFTBOARD_{variable}"
    if cert:
        return "the argument cert"
    return "RAFTBOARD_CERT" if setting(cert, "CERT") else ""


def find_access(given: Given, profile: str | None, login: str | None) -> Access:
    return replace(_choose_access(given, profile, login), source=given.source)


def _choose_access(given: Given, profile: str | None, login: str | None) -> Access:
    if profile and profile != NO_PROFILE and login:
        raise ValueError("give either a profile or a login string, not both")
    # If the arguments choose neither, RAFTBOARD_PROFILE wins over RAFTBOARD_LOGIN.
    if profile is None and login is None:
        profile = setting(None, "PROFILE").strip() or None
        if profile is None and (login := setting(None, "LOGIN")):
            _warn_of_other_cluster(parse_login(login))
    if login:
        parsed = parse_login(login)
        # A login string pins its cluster's authority by a hash. RAFTBOARD_CACERT must not name only other authorities.
        if (inherited := _authorities(given.inherited_cacert)) and not _has_pin(inherited, parsed):
            raise _overruled("the login string")
        saved = _saved_from(parsed) if profile is None else None
        return _with_profile(given, saved) if saved else _with_login(given, parsed)
    if profile is None:
        return _with_current_profile(given)
    return _alone(given) if profile in ("", NO_PROFILE) else _with_named_profile(given, read_profile(profile))


def _with_named_profile(given: Given, saved: Profile) -> Access:
    """Refuse the profile if variables name another cluster's files, as they may in a job of `raftboard work`."""
    inherited = _authorities(given.inherited_cacert)
    other_token = cluster_of(given.inherited_token_file) not in (None, cluster_of(saved.token_file))
    if other_token or (inherited and inherited.isdisjoint(saved.authorities)):
        raise _overruled(f"the profile {saved.name!r}")
    return _with_profile(given, saved)


def _overruled(origin: str) -> ValueError:
    return ValueError(
        f"you gave {origin}, but variables lead to another cluster: "
        "unset RAFTBOARD_URL, RAFTBOARD_CACERT, RAFTBOARD_TOKEN, RAFTBOARD_TOKEN_FILE and RAFTBOARD_CERT"
    )


def _has_pin(authorities: frozenset[bytes], login: Login) -> bool:
    return any(hashlib.sha256(authority).digest() == login.pin for authority in authorities)


def _warn_of_other_cluster(login: Login) -> None:
    with suppress(ValueError):  # The login string works even if no profile can be read.
        saved = read_profile(current_name())
        if saved.token != login.token and not _has_pin(saved.authorities, login):
            log.warning("RAFTBOARD_LOGIN wins over the current profile %r, which is another cluster's", saved.name)


def _saved_from(login: Login) -> Profile | None:
    """Return the current profile if `raftboard login` made it from this login string.

    The profile is then the better source, because it has the nodes' real URLs.
    """
    with suppress(ValueError):  # The login string works even if no profile can be read.
        if (name := current_name()) and (saved := read_profile(name)).token == login.token and saved.urls:
            return saved
    return None


def _with_current_profile(given: Given) -> Access:
    """Use the current profile, unless the arguments and variables seem to be meant for another cluster.

    The caller has not asked for this profile, so such a mismatch is no error.
    """
    urls = given.urls or []
    complete = urls and given.cacert is not None and given.has_credential
    # The profile is left out if the settings need nothing from it, if a URL has no TLS, or if there is no profile.
    if complete or any(url.scheme == "http" for url in urls) or (name := current_name()) in ("", NO_PROFILE):
        return _alone(given)
    if given.server_name and given.has_credential:  # As for a proxy with a public certificate.
        reason = "you gave a credential and a server name; pass it as profile to use it too"
        return replace(_alone(given), passed_over=f"; the profile {name!r} was not used, because {reason}")
    saved = read_profile(name)
    known = {urlsplit(url).netloc for url in saved.urls}
    if given.endpoints and set(given.endpoints).isdisjoint(saved.endpoints):
        return _alone(given)
    if _has_other_authority(given, saved):
        reason = "cacert or RAFTBOARD_CACERT names another authority"
    elif urls and all(_is_other_local_node(url, known) for url in urls):
        reason = "the URLs are on loopback; pass it as profile to use it there too"
    else:
        return _with_profile(given, saved)
    return replace(_alone(given), passed_over=f"; the profile {name!r} was not used, because {reason}")


def _is_other_local_node(url: SplitResult, addresses_of_profile: set[str]) -> bool:
    return is_loopback(url.hostname or "") and url.netloc not in addresses_of_profile


def _has_other_authority(given: Given, saved: Profile) -> bool:
    if not given.cacert:
        return given.cacert is not None  # An empty cacert stands for the authorities of the system.
    authorities = _authorities(given.cacert)
    return not authorities or not authorities <= saved.authorities


def _authorities(cacert: str) -> frozenset[bytes]:
    try:
        return read_certificates(cacert) if cacert else frozenset()
    except OSError as error:
        raise ValueError(f"check the file {cacert=}: {error}") from error


def _alone(given: Given) -> Access:
    """Use only the arguments and variables, without a profile or login string."""
    if given.endpoints:
        raise ValueError(
            "RAFTBOARD_ENDPOINTS names gRPC ports: "
            "start the nodes with --http-addr, and set RAFTBOARD_URL to their HTTP URLs"
        )
    needs_tls = bool(given.cacert or given.cert)
    urls = given.urls or parse_urls(f"{'https' if needs_tls else 'http'}://127.0.0.1:8972")
    if needs_tls:
        _require_https(urls, "leave out cacert and cert")
    uses_tls = any(url.scheme == "https" for url in urls)
    tls = TLSFiles(given.cacert or "", given.cert, given.key_file) if uses_tls else None
    return Access(urls=urls, tls=tls, token=given.token or "", token_file=given.token_file)


def _with_profile(given: Given, saved: Profile) -> Access:
    origin = f"the profile {saved.name!r}"
    if not (given.urls or saved.urls):
        raise ValueError(
            f"{origin} knows no HTTP port: pass url or set RAFTBOARD_URL, "
            "or start the nodes with --http-addr and run `raftboard login` again"
        )
    try:
        urls = given.urls or parse_urls(saved.urls)
    except ValueError as error:
        raise ValueError(f"{origin} cannot be used: {error}") from error
    if _has_other_authority(given, saved):
        return _with_own_authority(given, urls, origin)
    _require_https(urls, f'pass profile="none" to do without {origin}')
    tls = ProfileTLS(given.cacert or saved.cacert, saved.authorities, given.cert, given.key_file)
    token, token_file = (given.token, given.token_file) if given.has_credential else (saved.token, saved.token_file)
    renewal = f"get a new login string, and run `raftboard login STRING --profile {saved.name}`"
    if token_file != saved.token_file:  # A new login renews only the profile's own token.
        renewal = ""
    return Access(urls=urls, tls=tls, token=token or "", token_file=token_file, origin=origin, renewal=renewal)


def _with_login(given: Given, login: Login) -> Access:
    origin = "the login string"
    if not (given.urls or login.urls()):
        raise ValueError(
            f"{origin} names only the gRPC ports {', '.join(login.endpoints)}, which are not the usual ones: "
            "pass the nodes' HTTP URLs as url, or in RAFTBOARD_URL"
        )
    urls = given.urls or parse_urls(login.urls())
    if given.cacert is not None:
        return _with_own_authority(given, urls, origin)
    _require_https(urls, f'pass login="" to do without {origin}')
    tls = PinnedTLS(login.pin, given.cert, given.key_file)
    if given.has_credential:
        return Access(urls=urls, tls=tls, token=given.token or "", token_file=given.token_file, origin=origin)
    renewal = "get a new one with `raftboard invite NAME`"
    return Access(urls=urls, tls=tls, token=login.token, token_file="", origin=origin, renewal=renewal)


def _with_own_authority(given: Given, urls: list[SplitResult], origin: str) -> Access:
    """Use the certificate authority that the caller has named. Its servers must not get the token of `origin`."""
    if not given.has_credential:
        raise ValueError(
            f"the token of {origin} goes only to servers that its own authority vouches for: "
            "leave out cacert and RAFTBOARD_CACERT, or give a token too"
        )
    return replace(_alone(replace(given, urls=urls, endpoints=[])), origin="" if given.urls else origin)


def _require_https(urls: list[SplitResult], otherwise: str) -> None:
    for url in urls:
        if url.scheme == "http":
            raise ValueError(f"{url.geturl()} does not use TLS: write https, or {otherwise}")


# The default name

_RESERVED = ("all", "swarm", "system", "anonymous", "operator")


def system_user() -> str:
    """Return the name of a caller that has no credential and states no name.

    This client first tries the account that a variable such as LOGNAME or USER names. Apart from that, the command line
    derives the name in the same way.
    """
    with suppress(KeyError, OSError, ImportError):  # Without its variables, getpass imports pwd even on Windows.
        if name := _folded(getpass.getuser()):
            return name
    return name_for(_account(), own_uid())


def own_uid() -> int:
    if sys.platform == "win32":
        return -1
    return os.getuid()


def name_for(account: str, uid: int) -> str:
    """Derive a name from the account, or else from the uid. Windows has the uid -1, so there the account is hashed."""
    if name := _folded(account):
        return name
    return f"uid-{uid}" if uid >= 0 else f"user-{hashlib.sha256(account.encode()).hexdigest()[:8]}"


def _folded(account: str) -> str:
    """Turn an account's name into a valid name on the board, or return "" if nothing usable is left."""
    user = re.split(r"[/\\]", account)[-1].lower()
    name = re.sub(r"[^a-z0-9_-]", "-", user).lstrip("-_0123456789")[:48]
    return "" if name in _RESERVED else name


def _account() -> str:
    with suppress(KeyError, OSError):  # A container often runs as a bare number.
        if sys.platform == "win32":
            return os.getlogin()
        else:
            import pwd

            return pwd.getpwuid(os.getuid()).pw_name
    return ""
