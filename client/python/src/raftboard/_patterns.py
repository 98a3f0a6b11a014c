"""Patterns of keys: matching them as the board does, and reading them as the caller means them.

A call may take a queue's name, such as "emails", in place of the pattern "emails/**". A pattern such as "jobs/*" gets a
warning if it leaves out nested items or keys, such as "jobs/a/b".
"""

import asyncio
import re
from bisect import bisect_left
from collections.abc import Collection, Sequence
from contextlib import suppress

from ._engine import log
from ._errors import Error, for_caller
from ._request import get
from ._rules import Counts
from ._session import Session


def compile_pattern(pattern: str) -> re.Pattern[str]:
    return re.compile(re.escape(pattern).replace(r"\*\*", ".+").replace(r"\*", "[^/]*"))


def _later_parts(pattern: str) -> list[str]:
    # These are the literal texts that follow a star in the pattern.
    return [part for part in pattern.split("*")[1:] if part]


class KeyFinder:
    """Finds the keys that match each of many patterns, without comparing every key with every pattern.

    A list of items may have thousands of patterns, because each group of items may have a final item that waits for it.
    """

    def __init__(self, keys: Collection[str], patterns: Collection[str]) -> None:
        self._sorted = sorted(keys) if patterns else []
        # For each literal text that follows a star in some pattern, this lists the keys that contain the text.
        self._containing: dict[str, list[str]] = {part: [] for pattern in patterns for part in _later_parts(pattern)}
        lengths = set(map(len, self._containing))
        for key in keys if lengths else ():
            substrings = {key[at : at + n] for n in lengths for at in range(len(key) - n + 1)}
            for part in self._containing.keys() & substrings:
                self._containing[part].append(key)

    def candidates(self, pattern: str) -> Sequence[str]:
        """Return the keys that contain the rarest literal part of a pattern.

        The pattern must be one of those that were given to the constructor.
        """
        prefix = pattern.partition("*")[0]
        # The keys that begin with the prefix lie between these positions. U+10FFFF is the greatest character.
        start, end = bisect_left(self._sorted, prefix), bisect_left(self._sorted, prefix + "\U0010ffff")
        fewest = min((self._containing[part] for part in _later_parts(pattern)), key=len, default=None)
        return fewest if fewest is not None and len(fewest) < end - start else self._sorted[start:end]

    def matches(self, pattern: str) -> list[str]:
        return list(filter(compile_pattern(pattern).fullmatch, self.candidates(pattern)))


def may_overlap(first: str, second: str) -> bool:
    """Whether a key may match both patterns, as in client/worker/workerlimit. It is exact if one is a key."""
    for ours, theirs in zip(first.split("/"), second.split("/"), strict=False):
        if "**" in (ours, theirs):
            return True
        are_both_wild = "*" in ours and "*" in theirs
        one_covers = compile_pattern(ours).fullmatch(theirs) or compile_pattern(theirs).fullmatch(ours)
        if not (are_both_wild or one_covers):
            return False
    return first.count("/") == second.count("/")


# Names of queues


def refuse_list(session: Session, name: object) -> None:
    if isinstance(name, list | tuple | set):
        advice = for_caller("`[board.result(key) for key in keys]`", session.config.is_async)
        raise TypeError(f"give one queue or pattern, not a list: for the results of some keys, write {advice}")


def may_name_queue(session: Session, name: str) -> bool:
    refuse_list(session, name)
    is_plain = bool(name) and "*" not in name
    is_name = "/" not in name or name.endswith("/")
    return is_plain and is_name


async def queue_pattern(session: Session, name: str) -> str:
    """Turn "emails" and "emails/" into "emails/**", unless the board declares "emails" itself as a key to claim."""
    if not may_name_queue(session, name):
        return name
    if name.endswith("/"):
        return f"{name}**"
    namespaces = (await session.send(get("schema")))["namespaces"]
    is_key = any(space["mode"] == "leased" and may_overlap(name, space["pattern"]) for space in namespaces)
    return name if is_key else f"{name}/**"


async def pattern_in_key(session: Session, key: str) -> str | None:
    """Return the pattern that the key of a claim stands for, if any.

    A key that ends in a slash stands for none, because it may come from f"emails/{name}" with an empty name.
    """
    if key.endswith("/"):
        return None
    pattern = await queue_pattern(session, key)
    return pattern if "*" in pattern else None


# Nested keys and items

NESTED_CHECK_TIMEOUT = 2.0  # The caller's own requests report a cluster that does not answer.


async def warn_of_nested(session: Session, pattern: str, *, found_any: bool) -> None:
    # `found_any` says that the pattern has matched an item.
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
