"""Warns of items that a pattern of one level leaves out."""

import asyncio
from contextlib import suppress

from ._engine import log
from ._errors import Error
from ._rules import Counts
from ._session import Session, get

TIMEOUT = 2.0  # The caller's own requests report a cluster that does not answer.


async def warn_of_nested(session: Session, pattern: str, *, found_any: bool) -> None:
    is_whole_level = pattern.endswith("/*")
    may_mean_folder = session.config.strict and not found_any and not pattern.endswith("**")
    if not (is_whole_level or may_mean_folder):
        return
    with suppress(Error, TimeoutError):  # A board without nested keys refuses, and needs no warning.
        async with asyncio.timeout(TIMEOUT):
            queue = await session.send(get("queue", pattern=pattern + "/**"))
        if nested := sum(Counts.parse(queue["counts"]).values()):
            fix = f"{pattern}* matches them too" if is_whole_level else f"{pattern}/** matches them"
            log.warning("%s is one level and leaves out nested items (%d); %s", pattern, nested, fix)
