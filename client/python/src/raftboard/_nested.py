"""Warns if a pattern such as "jobs/*" leaves out nested items or keys, such as "jobs/a/b"."""

import asyncio
import re
from contextlib import suppress

from ._engine import log
from ._errors import Error
from ._request import get
from ._rules import Counts
from ._session import Session

NESTED_CHECK_TIMEOUT = 2.0  # The caller's own requests report a cluster that does not answer.


async def warn_of_nested(session: Session, pattern: str, *, found_any: bool, waits: bool = False) -> None:
    # `found_any` says that the pattern has matched an item.
    # `waits` says that the caller is a worker, which will wait for items.
    is_whole_level = pattern.endswith("/*")
    may_mean_folder = not found_any and not pattern.endswith("**")
    if not (is_whole_level or may_mean_folder):
        return
    with suppress(Error, TimeoutError):  # A board without nested keys refuses, and needs no warning.
        async with asyncio.timeout(NESTED_CHECK_TIMEOUT):
            queue = await session.send(get("queue", pattern=pattern + "/**"))
        if nested := sum(Counts.parse(queue["counts"]).values()):
            fix = f"{pattern}* matches them too" if is_whole_level else f"{pattern}/** matches them"
            log.warning("%s is one level and leaves out nested items (%d); %s", pattern, nested, fix)
        elif waits and "*" not in pattern:
            log.warning("the worker waits for the one item %s; for a queue of that name, write %s/**", pattern, pattern)


async def warn_of_nested_keys(session: Session, pattern: str) -> None:
    """Warn of nested keys for a pattern such as "*" or "user*", which in Redis would match keys of any depth."""
    if re.fullmatch(r"[^/*]*\*", pattern):
        await warn_of_keys_below(session, pattern)


async def warn_of_keys_below(session: Session, pattern: str) -> None:
    if pattern.endswith("**"):
        return
    with suppress(Error, TimeoutError):
        async with asyncio.timeout(NESTED_CHECK_TIMEOUT):
            page = await session.send(get("keys", pattern=pattern + "/**", limit=1))
        for row in page["keys"]:
            fix = "** matches all keys" if pattern == "*" else f"{pattern}/** matches them"
            log.warning("%s is one level and leaves out nested keys, such as %s; %s", pattern, row["key"], fix)
