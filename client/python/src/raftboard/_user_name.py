"""The name of a caller that has no credential and states no name.

This client first tries the account that a variable such as LOGNAME or USER names. Apart from that, the command line
derives the name in the same way.
"""

import getpass
import hashlib
import os
import re
import sys
from contextlib import suppress

_RESERVED = ("all", "swarm", "system", "anonymous", "operator")


def system_user() -> str:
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
