"""The profiles that `raftboard login` saves."""

import json
import os
import re
from dataclasses import dataclass, field
from pathlib import Path

from ._config import read_token, setting
from ._shared_files import read_shared, read_shared_text
from ._tls import read_certificates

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
