"""Keeps secrets out of the text that a worker sends to the board."""

import os
import re
from collections.abc import Collection
from urllib.parse import unquote

MASK = "***"
LEAST_BYTES = 8  # A shorter value would also match ordinary words and numbers.

_SECRET_NAME = re.compile(r"KEY|TOKEN|SECRET|PASSW|PASSPHRASE|(^|_|SSH)PASS$|_PWD$|^RAFTBOARD_LOGIN$", re.IGNORECASE)
_PUBLIC_NAME = re.compile(r"^RAFTBOARD_KEY$|_FILE$", re.IGNORECASE)
_URL_PASSWORD = re.compile(r'://[^\s/:]*:([^\s/"]+)@')
_COLOR = r"\x1b[\[(][0-?]*[@-~]"


def secrets_in_environment() -> set[str]:
    """Each line of a value counts too, because a job may log a private key line by line."""
    environ = os.environ.copy()
    values = [v for name, v in environ.items() if _SECRET_NAME.search(name) and not _PUBLIC_NAME.search(name)]
    passwords = _URL_PASSWORD.findall(" ".join(environ.values()))
    values += [*passwords, *map(unquote, passwords)]
    parts = {part.strip() for value in values for part in (value, *value.splitlines())}
    return {part for part in parts if len(os.fsencode(part)) >= LEAST_BYTES}


def masked(text: str, secrets: Collection[str]) -> str:
    """Find all secrets first, because replacing one would hide another that overlaps it."""
    present = [re.escape(secret) for secret in secrets if secret and secret in text]
    if "\x1b" in text:  # Readers drop the colors, which joins the parts of a secret.
        plain = re.sub(_COLOR, "", text)
        present += [f"(?:{_COLOR})*".join(map(re.escape, secret)) for secret in secrets if secret and secret in plain]
    parts, shown_from = [], 0
    for start, end in sorted(found.span() for pattern in present for found in re.finditer(pattern, text)):
        if start >= shown_from:
            parts += [text[shown_from:start], MASK]
        shown_from = max(shown_from, end)
    return "".join(parts) + text[shown_from:]
