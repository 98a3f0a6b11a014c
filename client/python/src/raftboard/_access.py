"""Decides where to connect, which certificate authority to trust and which credential to send.

Arguments win over environment variables, and those win over a saved profile or a login string.
"""

import hashlib
import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from urllib.parse import SplitResult, urlsplit

from ._config import Access, File, is_loopback, parse_urls, read_token, setting
from ._engine import log
from ._login import JOIN_PREFIX, PREFIX, Login, parse_login
from ._profile import NO_PROFILE, Profile, current_name, read_profile
from ._profile_pin import check_pins, cluster_of
from ._tls import PinnedTLS, ProfileTLS, TLSFiles, read_certificates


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
