"""Keeps secrets out of the text that a worker sends to the board."""

import os
import re
from collections.abc import Iterable

MASK = "***"
LEAST_BYTES = 8  # A shorter value would also match ordinary words and numbers.

_SECRET_NAME = re.compile(r"KEY|TOKEN|SECRET|PASSW|PASSPHRASE|(^|_|SSH)PASS$|_PWD$|^RAFTBOARD_LOGIN$", re.IGNORECASE)
_PUBLIC_NAME = re.compile(r"^RAFTBOARD_KEY$|_FILE$", re.IGNORECASE)


def secrets_in_environment() -> set[str]:
    """Each line of a value counts too, because a job may log a private key line by line."""
    values = [v for name, v in os.environ.copy().items() if _SECRET_NAME.search(name) and not _PUBLIC_NAME.search(name)]
    parts = {part.strip() for value in values for part in (value, *value.splitlines())}
    return {part for part in parts if len(os.fsencode(part)) >= LEAST_BYTES}


def masked(text: str, secrets: Iterable[str]) -> str:
    """Find all secrets first, because replacing one would hide another that overlaps it."""
    present = (secret for secret in secrets if secret and secret in text)
    parts, shown_from = [], 0
    for start, end in sorted(found.span() for secret in present for found in re.finditer(re.escape(secret), text)):
        if start >= shown_from:
            parts += [text[shown_from:start], MASK]
        shown_from = max(shown_from, end)
    return "".join(parts) + text[shown_from:]
