"""Keeps secrets out of the text that a worker sends to the board."""

import json
import os
import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from functools import lru_cache
from urllib.parse import unquote

MASK = "***"
LEAST_SECRET_BYTES = 8  # A shorter value would also match ordinary words and numbers.

_SECRET_NAME = re.compile(
    r"(?i)KEY|TOKEN|SECRET|PASSW|PASSPHRASE|CREDENTIAL|AUTHORIZATION|CONN(ECTION)?_?STR|WEBHOOK"
    r"|(^|_)(PAT|CREDS|DSN|JWT)(_|$)|(^|_)(PASS|AUTH|AUTH_CONFIG|COOKIE)$|SSHPASS$|_PWD$|^RAFTBOARD_LOGIN$"
)
_PUBLIC_NAME = re.compile(r"(?i)^(RAFTBOARD_KEY|GOOGLE_APPLICATION_CREDENTIALS|CREDENTIALS_DIRECTORY)$|_FILE$")
# This finds a secret setting in a connection string or a URL's query. A value without quotes may end at a semicolon, or
# earlier at a space or an &. Both readings are captured, and both are masked.
_SECRET_SETTING = re.compile(
    r"(?i)(?:password|pwd|accountkey|accesskey|api_?key|secret|token|\bsig) *= *"
    r"""(?="([^"]*)"|'([^']*)'|\{([^}]*)\}|(([^;&\s"]*)[^;\n"]*))"""
)
_JSON_STRING = re.compile(r'"((?:[^"\\]|\\.)*)"(\s*:)?')  # A colon makes it the name of a field.
_URL_PASSWORD = re.compile(r'://[^\s/:]*:([^\s/"]+)@')
_COLOR = r"\x1b[\[(][0-?]*[@-~]"


def secrets_in_environment() -> set[str]:
    """Return the secrets in environment variables.

    Each line of a value is a secret of its own too, because a job may log a private key line by line.
    """
    environ = os.environ.copy()
    patterns = environ.get("RAFTBOARD_MASK", "").replace(",", " ").split()
    named_by_user = re.compile("|".join(map(re.escape, patterns)).replace(r"\*", ".*"), re.IGNORECASE)
    values: list[str] = []
    for name, value in environ.items():
        # A variable with a secret's name is masked whole. Any variable may also hold a password inside its text.
        texts = [value]
        if (_SECRET_NAME.search(name) and not _PUBLIC_NAME.search(name)) or named_by_user.fullmatch(name):
            texts += _json_values(value)
            values += texts
        for text in texts:
            values += _passwords_in(text)
    parts = {part.strip() for value in values for part in (value, *value.splitlines())}
    return {part for part in parts if len(part.encode(errors="replace")) >= LEAST_SECRET_BYTES}


def _json_values(text: str) -> Iterator[str]:
    """The string values of a JSON document, both as they are written and as a job would print them."""
    if text.lstrip().startswith(("{", "[", '"')):
        for written, colon in _JSON_STRING.findall(text):
            if not colon:
                yield written
                with suppress(ValueError):
                    yield json.loads(f'"{written}"')


@lru_cache(maxsize=1024)  # Every attempt that logs asks for every variable.
def _passwords_in(text: str) -> tuple[str, ...]:
    found = _URL_PASSWORD.findall(text) + [form for forms in _SECRET_SETTING.findall(text) for form in forms]
    return (*found, *map(unquote, found))


def masked(text: str, secrets: Collection[str]) -> str:
    """Replace each secret by MASK. All are located first, because replacing one would hide another that overlaps it."""
    present = [re.escape(secret) for secret in secrets if secret and secret in text]
    # Color codes may stand in the middle of a secret. Those who show the log drop them, which makes the secret whole.
    if "\x1b" in text:
        plain = re.sub(_COLOR, "", text)
        present += [f"(?:{_COLOR})*".join(map(re.escape, secret)) for secret in secrets if secret and secret in plain]
    parts, shown_from = [], 0
    for start, end in sorted(found.span() for pattern in present for found in re.finditer(pattern, text)):
        if start >= shown_from:
            parts += [text[shown_from:start], MASK]
        shown_from = max(shown_from, end)
    return "".join(parts) + text[shown_from:]


def settled(text: str, secrets: Collection[str]) -> int:
    """Return how many characters at the start of a text can be masked and sent now.

    The rest is held back, because it is a secret or may become one with the next write.
    """
    if text.endswith("\n"):
        return len(text)
    prefix_lengths = (n for secret in secrets for n in range(len(secret) + 1) if text.endswith(secret[:n]))
    end = len(text) - max(prefix_lengths, default=0)
    # If the cut would fall inside another secret, the two parts would be masked differently. Then nothing is sent yet.
    return end if masked(text, secrets).startswith(masked(text[:end], secrets)) else 0
